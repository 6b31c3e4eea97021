package httpapi

import (
	"cmp"
	"errors"
	"net/http"
	"slices"
	"time"

	"github.com/dunlindb/dunlin/access"
	"github.com/dunlindb/dunlin/coordinator"
	"github.com/dunlindb/dunlin/internal/frontend/httpapi/problem"
	"github.com/dunlindb/dunlin/internal/quorum"
)

// conditionHeader names a header that makes a write conditional; it is empty if there is none.
// An empty header counts: it may come from a variable that was not set.
func conditionHeader(h http.Header) string {
	switch {
	case h[headerIfMatch] != nil:
		return headerIfMatch
	case h[headerIfNoneMatch] != nil:
		return headerIfNoneMatch
	}
	return ""
}

// isConditional reports whether a write takes the conditional path. Its parameter is for clients
// that must not be mistaken: a proxy may strip the header.
func isConditional(r *http.Request) bool {
	return conditionHeader(r.Header) != "" || parameter(r.URL.RawQuery, "conditional") == "1"
}

// failed is the error of a precondition that does not hold. missing describes the empty version.
func (w *answer) failed(p precondition, current, missing string) error {
	detail := missing
	if current != "" {
		w.Header().Set("ETag", entityTag(current))
		detail = "the current version is " + current
	}
	return &problem.PreconditionError{Header: p.failing(current), Version: current, Detail: detail}
}

// refuseConditions is for plain writes: a condition that is not honoured must not be ignored.
func refuseConditions(h http.Header) error {
	if name := conditionHeader(h); name != "" {
		return problem.BadInput(name, "is not supported by this request: conditions apply to one value, or to JSON and NDJSON appends to one stream")
	}
	return nil
}

// refuseDates refuses a write that only a date guards, whose resolution of a second cannot tell versions
// apart. If-Match overrides the date, and If-Modified-Since is only for reads (RFC 9110, 13.1.3 and 13.1.4).
func refuseDates(h http.Header) error {
	if h.Get("If-Unmodified-Since") != "" && h[headerIfMatch] == nil {
		return &problem.NotImplementedError{Detail: "If-Unmodified-Since is not supported on writes: use If-Match with the ETag, or remove the header"}
	}
	return nil
}

// conditionalRequest is a write with a precondition.
type conditionalRequest struct {
	request
	precondition precondition
	update       coordinator.UpdateRequest // without Read and Decide
}

// conditionalRequest reads what all conditional writes have, and a route's own parameters.
func (rr *requestReader) conditionalRequest(w *answer, r *http.Request, known ...string) (q conditionalRequest, err error) {
	if q.request, err = rr.request(r, append(known, "w", "sloppy", "conditional")...); err != nil {
		return q, err
	}
	q.precondition = parsePrecondition(r.Header)
	if err := q.precondition.checkForWrite(); err != nil {
		return q, err
	}
	_, err = q.flag("conditional")
	if err := cmp.Or(err, refuseDates(r.Header)); err != nil {
		return q, err
	}
	opts, err := q.writeOptions(r.Header)
	switch {
	case err != nil:
		return q, err
	case opts.Sloppy:
		return q, problem.BadInput("sloppy", "cannot be combined with a condition, which only replicas can decide")
	case opts.Timestamp != 0:
		return q, problem.BadInput(headerTimestamp, "cannot be combined with a condition: the write gets a timestamp above the version that it replaces")
	case !slices.Contains([]quorum.Level{quorum.Quorum, quorum.LocalQuorum, quorum.EachQuorum, quorum.All}, opts.Level):
		return q, problem.BadInput("w", "is "+opts.Level.String()+", but a condition needs a majority: use quorum, local_quorum, each_quorum or all")
	}
	opts.Timeout = cmp.Or(opts.Timeout, rr.cfg.WriteTimeout)
	q.update = coordinator.UpdateRequest{Local: opts.Level == quorum.LocalQuorum, Write: opts}
	return q, w.allowedToCompare()
}

// allowedToCompare checks the permission to read as well: the outcome tells what is stored.
func (w *answer) allowedToCompare() error {
	if err := w.allowed(); err != nil {
		return err
	}
	return w.caller.Check(&access.Grant{Right: access.Read, On: w.grant.On})
}

// decision is what a run of Decide has found and done.
type decision struct {
	applied bool
	version string // the new one if applied, and else the current one

	expires time.Time // of the value that was put; zero: never

	mayUndoDelete bool // that is why the retry of an append was not applied
}

// serialReadOptions is readOptions for a read of one partition, which may also be linearizable.
func (q *request) serialReadOptions() (coordinator.ReadOptions, error) {
	opts := coordinator.ReadOptions{Serial: true, Timeout: q.timeout, Session: q.session}
	switch q.query["r"] {
	case "serial":
		opts.Level = quorum.Quorum
	case "local_serial":
		opts.Level = quorum.LocalQuorum
	default:
		plain, err := q.readOptions()
		if unknown, ok := errors.AsType[*quorum.LevelError](err); ok {
			unknown.Reason += "; this read also takes serial and local_serial"
		}
		return plain, err
	}
	if q.receipt {
		return opts, problem.BadInput("receipt", "is not available for serial reads")
	}
	return opts, nil
}
