package httpapi

import (
	"fmt"
	"io"
	"net/http/httptest"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/dunlindb/dunlin/event"
)

// The backlog takes several pages, so the node keeps it sorted between the polls.
func TestATailByTimeLosesWhatIsDeletedBetweenItsPolls(t *testing.T) {
	inBubble(t, func(t *testing.T, f *front, _ *pipeListener) {
		const events = 60
		time.Sleep(time.Minute) // a replica's start counts as a deletion
		base, padding := time.Now().Add(-time.Hour), strings.Repeat("x", 20<<10)
		idOf := func(n int) event.ID { return event.KeyID(base.Add(time.Duration(n)*time.Second), nil) }
		for n := events - 1; n >= 0; n-- {
			f.want(f.do(fmt.Sprintf("POST /v1/streams/s%02d/events", n), fmt.Sprintf(`{"id":"%s","data":"%s"}`, idOf(n), padding), jsonType), 201)
		}
		deletes := []string{"/v1/streams/s20", "/v1/streams/s30/events/" + idOf(30).String()}
		var got, want []string
		for query := "order=time&after=start"; len(got) < events-2; time.Sleep(2 * time.Second) {
			data, mark := readTail(t, f.do("GET /v1/events?wait=5s&batch=10&"+query, "").body)
			if len(data) == 0 {
				break
			}
			for _, line := range data {
				got = append(got, line[:3])
			}
			query = "after=" + mark.After
			if len(deletes) > 0 {
				f.want(f.do("DELETE "+deletes[0], ""), 200)
				deletes = deletes[1:]
			}
		}
		for n := range events {
			if n != 20 && n != 30 {
				want = append(want, fmt.Sprintf("s%02d", n))
			}
		}
		if !slices.Equal(got, want) {
			t.Errorf("the tail has %v", got)
		}
		f.api.tails.Stop()
		f.api.tails.Wait()
	})
}

func TestAnUnknownOrderIsRefused(t *testing.T) {
	f := start(t, newFakeStore(t), nil)
	f.want(f.do("GET /v1/streams/s/tail?order=id", ""), 400)
}

// A batch that has long been open gets a new ingest time, which must still precede that of the next batch.
func TestABatchThatFillsSlowlyIsNotOvertaken(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		store := newFakeStore(t)
		store.wait = func() { time.Sleep(time.Millisecond) } // a commit's goroutine begins after the next batch
		f := newAPI(t, store, func(c *Config) { unhurried(c); fixBatches(c, 2) })
		after := time.Now().UTC().Format(time.RFC3339Nano)
		time.Sleep(time.Second)
		body, sender := io.Pipe()
		go func() {
			first, rest, _ := strings.Cut(interleaved(3, 3, 0), "\n")
			fmt.Fprintln(sender, first)
			time.Sleep(150 * time.Millisecond)
			fmt.Fprint(sender, rest)
			sender.Close()
		}()
		f.record(httptest.NewRecorder(), "POST", "/v1/events", bulkMedia, body)
		time.Sleep(5 * time.Second)
		w := httptest.NewRecorder()
		f.record(w, "GET", "/v1/events?wait=1s&after="+after, "", nil)
		if got, _ := readTail(t, w.Body.String()); len(got) != 3 || !slices.IsSorted(got) {
			t.Errorf("the tail has %v", got)
		}
		f.api.tails.Stop()
		f.api.tails.Wait()
	})
}
