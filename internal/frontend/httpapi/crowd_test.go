package httpapi

import (
	"bufio"
	"bytes"
	"compress/gzip"
	"context"
	"fmt"
	"io"
	"net"
	"net/http"
	"runtime"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/dunlindb/dunlin/internal/frontend/httpapi/ingest"
)

// crowd opens connections that send the same beginning of a request, and nothing more.
// Of the answers they read the header.
func crowd(t *testing.T, l *pipeListener, n int, beginning string) {
	t.Helper()
	for range n {
		conn, err := l.dial(t.Context(), "", "")
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(func() { conn.Close() })
		go io.WriteString(conn, beginning)
		go conn.Read(make([]byte, 4<<10))
	}
	synctest.Wait()
}

// inCrowd runs a test of a front door with few places, in virtual time.
func inCrowd(t *testing.T, change func(*Config), test func(t *testing.T, f *front, l *pipeListener)) {
	synctest.Test(t, func(t *testing.T) {
		f := newAPI(t, newFakeStore(t), change)
		l := newPipeListener()
		f.client = f.newClient(&http.Transport{DialContext: l.dial})
		f.url = "http://127.0.0.1"
		f.serve(l)
		test(t, f, l)
	})
}

// served checks that others are answered, each within a second.
func served(t *testing.T, f *front, request, body string, status int, headers ...string) {
	t.Helper()
	for i := range 3 {
		start := time.Now()
		f.want(f.do(request, body, headers...), status)
		if took := time.Since(start); took > time.Second {
			t.Errorf("request %d took %s", i, took)
		}
	}
}

func TestRequestsWithoutTheirBodiesKeepNobodyOut(t *testing.T) {
	inCrowd(t, func(c *Config) { c.Requests = 20 }, func(t *testing.T, f *front, l *pipeListener) {
		silent := "PUT /v1/kv/b/k HTTP/1.1\r\nHost: 127.0.0.1\r\nContent-Length: 10\r\n\r\n"
		first, err := l.dial(t.Context(), "", "")
		if err != nil {
			t.Fatal(err)
		}
		defer first.Close()
		io.WriteString(first, silent)
		time.Sleep(time.Millisecond)
		crowd(t, l, 25, silent)
		served(t, f, "PUT /v1/kv/b/k", "v", 200)
		resp, err := http.ReadResponse(bufio.NewReader(first), nil)
		if err != nil {
			t.Fatal(err)
		}
		text, err := io.ReadAll(resp.Body)
		if resp.StatusCode != 429 || resp.Header.Get("Retry-After") == "" || !strings.Contains(string(text), "its client had been idle longest") {
			t.Errorf("who lost its place was told %s %q, %v", resp.Status, text, err)
		}
	})
}

func TestStreamsWithoutTheirBodiesKeepNobodyOut(t *testing.T) {
	inCrowd(t, func(c *Config) { c.Requests = 20 }, func(t *testing.T, f *front, l *pipeListener) {
		protocols := new(http.Protocols)
		protocols.SetUnencryptedHTTP2(true)
		transport := &http.Transport{Protocols: protocols, DialContext: l.dial}
		ctx, leave := context.WithCancel(t.Context())
		var crowd sync.WaitGroup
		for range 25 {
			crowd.Go(func() {
				body, _ := io.Pipe() // nothing ever comes
				req, err := http.NewRequestWithContext(ctx, "PUT", f.url+"/v1/kv/b/k", body)
				if err != nil {
					t.Error(err)
					return
				}
				if resp, err := transport.RoundTrip(req); err == nil {
					resp.Body.Close()
				}
			})
		}
		synctest.Wait()
		served(t, f, "PUT /v1/kv/b/k", "v", 200)
		leave()
		crowd.Wait()
		transport.CloseIdleConnections()
	})
}

// TestIdleConnectionsMakeRoom: whether they have said nothing, half a header, or have
// been answered long ago.
func TestIdleConnectionsMakeRoom(t *testing.T) {
	inCrowd(t, func(c *Config) { c.Connections = 20 }, func(t *testing.T, f *front, l *pipeListener) {
		for _, beginning := range []string{"", "GET /v1/str", "GET /v1/openapi.yaml HTTP/1.1\r\nHost: 127.0.0.1\r\n\r\n", "PUT /v1/kv/b/k HTTP/1.1\r\nHost: 127.0.0.1\r\nContent-Length: 10\r\n\r\n"} {
			crowd(t, l, 25, beginning)
			served(t, f, "PUT /v1/kv/b/k", "v", 200)
			if used := f.metric("dunlin_httpapi_bound_used", "connections"); used > 20 {
				t.Errorf("%q: %v connections are open", beginning, used)
			}
		}
	})
}

