package httpapi

import (
	"cmp"
	"context"
	"net/http"
	"net/url"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/dunlindb/dunlin/client"
	"github.com/dunlindb/dunlin/event"
	"github.com/dunlindb/dunlin/internal/consumers/cursor"
	"github.com/dunlindb/dunlin/internal/frontend/httpapi/problem"
	"github.com/dunlindb/dunlin/internal/frontend/httpapi/tail"
	"github.com/dunlindb/dunlin/internal/input/timeparse"
	"github.com/dunlindb/dunlin/internal/quorum"
)

// followStream follows the events of one stream.
func (a *API) followStream(w *answer, r *http.Request) error {
	return a.follow(w, r, "type", "order", "after", "batch", "wait", "r")
}

// followEvents follows those of all streams, or of some.
func (a *API) followEvents(w *answer, r *http.Request) error {
	return a.follow(w, r, "prefix", "type", "query", "parsed", "part", "order", "after", "batch", "wait", "r")
}

func (a *API) follow(w *answer, r *http.Request, known ...string) error {
	q, err := a.input.request(r, append(known, "time_format", "tz")...)
	if err != nil {
		return err
	}
	f := &tail.Request{Stream: q.stream, Prefix: q.query["prefix"], Type: q.query["type"], SSE: accepts(r.Header, tail.TypeEvents), Holder: w.holder}
	f.Tenant = w.tenant.Name()
	f.Record = w.caller.Usage().RecordReads
	if f.Level, err = quorum.ParseLevel(cmp.Or(q.query["r"], tail.DefaultLevel.String())); err != nil {
		return err
	}
	if err := a.checkTailLevel(f.Level); err != nil {
		return err
	}
	if q.timeout > 0 {
		return problem.BadInput("timeout", "does not apply to tailing: use wait to limit how long a response takes")
	}
	if f.Wait, err = q.duration("wait", maxTimeout); err != nil {
		return err
	}
	if f.Batch, err = tailBatch(&q); err != nil {
		return err
	}
	if text, given := q.query["part"]; given {
		if f.Part, err = cursor.ParsePart(text); err != nil {
			return problem.BadInput("part", err.Error())
		}
	}
	if err := a.tailStart(f, &q, r.Header); err != nil {
		return err
	}
	if f.ByTime, err = a.tailOrder(&q, f.After); err != nil {
		return err
	}
	allowed := w.allowed
	if text, given := q.query["query"]; given {
		if f.Prefix != "" || f.Type != "" {
			return problem.BadInput("query", "cannot be combined with prefix or type: use the labels stream and type in its selector")
		}
		if f.Query, err = a.followedQuery(w, r, url.Values{"query": {text}, "parsed": {q.query["parsed"]}}); err != nil {
			return err
		}
		allowed = func() error { return checkStillReadable(&w.caller, f.Query.Readable) }
	}
	if r.Method == http.MethodHead { // the mux takes it for GET
		w.WriteHeader(http.StatusOK)
		return nil
	}
	ofCutoff := w.warnOfTailCutoff(f)
	f.Warning = strings.TrimSpace(ofCutoff + " " + a.tailWarning(r.Context(), w, f.Prefix))
	w.unread = followerUnread
	ctx, cancel := context.WithCancel(r.Context())
	defer cancel()
	w.holder.OnEnd(func() { cancel(); w.interrupt() })
	w.holder.Endless()
	return a.tails.Serve(following{w, allowed}, r.WithContext(ctx), f)
}

func (a *API) checkTailLevel(level quorum.Level) error {
	if level == quorum.Any {
		return &quorum.LevelError{Level: level.String(), Reason: "is for writes only: a hint cannot be read"}
	}
	return a.checkLevel(level)
}

// tailBatch reads the most events between two watermarks; 0: no limit.
func tailBatch(q *request) (int, error) {
	text, given := q.query["batch"]
	if !given {
		return 0, nil
	}
	n, err := strconv.Atoi(text)
	if err != nil || n < 1 {
		return 0, problem.BadInput("batch", "must be a whole number from 1: the most events between two watermarks")
	}
	return n, nil
}

// tailOrder reports whether a tail is ordered by time. Without the parameter, it keeps its cursor's order.
func (a *API) tailOrder(q *request, after []cursor.Cursor) (byTime bool, err error) {
	switch order, given := q.query["order"]; {
	case !given:
		byTime = slices.ContainsFunc(after, func(c cursor.Cursor) bool { return c.ByTime })
	case order == client.OrderTime:
		byTime = true
	case order != client.OrderIngest:
		return false, problem.BadInput("order", "is "+problem.Quoted(order)+": use ingest or time")
	}
	return byTime, nil
}

// tailStart reads where a tail begins.
func (a *API) tailStart(f *tail.Request, q *request, h http.Header) (err error) {
	f.Settled = q.query["after"] == "settled" && h.Get("Last-Event-ID") == ""
	if !f.Settled {
		f.After, err = a.after(q, h)
	}
	return err
}

// after reads where a client wants to go on: one cursor or, with commas, those of several
// parts. A browser that has lost its connection names the last one in a header.
func (a *API) after(q *request, h http.Header) ([]cursor.Cursor, error) {
	text, given := q.query["after"]
	times := q.times
	if last := h.Get("Last-Event-ID"); last != "" {
		text, given = last, true
		times = timeparse.Parser{}
	}
	if !given {
		text = "now"
	}
	at, notTime := times.ParseParameter(text) // before it is split: a time may have a comma too
	if notTime == nil {
		text = string(event.AppendTime(nil, at))
	}
	now := a.tails.Now()
	if now < 0 {
		return nil, tail.ErrNoTime
	}
	var all []cursor.Cursor
	for one := range strings.SplitSeq(text, ",") {
		c, err := cursor.Parse(one, now)
		if err != nil && notTime != nil && !strings.ContainsAny(text, ",~") {
			return nil, problem.BadInput("after", err.Error()+". It "+notTime.Error())
		}
		if err != nil {
			return nil, problem.BadInput("after", err.Error())
		}
		all = append(all, c)
	}
	if len(all) > 1 {
		restartForeignSlices(all, q)
	}
	return all, nil
}

// restartForeignSlices lets a tail continue from the cursors of parts that had other streams. The
// coordinator refuses a position in a stream that the tail does not have, so that slice begins again.
func restartForeignSlices(cursors []cursor.Cursor, q *request) {
	for _, c := range cursors {
		for i, s := range c.Spans {
			if s.Half != nil && (q.stream != nil || q.query["query"] != "" || !withinPrefix(s.Half.Key, q.query["prefix"])) {
				c.Spans[i].Half = nil
			}
		}
	}
}

// followerUnread is how long those who follow events may leave them unread: what they do with
// one may take a while. Others have their places if need be.
const followerUnread = time.Minute

// following is the answer to a client that follows events.
type following struct {
	*answer
	stillAllowed func() error
}

// Write ends the answer of a client that has lost its right.
func (w following) Write(p []byte) (int, error) {
	if err := w.stillAllowed(); err != nil {
		return 0, err
	}
	return w.answer.Write(p)
}

// Hold takes memory, or gives it back.
func (w following) Hold(ctx context.Context, bytes int) error { return w.hold(ctx, bytes) }
