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

	SupersededLines []int `json:"superseded_lines"`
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
		header: contentType("application/x-ndjson"), first: c.pickForBatch(len(body)), isBatch: true,
	}
	response, err := c.doAppend(ctx, r)
	if !r.hasLost(err) {
		return batchResult(response, err, len(events))
	}
	superseded := supersededIndexes(response, err, len(events))
	if r.mayBeStored || len(superseded) == 0 {
		return c.findSuperseded(ctx, r, len(events))
	}
	accepted, err = batchResult(response, err, len(events))
	rewritten, rewriteErr := c.rewriteEvents(ctx, r, events, superseded)
	return accepted - len(superseded) + rewritten, earlierFailure(err, rewriteErr)
}

func batchResult(response *answer, err error, events int) (int, error) {
	if err == nil {
		return events, response.decode(new(summary))
	}
	if p, ok := errors.AsType[*Problem](err); ok && p.body != nil {
		return readSummary(p, err)
	}
	return 0, err
}

// supersededIndexes returns the events that a summary lists as superseded. It lists none if they are too many, or
// if its node runs release 0.8.
func supersededIndexes(response *answer, err error, events int) (indexes []int) {
	if p, ok := errors.AsType[*Problem](err); ok {
		response = &answer{body: p.body}
	}
	var s summary
	if response.decode(&s) != nil {
		return nil
	}
	for _, line := range s.SupersededLines {
		if line < 1 || line > events {
			return nil
		}
		indexes = append(indexes, line-1)
	}
	return indexes
}

// rewriteEvents sends the superseded events of a first attempt once more. The other events have taken effect, and
// somebody may have deleted them since, so they must not get the higher timestamp.
func (c *Client) rewriteEvents(ctx context.Context, r *request, events []Event, indexes []int) (accepted int, err error) {
	r.body = nil
	for _, i := range indexes {
		r.body = appendLine(r.body, &events[i])
	}
	response, err := c.overrule(ctx, r)
	accepted, err = batchResult(response, err, len(indexes))
	if failed, ok := errors.AsType[*BatchError](err); ok && failed.Index >= 0 && failed.Index < len(indexes) {
		failed.Index = indexes[failed.Index]
	}
	return accepted, err
}

// earlierFailure chooses between the errors of a batch and of its rewrite.
func earlierFailure(first, rewrite error) error {
	a, firstHasIndex := errors.AsType[*BatchError](first)
	b, rewriteHasIndex := errors.AsType[*BatchError](rewrite)
	if rewrite == nil || (firstHasIndex && rewriteHasIndex && a.Index < b.Index) {
		return first
	}
	return rewrite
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

// findSuperseded returns the result of a superseded batch that must keep its timestamp. A summary does not say
// what has superseded each event. So the batch is repeated as it is, which changes nothing, for a result of each.
func (c *Client) findSuperseded(ctx context.Context, r *request, events int) (accepted int, err error) {
	r.query.Set("ack", "each")
	r.stamped, r.pinned, r.mayBeStored = false, true, true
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
