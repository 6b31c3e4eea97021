package problem

import (
	"context"
	"errors"
	"math"
	"net/http"
	"time"

	"github.com/dunlindb/dunlin/access"
	"github.com/dunlindb/dunlin/client"
	"github.com/dunlindb/dunlin/coordinator"
	"github.com/dunlindb/dunlin/coordinator/rows"
	"github.com/dunlindb/dunlin/event"
	"github.com/dunlindb/dunlin/internal/consumers/group"
	"github.com/dunlindb/dunlin/internal/diagnose/nospace"
	"github.com/dunlindb/dunlin/internal/frontend/login"
	"github.com/dunlindb/dunlin/internal/frontend/usage"
	"github.com/dunlindb/dunlin/internal/process/bounds"
	"github.com/dunlindb/dunlin/internal/process/hlc"
	"github.com/dunlindb/dunlin/internal/query/survey"
	"github.com/dunlindb/dunlin/internal/query/tenancy"
	"github.com/dunlindb/dunlin/internal/quorum"
)

// Of maps every error to what the client is told.
func Of(err error) client.Problem {
	if p, ok := requestProblem(err); ok {
		return p
	}
	if p, ok := callerProblem(err); ok {
		return p
	}
	if refused, ok := errors.AsType[*group.Error](err); ok {
		return groupProblem(refused)
	}
	if p, ok := conditionProblem(err); ok {
		return p
	}
	if p, ok := clusterProblem(err); ok {
		return p
	}
	return New("internal", http.StatusInternalServerError, "an unexpected error occurred: see this node's log")
}

// requestProblem maps the faults of requests.
func requestProblem(err error) (client.Problem, bool) {
	var (
		input    *InputError
		field    *event.FieldError
		level    *quorum.LevelError
		cursor   *coordinator.CursorError
		retired  *coordinator.RetiredError
		large    *rows.TooLargeError
		row      *coordinator.TooLargeError
		media    *MediaTypeError
		conflict *ConflictError
		guard    *ForbiddenError
		host     *UnknownHostError
		skew     *coordinator.SkewedError
	)
	of := func(kind string, status int, field, detail string) (client.Problem, bool) {
		p := New(kind, status, detail)
		p.Field = field
		return p, true
	}
	bad := func(field, detail string) (client.Problem, bool) {
		return of("bad-input", http.StatusBadRequest, field, detail)
	}
	tooLarge := func(field string, limit int) (client.Problem, bool) {
		p := New("too-large", http.StatusRequestEntityTooLarge, err.Error())
		p.Field, p.Limit = field, limit
		return p, true
	}
	switch {
	case errors.As(err, &input):
		return input.problem(err.Error()), true
	case errors.As(err, &field):
		short := event.FieldError{Field: Printable(field.Field), Reason: field.Reason} // only the name can have any length
		return bad(short.Field, short.Error())
	case errors.As(err, &level):
		return bad("r", level.Error())
	case errors.As(err, &cursor):
		return bad("cursor", cursor.Error())
	case errors.As(err, &retired):
		return bad("time", retired.Error())
	case errors.As(err, &skew) && skew.Client:
		header := "Dunlin-Timestamp"
		if skew.Field == "session" {
			header = "Dunlin-Clock"
		}
		return bad(header, skew.Error())
	case errors.As(err, &large):
		return tooLarge(large.Field, large.Limit)
	case errors.As(err, &row):
		return tooLarge("row", row.Max)
	case errors.Is(err, quorum.ErrRowTooLarge):
		return tooLarge("row", 0)
	case errors.As(err, &media):
		return of("media-type", http.StatusUnsupportedMediaType, media.Header, err.Error())
	case errors.As(err, &conflict):
		return of("conflict", http.StatusConflict, conflict.Field, err.Error())
	case errors.As(err, new(*BadLinesError)):
		return New("bad-input", http.StatusUnprocessableEntity, err.Error()), true
	case errors.As(err, new(*NotFoundError)):
		return New("not-found", http.StatusNotFound, err.Error()), true
	case errors.As(err, new(*NotImplementedError)):
		return New("not-implemented", http.StatusNotImplemented, err.Error()), true
	case errors.As(err, &guard):
		return of("forbidden", http.StatusForbidden, guard.Header, err.Error())
	case errors.As(err, &host):
		// Not 421: programs that ship events drop them at a 4xx, and a setting mends this.
		return of("unknown-host", http.StatusServiceUnavailable, "Host", err.Error())
	}
	return client.Problem{}, false
}

