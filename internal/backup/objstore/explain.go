package objstore

import (
	"cmp"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"net"
	"net/http"
	"net/url"
	"strings"

	"github.com/aws/smithy-go"
	smithyhttp "github.com/aws/smithy-go/transport/http"
)

// responseOf returns the status and the error document with which a server has failed a request.
func responseOf(err error) (_ *RefusedError, responded bool) {
	if own, ok := errors.AsType[*RefusedError](err); ok {
		return own, true
	}
	failed, ok := errors.AsType[*smithyhttp.ResponseError](err)
	if !ok || failed.HTTPStatusCode() < http.StatusMultipleChoices {
		return nil, false
	}
	response := &RefusedError{Status: failed.HTTPStatusCode(), Code: failed.Response.Status}
	// Without a document, the SDK makes one of the status.
	if document, ok := errors.AsType[smithy.APIError](err); ok && document.ErrorMessage() != http.StatusText(response.Status) {
		response.Code = document.ErrorCode()
		response.Message = strings.TrimSuffix(strings.Join(strings.Fields(document.ErrorMessage()), " "), ".")
	}
	return response, true
}

// explain adds what to do about the errors that an operator can fix.
func (s *s3Store) explain(operation string, err error) error {
	if response, ok := responseOf(err); ok {
		return s.explainResponse(operation, response)
	}
	// Errors of the network are not wrapped: the command's advice for them is about nodes.
	server := s.endpoint.name
	renewal, isRenewal := errors.AsType[*renewalError](err)
	unsent, isUnsent := errors.AsType[*url.Error](err)
	if isUnsent {
		err = unsent // without the SDK's preamble
	}
	foreign, isForeign := errors.AsType[*foreignError](err)
	dial, isDial := errors.AsType[*net.OpError](err)
	unreached := isDial && dial.Op == "dial"
	switch {
	case isRenewal:
		return renewal
	case isForeign:
		return fmt.Errorf("%w: check that %s is the S3 endpoint, and any proxy before it", foreign, server)
	case errors.As(err, new(x509.UnknownAuthorityError)):
		return fmt.Errorf("%v: set AWS_CA_BUNDLE to a file with the certificate of the server's CA", err)
	case lacksTLS(err):
		return fmt.Errorf("%s does not use TLS: give the endpoint as http://%s", server, s.endpoint.host)
	}
	advice := "check --endpoint and the network"
	if s.endpoint.schemeAssumed && s.mistakeLikely(err) && !unreached {
		// A server without TLS may also drop the handshake, or wait for the end of a line.
		advice += "; if the server does not use TLS, give the endpoint as http://" + s.endpoint.host
	}
	switch {
	case errors.Is(err, errSilent):
		return fmt.Errorf("no response from %s for %s: %s", server, s.transport.contact, advice)
	case isUnsent:
		return fmt.Errorf("cannot reach the S3 server: %v: %s", err, advice)
	}
	return fmt.Errorf("the response of %s is incomplete: %v", server, err)
}

// lacksTLS reports whether a server has responded to the handshake in plain text. net/http
// recognizes only text that begins with a status line.
func lacksTLS(err error) bool {
	return errors.Is(err, http.ErrSchemeMismatch) || errors.As(err, new(tls.RecordHeaderError))
}

func (s *s3Store) explainResponse(operation string, response *RefusedError) error {
	server, reason := s.endpoint.name, cmp.Or(response.Message, response.Code)
	switch code := response.Code; {
	case code == "NoSuchKey" && response.Status == http.StatusNotFound:
		return ErrNotExist
	case code == "InvalidRange":
		return ErrShort
	case code == "NoSuchBucket":
		return fmt.Errorf("the bucket %q does not exist at %s: check its name and --endpoint, or create it", s.bucket, server)
	case code == "InvalidAccessKeyId", code == "SignatureDoesNotMatch", code == "InvalidToken", isExpired(response):
		return fmt.Errorf("%s refuses the credentials (%s): check AWS_ACCESS_KEY_ID, AWS_SECRET_ACCESS_KEY and AWS_SESSION_TOKEN, or AWS_PROFILE", server, code)
	case code == "AccessDenied" && operation == "write" && s.encryption.algorithm == "":
		return fmt.Errorf("access denied by %s (%s): check that the credentials may write there, and add --sse if the bucket's policy demands encryption", server, reason)
	case code == "AccessDenied":
		return fmt.Errorf("access denied by %s (%s): check the bucket's name, and that the credentials may %s there", server, reason, operation)
	case code == "AuthorizationHeaderMalformed", code == "PermanentRedirect", response.Status == http.StatusMovedPermanently && s.transport.region.Load() != nil:
		return fmt.Errorf("%s: set AWS_REGION, and any --endpoint, to the bucket's region", reason)
	case code == "InvalidObjectState":
		return ErrCold
	}
	return fmt.Errorf("%s responded with %v", server, response)
}
