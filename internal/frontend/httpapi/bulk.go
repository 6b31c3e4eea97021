package httpapi

import (
	"errors"
	"fmt"
	"io"
	"net/http"

	"github.com/dunlindb/dunlin/coordinator/rows"
	"github.com/dunlindb/dunlin/internal/frontend/httpapi/ingest"
	"github.com/dunlindb/dunlin/internal/frontend/httpapi/problem"
	"github.com/dunlindb/dunlin/internal/input/textfile"
	"github.com/dunlindb/dunlin/internal/input/timeparse"
	"github.com/dunlindb/dunlin/internal/model/schema"
	"github.com/dunlindb/dunlin/internal/quorum"
)

// postEvents takes NDJSON whose lines name their streams, and CloudEvents.
func (a *API) postEvents(w *answer, r *http.Request) error {
	if isCloudEvent(r.Header) {
		return a.postCloudEvents(w, r)
	}
	media, err := contentType(r.Header)
	if err != nil {
		return err
	}
	if media != ingest.MediaType {
		return &problem.MediaTypeError{Header: "Content-Type", Value: media, Want: ingest.MediaType + " with a stream in each line"}
	}
	return a.ingest(w, r)
}

// ingest stores the lines of a body.
func (a *API) ingest(w *answer, r *http.Request) error {
	q, err := a.input.request(r, "w", "sloppy", "receipt", "ack", "key", "sender", "time_format", "tz", "year")
	if err != nil {
		return err
	}
	if err := q.followTimes(); err != nil {
		return err
	}
	form, err := answerForm(&q)
	if err != nil {
		return err
	}
	lines, err := q.lines(r)
	if err != nil {
		return err
	}
	bulk := ingest.Request{Stream: q.stream, Lines: lines, Form: form, Times: q.times}
	w.applyIdempotencyKey(&q, r, &bulk, keyNeedsTime)
	return a.serveText(w, r, &q, unfoldFree, bulk)
}

// serveText stores the lines or the JSON of a body, which may unfold to so many bytes in any case.
func (a *API) serveText(w *answer, r *http.Request, q *request, free int64, bulk ingest.Request) error {
	if err := a.prepareBulk(w, r, q, &bulk); err != nil {
		return err
	}
	var text *textfile.Reader
	body, err := a.input.bodyReader(w, r, r.Body, unfolding{free: free, sniff: true, text: true, decoder: &text})
	if err != nil {
		return err
	}
	text.HolesEndLines = bulk.Lines == nil // ids that are made from lines have their numbers
	if bulk.Mapping != nil {
		bulk.Transcoded = text.Transcoded
	}
	bulk.ClosingWarnings = func() []string { return textWarnings(text.Zeros(), q.times.Sequence) }
	return a.serveBulk(w, r, body, bulk)
}

// followTimes lets each time of a body say what later ones leave out.
func (q *request) followTimes() error {
	q.times.Sequence = new(timeparse.Sequence)
	text, given := q.query["year"]
	if !given {
		return nil
	}
	year, err := timeparse.ParseYear(text)
	if err != nil {
		return problem.BadInput("year", err.Error())
	}
	q.times.Sequence.Year = year
	return nil
}

// textWarnings says where a body was not read as its sender may expect. times may be nil.
func textWarnings(zeros int64, times *timeparse.Sequence) (warnings []string) {
	if zeros > 0 {
		warnings = append(warnings, fmt.Sprintf("NUL bytes before a line were skipped: %d", zeros))
	}
	if times != nil && times.Years().Reordered {
		warnings = append(warnings, "each time without a year got the latest year that is not in the future, which has changed their order: "+
			"year=YEAR gives the year of the first time, and keeps the order")
	}
	return warnings
}

// prepareBulk adds to a request what is the same for all, before any of its body is read.
func (a *API) prepareBulk(w *answer, r *http.Request, q *request, bulk *ingest.Request) error {
	var err error
	if bulk.Options, err = w.writeOptions(q, r.Header); err != nil {
		return err
	}
	if bulk.Options.Timeout == 0 {
		bulk.Options.Timeout = a.cfg.WriteTimeout
	}
	bulk.Stamped = w.seen
	bulk.Holder = w.holder
	bulk.Usage = &w.usage
	bulk.Allowed = w.allowedOn
	bulk.Restricted = w.restrictedOn
	return a.checkLevel(bulk.Options.Level)
}

// serveBulk stores what a body holds, or the request's records.
func (a *API) serveBulk(w *answer, r *http.Request, body io.ReadCloser, bulk ingest.Request) error {
	bulk.LikelyBytes = max(bulk.LikelyBytes, a.input.likelySize(r))
	w.traceStream(r)
	err := a.bulk.Serve(w, r, body, bulk)
	if clock := w.session(); err == nil && bulk.Form != ingest.Summary && clock > 0 {
		w.Header().Set(http.TrailerPrefix+headerClock, clockText(clock)) // the header went out before anything was written
	}
	if errors.Is(err, ingest.ErrUnread) {
		w.hangUp(r, bulk.Form != ingest.Summary)
		return nil
	}
	return err
}

// checkLevel refuses a level that no line could meet before the first one is read.
func (a *API) checkLevel(l quorum.Level) error {
	v := a.env.View()
	t, err := rows.Table(v, schema.EventsTable)
	if err != nil {
		return err
	}
	_, err = l.Need(v.Ring.Factors(t.Placement).Sum())
	return err
}

// answerForm reads which form a request wants. Accept has no say: a response of lines has the status 200
// even if they all fail, and HTTP libraries send that header for programs that only check the status.
func answerForm(q *request) (ingest.Form, error) {
	ack, given := q.query["ack"]
	switch {
	case ack == "each":
		return ingest.Lines, nil
	case given && ack != "errors":
		return 0, problem.BadInput("ack", "is "+problem.Quoted(ack)+": use errors or each, or omit it")
	case q.receipt:
		return 0, problem.BadInput("receipt", "needs one response line for each input line: add ack=each")
	case given:
		return ingest.Errors, nil
	}
	return ingest.Summary, nil
}
