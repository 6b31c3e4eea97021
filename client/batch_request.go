package client

import (
	"bytes"
	"encoding/json"
	"errors"
	"net/http"
	"net/url"
	"strconv"
)

// result is what a batch tells one of its members.
type result struct {
	outcome  outcome
	appended Appended
	err      error
	newer    int64 // the timestamp that has superseded the event
}

// outcome is what a member has to do next. A batch is sent once. Every retry is a request of the
// member's own, so that it has the caller's context, and ends in the caller's own error.
type outcome uint8

const (
	// refused: nothing was written, perhaps because of another member. This was no attempt.
	refused outcome = iota
	// decided: the result is that of the call.
	decided
	// attemptFailed: the event may have been written, so a retry must keep the batch's timestamp.
	attemptFailed
	// superseded: the event is stored, but hidden. A member that still waits writes it again.
	superseded
)

var errNoResponse = errors.New("client: the response ended before it reported on the write")

// sendBatch writes the events of a batch in one request, and completes the batch.
func (c *Client) sendBatch(b *batch) {
	defer close(b.done)
	defer b.cancel(nil)
	r := &request{
		method: http.MethodPost, path: "/v1/events", query: url.Values{"ack": {"each"}},
		header: contentType("application/x-ndjson"), stamped: !c.appendOnly.Load(), first: c.pickForBatch(b.bytes),
	}
	setLevel(r.query, "w", b.lane.level)
	// Every member's call has begun by now. So the timestamp is above that of each write that
	// returned before any of them, as if each had taken its own.
	if err := c.stamp(b.ctx, r); err != nil {
		failAll(b.members, err, decided) // the request for the time has had all its attempts
		return
	}
	b.timestamp = r.header["Dunlin-Timestamp"]

	var sent []*member
	r.body = make([]byte, 0, b.bytes)
	for _, m := range b.members {
		if m.ctx.Err() != nil {
			m.result.outcome = refused
			continue
		}
		sent = append(sent, m)
		r.body = append(r.body, m.line...)
	}
	if len(sent) == 0 {
		return
	}
	response, err := c.once(b.ctx, r)
	if err != nil {
		failAll(sent, err, attemptFailed)
		return
	}
	c.clock.observe(readResults(response, sent))
}

// failAll gives members the error of their request, or of their line. Unless it is a refusal, it has
// the given outcome.
func failAll(members []*member, err error, otherwise outcome) {
	p, isProblem := errors.AsType[*Problem](err)
	for _, m := range members {
		switch {
		case !isProblem:
			m.result = result{outcome: otherwise, err: err}
		case p.Status < http.StatusInternalServerError && !p.Retryable():
			m.result = result{outcome: refused}
		default:
			own := *p // callers may change their errors
			m.result = result{outcome: otherwise, err: &own}
		}
	}
}

// lineResponse is a line of the response to ack=each.
type lineResponse struct {
	Line      int      `json:"line"` // 0: the error is why the rest of the request was not read
	ID        string   `json:"id"`
	Status    string   `json:"status"`
	Timestamp int64    `json:"timestamp"`
	Acks      int      `json:"acks"`
	Replicas  int      `json:"replicas"`
	Error     *Problem `json:"error"`

	Superseded int64 `json:"superseded"`
}

// readResults gives each member the result of its line, and returns the latest timestamp. Only a
// line that names the member's number and id counts as its acknowledgement.
func readResults(response *answer, members []*member) (latest int64) {
	behind, _ := strconv.ParseInt(response.header.Get("Dunlin-Behind"), 10, 64) // 0 if there is none
	rest := errNoResponse
	next := 0
	for text := range bytes.Lines(response.body) {
		var l lineResponse
		if next == len(members) || json.Unmarshal(text, &l) != nil {
			break
		}
		if l.Line == 0 && l.Error != nil {
			rest = l.Error
		}
		if l.Line != next+1 {
			break
		}
		switch m := members[next]; {
		case l.Error != nil:
			failAll(members[next:next+1], l.Error, attemptFailed)
		case l.Status == "ok" && l.ID == m.name.id.String():
			m.result.appended = Appended{
				ID: l.ID, Time: FormatTime(m.name.id.Time()), Timestamp: l.Timestamp, Behind: behind, Acks: l.Acks, Replicas: l.Replicas,
			}
			m.result.outcome = decided
			if l.Superseded > 0 {
				m.result = result{outcome: superseded, newer: l.Superseded}
			}
			latest = max(latest, l.Timestamp)
		default:
			m.result = result{outcome: attemptFailed, err: errNoResponse}
		}
		next++
	}
	failAll(members[next:], rest, attemptFailed)
	return latest
}
