package otlp

import (
	"bytes"
	"crypto/sha256"
	"fmt"
	"iter"

	"github.com/dunlindb/dunlin/coordinator/rows"
	"github.com/dunlindb/dunlin/internal/frontend/httpapi/ingest"
	"github.com/dunlindb/dunlin/internal/frontend/httpapi/problem"
	"github.com/dunlindb/dunlin/internal/input/textfile"
	"github.com/dunlindb/dunlin/internal/input/timeparse"
)

// Options say how to read a request.
type Options struct {
	Transcoded bool // the body has been converted to UTF-8, apart from the bytes that its charset lacks
	JSON       bool // what its Content-Type says; the content decides
	EventBytes int
	Times      timeparse.Parser
	TimeFormat bool // the sender has named one in Times; else numbers are nanoseconds
}

// Request is an ExportLogsServiceRequest that has been checked.
type Request struct {
	body    []byte
	json    bool
	options Options
	records int
}

// entry is a log record as it was sent, or what stands where records should be.
type entry struct {
	origin *origin
	raw    []byte
	stray  error // why it is no record
}

// Every event repeats its resource and scope. These repetitions may add up to repeatedFree bytes,
// or to repeatedRatio times the request if that is more.
const (
	repeatedFree  = 256 << 20
	repeatedRatio = 200
)

// Decode checks a request. The error is a *problem.DamagedError.
func Decode(body []byte, o Options) (*Request, error) {
	// JSON is tried first whatever the header says, since some of it passes for protobuf, and no
	// protobuf for JSON.
	r := &Request{body: body, options: o}
	notJSON := errNotJSON
	if text := textfile.Decode(body[:min(len(body), sniffBytes)]); beginsLikeJSON(text, o.JSON) {
		r.body = textfile.Decode(body)
		notJSON = checkJSON(r.body)
	}
	r.json = notJSON == nil
	if !r.json {
		r.body = body
	}
	repeated := int64(0)
	err := r.walk(func(e entry) bool {
		if e.stray == nil {
			r.records++
		}
		repeated += int64(len(e.origin.resource) + len(e.origin.scope))
		return true
	})
	limit := max(repeatedFree, repeatedRatio*int64(len(body)))
	switch {
	case !r.json && o.JSON && (err != nil || r.records == 0):
		return nil, notJSON
	case err != nil && notJSON != errNotJSON && body[0] != resourceLogsTag:
		return nil, notJSON
	case err != nil:
		return nil, err
	case repeated > limit:
		return nil, tooLarge("request, with the resource and scope in each of its records,", int(limit))
	}
	return r, nil
}

// sniffBytes is how far into a body JSON must have begun.
const sniffBytes = 4 << 10

// beginsLikeJSON goes by the header only for white space, which a cut protobuf can be too.
func beginsLikeJSON(text []byte, declared bool) bool {
	text = bytes.TrimLeft(text, jsonSeparators)
	if len(text) == 0 {
		return declared
	}
	return text[0] == '{' || text[0] == '['
}

// TooLarge is the error for a request of more than so many bytes.
func TooLarge(limit int) error { return tooLarge("request", limit) }

func tooLarge(what string, limit int) error {
	err := &rows.TooLargeError{Field: what, Limit: limit}
	return &problem.DamagedError{Err: fmt.Errorf("%w: configure the sender to send smaller batches", err)}
}

func (r *Request) walk(yield func(entry) bool) error {
	if !r.json {
		return walkProto(r.body, yield)
	}
	walkJSON(r.body, yield)
	return nil
}

// Records returns the events of the request, each valid until the next one.
func (r *Request) Records() iter.Seq[ingest.Record] {
	return func(yield func(ingest.Record) bool) {
		c := converter{options: r.options, json: r.json}
		_ = r.walk(func(e entry) bool { return yield(c.convert(e)) }) // Decode has seen its errors
	}
}

// Lines returns what makes the ids of the request's events, so that it is stored once if its sender
// repeats it; nil gives each event a new id.
//
// Records carry no id, and many senders have times in milliseconds: a loop that logs one message
// makes equal records. So ids depend on the whole request, and only an identical one is a repeat.
// A request of one record cannot be told from the next equal one, and is never taken for a repeat.
func (r *Request) Lines(sender string) *rows.Lines {
	if r.records < 2 {
		return nil
	}
	sum := sha256.Sum256(replaced(r.body, r.options.Transcoded))
	return rows.NewLines(sender + "\x00" + string(sum[:]))
}
