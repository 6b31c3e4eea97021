package objstore

import (
	"cmp"
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"math"
	"math/rand/v2"
	"net/http"
	"slices"
	"strings"
	"time"

	"github.com/aws/aws-sdk-go-v2/aws"
	"github.com/aws/aws-sdk-go-v2/aws/ratelimit"
	"github.com/aws/aws-sdk-go-v2/aws/retry"
	"github.com/aws/aws-sdk-go-v2/service/s3"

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

var (
	errSilent = errors.New("the server has never responded")
	errSlow   = errors.New("the server is too slow")
)

type (
	option = func(*s3.Options)
	// call makes idempotent requests, each with the option.
	call func(ctx context.Context, retries option) error
)

// retry has the SDK repeat each request of a call until it succeeds, fails for a reason that waiting
// does not mend, or the call is out of time. The error names the operation and the object.
func (s *s3Store) retry(ctx context.Context, operation, name string, do call) error {
	what := operation + " " + strings.TrimSuffix(s.String()+"/"+name, "/")
	limited, cancel := context.WithTimeout(ctx, s.patience.total)
	defer cancel()
	var failure error
	pause := func(failures int, err error) (time.Duration, error) {
		if limited.Err() != nil || !s.mayHeal(limited, err, failures) {
			return 0, err
		}
		failure = s.explain(operation, err)
		if failures > 1 && !s.mistakeLikely(err) {
			s.warnOfRetries(what, failure)
		}
		longest := conc.Backoff(s.patience.firstPause, s.patience.longestPause, failures-1)
		return longest/2 + rand.N(longest/2+1), nil
	}
	retries := func(o *s3.Options) {
		s.inRegion(o)
		o.Retryer = retry.NewStandard(func(r *retry.StandardOptions) { // only pause ends the attempts
			r.MaxAttempts, r.RateLimiter = math.MaxInt32, ratelimit.None
			r.Retryables = []retry.IsErrorRetryable{retry.IsErrorRetryableFunc(func(error) aws.Ternary { return aws.TrueTernary })}
			r.Backoff = retry.BackoffDelayerFunc(pause)
		})
	}
	region := s.transport.region.Load()
	err := do(limited, retries)
	if err != nil && s.transport.region.Load() != region {
		err = do(limited, retries)
	}
	switch {
	case err == nil:
		return nil
	case ctx.Err() != nil:
		return fmt.Errorf("%s: %w", what, ctx.Err())
	case limited.Err() != nil: // an attempt that was cut short tells less
		return fmt.Errorf("%s: gave up after %s: %w", what, spell(s.patience.total), cmp.Or(failure, errSlow))
	}
	return fmt.Errorf("%s: %w", what, s.explain(operation, err))
}

// mayHeal reports whether another attempt is worth making after so many failures.
func (s *s3Store) mayHeal(ctx context.Context, err error, failures int) bool {
	response, responded := responseOf(err)
	switch {
	case responded && isExpired(response):
		return s.expireCredentials(ctx)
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

func isExpired(response *RefusedError) bool {
	return response.Code == "ExpiredToken" || response.Code == "ExpiredTokenException"
}

// temporaryCodes are errors that pass although their status does not say so.
var temporaryCodes = []string{
	"RequestTimeout", "InternalError", "OperationAborted", "SlowDown",
	"Throttling", "ThrottlingException", "RequestThrottled", "RequestLimitExceeded",
	"BadDigest", "IncompleteBody", // the upload was damaged on its way
	"IDPCommunicationError", // of STS
}

func isTemporary(response *RefusedError) bool {
	return isTemporaryStatus(response.Status) || slices.Contains(temporaryCodes, response.Code)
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
