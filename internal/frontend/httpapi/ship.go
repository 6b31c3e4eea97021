package httpapi

import (
	"context"
	"errors"
	"net/http"
	"strings"

	"github.com/dunlindb/dunlin/client"
	"github.com/dunlindb/dunlin/coordinator/rows"
	"github.com/dunlindb/dunlin/internal/frontend/httpapi/ingest"
	"github.com/dunlindb/dunlin/internal/frontend/httpapi/problem"
	"github.com/dunlindb/dunlin/internal/frontend/login"
)

// Programs that ship events know two answers: "done", and "all of it again". They drop what
// they have at most others. So what is no event is kept in ingest.RefusedStream, and whatever else
// is wrong is mended while the program waits. Only a body that can never be read gets a 4xx.

// ships reports whether a request is from such a program.
func ships(r *http.Request) bool {
	if r.Method == http.MethodGet || r.Method == http.MethodHead || r.Method == http.MethodOptions {
		return false
	}
	if asksForReceipt(r) { // a shipper reads no receipt, and a retry could not get one
		return false
	}
	return r.URL.Path == "/v1/ingest" || isOTLP(r) || isPush(r) || isCloudEvent(r.Header)
}

func asksForReceipt(r *http.Request) bool {
	value := parameter(r.URL.RawQuery, "receipt")
	return value != "" && value != "0"
}

// shipperRequest is request for the routes of shippers, whose responses have no place for receipts.
func (a *API) shipperRequest(r *http.Request, known ...string) (request, error) {
	if asksForReceipt(r) {
		return request{}, problem.BadInput("receipt", "is not available for /v1/ingest, pushes, OTLP and CloudEvents: "+
			"remove it, or append JSON or NDJSON to /v1/streams/{stream}/events")
	}
	return a.input.request(r, append(known, "receipt")...)
}

// forSender gives the problem of an error the status that its sender should act on, and a
// size that it can read.
func forSender(r *http.Request, p client.Problem, err error) client.Problem {
	if !ships(r) {
		return p
	}
	if errors.Is(err, login.ErrMissing) {
		p.Detail += ". The password must come with the first request: this route sends no 401 challenge, because shippers drop their data at a 401"
	}
	p = problem.Shortened(p)
	p.Status = problem.ForShipper(err)
	return p
}

// postIngest takes any JSON.
func (a *API) postIngest(w *answer, r *http.Request) error {
	q, err := a.shipperRequest(r, "stream", "stream_field", "time", "time_format", "tz", "year", "type", "key", "records", "sender", "w", "sloppy")
	if err != nil {
		return err
	}
	if err := q.followTimes(); err != nil {
		return err
	}
	fields := rows.Fields{Stream: q.query["stream"], StreamFrom: q.query["stream_field"], Time: q.query["time"], Type: q.query["type"], Times: q.times}
	if fields.Stream == "" && fields.StreamFrom == "" {
		return problem.BadInput("stream", "is missing: set it to the stream name, or set stream_field to the field that contains the name")
	}
	if fields.Stream != "" {
		if err := a.limits.CheckName("stream", []byte(fields.Stream)); err != nil {
			return err
		}
	}
	bulk := q.shipped(w, r)
	if fields.StreamFrom == "" {
		bulk.Stream = []byte(fields.Stream)
	}
	switch key := q.query["key"]; key {
	case "":
	case "line":
		bulk.Lines = rows.NewLines(q.sender(r))
	default:
		fields.Key = strings.Split(key, ",")
	}
	if err := checkFields(&fields); err != nil {
		return err
	}
	bulk.Mapping = rows.NewMapping(fields)
	bulk.TimeField = fields.Time
	bulk.Array = q.query["records"]
	bulk.SuggestArray = true
	if fields.Time == "" && (q.query["time_format"] != "" || q.query["tz"] != "") {
		bulk.Warnings = []string{"time_format and tz have no effect without time=FIELD: the events have their arrival time"}
	}
	if fields.Time == "" && q.query["year"] != "" {
		bulk.Warnings = append(bulk.Warnings, "year has no effect without time=FIELD: the events have their arrival time")
	}
	reason := keyNeedsTimeField
	if len(fields.Key) > 0 {
		reason = keyNeedsKeyFields
	}
	w.applyIdempotencyKey(&q, r, &bulk, reason)
	return a.serveText(w, r, &q, unfoldShipped, bulk)
}

// checkFields refuses names that lead nowhere.
func checkFields(f *rows.Fields) error {
	if len(f.Key) > rows.KeyFieldsMax {
		return problem.BadInput("key", "has too many fields")
	}
	for _, name := range f.Key {
		if name == "" {
			return problem.BadInput("key", "has an empty field name: use line, or a comma-separated list of fields")
		}
	}
	return nil
}

// shipped begins the bulk request of a program that ships events.
func (q *request) shipped(w *answer, r *http.Request) ingest.Request {
	return ingest.Request{Refuse: true, Sender: q.sender(r), User: w.caller.Name, Watch: shipperWatch{w, r}}
}

// sender is who sent a request, by its own words or its address.
func (q *request) sender(r *http.Request) string {
	if name := q.query["sender"]; name != "" {
		return name
	}
	return senderOf(r)
}

// holder takes memory for a request until its end.
func (rr *requestReader) holder(ctx context.Context, w *answer) func(bytes int) error {
	return func(bytes int) error { return rr.memory.Take(ctx, w.holder, int64(bytes)) }
}
