package client

import (
	"bufio"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"math/rand/v2"
	"net/http"
	"slices"
	"strconv"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"go.uber.org/goleak"

	"github.com/dunlindb/dunlin/event"
)

func TestMain(m *testing.M) { goleak.VerifyTestMain(m) }

// cluster stands for the network and its nodes, in virtual time.
type cluster func(*http.Request) (*http.Response, error)

func (f cluster) RoundTrip(r *http.Request) (*http.Response, error) {
	if r.Body == nil {
		r.Body = http.NoBody
	}
	return f(r)
}

// virtual makes a client of two nodes, a and b, that f answers for.
func virtual(t *testing.T, f cluster) *Client {
	t.Helper()
	cfg := DefaultConfig()
	cfg.Nodes = []string{"http://a", "http://b"}
	cfg.HTTP = &http.Client{Transport: f}
	cfg.Rand = rand.New(rand.NewPCG(1, 2))
	c, err := New(cfg)
	if err != nil {
		t.Fatal(err)
	}
	return c
}

// telling lets nodes tell the time, and leaves the rest to f.
func telling(f cluster) cluster {
	return func(r *http.Request) (*http.Response, error) {
		if r.Method == http.MethodHead {
			return reply(200, "", "Dunlin-Clock: "+strconv.FormatInt(time.Now().UnixMicro(), 10)), nil
		}
		return f(r)
	}
}

func reply(status int, body string, headers ...string) *http.Response {
	h := http.Header{}
	for _, line := range headers {
		name, value, _ := strings.Cut(line, ": ")
		h.Set(name, value)
	}
	return &http.Response{StatusCode: status, Header: h, Body: io.NopCloser(strings.NewReader(body))}
}

const problemJSON = "Content-Type: application/problem+json"

// TestRetryAfterIsHonoured: nodes that ask for pauses are given the shortest of
// them, and not before every node was asked.
func TestRetryAfterIsHonoured(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		start := time.Now()
		var at []time.Duration
		c := virtual(t, func(r *http.Request) (*http.Response, error) {
			at = append(at, time.Since(start))
			switch len(at) {
			case 1:
				return reply(429, `{"title":"busy"}`, problemJSON, "Retry-After: 20"), nil
			case 2:
				return reply(503, `{"title":"busy"}`, problemJSON, "Retry-After: 10"), nil
			}
			return reply(200, `value`), nil
		})
		if _, err := c.Get(t.Context(), "b", "k", ""); err != nil {
			t.Fatal(err)
		}
		if len(at) != 3 || at[1] != 0 || at[2] < 7*time.Second || at[2] > 13*time.Second {
			t.Errorf("attempts at %v", at)
		}
	})
}

// TestHangingNodesAreLeft: a node that accepts requests and never answers costs
// one attempt's time, and is passed over for a while.
func TestHangingNodesAreLeft(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		start, hung := time.Now(), 0
		c := virtual(t, func(r *http.Request) (*http.Response, error) {
			if r.URL.Host == "a" {
				hung++
				<-r.Context().Done()
				return nil, r.Context().Err()
			}
			return reply(200, "value"), nil
		})
		for range 4 {
			if _, err := c.Get(t.Context(), "b", "k", ""); err != nil {
				t.Fatal(err)
			}
		}
		if took := time.Since(start); hung != 1 || took != c.cfg.Timeout {
			t.Errorf("%d attempts hung, for %s in all", hung, took)
		}
		ctx, cancel := context.WithTimeout(t.Context(), time.Second)
		defer cancel()
		c = virtual(t, func(r *http.Request) (*http.Response, error) {
			<-r.Context().Done()
			return nil, r.Context().Err()
		})
		start = time.Now()
		if _, err := c.Get(ctx, "b", "k", ""); Kind(err) != "timeout" || time.Since(start) != time.Second {
			t.Errorf("%v after %s", err, time.Since(start))
		}
	})
}

