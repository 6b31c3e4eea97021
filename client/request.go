package client

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"iter"
	"net/http"
	"net/url"
	"strconv"
	"time"

	"github.com/dunlindb/dunlin/client/nodehttp"
	"github.com/dunlindb/dunlin/internal/process/conc"
)

// answerMax bounds an answer: a page ends at 4 MiB, a value at what the
// cluster's configuration says.
const answerMax = 128 << 20

// request is what an attempt sends; the body is repeated for each.
type request struct {
	method, path string
	query        url.Values
	header       map[string]string
	body         []byte
	stamped      bool // a write with one timestamp for all its attempts
	pinned       bool // a write whose header has a timestamp that must not change
	appends      bool // events, whether stamped or not
	isBatch      bool // its caller sees to the events that are superseded
	inDoubt      bool // an attempt has failed that may have written
	clock        bool // a question for the time: nothing else of the answer counts

	// first is asked next; nil: whose turn it is. A question for the time has here in the
	// end who has answered.
	first *node
	tried nodeSet
	// superseded is the newer timestamp that the last attempt's response has named, or 0.
	superseded int64
	rewrite    *rewrite // nil in the first write of a call
	// mayBeStored says that an attempt before the last one may have been applied. The timestamp is then final.
	mayBeStored bool
	refusals    int // of a timestamp that the request needs
	// failed is the error of a first attempt that was made as part of a batch.
	failed error
	// mayRetry, if set, hears of each failed attempt, and can forbid another.
	mayRetry func(error) bool
	// takeItems, if set, reads a response with a result for each item. Its error fails the attempt.
	takeItems func(*answer) error
	// limit, if set, replaces Config.Timeout: it makes the context of each attempt.
	limit func(context.Context) (context.Context, context.CancelFunc)
}

// resume makes r the retry of an attempt that a batch has made with a timestamp, or without one.
func (r *request) resume(timestamp string, failed error) {
	r.failed = failed
	if timestamp != "" {
		r.header["Dunlin-Timestamp"] = timestamp
	}
}

// answer is an answer that was read whole.
type answer struct {
	header http.Header
	body   []byte
}

// decode reads a JSON answer.
func (a *answer) decode(into any) error {
	if err := json.Unmarshal(a.body, into); err != nil {
		return fmt.Errorf("client: read the response: %w", err)
	}
	return nil
}

// parsed reads the JSON answer of a request, unless the request has failed.
func parsed[T any](a *answer, failed error) (v T, err error) {
	if failed != nil {
		return v, failed
	}
	err = a.decode(&v)
	return v, err
}

// paged yields the items of page after page, from a cursor on. read is asked for size items at a
// time, and for no more than limit in all, unless limit is 0.
func paged[T any](cursor string, size, limit int, read func(cursor string, n int) (items []T, next *string, err error)) iter.Seq2[T, error] {
	return func(yield func(T, error) bool) {
		for at, left := cursor, limit; ; {
			n := size
			if limit != 0 {
				n = min(n, left)
			}
			items, next, err := read(at, n)
			if err != nil {
				var none T
				yield(none, err)
				return
			}
			for _, item := range items {
				if !yield(item, nil) {
					return
				}
			}
			left -= len(items)
			if next == nil || limit != 0 && left <= 0 {
				return
			}
			at = *next
		}
	}
}

// failOver tries a request until a node has served it, or refused it for good. The
// nodes are asked in turn; there is a pause after each round of them.
func (c *Client) failOver(ctx context.Context, r *request) (*answer, error) {
	if err := c.stamp(ctx, r); err != nil {
		return nil, r.markDoubt(err)
	}
	r.tried = nil // the request may have been sent before, in another form
	var last error
	var explained *Problem // of the latest attempt that has named its replicas
	var asked time.Duration
	lastMayBeStored := false
	allowed := c.cfg.Attempts
	for attempt := 0; attempt < allowed; attempt++ {
		if attempt > 0 && attempt%len(c.nodes) == 0 {
			if err := c.pause(ctx, attempt/len(c.nodes)-1, asked); err != nil {
				return nil, errors.Join(err, last)
			}
			asked = 0
		}
		if lastMayBeStored {
			r.mayBeStored, r.inDoubt = true, true
		}
		a, err := c.attempt(ctx, r)
		if err == nil {
			return a, nil
		}
		lastMayBeStored = mayHaveStoredAny(err) // before the error speaks for earlier attempts too
		last = r.keepDoubt(err)
		explained = cmp.Or(problemWithReceipt(err), explained)
		if lastMayBeStored && r.rewrittenByNode() {
			break
		}
		if refusedStamp(err) && r.needsItsTimestamp() {
			if !c.noteRefusal(r) {
				break
			}
			allowed++
			continue
		}
		if c.waitsOut(err) {
			c.reportRateLimit()
			allowed = attempt + 1 + c.cfg.Attempts // or a dead node would use up the attempts during a long wait
		}
		if r.mayRetry != nil && !r.mayRetry(err) {
			break
		}
		if asks := retryAfter(err); asks > 0 && (asked == 0 || asks < asked) {
			asked = asks // the first node that is ready again will do
		}
		if ctx.Err() != nil || (final(err) && !c.forgetClock(err)) {
			break
		}
		if refusedStamp(err) {
			if err := c.stamp(ctx, r); err != nil {
				return nil, r.keepDoubt(err)
			}
		}
	}
	return nil, r.keepReceipt(last, explained)
}

