package client

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
)

// ErrNotSent is the error of a write that WriteMany has left out, because an earlier request has failed as a whole.
var ErrNotSent = errors.New("client: the write was not sent, because an earlier request has failed")

// WriteError says which writes of a WriteMany have failed.
type WriteError struct {
	// Errs has an entry for each write, in their order: nil, or the error that Put or Delete would return.
	Errs []error
}

// Error counts the failures, and describes the first.
func (e *WriteError) Error() string {
	first := slices.IndexFunc(e.Errs, isFailure)
	if first < 0 {
		return "client: no write has failed"
	}
	return fmt.Sprintf("client: %d of %d writes have failed; write %d: %v", len(e.Unwrap()), len(e.Errs), first, e.Errs[first])
}

// Unwrap returns the errors of the writes that have failed.
func (e *WriteError) Unwrap() []error {
	return slices.DeleteFunc(slices.Clone(e.Errs), func(err error) bool { return err == nil })
}

func isFailure(err error) bool { return err != nil }

// WriteMany puts and deletes any number of values, with few requests. The writes are not atomic: if
// some fail, the error is a *WriteError, and the others are stored. A call that names a key twice is
// refused with another error, and writes nothing.
func (c *Client) WriteMany(ctx context.Context, writes []Write, level string) error {
	if err := refuseRepeatedKey(writes); err != nil {
		return err
	}
	errs := slices.Repeat([]error{ErrNotSent}, len(writes))
	for next, goesOn := 0, true; next < len(writes) && goesOn; {
		members := c.nextMembers(writes[next:])
		end := next + len(members)
		goesOn = c.writeSome(ctx, writes[next:end], members, level, errs[next:end])
		next = end
	}
	if slices.ContainsFunc(errs, isFailure) {
		return &WriteError{Errs: errs}
	}
	return nil
}

func refuseRepeatedKey(writes []Write) error {
	indexes := make(map[rowName]int, len(writes))
	for i := range writes {
		name := writes[i].name()
		if first, repeated := indexes[name]; repeated {
			return fmt.Errorf("client: the writes %d and %d name the same key: give only the last write of a key", first, i)
		}
		indexes[name] = i
	}
	return nil
}

// nextMembers encodes the first writes that make one request: at least one. A member without a line is sent alone.
func (c *Client) nextMembers(writes []Write) (members []*member) {
	shares, size := c.mayShareWrites(), 0
	for i := range min(len(writes), writesPerRequest) {
		m := &member{}
		if shares {
			m.line = writes[i].item(writesBytes)
		}
		size += len(m.line)
		if size > writesBytes && i > 0 {
			break
		}
		members = append(members, m)
	}
	return members
}

// writeSome sets the error of each of a request's writes. It reports whether another request is worth a try.
func (c *Client) writeSome(ctx context.Context, writes []Write, members []*member, level string, errs []error) (goesOn bool) {
	isLone := func(m *member) bool { return m.line == nil }
	shared := sharedWrites{open: slices.DeleteFunc(slices.Clone(members), isLone)}
	timestamp, goesOn := shared.send(ctx, c, level)

	var running sync.WaitGroup
	permits := make(chan struct{}, leftoversAtOnce)
	for i, m := range members {
		if m.result.outcome == decided {
			errs[i] = m.result.err
			continue
		}
		permits <- struct{}{}
		running.Go(func() {
			defer func() { <-permits }()
			errs[i] = c.finishWrite(WithReceiptHandler(ctx, nil), &writes[i], level, m.result, timestamp)
		})
	}
	running.Wait()
	return goesOn
}

// sharedWrites is one request of WriteMany. All its attempts have one timestamp, and each has only the
// writes that are still open.
type sharedWrites struct {
	request *request
	open    []*member
	failure error // of an open write, for which the last response counts as a failed attempt
}

// send gives each member its result. It returns the request's timestamp, and whether the request has reached a node.
func (s *sharedWrites) send(ctx context.Context, c *Client, level string) (timestamp string, served bool) {
	if len(s.open) == 0 {
		return "", true
	}
	body := writesBody(s.open)
	r := c.writesRequest(level, len(body))
	r.body, r.takeItems = body, s.takeItems
	s.request = r
	_, err := c.failOver(ctx, r)
	itemsFailed := err == s.failure // or nothing has
	lacksRoute := c.noteRefusedWrites(err)
	for _, m := range s.open {
		switch {
		case itemsFailed:
			m.result = result{outcome: decided, err: r.markDoubt(m.result.err)}
		case !lacksRoute:
			m.result = result{outcome: decided, err: err}
		case r.mayBeStored:
			m.result = result{outcome: attemptFailed, err: errNoResponse}
		default:
			m.result = result{outcome: refused}
		}
	}
	return r.header["Dunlin-Timestamp"], itemsFailed || lacksRoute
}

// takeItems reads the response to an attempt, and prepares the next one. It returns nil if no write is open.
func (s *sharedWrites) takeItems(response *answer) error {
	takeWriteResults(response, s.open)
	s.failure = nil
	var open []*member
	for _, m := range s.open {
		m.result = s.request.judge(m.result)
		if m.result.outcome != attemptFailed {
			continue
		}
		open = append(open, m)
		if s.failure == nil || mayHaveApplied(m.result.err) { // the doubt of one makes the timestamp final
			s.failure = m.result.err
		}
	}
	s.open = open
	s.request.body = writesBody(open)
	return s.failure
}

// judge applies the rules for retries to what the latest attempt of r has reported for one write.
func (r *request) judge(got result) result {
	switch {
	case got.outcome == superseded && !r.isSupersededBy(got.newer):
		return result{outcome: decided}
	case got.outcome == superseded && r.mayBeStored:
		return result{outcome: decided, err: supersededProblem()}
	case got.outcome == attemptFailed && final(got.err):
		own := request{inDoubt: r.inDoubt || mayHaveApplied(got.err)}
		return result{outcome: decided, err: own.markDoubt(got.err)}
	}
	return got
}
