package httpapi

import (
	"fmt"
	"io"
	"net/http/httptest"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/dunlindb/dunlin/internal/process/hlc"
	"github.com/dunlindb/dunlin/internal/test/kit"
)

// fixBatches makes batches of so many lines, which do not grow.
func fixBatches(c *Config, lines int) {
	c.Bulk.BatchLines = lines
	c.Bulk.Growth = 1
}

// unhurried keeps a busy machine from ending a batch, or from timing its write out.
func unhurried(c *Config) {
	c.WriteTimeout = maxTimeout
	c.Bulk.Linger = time.Minute
	c.Bulk.GrowthTime = time.Minute
}

// interleaved is NDJSON whose lines go to the streams in turn. Their data begins with their number.
func interleaved(streams, lines, padding int) string {
	var body strings.Builder
	for i := range lines {
		fmt.Fprintf(&body, `{"stream":"s%d","data":"%06d%s"}`+"\n", i%streams, i, strings.Repeat("x", padding))
	}
	return body.String()
}

func (f *fakeStore) batches() []int {
	f.mu.Lock()
	defer f.mu.Unlock()
	return slices.Sorted(slices.Values(f.commits))
}

func TestBatchesGrowMostIfStreamsRepeat(t *testing.T) {
	for name, c := range map[string]struct {
		body string
		want []int
	}{
		"a megabyte of ten streams": {interleaved(10, 3000, 310), []int{3000}},
		"a rest after a batch":      {interleaved(1, 600, 10), []int{600}},
		"many short lines":          {interleaved(10, 9000, 0), []int{808, 8192}},
		"scattered":                 {interleaved(3000, 3000, 10), []int{440, 512, 2048}},
	} {
		f := newAPI(t, newFakeStore(t), unhurried)
		w := httptest.NewRecorder()
		f.record(w, "POST", "/v1/events", bulkMedia, strings.NewReader(c.body))
		if got := f.store.batches(); w.Code != 200 || !slices.Equal(got, c.want) {
			t.Errorf("%s: status %d, and batches of %v lines, want %v", name, w.Code, got, c.want)
		}
		f.expectUnharmed()
	}
}

// The name of a stream in the URL is in each row, and in no line.
func TestGrowthIsLimitedByTheSizeOfRows(t *testing.T) {
	inBubble(t, func(t *testing.T, f *front, _ *pipeListener) { // on a slow machine, the wait for memory would run out
		f.record(httptest.NewRecorder(), "POST", "/v1/streams/"+strings.Repeat("s", 1000)+"/events", bulkMedia, eventLines(4000))
		if got := f.store.batches(); len(got) != 3 || got[2] > 1536 {
			t.Errorf("batches of %v rows of 1 KiB", got)
		}
	})
}

// While all memory for large batches is in use, a request goes on with small ones.
func TestLargeBatchesShareALimit(t *testing.T) {
	store := newFakeStore(t)
	entered, leave := make(chan struct{}, 100), make(chan struct{})
	store.wait = func() { entered <- struct{}{}; <-leave }
	f := newAPI(t, store, func(c *Config) { unhurried(c); c.Bulk.GrowthBytes = 1536 << 10 })
	var requests sync.WaitGroup
	send := func(lines int) {
		requests.Go(func() {
			f.record(httptest.NewRecorder(), "POST", "/v1/events", bulkMedia, strings.NewReader(interleaved(10, lines, 100)))
		})
	}
	send(4000)
	<-entered
	used := f.metric("dunlin_httpapi_bulk_bound_used", "bytes of large batches")
	if used < 512<<10 || used > 1<<20 {
		t.Errorf("half of the largest batch counts as %v bytes", used)
	}
	send(1200)
	<-entered
	for f.metric("dunlin_httpapi_bulk_batches_in_flight") < 4 { // the other two wait for the first
		time.Sleep(time.Millisecond)
	}
	close(leave)
	requests.Wait()
	if got, want := store.batches(), []int{176, 512, 512, 4000}; !slices.Equal(got, want) {
		t.Errorf("batches of %v lines, want %v", got, want)
	}
	if used := kit.Metric(t, f.registry, "dunlin_httpapi_bulk_bound_used"); used != 0 {
		t.Errorf("%v are still in use", used)
	}
}

