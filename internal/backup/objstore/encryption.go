package objstore

import (
	"errors"
	"fmt"
	"strings"
	"unicode"

	"github.com/aws/aws-sdk-go-v2/service/s3/types"
)

// encryption is what the server is asked for. The zero value leaves it to the bucket's default.
type encryption struct {
	algorithm types.ServerSideEncryption
	keyID     *string
}

func newEncryption(o S3Options) (encryption, error) {
	algorithm, keyID := strings.TrimSpace(o.SSE), strings.TrimSpace(o.SSEKeyID)
	e := encryption{algorithm: types.ServerSideEncryption(algorithm)}
	usesKMS := algorithm == "aws:kms" || algorithm == "aws:kms:dsse"
	switch {
	case algorithm != "" && algorithm != "AES256" && !usesKMS:
		return e, fmt.Errorf("--sse is %q: give AES256, aws:kms or aws:kms:dsse", algorithm)
	case keyID != "" && !usesKMS:
		return e, errors.New("--sse-kms-key-id needs --sse aws:kms")
	case strings.ContainsFunc(keyID, unicode.IsControl):
		return e, fmt.Errorf("--sse-kms-key-id is %q: give the key's id, alias or ARN", keyID)
	case keyID != "":
		e.keyID = &keyID
	}
	return e, nil
}
