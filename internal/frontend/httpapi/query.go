package httpapi

import (
	"cmp"
	"errors"
	"fmt"
	"mime"
	"net/http"
	"net/url"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/dunlindb/dunlin/coordinator"
	"github.com/dunlindb/dunlin/coordinator/rows"
	"github.com/dunlindb/dunlin/internal/frontend/httpapi/ingest"
	"github.com/dunlindb/dunlin/internal/frontend/httpapi/problem"
	"github.com/dunlindb/dunlin/internal/input/timeparse"
	"github.com/dunlindb/dunlin/internal/input/units"
	"github.com/dunlindb/dunlin/internal/process/bounds"
	"github.com/dunlindb/dunlin/internal/process/hlc"
	"github.com/dunlindb/dunlin/internal/quorum"
)

// The headers that carry clock values, in microseconds.
const (
	headerClock     = "Dunlin-Clock"
	headerTimestamp = "Dunlin-Timestamp"
	headerBehind    = "Dunlin-Behind" // in milliseconds
	headerReceipt   = "Dunlin-Receipt"
	headerNext      = "Dunlin-Next"
)

// query holds a request's parameters: known ones, none twice.
type query map[string]string

// parseQuery reads a query string in which only known parameters may occur. The
// error is an *problem.InputError.
func parseQuery(raw string, known ...string) (query, error) {
	if raw == "" {
		return nil, nil
	}
	// Most requests have one parameter, without escapes.
	if name, value, _ := strings.Cut(raw, "="); slices.Contains(known, name) && !strings.ContainsAny(value, "&;%+") {
		return query{name: value}, nil
	}
	values, err := url.ParseQuery(raw)
	if err != nil {
		return nil, problem.BadInput("query", "is malformed: "+err.Error())
	}
	q := make(query, len(values))
	for name, v := range values {
		if !slices.Contains(known, name) {
			return nil, problem.BadInput(problem.Printable(name), "is not a parameter of this request; valid parameters are "+strings.Join(known, ", "))
		}
		if len(v) > 1 {
			return nil, problem.BadInput(name, "is given more than once")
		}
		q[name] = v[0]
	}
	return q, nil
}

// requestReader reads the parameters and bodies of requests, within the node's limits.
type requestReader struct {
	cfg          *Config
	limits       *rows.Limits
	zstd, memory *bounds.Bound
}

// request is a request's parameters with those that every route has.
type request struct {
	query
	stream  []byte // of routes that have one
	timeout time.Duration
	session hlc.Timestamp
	receipt bool
	times   timeparse.Parser // by time_format and tz, on routes that know them
}

// request reads the parameters and headers of a route that knows the given
// parameters beside timeout.
func (rr *requestReader) request(r *http.Request, known ...string) (request, error) {
	var q request
	known = append(known, "timeout")
	names := namesInQuery(r.Pattern)
	known = append(known, names...)
	var err error
	if q.query, err = parseQuery(r.URL.RawQuery, known...); err != nil {
		return q, err
	}
	if q.timeout, err = q.duration("timeout", maxTimeout); err != nil {
		return q, err
	}
	if q.session, err = clockHeader(r.Header, headerClock); err != nil {
		return q, err
	}
	if q.receipt, err = q.flag("receipt"); err != nil {
		return q, err
	}
	if q.times, err = q.timeParser(); err != nil {
		return q, err
	}
	if stream := q.name(r, "stream"); stream != "" || slices.Contains(names, "stream") {
		q.stream = []byte(stream)
		err = rr.limits.CheckName("stream", q.stream)
	}
	return q, err
}

// namesInQuery are those that a route takes from the query.
func namesInQuery(pattern string) []string {
	_, path, _ := strings.Cut(pattern, " ")
	switch {
	case path == "/v1/stream", strings.HasPrefix(path, "/v1/stream/"):
		return []string{"stream"}
	case path == "/v1/kv":
		return []string{"bucket", "key"}
	}
	return nil
}

// name returns a name from the path, or from the query of a route that takes it there.
func (q query) name(r *http.Request, name string) string {
	if slices.Contains(namesInQuery(r.Pattern), name) {
		return q[name]
	}
	return r.PathValue(name)
}

// duration reads a length of time, 0 if it is not given.
func (q query) duration(name string, most time.Duration) (time.Duration, error) {
	text, given := q[name]
	if !given {
		return 0, nil
	}
	d, err := units.ParseDuration(text)
	if err != nil || d <= 0 || d > most {
		return 0, problem.BadInput(name, fmt.Sprintf("is %s: use a duration such as 500ms or 5s, at most %s", problem.Quoted(text), units.FormatDuration(most)))
	}
	return d, nil
}

// flag reads 1 or 0.
func (q query) flag(name string) (bool, error) {
	switch q[name] {
	case "", "0":
		return false, nil
	case "1":
		return true, nil
	}
	return false, problem.BadInput(name, "is "+problem.Quoted(q[name])+": use 1 or 0")
}

// limit reads a number of rows.
func (q query) limit(unset, most int) (int, error) {
	text, given := q["limit"]
	if !given {
		return unset, nil
	}
	n, err := strconv.Atoi(text)
	if err != nil || n < 1 || n > most {
		return 0, problem.BadInput("limit", fmt.Sprintf("is %s: use 1 to %d", problem.Quoted(text), most))
	}
	return n, nil
}