// TestAttemptsEnd: a cluster that stays down is given up with its last error.
func TestAttemptsEnd(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		calls := 0
		c := virtual(t, func(*http.Request) (*http.Response, error) {
			calls++
			return reply(503, `{"title":"Unavailable","need":2,"alive":1,"may_have_applied":true}`, problemJSON), nil
		})
		_, err := c.Event(t.Context(), "s", event.FirstID(event.MinTime).String(), "")
		var p *Problem
		if !errors.As(err, &p) || *p.Need != 2 || *p.Alive != 1 || !p.MayHaveApplied || calls != c.cfg.Attempts {
			t.Errorf("%v after %d calls", err, calls)
		}
	})
}

// halfBody breaks after some bytes.
type halfBody struct{ rest string }

func (b *halfBody) Read(p []byte) (int, error) {
	if b.rest == "" {
		return 0, io.ErrUnexpectedEOF
	}
	n := copy(p, b.rest)
	b.rest = b.rest[n:]
	return n, nil
}

func (*halfBody) Close() error { return nil }

func TestHalfAnswersAreAskedAgain(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		calls := 0
		c := virtual(t, func(*http.Request) (*http.Response, error) {
			if calls++; calls == 1 {
				return &http.Response{StatusCode: 200, Header: http.Header{}, Body: &halfBody{`{"events":[{"id":"1",`}}, nil
			}
			return reply(200, `{"events":[{"id":"1","data": {"a": 1}}],"next":null}`), nil
		})
		page, err := c.Page(t.Context(), "s", ReadOptions{}, 10, "")
		if err != nil || len(page.Events) != 1 || string(page.Events[0].Data) != `{"a": 1}` || calls != 2 {
			t.Errorf("%+v %v after %d calls", page, err, calls)
		}
	})
}

// TestWrongClocksAreForgotten: a node far ahead told its clock; the others refuse
// it, and the client gets along without.
func TestWrongClocksAreForgotten(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const wrong, right = "88888888888888888", "1700000000000000"
		ahead := true
		c := virtual(t, func(r *http.Request) (*http.Response, error) {
			switch {
			case ahead:
				return reply(200, "v", "Dunlin-Clock: "+wrong), nil
			case len(r.Header.Get("Dunlin-Timestamp")) == len(wrong):
				return reply(400, `{"field":"Dunlin-Timestamp"}`, problemJSON), nil
			case r.Header.Get("Dunlin-Clock") == wrong:
				return reply(400, `{"field":"Dunlin-Clock"}`, problemJSON), nil
			}
			return reply(200, "v", "Dunlin-Clock: "+right), nil
		})
		get := func() error { _, err := c.Get(t.Context(), "b", "k", ""); return err }
		put := func() error { return c.Put(t.Context(), "b", "k", Value{}, 0, "") }
		for name, request := range map[string]func() error{"read": get, "write": put} {
			ahead = true
			if err := errors.Join(get(), put()); err != nil {
				t.Fatal(err)
			}
			ahead = false
			if err := request(); err != nil {
				t.Errorf("a %s with a wrong clock: %v", name, err)
			}
		}
	})
}

// oneNode is a node that stamps and keeps one value, as the last write wins.
type oneNode struct {
	ahead        time.Duration // of the client's clock
	still        int64         // what its clock shows while it stands still; 0: it runs
	value        string
	timestamp    int64
	asked        int
	stamps       []string
	refuse, lose int // the next writes: not served; served, but the answer is lost
}

func (n *oneNode) clock() int64 {
	if n.still > 0 {
		n.still++
		return n.still
	}
	return time.Now().Add(n.ahead).UnixMicro()
}

// write is a write by any client; 0 is stamped by the node.
func (n *oneNode) write(value string, timestamp int64) {
	if timestamp == 0 {
		timestamp = n.clock()
	}
	if timestamp > n.timestamp {
		n.value, n.timestamp = value, timestamp
	}
}