// TestConnectionsOfUseOutliveOthers: a connection that has made requests is kept while
// there are others that have only been opened.
func TestConnectionsOfUseOutliveOthers(t *testing.T) {
	inCrowd(t, func(c *Config) { c.Connections = 20 }, func(t *testing.T, f *front, l *pipeListener) {
		conn, err := l.dial(t.Context(), "", "")
		if err != nil {
			t.Fatal(err)
		}
		defer conn.Close()
		answers := bufio.NewReader(conn)
		for range 5 {
			fmt.Fprintf(conn, "GET /v1/streams HTTP/1.1\r\nHost: 127.0.0.1\r\n\r\n")
			resp, err := http.ReadResponse(answers, nil)
			if err != nil {
				t.Fatal(err)
			}
			io.Copy(io.Discard, resp.Body)
			crowd(t, l, 25, "GET /v1/str")
			time.Sleep(time.Second)
		}
	})
}

func TestBodiesAndAnswersAreCountedInBytes(t *testing.T) {
	inCrowd(t, func(c *Config) { c.MemoryBytes = 4 << 20 }, func(t *testing.T, f *front, l *pipeListener) {
		value := strings.Repeat("v", 1<<20)
		for _, beginning := range []string{
			"PUT /v1/kv/b/other HTTP/1.1\r\nHost: 127.0.0.1\r\nContent-Length: 1048576\r\n\r\n" + value[1:],
			"GET /v1/kv/b/k HTTP/1.1\r\nHost: 127.0.0.1\r\n\r\n",
		} {
			served(t, f, "PUT /v1/kv/b/k", value, 200)
			crowd(t, l, 20, beginning)
			if used := f.metric("dunlin_httpapi_bound_used", "bytes of bodies and answers"); used < 1<<20 || used > 4<<20 {
				t.Errorf("%.10q: %v bytes are held", beginning, used)
			}
			served(t, f, "PUT /v1/kv/b/small", "v", 200)
			time.Sleep(2 * time.Second) // until then large bodies may be refused
			served(t, f, "PUT /v1/kv/b/k", value, 200)
			served(t, f, "GET /v1/kv/b/k", "", 200)
		}
	})
}

// TestPagesAreReadWhenThereIsMemoryForThem: large pages one after the other, small ones
// beside them.
func TestPagesAreReadWhenThereIsMemoryForThem(t *testing.T) {
	inCrowd(t, func(c *Config) { c.MemoryBytes = 11 << 20 }, func(t *testing.T, f *front, l *pipeListener) {
		var reading, most atomic.Int64
		f.store.read = func() error {
			n := reading.Add(1)
			for old := most.Load(); n > old && !most.CompareAndSwap(old, n); old = most.Load() {
			}
			time.Sleep(100 * time.Millisecond)
			reading.Add(-1)
			return nil
		}
		for limit, concurrent := range map[int]int64{10_000: 2, 10: 10} {
			most.Store(0)
			var readers sync.WaitGroup
			for range 10 {
				readers.Go(func() { f.want(f.do(fmt.Sprintf("GET /v1/streams/s/events?limit=%d", limit), ""), 200) })
			}
			readers.Wait()
			if most.Load() != concurrent {
				t.Errorf("%d pages of %d events were read at once, want %d", most.Load(), limit, concurrent)
			}
		}
		if used := f.metric("dunlin_httpapi_bound_used", "bytes of bodies and answers"); used != 0 {
			t.Errorf("%v bytes are still held", used)
		}
	})
}

// TestLargePagesLeaveRoom: whoever reads little does not wait behind those who read much.
// And what rows had lately is what a page takes: small ones are read side by side.
func TestLargePagesLeaveRoom(t *testing.T) {
	inCrowd(t, nil, func(t *testing.T, f *front, l *pipeListener) {
		var large atomic.Int64
		var quick atomic.Bool
		f.store.read = func() error {
			if !quick.Load() {
				large.Add(1)
				time.Sleep(time.Second)
			}
			return nil
		}
		var readers sync.WaitGroup
		for range 12 {
			readers.Go(func() { f.want(f.do("GET /v1/streams/s/events?limit=10000", ""), 200) })
		}
		synctest.Wait()
		if n := large.Load(); n != 3 {
			t.Errorf("%d large pages are read at once, want 3", n)
		}
		quick.Store(true)
		served(t, f, "GET /v1/streams/s/events", "", 200)
		readers.Wait()
		for range 200 {
			f.want(f.do("GET /v1/streams/s/events", ""), 200)
		}
		if size := f.api.store.eventSize.bytes.Load(); size > 64 {
			t.Errorf("rows with nothing in them are taken to have %d bytes", size)
		}
	})
}