// timeParser reads how the request's times are written.
func (q query) timeParser() (timeparse.Parser, error) {
	if q["time_format"] == "" && q["tz"] == "" {
		return timeparse.Parser{}, nil
	}
	zone := strings.ReplaceAll(q["tz"], " ", "+") // no zone has a space, but a + that was not escaped is one
	p, err := timeparse.New(q["time_format"], zone)
	if wrong, ok := errors.AsType[*timeparse.OptionError](err); ok {
		return p, problem.BadInput(wrong.Option, wrong.Reason)
	}
	return p, err
}

// time reads a time.
func (q *request) time(name string) (t time.Time, given bool, err error) {
	text, given := q.query[name]
	if !given {
		return t, false, nil
	}
	if t, err = q.times.ParseParameter(text); err != nil {
		return t, true, problem.BadInput(name, err.Error())
	}
	return t, true, nil
}

// clockHeader reads a clock value from a header, 0 if it is not given.
func clockHeader(h http.Header, name string) (hlc.Timestamp, error) {
	values := h.Values(name)
	if len(values) == 0 {
		return 0, nil
	}
	n, err := strconv.ParseInt(values[0], 10, 64)
	if err != nil || n < 1 || len(values) > 1 {
		return 0, problem.BadInput(name, "must be a single number of microseconds since 1970, as in responses")
	}
	return hlc.Timestamp(n), nil
}

// farBehind is how far a client's timestamp may lie behind this node's clock before
// its client is told: newer writes hide such a one, though it is acknowledged.
const farBehind = 5 * time.Second

// writeOptions reads what a plain write may ask for.
func (w *answer) writeOptions(q *request, h http.Header) (coordinator.WriteOptions, error) {
	if err := cmp.Or(refuseConditions(h), refuseDates(h)); err != nil {
		return coordinator.WriteOptions{}, err
	}
	opts, err := q.writeOptions(h)
	if opts.Timestamp == 0 {
		return opts, err
	}
	if behind := w.api.env.Coordinator.Clock().Time().Sub(opts.Timestamp.Time()); behind > farBehind {
		w.behind = behind.Milliseconds()
		w.Header().Set(headerBehind, strconv.FormatInt(w.behind, 10))
		w.api.metrics.behind.Inc()
	}
	return opts, err
}

func (q *request) writeOptions(h http.Header) (coordinator.WriteOptions, error) {
	level, err := quorum.ParseLevel(q.query["w"])
	if err != nil {
		return coordinator.WriteOptions{}, err
	}
	opts := coordinator.WriteOptions{Level: level, Timeout: q.timeout, Session: q.session, Receipt: q.receipt, Ordered: true}
	switch q.query["sloppy"] {
	case "", "false":
	case "true":
		opts.Sloppy = true
	default:
		return opts, problem.BadInput("sloppy", "is "+problem.Quoted(q.query["sloppy"])+": use true or false")
	}
	opts.Timestamp, err = clockHeader(h, headerTimestamp)
	return opts, err
}

// readOptions reads what a read may ask for.
func (q *request) readOptions() (coordinator.ReadOptions, error) {
	level, err := quorum.ParseLevel(q.query["r"])
	return coordinator.ReadOptions{Level: level, Timeout: q.timeout, Session: q.session, Receipt: q.receipt}, err
}

// typeJSON is the media type of one event, and of most answers.
const typeJSON = "application/json"

// contentType returns a request's media type, which must be JSON or NDJSON: other
// types need no preflight in a browser, or do not say what they are.
func contentType(h http.Header) (string, error) {
	value := h.Get("Content-Type")
	media, charset := mediaType(h)
	_, parameters, _ := strings.Cut(value, ";")
	onlyCharset := strings.TrimSpace(parameters) == "" || charset != "" && !strings.Contains(parameters, ";")
	if !onlyCharset || media != typeJSON && media != ingest.MediaType {
		return "", &problem.MediaTypeError{Header: "Content-Type", Value: value, Want: typeJSON + " or " + ingest.MediaType}
	}
	if _, err := declaredCharset(h); err != nil {
		return "", err
	}
	return media, nil
}

// mediaType returns the type that Content-Type names, in small letters, and its charset if it has one.
func mediaType(h http.Header) (media, charset string) {
	value := h.Get("Content-Type")
	media, parameters, _ := strings.Cut(value, ";")
	switch parameters = strings.TrimSpace(parameters); {
	case strings.EqualFold(parameters, "charset=utf-8"): // the usual one, without the cost of a map
		charset = "utf-8"
	case parameters != "":
		_, named, _ := mime.ParseMediaType(value) // nothing, if they are not well-formed
		charset = named["charset"]
	}
	return strings.ToLower(strings.TrimSpace(media)), charset
}

// accepts reports whether a request's Accept header names a media type.
func accepts(h http.Header, media string) bool {
	for _, value := range h.Values("Accept") {
		for part := range strings.SplitSeq(value, ",") {
			name, _, hasParameters := strings.Cut(part, ";")
			if strings.EqualFold(strings.TrimSpace(name), media) && (!hasParameters || !isDeclined(part)) {
				return true
			}
		}
	}
	return false
}

// isDeclined reports whether a part of an Accept header has the weight 0.
func isDeclined(part string) bool {
	_, parameters, _ := mime.ParseMediaType(part) // nothing, if they are not well-formed
	weight, err := strconv.ParseFloat(parameters["q"], 64)
	return err == nil && weight == 0
}