func (n *oneNode) serve(r *http.Request) (*http.Response, error) {
	now := n.clock()
	clock := "Dunlin-Clock: " + strconv.FormatInt(now, 10)
	switch r.Method {
	case http.MethodHead:
		n.asked++
		return reply(200, "", clock), nil
	case http.MethodGet:
		return reply(200, n.value, clock), nil
	}
	if n.refuse > 0 {
		n.refuse--
		return reply(503, `{}`, problemJSON, clock), nil
	}
	n.stamps = append(n.stamps, r.Header.Get("Dunlin-Timestamp"))
	timestamp, err := strconv.ParseInt(r.Header.Get("Dunlin-Timestamp"), 10, 64)
	if err != nil || timestamp > now+5_000_000 {
		return reply(400, `{"field":"Dunlin-Timestamp"}`, problemJSON, clock), nil
	}
	body := []byte{}
	if r.Body != nil {
		if body, err = io.ReadAll(r.Body); err != nil {
			return nil, err
		}
	}
	n.write(r.Method+string(body), timestamp)
	if n.lose > 0 {
		n.lose--
		return nil, io.ErrUnexpectedEOF
	}
	return reply(200, `{}`, "Dunlin-Clock: "+strconv.FormatInt(max(now, timestamp), 10)), nil
}

// TestWritesTakeEffect, whatever this machine's clock shows: over what others wrote
// before, and under what they write after.
func TestWritesTakeEffect(t *testing.T) {
	for _, ahead := range []time.Duration{0, 2500 * time.Millisecond, time.Hour, -time.Hour} {
		synctest.Test(t, func(t *testing.T) {
			n := &oneNode{ahead: ahead}
			c := virtual(t, n.serve)
			for i, pause := range []time.Duration{0, time.Millisecond, time.Second, time.Minute, time.Hour} {
				time.Sleep(pause)
				n.write("other", 0)
				time.Sleep(time.Millisecond)
				if err := c.Put(t.Context(), "b", "k", Value{Data: []byte("own")}, 0, ""); err != nil || n.value != "PUTown" {
					t.Errorf("nodes %s ahead, write %d: %v, the value is %s", ahead, i, err, n.value)
				}
				if err := c.Delete(t.Context(), "b", "k", ""); err != nil || n.value != "DELETE" {
					t.Errorf("nodes %s ahead, delete %d: %v, the value is %s", ahead, i, err, n.value)
				}
				time.Sleep(time.Millisecond)
				if n.write("other", 0); n.value != "other" {
					t.Errorf("nodes %s ahead: write %d hides what came after it", ahead, i)
				}
			}
		})
	}
}

// TestNodesClocksStandStill: theirs were set back, so they count up from where they were.
func TestNodesClocksStandStill(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n := &oneNode{still: time.Now().Add(time.Minute).UnixMicro()}
		c := virtual(t, n.serve)
		for i := range 300 {
			time.Sleep(200 * time.Millisecond)
			value := strconv.Itoa(i)
			if err := c.Put(t.Context(), "b", "k", Value{Data: []byte(value)}, 0, ""); err != nil || n.value != "PUT"+value {
				t.Fatalf("write %d: %v, the value is %s", i, err, n.value)
			}
		}
		if len(n.stamps) != 300 {
			t.Errorf("%d attempts: some were refused", len(n.stamps))
		}
	})
}

// TestTheMachineSlept: its monotonic clock stood still meanwhile.
func TestTheMachineSlept(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n := &oneNode{}
		c := virtual(t, n.serve)
		put := func() {
			if err := c.Put(t.Context(), "b", "k", Value{}, 0, ""); err != nil {
				t.Fatal(err)
			}
		}
		for range 4 {
			put()
		}
		if n.asked != 2 {
			t.Errorf("%d questions for four writes to two nodes", n.asked)
		}
		for _, node := range c.nodes {
			node.told.wall = node.told.wall.Add(-time.Hour)
		}
		if put(); n.asked != 3 {
			t.Errorf("%d questions after an hour's sleep", n.asked)
		}
	})
}