// TestManyReadsOfLargeValuesTakeTurns: they showed how large they are only when they were there.
func TestManyReadsOfLargeValuesTakeTurns(t *testing.T) {
	inCrowd(t, func(c *Config) { c.MemoryBytes = 8 << 20 }, func(t *testing.T, f *front, l *pipeListener) {
		f.want(f.do("PUT /v1/kv/b/k", strings.Repeat("v", 1<<20)), 200)
		var reading, most atomic.Int64
		f.store.read = func() error {
			n := reading.Add(1)
			for old := most.Load(); n > old && !most.CompareAndSwap(old, n); old = most.Load() {
			}
			time.Sleep(10 * time.Millisecond)
			reading.Add(-1)
			return nil
		}
		for _, want := range []int64{64, 8} { // the size is known then
			most.Store(0)
			var readers sync.WaitGroup
			for range 200 {
				readers.Go(func() { f.do("GET /v1/kv/b/k", "") })
			}
			readers.Wait()
			if n := most.Load(); n > want+2 {
				t.Errorf("%d values of 1 MiB are read at once, want %d", n, want)
			}
		}
	})
}

// TestManyLargeValuesAreWritten: one after the other, where there is no room for all.
func TestManyLargeValuesAreWritten(t *testing.T) {
	inCrowd(t, func(c *Config) { c.MemoryBytes = 4 << 20 }, func(t *testing.T, f *front, l *pipeListener) {
		time.AfterFunc(100*time.Millisecond, f.store.congest(t))
		value := strings.Repeat("v", 1<<20)
		var writers sync.WaitGroup
		for i := range 16 {
			writers.Go(func() { f.want(f.do(fmt.Sprintf("PUT /v1/kv/b/%d", i), value), 200) })
		}
		writers.Wait()
		if f.metric("dunlin_httpapi_pauses_total") == 0 {
			t.Error("no pause was counted")
		}
	})
}

func TestSilentBulkRequestsKeepNobodyOut(t *testing.T) {
	inCrowd(t, func(c *Config) { c.Bulk.Requests = 20 }, func(t *testing.T, f *front, l *pipeListener) {
		crowd(t, l, 25, "POST /v1/streams/s/events HTTP/1.1\r\nHost: 127.0.0.1\r\nContent-Type: application/x-ndjson\r\nContent-Length: 100\r\n\r\n{\"data\":1}\n")
		served(t, f, "POST /v1/streams/s/events", `{"data":1}`, 200, ndjson)
	})
}

func TestClientsThatDoNotReadSlowNobodyDown(t *testing.T) {
	inCrowd(t, func(c *Config) { c.Bulk.Batches = 20 }, func(t *testing.T, f *front, l *pipeListener) {
		lines := strings.Repeat("x\n", 5000)
		crowd(t, l, 10, fmt.Sprintf("POST /v1/streams/s/events?ack=each HTTP/1.1\r\nHost: 127.0.0.1\r\nContent-Type: application/x-ndjson\r\n"+
			"Content-Length: %d\r\n\r\n%s", len(lines), lines))
		served(t, f, "POST /v1/streams/s/events", `{"data":1}`, 200, ndjson)
	})
}

// TestHeadersTakeNoMemoryForTheirBodies: what a header promises costs nothing before
// it comes.
func TestHeadersTakeNoMemoryForTheirBodies(t *testing.T) {
	f := start(t, newFakeStore(t), nil)
	heap := func() uint64 {
		var m runtime.MemStats
		runtime.GC()
		runtime.ReadMemStats(&m)
		return m.HeapAlloc
	}
	before := heap()
	for range 64 {
		conn, err := net.Dial("tcp", strings.TrimPrefix(f.url, "http://"))
		if err != nil {
			t.Fatal(err)
		}
		defer conn.Close()
		fmt.Fprintf(conn, "PUT /v1/kv/b/k HTTP/1.1\r\nHost: 127.0.0.1\r\nContent-Length: %d\r\n\r\nx", 1<<20)
	}
	for f.metric("dunlin_httpapi_requests_in_flight") < 64 {
		runtime.Gosched()
	}
	f.want(f.do("PUT /v1/kv/b/k", "v"), 200)
	if after := heap(); after > before+8<<20 {
		t.Errorf("64 headers took %d MiB", (after-before)>>20)
	}
}

func gzipped(text string) string {
	var packed bytes.Buffer
	zw := gzip.NewWriter(&packed)
	io.WriteString(zw, text)
	zw.Close()
	return packed.String()
}

