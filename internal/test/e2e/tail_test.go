//go:build linux

package e2e

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"net/http"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/dunlindb/dunlin/client"
)

// written notes which events were acknowledged, and with which Dunlin-Clock.
type written struct {
	mu    sync.Mutex // guards the fields below
	acked map[string]time.Time
	last  time.Time
}

// append writes events, each through another node and once. Those that fail do not count.
func (w *written) append(ctx context.Context, ids *client.Client, nodes []*node, who int) {
	patient := &http.Client{Transport: &http.Transport{}, Timeout: 5 * time.Second}
	defer patient.CloseIdleConnections()
	for n := 0; ctx.Err() == nil; n++ {
		id := ids.NewID(time.Now()).String()
		body := strings.NewReader(fmt.Sprintf(`{"id":%q,"data":{"client":%d,"n":%d}}`, id, who, n))
		resp, err := patient.Post(fmt.Sprintf("%s/v1/stream/events?stream=tail/%d", nodes[(who+n)%len(nodes)].url(), (who*7+n)%50), "application/json", body)
		if err != nil {
			continue
		}
		resp.Body.Close()
		clock, err := strconv.ParseInt(resp.Header.Get("Dunlin-Clock"), 10, 64)
		if err != nil || resp.StatusCode != http.StatusCreated {
			continue
		}
		w.note(id, time.UnixMicro(clock))
	}
}

// note hears of an acknowledgement. The first one of an event counts.
func (w *written) note(event string, at time.Time) {
	w.mu.Lock()
	defer w.mu.Unlock()
	if _, before := w.acked[event]; !before {
		w.acked[event] = at
	}
	if at.After(w.last) {
		w.last = at
	}
}

func (w *written) count() int {
	w.mu.Lock()
	defer w.mu.Unlock()
	return len(w.acked)
}

// awaitGrowth waits until so many more events were acknowledged.
func (w *written) awaitGrowth(t *testing.T, more int) {
	t.Helper()
	from := w.count()
	await(t, 20*time.Second, "writes to go on", func() bool { return w.count() >= from+more })
}

// followed is what has come, in the order of marks.
type followed struct {
	after string
	marks []time.Time      // how far all was complete
	came  map[string][]int // the numbers of the marks after an event, by the number in its data or else its id
}

// listen follows events at one node, until the connection has lasted long enough. What has come
// since the last mark does not count: it comes again.
func (f *followed) listen(ctx context.Context, c *client.Client, d time.Duration) error {
	ctx, cancel := context.WithTimeout(ctx, d)
	defer cancel()
	var open []string
	for x, err := range c.Tail(ctx, client.TailOptions{Prefix: "tail/", After: f.after}) {
		if ctx.Err() != nil {
			return nil
		}
		if err != nil {
			return err
		}
		if x.Mark == nil {
			open = append(open, cmp.Or(string(eventNumber.Find(x.Data)), x.ID))
			continue
		}
		for _, id := range open {
			f.came[id] = append(f.came[id], len(f.marks))
		}
		open, f.after = nil, x.Mark.After
		complete, err := time.Parse(time.RFC3339Nano, x.Mark.Complete)
		if err != nil && x.Mark.Complete != "" {
			return err
		}
		f.marks = append(f.marks, complete)
	}
	return errors.New("the events have ended")
}

// check wants each acknowledged event before the first mark that tells of its time.
func (f *followed) check(t *testing.T, w *written) (twice int) {
	t.Helper()
	late, missing := 0, 0
	for id, at := range w.acked {
		came := f.came[id]
		if len(came) == 0 {
			missing++
			continue
		}
		if len(came) > 1 {
			twice++
		}
		for i := range came[0] {
			if !f.marks[i].Before(at) {
				late++
				break
			}
		}
	}
	t.Logf("%d events acknowledged, %d marks, %d events came twice", len(w.acked), len(f.marks), twice)
	if missing > 0 || late > 0 || len(w.acked) < 500 {
		t.Errorf("of %d acknowledged events %d did not come, and %d came after a mark that told of their time", len(w.acked), missing, late)
	}
	return twice
}

// follow goes from node to node, with nothing but its last mark. until returns when all is
// complete up to a time.
func follow(t *testing.T, nodes []*node) (until func(time.Time) *followed) {
	f, c := &followed{after: "start", came: map[string][]int{}}, impatient(t, 9, nodes...)
	rng := rand.New(rand.NewPCG(1, 17))
	listen := func(ctx context.Context) {
		if err := f.listen(ctx, c, time.Duration(rng.IntN(2000))*time.Millisecond); err != nil {
			t.Logf("follow: %v", err) // all nodes that it has tried are down
		}
	}
	ctx, stop := context.WithCancel(t.Context())
	var reader sync.WaitGroup
	t.Cleanup(reader.Wait)
	reader.Go(func() {
		for ctx.Err() == nil {
			listen(ctx)
		}
	})
	return func(end time.Time) *followed {
		stop()
		reader.Wait()
		await(t, 2*time.Minute, "the marks to come to "+end.String(), func() bool {
			listen(t.Context())
			return len(f.marks) > 0 && f.marks[len(f.marks)-1].After(end)
		})
		return f
	}
}

// TestTail: a reader goes from node to node with nothing but its last mark, while nodes are
// killed and started again. It misses nothing.
func TestTail(t *testing.T) {
	parallel(t)
	nodes := startCluster(t, 3)
	t.Cleanup(func() { explain(t, nodes) })
	w := &written{acked: map[string]time.Time{}}
	ctx, stop := context.WithCancel(t.Context())
	var writers sync.WaitGroup
	defer writers.Wait()
	defer stop()
	for i := range 4 {
		c := impatient(t, uint64(i), nodes...)
		writers.Go(func() { w.append(ctx, c, nodes, i) })
	}
	until := follow(t, nodes)
	for i := range 4 {
		w.awaitGrowth(t, 200)
		nodes[i%3].kill()
		w.awaitGrowth(t, 200)
		nodes[i%3].start()
		nodes[i%3].awaitReady()
	}
	stop()
	writers.Wait()
	if twice := until(w.last).check(t, w); twice > len(w.acked)/20 { // what its node had to send to the replicas again may come again
		t.Errorf("%d of %d events came twice", twice, len(w.acked))
	}
}