// TestOneStampForAllAttempts: a write that is tried again says nothing newer than at
// first, so that it brings back nothing that was deleted meanwhile.
func TestOneStampForAllAttempts(t *testing.T) {
	event := Event{Stream: "s", Data: []byte("1")}
	for name, write := range map[string]func(context.Context, *Client) error{
		"append": func(ctx context.Context, c *Client) error { _, err := c.Append(ctx, "s", event, ""); return err },
		"batch": func(ctx context.Context, c *Client) error {
			_, err := c.AppendBatch(ctx, []Event{event}, "")
			return err
		},
		"put":    func(ctx context.Context, c *Client) error { return c.Put(ctx, "b", "k", Value{}, 0, "") },
		"delete": func(ctx context.Context, c *Client) error { return c.DeleteStream(ctx, "s", "") },
	} {
		synctest.Test(t, func(t *testing.T) {
			n := &oneNode{refuse: 1, lose: 3}
			c := virtual(t, n.serve)
			if err := write(t.Context(), c); err != nil {
				t.Fatal(err)
			}
			if len(n.stamps) != 4 || n.stamps[0] == "" || n.stamps[3] != n.stamps[0] {
				t.Errorf("%s: stamped %q", name, n.stamps)
			}
		})
	}
}

// TestOneOfManyAsks: while one write asks for the time, the others go on.
func TestOneOfManyAsks(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n := &oneNode{}
		var mu sync.Mutex
		c := virtual(t, func(r *http.Request) (*http.Response, error) {
			time.Sleep(10 * time.Millisecond)
			mu.Lock()
			defer mu.Unlock()
			return n.serve(r)
		})
		const writers, each = 20, 1000 // 10 s
		var wg sync.WaitGroup
		for range writers {
			wg.Go(func() {
				for range each {
					if err := c.Put(t.Context(), "b", "k", Value{}, 0, ""); err != nil {
						t.Error(err)
					}
				}
			})
		}
		wg.Wait()
		if n.asked < 2*10 || n.asked > writers+2*12 {
			t.Errorf("%d questions in 10 s", n.asked)
		}
	})
}

// TestASlowAnswerDoesNotPutTheClockAhead: what others write after a write that was
// acknowledged shows, however long the node took at first to tell the time.
func TestASlowAnswerDoesNotPutTheClockAhead(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n := &oneNode{}
		awake := false
		c := virtual(t, func(r *http.Request) (*http.Response, error) {
			if !awake {
				time.Sleep(3 * time.Second)
				awake = true
			}
			return n.serve(r)
		})
		if err := c.Put(t.Context(), "b", "k", Value{}, 0, ""); err != nil {
			t.Fatal(err)
		}
		time.Sleep(time.Millisecond)
		if n.write("other", 0); n.value != "other" {
			t.Error("the write hides what came after it")
		}
	})
}

// TestNobodyTellsTheTime: without it a write would be stamped at random.
func TestNobodyTellsTheTime(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		writes := 0
		c := virtual(t, func(r *http.Request) (*http.Response, error) {
			if r.Method != http.MethodHead {
				writes++
			}
			return reply(200, ""), nil
		})
		if err := c.Put(t.Context(), "b", "k", Value{}, 0, ""); err == nil || writes > 0 {
			t.Errorf("%v after %d writes", err, writes)
		}
	})
}