// keepDoubt makes the error of a plain write's attempt speak for the earlier attempts too. A node's
// refusal covers only its own attempt: the one before may have been applied, and its response lost.
// A 500 or a proxy's error leaves its own attempt in doubt, although its body does not say so.
func (r *request) keepDoubt(err error) error {
	if !r.stamped && !r.pinned && !r.appends && r.rewrite == nil {
		return err
	}
	r.inDoubt = r.inDoubt || mayHaveApplied(err)
	return r.markDoubt(err)
}

func (r *request) markDoubt(err error) error {
	if p, ok := errors.AsType[*Problem](err); ok && r.inDoubt {
		p.MayHaveApplied = true
	}
	return err
}

// doAppend is do for events. It stamps them unless the user has turned out to lack the right.
func (c *Client) doAppend(ctx context.Context, r *request) (*answer, error) {
	r.appends = true
	r.stamped = !c.appendOnly.Load() || r.header["Dunlin-Timestamp"] != ""
	a, err := c.do(ctx, r)
	if p, ok := errors.AsType[*Problem](err); !ok || p.Status != http.StatusForbidden || !r.stamped || c.cfg.Login.User == "" {
		return a, err
	}
	r.stamped = false
	delete(r.header, "Dunlin-Timestamp")
	if a, err = c.do(ctx, r); err == nil {
		c.appendOnly.Store(true)
	}
	return a, err
}

// stamp fixes a write's timestamp for all its attempts. So an attempt that arrives after the call has
// ended cannot hide a later write.
func (c *Client) stamp(ctx context.Context, r *request) error {
	if !r.stamped || r.failed != nil {
		return nil
	}
	ts, n, err := c.timestamp(ctx, r.first)
	if err != nil {
		return err
	}
	if r.rewrite != nil {
		ts = c.raise(ts, r.rewrite)
	}
	r.first = n
	if r.header == nil {
		r.header = map[string]string{}
	}
	r.header["Dunlin-Timestamp"] = strconv.FormatInt(ts, 10)
	return nil
}

// forgetClock drops a clock value that a node refuses as too far ahead: it came
// from a node whose clock is wrong, and would fail every request from now on. It
// reports whether the request may be tried again without it.
func (c *Client) forgetClock(err error) bool {
	if refusedStamp(err) { // the next timestamp comes from a new reading
		c.clock.forget(c.nodes)
		return true
	}
	var p *Problem
	return errors.As(err, &p) && p.Field == "Dunlin-Clock" && c.clock.forgetSession()
}

func refusedStamp(err error) bool {
	var p *Problem
	return errors.As(err, &p) && p.Field == "Dunlin-Timestamp"
}

// attempt makes the next attempt, or accounts for the one that a batch has made.
func (c *Client) attempt(ctx context.Context, r *request) (*answer, error) {
	if err := r.failed; err != nil {
		r.failed = nil
		return nil, err
	}
	a, err := c.once(ctx, r)
	if err == nil && r.takeItems != nil {
		err = r.takeItems(a)
	}
	return a, err
}