func TestBodiesThatUnfoldWithoutEndAreRefused(t *testing.T) {
	f := start(t, newFakeStore(t), nil)
	for what, text := range map[string]string{"blank lines": "\n", "events": `{"data":1}` + "\n"} {
		r := f.do("POST /v1/streams/s/events", gzipped(strings.Repeat(text, 8<<20/len(text))), ndjson, "Content-Encoding: gzip")
		if v := f.want(r, 400); !strings.Contains(fmt.Sprint(v["error"]), "200 times") {
			t.Errorf("%s: %.300s", what, r.body)
		}
	}
	if n := f.metric("dunlin_httpapi_bulk_body_bytes_total"); n > 4<<20 {
		t.Errorf("%v bytes were looked at", n)
	}
	f.want(f.do("POST /v1/streams/s/events", gzipped(strings.Repeat(`{"data":1}`+"\n", 10_000)), ndjson, "Content-Encoding: gzip"), 200)
}

func TestBulkEndsAfterTooManyBadLinesInARow(t *testing.T) {
	f := start(t, newFakeStore(t), nil)
	bad := strings.Repeat("x\n", 9999)
	f.want(f.do("POST /v1/streams/s/events", bad+`{"data":1}`+"\n"+bad, ndjson), 422)
	r := f.do("POST /v1/streams/s/events", bad+"x\n"+strings.Repeat(`{"data":1}`+"\n", 50_000), ndjson)
	v := f.want(r, 422)
	if v["accepted"] != 0.0 || v["failed"] != 10_000.0 || !strings.Contains(fmt.Sprint(v["error"]), "10000 consecutive lines") {
		t.Errorf("%v accepted, %v failed, error %v", v["accepted"], v["failed"], v["error"])
	}
}

// TestTheRestOfABodyIsNoRequest: a bulk request is answered before its body ends. What
// still comes must never be taken for the next request.
func TestTheRestOfABodyIsNoRequest(t *testing.T) {
	smuggled := "PUT /v1/kv/smuggled/k HTTP/1.1\r\nHost: 127.0.0.1\r\nContent-Length: 1\r\n\r\nx"
	for _, c := range []struct{ name, headers, body string }{
		{"not gzip", "Content-Encoding: gzip\r\nContent-Length: 100000\r\n", "this is not gzip at all"},
		{"not chunked", "Transfer-Encoding: chunked\r\n", "b\r\n{\"data\":1}\n\r\nnonsense\r\n" + smuggled},
	} {
		for _, form := range []string{"", "?ack=each"} {
			inBubble(t, func(t *testing.T, f *front, l *pipeListener) {
				conn, err := l.dial(t.Context(), "", "")
				if err != nil {
					t.Fatal(err)
				}
				go func() {
					fmt.Fprintf(conn, "POST /v1/streams/s/events%s HTTP/1.1\r\nHost: 127.0.0.1\r\nContent-Type: application/x-ndjson\r\n%s\r\n%s", form, c.headers, c.body)
					time.Sleep(5 * time.Second)
					io.WriteString(conn, smuggled)
				}()
				answers := bufio.NewReader(conn)
				resp, err := http.ReadResponse(answers, nil)
				if err != nil {
					t.Fatal(err)
				}
				text, err := io.ReadAll(resp.Body)
				if err != nil || !strings.Contains(string(text), `"status":4`) {
					t.Errorf("%s: the answer is %q, %v", c.name, text, err)
				}
				if form != "" && (resp.Header.Get("Content-Type") != ingest.MediaType || resp.Trailer.Get(headerClock) == "") {
					t.Errorf("%s: %v %v", c.name, resp.Header, resp.Trailer)
				}
				if rest, _ := io.ReadAll(answers); len(rest) > 0 {
					t.Errorf("%s, %q: the rest of the body was answered: %.100q", c.name, form, rest)
				}
				conn.Close()
				time.Sleep(time.Minute)
				f.want(f.do("GET /v1/kv/smuggled/k", ""), 404)
			})
		}
	}
}

// TestWorkEndsWithItsClient: a small body may hold many lines; nobody waits for them
// any more.
func TestWorkEndsWithItsClient(t *testing.T) {
	inBubble(t, func(t *testing.T, f *front, l *pipeListener) {
		f.store.wait = func() { time.Sleep(time.Second) }
		var text strings.Builder
		for i := range 100_000 {
			fmt.Fprintf(&text, `{"data":%d}`+"\n", i%10)
		}
		packed := gzipped(text.String())
		conn, err := l.dial(t.Context(), "", "")
		if err != nil {
			t.Fatal(err)
		}
		fmt.Fprintf(conn, "POST /v1/streams/s/events HTTP/1.1\r\nHost: 127.0.0.1\r\nContent-Type: application/x-ndjson\r\nContent-Encoding: gzip\r\nContent-Length: %d\r\n\r\n%s", len(packed), packed)
		conn.Close()
		time.Sleep(time.Hour)
		if n := f.metric("dunlin_httpapi_bulk_lines_total", "stored"); n > 50_000 {
			t.Errorf("%v lines were stored for a client that was gone", n)
		}
	})
}