// TestBatches: data goes out byte for byte but for line breaks; what a node says
// of single lines comes back.
func TestBatches(t *testing.T) {
	var sent []string
	status, body, kind := 200, `{"accepted":2,"failed":0,"errors":[]}`, "application/json"
	c := virtual(t, telling(func(r *http.Request) (*http.Response, error) {
		text, err := io.ReadAll(r.Body)
		if err != nil {
			return nil, err
		}
		sent = append(sent, string(text))
		return reply(status, body, "Content-Type: "+kind), nil
	}))
	offset := uint64(1) << 33
	batch := func() []Event {
		return []Event{
			{Stream: "a\n", Key: "k", Seq: &offset, Time: "2026-01-02T03:04:05Z", Data: json.RawMessage("{\"x\": 1,\r\n \"y\":\"<&\u2028\\n\"}")},
			{Stream: "b", ID: "a3c5b800-e787-11f0-8080-808080808080", Type: "t", Data: json.RawMessage("2")},
		}
	}
	if n, err := c.AppendBatch(t.Context(), batch(), "all"); n != 2 || err != nil {
		t.Fatal(n, err)
	}
	want := `{"stream":"a\n","time":"2026-01-02T03:04:05Z","key":"k","seq":8589934592,"data":{"x": 1,   "y":"<&` + "\u2028" + `\n"}}` + "\n" +
		`{"stream":"b","id":"a3c5b800-e787-11f0-8080-808080808080","type":"t","data":2}` + "\n"
	if sent[0] != want {
		t.Errorf("sent %q\nwant %q", sent[0], want)
	}
	status, body = 422, `{"accepted":1,"failed":1,"errors":[{"line":2,"error":{"status":400,"detail":"no"}}]}`
	var bad *BatchError
	if n, err := c.AppendBatch(t.Context(), batch(), ""); n != 1 || !errors.As(err, &bad) || bad.Index != 1 || bad.Problem.Status != 400 {
		t.Errorf("%d %v", n, err)
	}
	status, body = 413, `<html>proxy</html>`
	var p *Problem
	if n, err := c.AppendBatch(t.Context(), batch(), ""); n != 0 || !errors.As(err, &p) || p.Status != 413 || p.Detail != body {
		t.Errorf("%d %v", n, err)
	}
	for _, data := range []string{"", "{", "1\n2"} {
		if _, err := c.Append(t.Context(), "s", Event{Data: json.RawMessage(data)}, ""); err == nil || errors.As(err, &p) {
			t.Errorf("data %q: %v", data, err)
		}
	}
}

// TestNamesChangeNoPath: proxies such as nginx decode %2F and resolve dots, so that a name
// in a path could lead to what belongs to somebody else.
func TestNamesChangeNoPath(t *testing.T) {
	var sent []string
	c := virtual(t, telling(func(r *http.Request) (*http.Response, error) {
		sent = append(sent, r.URL.EscapedPath()+"?"+r.URL.RawQuery)
		return reply(200, `{"accepted":1}`), nil
	}))
	const evil = "../../streams/victim&y"
	_, _ = c.Get(t.Context(), "..", evil, "")
	_ = c.Put(t.Context(), "b", evil, Value{}, time.Hour, "")
	_ = c.Delete(t.Context(), "b", evil, "two")
	_ = c.DeleteStream(t.Context(), evil, "two")
	_ = c.DeleteBefore(t.Context(), "s", "", "") // without before= it would be all of the stream
	for _, id := range []string{"", "..", "../../stream"} {
		if err := c.DeleteEvent(t.Context(), "s", id, ""); err == nil {
			t.Errorf("deleted event %q", id)
		}
		if _, err := c.Event(t.Context(), "s", id, ""); err == nil {
			t.Errorf("read event %q", id)
		}
	}
	const query = "key=..%2F..%2Fstreams%2Fvictim%26y"
	want := []string{"/v1/kv?bucket=..&" + query, "/v1/kv?bucket=b&" + query + "&ttl=1h0m0s", "/v1/kv?bucket=b&" + query + "&w=two", "/v1/stream?stream=..%2F..%2Fstreams%2Fvictim%26y&w=two", "/v1/stream?before=&stream=s"}
	if !slices.Equal(sent, want) {
		t.Errorf("%q", sent)
	}
}

// stream answers a load: it gives each line's number to decide, whose answer it
// sends when there is one.
func stream(r *http.Request, decide func(n int, line string) string) *http.Response {
	pr, pw := io.Pipe()
	go func() {
		lines := bufio.NewScanner(r.Body)
		for n := 1; lines.Scan(); n++ {
			if text := decide(n, lines.Text()); text != "" {
				if _, err := io.WriteString(pw, text+"\n"); err != nil {
					return
				}
			}
		}
		pw.CloseWithError(lines.Err())
	}()
	return &http.Response{StatusCode: 200, Header: http.Header{}, Body: &pipeBody{pr, r.Body}}
}

// pipeBody closes the request's body with the answer's, as a connection does.
type pipeBody struct {
	*io.PipeReader
	request io.Closer
}

func (b *pipeBody) Close() error { return errors.Join(b.PipeReader.Close(), b.request.Close()) }

func through(n int) string { return fmt.Sprintf(`{"through":%d}`, n) }

