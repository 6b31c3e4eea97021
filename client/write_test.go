package client

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"slices"
	"strconv"
	"strings"
	"testing"
	"testing/synctest"
	"time"
)

// Results of POST /v1/write.
const (
	itemStored      = `{"status":200}`
	itemSuperseded  = `{"status":200,"superseded":4000000000000000}`
	itemForbidden   = `{"status":403,"error":{"type":"urn:dunlin:problem:forbidden","status":403}}`
	itemUnavailable = `{"status":503,"error":{"type":"urn:dunlin:problem:unavailable","status":503}}`
	itemTimeout     = `{"status":504,"error":{"type":"urn:dunlin:problem:timeout","status":504,"may_have_applied":true}}`
)

func resultsOf(results ...string) *http.Response {
	return reply(200, `{"results":[`+strings.Join(results, ",")+`]}`)
}

func noSuchRoute() *http.Response {
	return reply(404, `{"type":"urn:dunlin:problem:not-found"}`, problemJSON)
}

// sentWrite is a request that writes values, and that the test responds to.
type sentWrite struct {
	text      string // the method and the keys, such as "POST a b"
	timestamp int64
	response  chan *http.Response // nil breaks the connection
}

// writingClient hands its requests to the test.
type writingClient struct {
	*Client
	t    *testing.T
	sent chan *sentWrite
}

func withWritingClient(t *testing.T, test func(*testing.T, *writingClient)) {
	synctest.Test(t, func(t *testing.T) {
		c := &writingClient{t: t, sent: make(chan *sentWrite, 1000)}
		c.Client = virtual(t, telling(c.receive))
		c.cfg.Batching = BatchingOn
		test(t, c)
	})
}

func (c *writingClient) receive(r *http.Request) (*http.Response, error) {
	w := &sentWrite{text: strings.TrimSpace(r.Method + " " + r.URL.Query().Get("key")), response: make(chan *http.Response, 1)}
	w.timestamp, _ = strconv.ParseInt(r.Header.Get("Dunlin-Timestamp"), 10, 64)
	if r.Method == http.MethodPost {
		var body struct{ Writes []struct{ Key string } }
		if err := json.NewDecoder(r.Body).Decode(&body); err != nil || r.ContentLength > batchBytes {
			c.t.Errorf("a body of %d bytes: %v", r.ContentLength, err)
		}
		for _, item := range body.Writes {
			w.text += " " + item.Key
		}
	}
	c.sent <- w
	select {
	case response := <-w.response:
		if response == nil {
			return nil, io.ErrUnexpectedEOF
		}
		return response, nil
	case <-r.Context().Done():
		return nil, context.Cause(r.Context())
	}
}

// expect waits for some requests, in any order, and returns them in the given one.
func (c *writingClient) expect(texts ...string) (requests []*sentWrite) {
	c.t.Helper()
	requests = make([]*sentWrite, len(texts))
	for range texts {
		w := <-c.sent
		i := slices.Index(texts, w.text)
		if i < 0 || requests[i] != nil {
			c.t.Fatalf("the request %q, want %q", w.text, texts)
		}
		requests[i] = w
	}
	synctest.Wait()
	if len(c.sent) > 0 {
		c.t.Fatalf("the request %q beside %q", (<-c.sent).text, texts)
	}
	return requests
}

// start runs a call until it blocks.
func (c *writingClient) start(call func() error) chan error {
	done := make(chan error, 1)
	go func() { done <- call() }()
	synctest.Wait()
	return done
}

func (c *writingClient) put(key string) chan error {
	return c.start(func() error { return c.Put(c.t.Context(), "b", key, Value{}, 0, "") })
}

func (c *writingClient) putMany(keys ...string) chan error {
	var writes []Write
	for _, key := range keys {
		writes = append(writes, Write{Bucket: "b", Key: key})
	}
	return c.start(func() error { return c.WriteMany(c.t.Context(), writes, "") })
}

// takePermits starts puts, of which none waits, and returns the function that ends them.
func (c *writingClient) takePermits() (free func()) {
	var holders []*sentWrite
	for range lanePermits {
		c.put("holder")
		holders = append(holders, c.expect("PUT holder")...)
	}
	return func() { acknowledgeAll(holders) }
}

func acknowledgeAll(lone []*sentWrite) {
	for _, w := range lone {
		w.response <- reply(200, "{}")
	}
}

