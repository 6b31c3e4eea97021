package objstore

import (
	"errors"
	"fmt"
	"net/http"
	"strings"
	"unicode"

	"github.com/minio/minio-go/v7/pkg/encrypt"
)

// encryption asks the server to encrypt an object. minio-go's own types lack aws:kms:dsse.
type encryption struct {
	algorithm string
	keyID     string
}

// newEncryption returns nil if the options ask for none.
func newEncryption(o S3Options) (encrypt.ServerSide, error) {
	e := encryption{algorithm: strings.TrimSpace(o.SSE), keyID: strings.TrimSpace(o.SSEKeyID)}
	usesKMS := e.algorithm == "aws:kms" || e.algorithm == "aws:kms:dsse"
	switch {
	case e == encryption{}:
		return nil, nil
	case e.algorithm != "" && e.algorithm != "AES256" && !usesKMS:
		return nil, fmt.Errorf("--sse is %q: give AES256, aws:kms or aws:kms:dsse", e.algorithm)
	case e.keyID != "" && !usesKMS:
		return nil, errors.New("--sse-kms-key-id needs --sse aws:kms")
	case strings.ContainsFunc(e.keyID, unicode.IsControl):
		return nil, fmt.Errorf("--sse-kms-key-id is %q: give the key's id, alias or ARN", e.keyID)
	}
	return e, nil
}

func (e encryption) Type() encrypt.Type {
	if e.algorithm == "AES256" {
		return encrypt.S3
	}
	return encrypt.KMS
}

func (e encryption) Marshal(h http.Header) {
	h.Set(encrypt.SseGenericHeader, e.algorithm)
	if e.keyID != "" {
		h.Set(encrypt.SseKmsKeyID, e.keyID)
	}
}
