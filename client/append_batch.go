package client

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"slices"
)

// summary is the answer to a batch.
type summary struct {
	Accepted int          `json:"accepted"`
	Failed   int          `json:"failed"`
	Errors   []failedLine `json:"errors"`
	Error    *Problem     `json:"error"` // why the rest was not read
}

type failedLine struct {
	Line  int      `json:"line"`
	Error *Problem `json:"error"`
}

// BatchError is what was wrong with the first event that was not accepted.
type BatchError struct {
	Index   int // in the batch
	Problem *Problem
	// Superseded has the indexes of all events that have failed with ErrSuperseded.
	Superseded []int
}

// Error names the event by its place in the batch.
func (e *BatchError) Error() string { return fmt.Sprintf("event %d: %s", e.Index, e.Problem) }

// Unwrap returns the problem.
func (e *BatchError) Unwrap() error { return e.Problem }

// AppendBatch stores events, each with its stream, in one request and returns how
// many were accepted. Events that name neither id nor key are given ids in place,
// so that the batch can be sent again as it is. The error is a *BatchError if
// some events were not accepted.
func (c *Client) AppendBatch(ctx context.Context, events []Event, level string) (accepted int, err error) {
	var body []byte
	for i := range events {
		if err := c.identify(&events[i]); err != nil {
			return 0, err
		}
		if err := checkData(events[i].Data); err != nil {
			return 0, err
		}
		body = appendLine(body, &events[i])
	}
	query := url.Values{}
	setLevel(query, "w", level)
	r := &request{
		method: http.MethodPost, path: "/v1/events", query: query, body: body,
		header: contentType("application/x-ndjson"), first: c.pickForBatch(len(body)),
	}
	answer, err := c.doAppend(ctx, r)
	var p *Problem
	switch {
	case err == nil:
		var s summary
		return len(events), answer.decode(&s)
	case errors.Is(err, ErrSuperseded):
		return c.findSuperseded(ctx, r, len(events))
	case errors.As(err, &p) && p.body != nil:
		return readSummary(p, err)
	}
	return 0, err
}

// readSummary reads the summary of a batch that was not accepted whole.
func readSummary(p *Problem, err error) (int, error) {
	var s summary
	if json.Unmarshal(p.body, &s) != nil {
		return 0, err
	}
	withDoubt := func(cause *Problem) *Problem {
		cause.MayHaveApplied = cause.MayHaveApplied || p.MayHaveApplied // p has the doubt of earlier attempts
		return cause
	}
	switch {
	case len(s.Errors) > 0 && s.Errors[0].Error != nil:
		return s.Accepted, &BatchError{Index: s.Errors[0].Line - 1, Problem: withDoubt(s.Errors[0].Error)}
	case s.Error != nil:
		return s.Accepted, withDoubt(s.Error)
	}
	return s.Accepted, err
}

// mayHaveStoredAny is mayHaveApplied, also for a batch that has failed in part.
func mayHaveStoredAny(err error) bool {
	p, ok := errors.AsType[*Problem](err)
	var s summary
	if !ok || json.Unmarshal(p.body, &s) != nil {
		return mayHaveApplied(err)
	}
	inDoubt := func(l failedLine) bool { return l.Error != nil && l.Error.MayHaveApplied }
	omitsErrors := s.Failed > len(s.Errors)
	return mayHaveApplied(err) || s.Accepted > 0 || omitsErrors || slices.ContainsFunc(s.Errors, inDoubt)
}

// findSuperseded returns the result of a batch whose retry was superseded. A summary does not say which events
// that concerns. So the batch is repeated with the same timestamp, which changes nothing, for a result of each.
func (c *Client) findSuperseded(ctx context.Context, r *request, events int) (accepted int, err error) {
	r.query.Set("ack", "each")
	r.stamped, r.pinned = false, true
	r.appends = false // the lines show whether a node has responded
	response, err := c.failOver(ctx, r)
	if err != nil {
		return 0, errors.Join(supersededProblem(), err)
	}
	var first *BatchError
	var superseded []int
	for i, problem := range r.problemsOfLines(response.body, events) {
		if problem == nil {
			accepted++
			continue
		}
		if first == nil {
			first = &BatchError{Index: i, Problem: problem}
		}
		if problem.Is(ErrSuperseded) {
			superseded = append(superseded, i)
		}
	}
	if first == nil {
		return accepted, nil
	}
	first.Superseded = superseded
	return accepted, first
}

// problemsOfLines reads the response to a retry with ack=each. An event that has taken effect has no problem.
// One that the response leaves out may be any of the superseded ones.
func (r *request) problemsOfLines(body []byte, events int) []*Problem {
	problems := slices.Repeat([]*Problem{supersededProblem()}, events)
	for text := range bytes.Lines(body) {
		var l lineResponse
		if json.Unmarshal(text, &l) != nil || l.Line < 1 || l.Line > events {
			break
		}
		switch {
		case l.Error != nil:
			l.Error.MayHaveApplied = true
			problems[l.Line-1] = l.Error
		case l.Status == "ok" && !r.isSupersededBy(l.Superseded):
			problems[l.Line-1] = nil
		}
	}
	return problems
}