// callerProblem maps why a caller is not let in.
func callerProblem(err error) (client.Problem, bool) {
	if limited, ok := errors.AsType[*usage.LimitError](err); ok {
		p := New("overloaded", http.StatusTooManyRequests, err.Error()) // the type that programs already retry on
		p.Title = "The user is over its write rate limit"
		p.RateLimited = true
		p.RetryAfter = limited.RetryAfter
		return p, true
	}
	switch {
	case errors.Is(err, login.ErrMissing), errors.Is(err, login.ErrWrong):
		return New("no-login", http.StatusUnauthorized, err.Error()), true
	case errors.Is(err, login.ErrPlain):
		return New("no-tls", http.StatusForbidden, err.Error()), true
	case errors.As(err, new(*access.DeniedError)), errors.As(err, new(*tenancy.Error)):
		return New("no-right", http.StatusForbidden, err.Error()), true
	}
	return client.Problem{}, false
}

// conditionProblem maps what only conditional writes and serial reads meet.
func conditionProblem(err error) (client.Problem, bool) {
	if failed, ok := errors.AsType[*PreconditionError](err); ok {
		p := New("condition-failed", http.StatusPreconditionFailed, err.Error())
		p.Field, p.Version = failed.Header, failed.Version
		return p, true
	}
	if errors.Is(err, ErrRetryAfterDelete) {
		p := New("conflict", http.StatusConflict, err.Error())
		p.MayHaveApplied = true
		return p, true
	}
	return client.Problem{}, false
}

// retrySoon is the pause before another try that overloaded nodes ask for when
// they name none.
const retrySoon = time.Second

// clusterProblem maps what went wrong beyond the request.
func clusterProblem(err error) (client.Problem, bool) {
	var (
		full        *bounds.FullError
		overloaded  *quorum.OverloadedError
		unavailable *quorum.UnavailableError
		timeout     *quorum.TimeoutError
		skew        *coordinator.SkewedError
		unknown     *quorum.UnknownTableError
	)
	later := func(kind string, status int, pause time.Duration) (client.Problem, bool) {
		p := explained(kind, status, err)
		p.RetryAfter = max(1, int(math.Ceil(pause.Seconds())))
		return p, true
	}
	switch {
	case errors.As(err, &full):
		return later("overloaded", http.StatusTooManyRequests, retrySoon)
	case errors.As(err, new(*NoRoomError)):
		return later("overloaded", http.StatusServiceUnavailable, retrySoon)
	case errors.As(err, &overloaded) && overloaded.Local:
		return later("overloaded", http.StatusTooManyRequests, overloaded.RetryAfter)
	case errors.As(err, &overloaded):
		return later("overloaded", http.StatusServiceUnavailable, overloaded.RetryAfter)
	case errors.As(err, &unavailable):
		p := explained("unavailable", http.StatusServiceUnavailable, err)
		if unavailable.DiskFull { // the type stays the one that programs already retry on
			p.Title = "A replica's disk is full"
			p.DiskFull = true
		}
		p.Need, p.Alive, p.Datacenter = &unavailable.Need, &unavailable.Alive, unavailable.Datacenter
		return p, true
	case errors.As(err, new(*survey.UnaskedError)), errors.As(err, new(*survey.UnsearchedError)), errors.As(err, new(*UnavailableError)):
		return New("unavailable", http.StatusServiceUnavailable, err.Error()), true
	case errors.As(err, &timeout):
		p := explained("timeout", http.StatusGatewayTimeout, err)
		p.Need, p.Got, p.Datacenter, p.MayHaveApplied = &timeout.Need, &timeout.Got, timeout.Datacenter, timeout.Write
		return p, true
	case errors.As(err, &skew):
		return New("skewed", http.StatusServiceUnavailable, err.Error()), true
	case errors.As(err, &unknown), errors.Is(err, coordinator.ErrNoCatalog),
		errors.Is(err, coordinator.ErrStopping), errors.Is(err, hlc.ErrCeiling), errors.Is(err, nospace.ErrNoSpace):
		return later("not-serving", http.StatusServiceUnavailable, retrySoon)
	case isCanceled(err):
		return New("canceled", http.StatusServiceUnavailable, err.Error()), true
	}
	return client.Problem{}, false
}

func isCanceled(err error) bool {
	return errors.Is(err, context.Canceled) || errors.Is(err, context.DeadlineExceeded)
}

// OfWrite is the problem of a failed write: replicas may have applied it even
// though it failed.
func OfWrite(err error) client.Problem {
	p := Of(err)
	var (
		unavailable *quorum.UnavailableError
		overloaded  *quorum.OverloadedError
		serial      *coordinator.SerialError
	)
	switch {
	case errors.As(err, new(*quorum.LevelError)):
		p.Field = "w"
	case errors.As(err, &serial):
		p.MayHaveApplied = serial.Proposed
	case errors.As(err, &unavailable):
		p.MayHaveApplied = unavailable.Sent
	case errors.As(err, &overloaded):
		p.MayHaveApplied = !overloaded.Local
	case isCanceled(err):
		p.MayHaveApplied = true
	}
	return p
}