// once sends a request to one node and reads its answer. Statuses from 300 on
// become a *Problem.
func (c *Client) once(ctx context.Context, r *request) (*answer, error) {
	ctx, cancel := c.attemptContext(ctx, r)
	defer cancel()
	r.superseded = 0
	n := r.first
	if r.first = nil; n == nil {
		n = c.pick(r.tried...)
	}
	r.tried.add(n)
	c.probeOthers(ctx, n)
	req, err := c.newRequest(ctx, n, r, bytes.NewReader(r.body))
	if err != nil {
		return nil, err
	}
	if r.clock {
		if err = c.ask(n, r, req); err == nil {
			r.first = n
		}
		return nil, err
	}
	resp, err := c.send(n, r, req)
	if err != nil {
		return nil, err
	}
	defer resp.Body.Close()
	body, err := nodehttp.ReadBody(resp, answerMax)
	if err != nil {
		n.failed(err, 0)
		return nil, fmt.Errorf("client: read the response from %s: %w", n.url, err)
	}
	c.clock.observe(readClock(resp.Trailer)) // of a response that began before the write
	r.superseded = readSuperseded(resp.Header)
	if !succeeded(resp) {
		return nil, newProblem(resp.StatusCode, resp.Header, body)
	}
	if r.foreignSuccess(resp, body) {
		return nil, errForeignSuccess
	}
	n.served.Add(1)
	return &answer{header: resp.Header, body: body}, nil
}

// attemptContext limits the time of one attempt.
func (c *Client) attemptContext(ctx context.Context, r *request) (context.Context, context.CancelFunc) {
	switch {
	case r.limit != nil:
		return r.limit(ctx)
	case r.clock:
		return context.WithTimeout(ctx, min(c.cfg.Timeout, askTimeout))
	}
	return context.WithTimeout(ctx, c.cfg.Timeout)
}

// open sends a request whose response is read as it comes. The caller closes the response's body.
// Statuses from 300 on become a *Problem.
func (c *Client) open(ctx context.Context, n *node, r *request, body io.Reader) (*http.Response, error) {
	c.probeOthers(ctx, n)
	req, err := c.newRequest(ctx, n, r, body)
	if err != nil {
		return nil, err
	}
	resp, err := c.send(n, r, req)
	if err != nil {
		return nil, silence(ctx, err)
	}
	if succeeded(resp) && !isWebPage(resp.Header) {
		return resp, nil
	}
	defer resp.Body.Close()
	if succeeded(resp) {
		return nil, errForeignSuccess
	}
	refusal, err := io.ReadAll(io.LimitReader(resp.Body, answerLineMax))
	if err != nil {
		return nil, fmt.Errorf("client: read the response from %s: %w", n.url, err)
	}
	return nil, newProblem(resp.StatusCode, resp.Header, refusal)
}

// newRequest makes the request for one node.
func (c *Client) newRequest(ctx context.Context, n *node, r *request, body io.Reader) (*http.Request, error) {
	target := n.url + r.path
	if len(r.query) > 0 {
		target += "?" + r.query.Encode()
	}
	req, err := nodehttp.Login(c.cfg.Login).NewRequest(ctx, "", r.method, target, body)
	if err != nil {
		return nil, fmt.Errorf("client: %w", err)
	}
	for name, value := range r.header {
		req.Header.Set(name, value)
	}
	if id := requestID(ctx); id != "" {
		req.Header.Set("X-Request-Id", id)
	}
	if clock := c.clock.session(); clock > 0 && !r.clock {
		req.Header.Set("Dunlin-Clock", strconv.FormatInt(clock, 10))
	}
	return req, nil
}

// send sends a request and notes what its answer's head tells.
func (c *Client) send(n *node, r *request, req *http.Request) (*http.Response, error) {
	sent := time.Now()
	resp, err := c.cfg.HTTP.Do(req)
	if err != nil {
		n.failed(err, time.Since(sent))
		return nil, fmt.Errorf("client: %w", err)
	}
	if err := lostWrite(req, resp); err != nil {
		resp.Body.Close()
		return nil, err
	}
	n.responded()
	if !r.rewrittenByNode() {
		c.clock.observe(readClock(resp.Header))
	}
	reportCutoff(req.Context(), resp.Header)
	return resp, nil
}

// pause backs off after so many earlier pauses, or waits as long as a node has asked. The time varies
// by a quarter to either side, so that clients that were refused together do not come back together.
func (c *Client) pause(ctx context.Context, earlier int, asked time.Duration) error {
	d := max(conc.Backoff(c.cfg.PauseMin, c.cfg.PauseMax, earlier), asked)
	c.mu.Lock()
	d = d*3/4 + time.Duration(c.spread.Int64N(int64(d)/2+1))
	c.mu.Unlock()
	return conc.Sleep(ctx, d)
}