// outcomesOf describes errors: ok, superseded, not sent, or a status, with a question mark if it is in doubt.
func outcomesOf(errs ...error) string {
	var words []string
	for _, err := range errs {
		p, isProblem := errors.AsType[*Problem](err)
		many, isMany := errors.AsType[*WriteError](err)
		switch {
		case err == nil:
			words = append(words, "ok")
		case isMany:
			words = append(words, outcomesOf(many.Errs...))
		case errors.Is(err, ErrSuperseded):
			words = append(words, "superseded")
		case errors.Is(err, ErrNotSent):
			words = append(words, "not sent")
		case isProblem && p.MayHaveApplied:
			words = append(words, fmt.Sprint(p.Status, "?"))
		case isProblem:
			words = append(words, fmt.Sprint(p.Status))
		default:
			words = append(words, err.Error())
		}
	}
	return strings.Join(words, ", ")
}

func wantOutcomes(t *testing.T, want string, calls ...chan error) {
	t.Helper()
	var errs []error
	for _, done := range calls {
		errs = append(errs, <-done)
	}
	if got := outcomesOf(errs...); got != want {
		t.Errorf("the outcomes are %q, want %q", got, want)
	}
}

func TestMergedWritesHaveTheirOwnOutcomes(t *testing.T) {
	withWritingClient(t, func(t *testing.T, c *writingClient) {
		free := c.takePermits()
		deleted := c.start(func() error { return c.Delete(t.Context(), "b", "a", "") })
		calls := []chan error{deleted, c.put("b"), c.put("c"), c.put("d"), c.put("e")}
		ctx, leave := context.WithCancel(t.Context())
		c.start(func() error { return c.Put(ctx, "b", "left", Value{}, 0, "") })
		leave()
		c.expect()
		free()
		shared := c.expect("POST a b c d e")[0]
		shared.response <- resultsOf(itemStored, itemForbidden, itemSuperseded, itemTimeout, itemTimeout)

		lone := c.expect("PUT c", "PUT d", "PUT e")
		if lone[0].timestamp <= 4e15 || lone[1].timestamp != shared.timestamp || lone[2].timestamp != shared.timestamp {
			t.Errorf("after the timestamp %d: %d, %d, %d", shared.timestamp, lone[0].timestamp, lone[1].timestamp, lone[2].timestamp)
		}
		acknowledgeAll(lone[:2])
		lone[2].response <- reply(200, "{}", "Dunlin-Superseded: 4000000000000000")
		wantOutcomes(t, "ok, 403, ok, ok, superseded", calls...)
	})
}

func TestWritesThatAreNeverMerged(t *testing.T) {
	withWritingClient(t, func(t *testing.T, c *writingClient) {
		free := c.takePermits()
		conditional := c.start(func() error {
			_, err := c.PutIf(t.Context(), "b", "if", Value{}, 0, Condition{NoneMatch: true})
			return err
		})
		large := c.start(func() error { return c.Put(t.Context(), "b", "large", Value{Data: make([]byte, 2*memberBytes)}, 0, "") })
		acknowledgeAll(c.expect("PUT if", "PUT large"))

		calls := []chan error{conditional, large, c.put("a"), c.put("b"), c.put("a")}
		first := c.expect("POST a b")[0]
		free()
		second := c.expect("POST a")[0]
		if second.timestamp <= first.timestamp {
			t.Errorf("two writes of a key have the timestamps %d and %d", first.timestamp, second.timestamp)
		}
		first.response <- resultsOf(itemStored, itemStored)
		second.response <- resultsOf(itemStored)
		wantOutcomes(t, "ok, ok, ok, ok, ok", calls...)
	})
}

func TestAnOlderNodeGetsLoneWrites(t *testing.T) {
	withWritingClient(t, func(t *testing.T, c *writingClient) {
		free := c.takePermits()
		calls := []chan error{c.put("a"), c.put("b")}
		free()
		c.expect("POST a b")[0].response <- noSuchRoute()
		acknowledgeAll(c.expect("PUT a", "PUT b"))

		free = c.takePermits()
		calls = append(calls, c.put("c"), c.putMany("d", "e"))
		acknowledgeAll(c.expect("PUT c", "PUT d", "PUT e"))
		free()

		time.Sleep(unmergedFor)
		calls = append(calls, c.putMany("f", "g"))
		lost := c.expect("POST f g")[0]
		lost.response <- nil
		c.expect("POST f g")[0].response <- noSuchRoute()
		lone := c.expect("PUT f", "PUT g")
		if lone[0].timestamp != lost.timestamp || lone[1].timestamp != lost.timestamp {
			t.Errorf("writes in doubt have changed their timestamp %d to %d and %d", lost.timestamp, lone[0].timestamp, lone[1].timestamp)
		}
		acknowledgeAll(lone[:1])
		lone[1].response <- reply(200, "{}", "Dunlin-Superseded: 4000000000000000")
		wantOutcomes(t, "ok, ok, ok, ok, ok, superseded", calls...)
	})
}

