package objstore

import (
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"net"
	"net/http"
	"net/url"
	"strings"

	"github.com/minio/minio-go/v7"
)

// explain adds what to do about the errors that an operator can fix.
func (s *s3Store) explain(operation string, err error) error {
	if response, ok := errors.AsType[minio.ErrorResponse](err); ok {
		return s.explainResponse(operation, response)
	}
	// Errors of the network are not wrapped: the command's advice for them is about nodes.
	server := s.endpoint.url
	foreign, isForeign := errors.AsType[*foreignError](err)
	dial, isDial := errors.AsType[*net.OpError](err)
	unreached := isDial && dial.Op == "dial"
	switch {
	case errors.As(err, new(*renewalError)):
		return errors.New(err.Error())
	case isForeign:
		return fmt.Errorf("%w: check that %s is the S3 endpoint, and any proxy before it", foreign, server)
	case errors.As(err, new(x509.UnknownAuthorityError)):
		return fmt.Errorf("%v: set AWS_CA_BUNDLE to a file with the certificate of the server's CA", err)
	case lacksTLS(err):
		return fmt.Errorf("%s does not use TLS: give the endpoint as http://%s", server, server.Host)
	}
	advice := "check --endpoint and the network"
	if s.endpoint.schemeAssumed && s.mistakeLikely(err) && !unreached {
		// A server without TLS may also drop the handshake, or wait for the end of a line.
		advice += "; if the server does not use TLS, give the endpoint as http://" + server.Host
	}
	switch {
	case errors.Is(err, errSilent):
		return fmt.Errorf("no response from %s for %s: %s", server, s.patience.contact, advice)
	case errors.As(err, new(*url.Error)):
		return fmt.Errorf("cannot reach the S3 server: %v: %s", err, advice)
	}
	return fmt.Errorf("the response of %s is incomplete: %v", server, err)
}

// lacksTLS reports whether a server has responded to the handshake in plain text. net/http
// recognizes only text that begins with a status line.
func lacksTLS(err error) bool {
	return errors.Is(err, http.ErrSchemeMismatch) || errors.As(err, new(tls.RecordHeaderError))
}

func (s *s3Store) explainResponse(operation string, response minio.ErrorResponse) error {
	server := s.endpoint.url
	reason := strings.TrimSuffix(strings.Join(strings.Fields(response.Error()), " "), ".") // a proxy's page has many lines
	switch code := response.Code; {
	case code == minio.NoSuchKey && response.StatusCode == http.StatusNotFound:
		return ErrNotExist
	case code == "InvalidRange":
		return ErrShort
	case code == minio.NoSuchBucket:
		return fmt.Errorf("the bucket %q does not exist at %s: check its name and --endpoint, or create it", s.bucket, server)
	case code == "InvalidAccessKeyId", code == "SignatureDoesNotMatch", code == "InvalidToken", isExpired(response):
		return fmt.Errorf("%s refuses the credentials (%s): check AWS_ACCESS_KEY_ID, AWS_SECRET_ACCESS_KEY and AWS_SESSION_TOKEN, or AWS_PROFILE", server, code)
	case code == minio.AccessDenied && operation == "write" && s.encryption == nil:
		return fmt.Errorf("access denied by %s (%s): check that the credentials may write there, and add --sse if the bucket's policy demands encryption", server, reason)
	case code == minio.AccessDenied:
		return fmt.Errorf("access denied by %s (%s): check the bucket's name, and that the credentials may %s there", server, reason, operation)
	case code == "AuthorizationHeaderMalformed", code == "PermanentRedirect", response.StatusCode == http.StatusMovedPermanently && response.Region != "":
		return fmt.Errorf("%s: set AWS_REGION, and any --endpoint, to the bucket's region", reason)
	case code == "InvalidObjectState":
		return ErrCold
	}
	return fmt.Errorf("%s responded with %s: %.300s", server, response.Code, reason)
}
