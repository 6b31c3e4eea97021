package objstore

import (
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"math/rand/v2"
	"net/http"
	"slices"
	"strings"
	"time"

	"github.com/minio/minio-go/v7"

	"github.com/dunlindb/dunlin/internal/process/conc"
)

// patience says how long an operation is retried.
type patience struct {
	// total limits one operation with its retries. It lets a pack through at 30 kB/s.
	total time.Duration
	// contact limits the wait for a server's first response. Silence from the start is more
	// likely a wrong endpoint or a firewall than a slow server.
	contact time.Duration

	firstPause, longestPause time.Duration
	warnInterval             time.Duration
}

var defaultPatience = patience{
	total: 10 * time.Minute, contact: 15 * time.Second,
	firstPause: 250 * time.Millisecond, longestPause: 10 * time.Second, warnInterval: 30 * time.Second,
}

// contactAttempts is how often a server is tried that has never responded.
const contactAttempts = 4

var errSilent = errors.New("the server has never responded")

// retry runs an idempotent operation until it succeeds, fails for a reason that waiting does not
// mend, or is out of time. The error names the operation and the object.
func (s *s3Store) retry(ctx context.Context, operation, name string, attempt func(context.Context) error) error {
	what := operation + " " + strings.TrimSuffix(s.String()+"/"+name, "/")
	limited, cancel := context.WithTimeout(ctx, s.patience.total)
	defer cancel()
	var failure error
	for failures := 1; ; failures++ {
		err := s.awaitContact(limited, attempt)
		if err == nil {
			return nil
		}
		if failure == nil || limited.Err() == nil { // an attempt that was cut short tells less
			failure = s.explain(operation, err)
		}
		if limited.Err() != nil {
			break
		}
		if !s.mayHeal(err, failures) {
			return fmt.Errorf("%s: %w", what, failure)
		}
		if failures > 1 && !s.mistakeLikely(err) {
			s.warnOfRetries(what, failure)
		}
		pause := conc.Backoff(s.patience.firstPause, s.patience.longestPause, failures-1)
		if conc.Sleep(limited, pause/2+rand.N(pause/2+1)) != nil {
			break
		}
	}
	if ctx.Err() != nil {
		return fmt.Errorf("%s: %w", what, ctx.Err())
	}
	return fmt.Errorf("%s: gave up after %s: %w", what, spell(s.patience.total), failure)
}

// awaitContact makes one attempt, and ends it with errSilent if the server has never responded.
func (s *s3Store) awaitContact(ctx context.Context, attempt func(context.Context) error) error {
	if s.transport.contacted.Load() {
		return attempt(ctx)
	}
	ctx, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	timer := time.AfterFunc(s.patience.contact, func() {
		if !s.transport.contacted.Load() {
			cancel(errSilent)
		}
	})
	defer timer.Stop()
	err := attempt(ctx)
	if err != nil && errors.Is(context.Cause(ctx), errSilent) {
		return errSilent
	}
	return err
}

// mayHeal reports whether another attempt is worth making after so many failures.
func (s *s3Store) mayHeal(err error, failures int) bool {
	response, responded := errors.AsType[minio.ErrorResponse](err)
	switch {
	case responded && isExpired(response):
		return s.expireCredentials()
	case responded:
		return isTemporary(response)
	case !s.mistakeLikely(err):
		return true
	case errors.Is(err, errSilent), lacksTLS(err), errors.As(err, new(*tls.CertificateVerificationError)):
		return false
	}
	return failures < contactAttempts
}

// mistakeLikely reports whether a failure points to a wrong endpoint, and not to an outage.
func (s *s3Store) mistakeLikely(err error) bool {
	return !s.transport.contacted.Load() && !errors.As(err, new(*renewalError))
}

func isExpired(response minio.ErrorResponse) bool {
	return response.Code == "ExpiredToken" || response.Code == "ExpiredTokenException"
}

// temporaryCodes are errors that pass although their status does not say so.
var temporaryCodes = []string{
	"RequestTimeout", "InternalError", "OperationAborted", "SlowDown",
	"Throttling", "ThrottlingException", "RequestThrottled", "RequestLimitExceeded",
	"BadDigest", "IncompleteBody", // the upload was damaged on its way
	"IDPCommunicationError", // of STS
}

func isTemporary(response minio.ErrorResponse) bool {
	return isTemporaryStatus(response.StatusCode) || slices.Contains(temporaryCodes, response.Code)
}

func isTemporaryStatus(status int) bool {
	const clientClosedRequest = 499 // of nginx
	switch status {
	case http.StatusRequestTimeout, http.StatusTooManyRequests, clientClosedRequest:
		return true
	case http.StatusNotImplemented, http.StatusHTTPVersionNotSupported, http.StatusInsufficientStorage:
		return false
	}
	return status >= http.StatusInternalServerError
}

// warnOfRetries tells the user why the command waits, once for all operations in an interval.
func (s *s3Store) warnOfRetries(what string, failure error) {
	if s.warn == nil {
		return
	}
	now, last := time.Now(), s.warned.Load()
	if last != nil && now.Sub(*last) < s.patience.warnInterval || !s.warned.CompareAndSwap(last, &now) {
		return
	}
	s.warn(fmt.Sprintf("retrying for up to %s: %s: %v", spell(s.patience.total), what, failure))
}

// spell writes 10m0s as "10 minutes".
func spell(d time.Duration) string {
	if d > time.Minute && d%time.Minute == 0 {
		return fmt.Sprintf("%d minutes", d/time.Minute)
	}
	return d.String()
}