// TestLoadLeavesSilentNodes: one node takes lines and decides none.
func TestLoadLeavesSilentNodes(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		start := time.Now()
		c := virtual(t, func(r *http.Request) (*http.Response, error) {
			return stream(r, func(n int, _ string) string {
				if r.URL.Host == "a" && n > 50 {
					<-r.Context().Done()
					return ""
				}
				return through(n)
			}), nil
		})
		c.next.Store(1) // a comes first
		res, err := c.Load(t.Context(), source(100), LoadOptions{})
		if err != nil || res.Accepted != 100 {
			t.Fatalf("%+v %v", res, err)
		}
		if took := time.Since(start); took < c.cfg.Stall || took > 2*c.cfg.Stall {
			t.Errorf("it took %s", took)
		}
	})
}

// TestLoadRetriesWhileTheSourceWaits: a line that is refused for now is sent
// again soon, though the source has not ended; a quiet source is no stall.
func TestLoadRetriesWhileTheSourceWaits(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		start := time.Now()
		stored := map[string]time.Duration{}
		attempts := map[string]int{}
		c := virtual(t, func(r *http.Request) (*http.Response, error) {
			return stream(r, func(n int, line string) string {
				if attempts[line]++; line == "line 2" && attempts[line] < 3 {
					return fmt.Sprintf(`{"line":%d,"status":"error","error":{"status":503,"retry_after":2}}`+"\n"+through(n), n)
				}
				stored[line] = time.Since(start)
				return through(n)
			}), nil
		})
		i := 0
		res, err := c.Load(t.Context(), func() ([]byte, error) {
			switch i++; {
			case i == 4:
				time.Sleep(time.Hour)
			case i > 4:
				return nil, io.EOF
			}
			return fmt.Appendf(nil, "line %d", i), nil
		}, LoadOptions{Stream: "s"})
		if err != nil || res.Accepted != 4 || res.Failed != 0 {
			t.Fatalf("%+v %v", res, err)
		}
		if at := stored["line 2"]; at < 3*time.Second || at > 10*time.Second {
			t.Errorf("line 2 was stored after %s", at)
		}
		if attempts["line 2"] != 3 || attempts["line 4"] != 1 || stored["line 4"] != time.Hour {
			t.Errorf("attempts %v, stored %v", attempts, stored)
		}
	})
}

// TestLoadIsBounded: a node that refuses everything for now is not sent more than
// a window of lines, however long that lasts, and the load reports what it said.
func TestLoadIsBounded(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := virtual(t, func(r *http.Request) (*http.Response, error) {
			return stream(r, func(n int, _ string) string {
				return fmt.Sprintf(`{"line":%d,"status":"error","error":{"status":429,"detail":"busy"}}`+"\n"+through(n), n)
			}), nil
		})
		ctx, cancel := context.WithTimeout(t.Context(), 30*time.Second)
		defer cancel()
		asked := 0
		var outage error
		_, err := c.Load(ctx, func() ([]byte, error) {
			asked++
			return make([]byte, 100), nil
		}, LoadOptions{OnOutage: func(err error) { outage = err }})
		var p *Problem
		if !errors.Is(err, context.DeadlineExceeded) || !errors.As(outage, &p) || p.Status != 429 {
			t.Errorf("%v, after %v", err, outage)
		}
		synctest.Wait() // a call of the source may be in progress
		if asked > windowLines+2048 {
			t.Errorf("%d lines were taken from the source", asked)
		}
	})
}

// TestLoadStopsWithItsContext, when the source gives no more.
func TestLoadStopsWithItsContext(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := virtual(t, func(r *http.Request) (*http.Response, error) {
			return stream(r, func(n int, _ string) string { return through(n) }), nil
		})
		ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
		defer cancel()
		sent := false
		res, err := c.Load(ctx, func() ([]byte, error) {
			if !sent {
				sent = true
				return []byte("x"), nil
			}
			<-ctx.Done()
			return nil, ctx.Err()
		}, LoadOptions{})
		if !errors.Is(err, context.DeadlineExceeded) || res.Accepted != 1 {
			t.Errorf("%+v %v", res, err)
		}
	})
}
