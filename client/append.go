package client

import (
	"bytes"
	"context"
	"fmt"
	"net/http"
	"net/http/httptrace"
	"unicode/utf8"

	"github.com/dunlindb/dunlin/event"
)

// Append stores one event. Level is one, two, three, quorum, all, local_one, local_quorum,
// each_quorum, a number, or empty for quorum. Local is the datacenter of the node that answers.
//
// When many goroutines append at once, their events may share requests: see Config.Batching. Each
// call still has its own result, and ends with its own context.
func (c *Client) Append(ctx context.Context, stream string, ev Event, level string) (Appended, error) {
	if err := c.identify(&ev); err != nil {
		return Appended{}, err
	}
	if err := checkData(ev.Data); err != nil {
		return Appended{}, err
	}
	m := c.newMember(ctx, stream, ev)
	if m == nil {
		return c.appendAlone(ctx, singleAppend(stream, ev, level))
	}
	release, b := c.batcher.join(level, m)
	if b == nil {
		defer release()
		return c.appendAlone(ctx, singleAppend(stream, ev, level))
	}

	select {
	case <-b.done:
	case <-ctx.Done():
		c.batcher.leave(b, ctx.Err())
		return Appended{}, fmt.Errorf("client: %w", ctx.Err())
	}
	if m.result.outcome == decided {
		return m.result.appended, m.result.err
	}
	r := singleAppend(stream, ev, level)
	switch m.result.outcome {
	case attemptFailed:
		r.resume(b.timestamp, m.result.err)
	case superseded:
		r.rewriteAbove(m.result.newer)
	}
	return c.appendAlone(ctx, r)
}

// singleAppend is the request for one event.
func singleAppend(stream string, ev Event, level string) *request {
	ev.Stream = ""
	path, query := streamPath("/events", stream)
	setLevel(query, "w", level)
	return &request{method: http.MethodPost, path: path, query: query, body: encodeEvent(nil, &ev), header: contentType("application/json")}
}

func (c *Client) appendAlone(ctx context.Context, r *request) (Appended, error) {
	return parsed[Appended](withReceipt(ctx, r, c.doAppend))
}

// memberBytes is the most data of an event that shares a request. A larger one gains little.
const memberBytes = 16 << 10

// newMember prepares an event for a batch. It returns nil if the event must be sent alone.
func (c *Client) newMember(ctx context.Context, stream string, ev Event) *member {
	if c.cfg.Batching == BatchingOff || wantsOwnRequest(ctx) {
		return nil
	}
	if httptrace.ContextClientTrace(ctx) != nil { // net/http itself reads this value
		return nil
	}
	// Data is stored byte for byte, apart from the white space around it. A line has no line breaks.
	ev.Data = bytes.TrimSpace(ev.Data)
	if len(ev.Data) > memberBytes || bytes.ContainsAny(ev.Data, "\r\n") {
		return nil
	}
	id, err := idOf(&ev)
	if err != nil {
		return nil // the node says what is wrong
	}
	const fieldBytes = 128 // about what the names of fields, an id and a time take
	ev.Stream = stream
	line := encodeEvent(make([]byte, 0, fieldBytes+len(stream)+len(ev.Type)+len(ev.Data)), &ev)
	// A node guesses the encoding of a body that is not UTF-8, and would convert the other lines too.
	if !utf8.Valid(line) {
		return nil
	}
	return &member{ctx: ctx, name: rowName{partition: stream, id: id}, line: append(line, '\n')}
}

// idOf returns the id that a node gives an event which has an id or a key.
func idOf(ev *Event) (event.ID, error) {
	if ev.ID != "" {
		return event.ParseID(ev.ID)
	}
	at, err := event.ParseTime(ev.Time)
	switch {
	case err != nil:
		return event.ID{}, err
	case ev.Seq != nil:
		return event.KeySeqID(at, []byte(ev.Key), uint32(*ev.Seq)), nil
	}
	return event.KeyID(at, []byte(ev.Key)), nil
}