func TestWriteManyRetriesUndoNothing(t *testing.T) {
	withWritingClient(t, func(t *testing.T, c *writingClient) {
		call := c.putMany("a", "b", "c", "d", "e", "f", "g")
		first := c.expect("POST a b c d e f g")[0]
		first.response <- resultsOf(itemStored, itemForbidden, itemSuperseded, itemUnavailable, itemTimeout, itemTimeout, itemUnavailable)
		retry := c.expect("POST d e f g")[0]
		own := fmt.Sprintf(`{"status":200,"superseded":%d}`, first.timestamp)
		retry.response <- resultsOf(itemStored, itemSuperseded, own, itemForbidden)
		rewrite := c.expect("PUT c")
		if retry.timestamp != first.timestamp || rewrite[0].timestamp <= 4e15 {
			t.Errorf("the timestamps are %d, %d and %d", first.timestamp, retry.timestamp, rewrite[0].timestamp)
		}
		acknowledgeAll(rewrite)
		wantOutcomes(t, "ok, 403, ok, ok, superseded, ok, 403?", call)

		for _, doubtful := range []*http.Response{nil, resultsOf(itemStored), reply(200, "{}")} {
			call = c.putMany("a", "b")
			c.expect("POST a b")[0].response <- doubtful
			c.expect("POST a b")[0].response <- resultsOf(itemSuperseded, itemStored)
			wantOutcomes(t, "superseded, ok", call)
		}
	})
}

func TestWriteManySplitsAndGivesUp(t *testing.T) {
	withWritingClient(t, func(t *testing.T, c *writingClient) {
		c.cfg.Attempts = 2
		var writes []Write
		for _, key := range []string{"a", "b", "c", "d"} {
			writes = append(writes, Write{Bucket: "b", Key: key, Value: Value{Data: make([]byte, batchBytes/2)}})
		}
		writes = slices.Insert(writes, 1, Write{Bucket: "b", Key: "large", Value: Value{Data: make([]byte, batchBytes)}})
		call := c.start(func() error { return c.WriteMany(t.Context(), writes, "") })
		c.expect("POST a")[0].response <- resultsOf(itemStored)
		acknowledgeAll(c.expect("PUT large"))
		c.expect("POST b")[0].response <- resultsOf(itemTimeout)
		c.expect("POST b")[0].response <- resultsOf(itemUnavailable)
		c.expect("POST c")[0].response <- reply(401, `{"type":"urn:dunlin:problem:unauthorized"}`, problemJSON)
		wantOutcomes(t, "ok, ok, 503?, 401, not sent", call)

		if err := <-c.putMany("a", "b", "a"); err == nil || !strings.Contains(err.Error(), "0 and 2 name the same key") {
			t.Errorf("a key twice: %v", err)
		}
		c.expect()
	})
}

func TestAnUnknownExpiryIsNotKept(t *testing.T) {
	c := virtual(t, telling(func(r *http.Request) (*http.Response, error) { // as release 0.8 responds
		switch {
		case r.URL.Path == "/v1/read":
			return resultsOf(`{"status":200,"value":{"data":"dg==","version":"1"}}`), nil
		case r.Method != http.MethodGet:
			t.Errorf("%s %s was sent", r.Method, r.URL)
		}
		return reply(200, "v", `ETag: "1"`), nil
	}))
	lone, loneErr := c.Get(t.Context(), "b", "k", "")
	many, manyErr := c.GetMany(t.Context(), "b", []string{"k"}, "")
	if err := errors.Join(loneErr, manyErr); err != nil {
		t.Fatal(err)
	}
	for _, v := range []Value{lone, *many[0]} {
		_, ifErr := c.PutIf(t.Context(), "b", "k", v, KeepExpiry, Condition{Match: v.Version})
		putErr := c.Put(t.Context(), "b", "k", v, KeepExpiry, "")
		manyErr := c.WriteMany(t.Context(), []Write{{Bucket: "b", Key: "k", Value: v, TTL: KeepExpiry}}, "")
		for _, err := range []error{ifErr, putErr, manyErr} {
			if !errors.Is(err, ErrExpiryUnknown) {
				t.Errorf("%+v: %v", v, err)
			}
		}
	}
	if err := c.Put(t.Context(), "b", "k", Value{Expires: time.Now().Add(time.Hour)}, 0, ""); !errors.Is(err, errExpiresUnused) {
		t.Errorf("a new value with Expires and no ttl: %v", err)
	}
}