// A sender that never pauses for Linger must not keep its lines waiting until a large batch is full.
func TestSlowStreamsDoNotGrow(t *testing.T) {
	f := newAPI(t, newFakeStore(t), func(c *Config) {
		c.Bulk.BatchLines = 10
		c.Bulk.Linger = time.Minute
		c.Bulk.GrowthTime = time.Millisecond
	})
	body, sender := io.Pipe()
	go func() {
		defer sender.Close()
		for range 30 {
			time.Sleep(time.Millisecond)
			_, _ = io.Copy(sender, eventLines(1)) // the batches show a failure
		}
	}()
	f.record(httptest.NewRecorder(), "POST", bulkPath, bulkMedia, body)
	if got, want := f.store.batches(), []int{10, 10, 10}; !slices.Equal(got, want) {
		t.Errorf("batches of %v lines, want %v", got, want)
	}
}

func TestAPauseCutsOnlyABodyOfUnknownLength(t *testing.T) {
	half := strings.Repeat(`{"data":1}`+"\n", 50)
	for _, c := range []struct {
		name   string
		length int
		pause  time.Duration
		want   []int
	}{
		{"a known length", 2 * len(half), 5 * time.Millisecond, []int{100}},
		{"a known length above that of an ordinary batch", 129 << 10, 5 * time.Millisecond, []int{100}},
		{"a known length and a long pause", 2 * len(half), time.Second, []int{50, 50}},
		{"an unknown length", -1, 5 * time.Millisecond, []int{50, 50}},
	} {
		inBubble(t, func(t *testing.T, f *front, _ *pipeListener) {
			body, sender := io.Pipe()
			go func() {
				defer sender.Close()
				_, _ = io.WriteString(sender, half) // the batches show a failure
				time.Sleep(c.pause)
				_, _ = io.WriteString(sender, half)
			}()
			r := httptest.NewRequest("POST", "http://127.0.0.1"+bulkPath, body)
			r.Header.Set("Content-Type", bulkMedia)
			r.ContentLength = int64(c.length)
			f.api.ServeHTTP(httptest.NewRecorder(), r)
			if got := f.store.batches(); !slices.Equal(got, c.want) {
				t.Errorf("%s: batches of %v lines, want %v", c.name, got, c.want)
			}
		})
	}
}

// In one write the two versions would have one timestamp, and the greater data would win.
func TestTwoVersionsOfAnEventDoNotShareALargeBatch(t *testing.T) {
	var body strings.Builder
	body.WriteString(interleaved(1, 8192-2000, 0)) // so the second batch begins after 2,000 keys
	for key := 1; key <= 8199; key++ {
		fmt.Fprintf(&body, `{"stream":"s0","time":"2000-01-01T00:00:00Z","key":"%d","data":2}`+"\n", key)
	}
	body.WriteString(`{"stream":"s0","time":"2000-01-01T00:00:00Z","key":"4096","data":1}` + "\n")
	f := newAPI(t, newFakeStore(t), unhurried)
	w := httptest.NewRecorder()
	f.record(w, "POST", "/v1/events", bulkMedia, strings.NewReader(body.String()))
	if got, want := f.store.batches(), []int{1, 6199, 8192}; w.Code != 200 || !slices.Equal(got, want) {
		t.Errorf("status %d, and batches of %v lines, want %v", w.Code, got, want)
	}
}

// Otherwise the ids of concurrent requests to one stream interleave, and their blocks overlap.
func TestLinesOfABatchHaveOneTime(t *testing.T) {
	f := start(t, newFakeStore(t), unhurried)
	f.want(f.do("POST /v1/events", interleaved(1, 1000, 100), ndjson), 200)
	page := f.want(f.do("GET /v1/streams/s0/events?limit=1000", ""), 200)["events"].([]any)
	for i, ev := range page {
		got, first := ev.(map[string]any), page[0].(map[string]any)
		if got["time"] != first["time"] || !strings.HasPrefix(got["data"].(string), fmt.Sprintf("%06d", i)) {
			t.Fatalf("event %d is %v, and the first %v", i, got, first)
		}
	}
	if len(page) != 1000 {
		t.Errorf("%d events", len(page))
	}
}

// The client's session comes from a node whose clock is ahead. Its own timestamp says nothing of ingest times.
func TestBatchesOfAStampedRequestFollowItsSession(t *testing.T) {
	store := newFakeStore(t)
	f := start(t, store, func(c *Config) { unhurried(c); fixBatches(c, 10) })
	session := hlc.FromTime(time.Now().Add(4 * time.Second))
	f.want(f.do("POST /v1/events", interleaved(3, 50, 0), ndjson, headerClock+": "+clockText(session), headerTimestamp+": 12345"), 200)
	store.mu.Lock()
	defer store.mu.Unlock()
	places := slices.Compact(slices.Sorted(slices.Values(store.places)))
	if len(places) != 5 || places[0] <= session {
		t.Errorf("five batches after the session %d have the ingest times %d", session, store.places)
	}
}
