package query

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"math"
	"math/rand/v2"
	"reflect"
	"slices"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"pgregory.net/rapid"

	"github.com/dunlindb/dunlin/event"
	"github.com/dunlindb/dunlin/internal/model/record"
	"github.com/dunlindb/dunlin/internal/model/schema"
	"github.com/dunlindb/dunlin/internal/peer/round"
	"github.com/dunlindb/dunlin/internal/process/extsort"
	"github.com/dunlindb/dunlin/internal/quorum"
	"github.com/dunlindb/dunlin/internal/test/kit"
)

// memoryFile is a temporary file that can fail.
type memoryFile struct {
	data  []byte
	fault *error
}

func (f *memoryFile) Write(b []byte) (int, error) {
	if *f.fault != nil {
		return 0, *f.fault
	}
	f.data = append(f.data, b...)
	return len(b), nil
}

func (f *memoryFile) ReadAt(b []byte, offset int64) (int, error) {
	if *f.fault != nil {
		return 0, *f.fault
	}
	return bytes.NewReader(f.data).ReadAt(b, offset)
}

func (f *memoryFile) Close() error { return nil }

// readAhead gives the cluster's coordinator a space, whose files fail while the fault is set.
func (c *cluster) readAhead(limit int64) (space *extsort.Space, fault *error) {
	time.Sleep(2 * time.Second) // the start of the replicas counts as a delete
	fault = new(error)
	create := func() (extsort.File, error) { return &memoryFile{fault: fault}, nil }
	space = extsort.NewSpace(create, limit, func() int64 { return math.MaxInt64 })
	c.ReadAhead = NewReadAhead(space, time.Now, kit.Logger())
	return space, fault
}

// pagesOf returns the text of each page of a read. between runs before each page but the first.
func (c *cluster) pagesOf(q LogsRequest, between func(page int, q *LogsRequest)) (pages []string) {
	c.t.Helper()
	for {
		page, err := c.Logs(c.t.Context(), &q)
		if err != nil {
			c.t.Fatalf("page %d: %v", len(pages), err)
		}
		pages = append(pages, fmt.Sprint(page.Events))
		if q.After = page.Next; q.After == nil {
			return pages
		}
		if between != nil {
			between(len(pages), &q)
		}
	}
}

// fillUnevenly writes events with a burst, with many at one instant, and with the same ids in several streams.
// Each misses one replica, or none.
func (c *cluster) fillUnevenly(events int) {
	random := rand.New(rand.NewPCG(1, 2))
	for i := range events {
		id := idAt(random.IntN(3 * 86400))
		switch i % 4 {
		case 0:
			id = idAt(50_000 + random.IntN(60))
		case 1:
			id = event.KeyID(idAt(100_000).Time(), fmt.Append(nil, i))
		}
		c.put(fmt.Sprint("s", random.IntN(40)), id, int64(i+1), fmt.Sprintf(`"%d %0*d"`, i, random.IntN(600), 0), random.IntN(30))
	}
	c.flush()
}

// TestBatchesChangeNoPage compares the pages with those that are scanned one by one.
func TestBatchesChangeNoPage(t *testing.T) {
	inCluster(t, 3, 300, func(t *testing.T, c *cluster) {
		c.fillUnevenly(400)
		forward := *c.logs(everything, 11)
		backward, small := forward, forward
		filtered := *c.logs(everything+` |= "7"`, 5)
		backward.Backward, backward.Level = true, quorum.All
		small.MaxBytes, small.From = 3000, idAt(50_030).Time().UnixNano()
		for name, q := range map[string]LogsRequest{"forward": forward, "backward": backward, "small": small, "filtered": filtered} {
			c.ReadAhead = nil
			want := c.pagesOf(q, nil)
			var space *extsort.Space
			var fault *error
			var earlier *Position
			for trouble, between := range map[string]func(int, *LogsRequest){
				"none":         nil,
				"little space": nil,
				"erasures":     every(7, func(*LogsRequest) { space.Wipe() }),
				"failing checks": func(page int, _ *LogsRequest) {
					c.changesFault = []error{nil, syscall.ECONNRESET}[page/6%2]
				},
				"failover":     every(9, func(*LogsRequest) { c.readAhead(1 << 30) }),
				"wrong widths": every(2, func(q *LogsRequest) { q.After.Width = 1000 * time.Hour }),
				"a failing disk": func(page int, _ *LogsRequest) {
					*fault = []error{nil, syscall.ENOSPC}[page/6%2]
				},
				"repeated requests": every(5, func(q *LogsRequest) {
					again := *q
					again.After, earlier = cmp.Or(earlier, q.After), q.After
					must(c.Logs(t.Context(), &again))
				}),
			} {
				limit := int64(1 << 30)
				if trouble == "little space" {
					limit = 120_000
				}
				space, fault = c.readAhead(limit)
				c.changesFault = nil
				if got := c.pagesOf(q, between); !slices.Equal(got, want) {
					t.Errorf("%s, with %s: %d pages differ from the %d without batches", name, trouble, len(got), len(want))
				}
				if time.Sleep(batchLife + time.Second); space.Used() > 0 {
					t.Errorf("%s, with %s: %d bytes are left", name, trouble, space.Used())
				}
			}
		}
	})
}

func every(pages int, do func(*LogsRequest)) func(int, *LogsRequest) {
	return func(page int, q *LogsRequest) {
		if page%pages == 0 {
			do(q)
		}
	}
}

// TestLongReadScansFewTimes counts the scans, each of which passes all streams. Deletes of other streams add none.
func TestLongReadScansFewTimes(t *testing.T) {
	inCluster(t, 3, 20_000, func(t *testing.T, c *cluster) {
		c.fill(300, 3000)
		space, _ := c.readAhead(1 << 30)
		for _, backward := range []bool{false, true} {
			q := *c.logs(`{stream=~"s.*"}`, 10)
			q.Backward = backward
			scans, rounds := 0, c.rounds()
			pages := c.pagesOf(q, func(page int, _ *LogsRequest) {
				c.remove(fmt.Sprint("other/", page), idAt(0))
				if c.rounds() > rounds {
					scans, rounds = scans+1, c.rounds()
				}
			})
			if len(pages) != 300 || scans > 5 || space.Used() > 0 {
				t.Errorf("backward %t: %d pages from %d scans, and %d bytes are left", backward, len(pages), scans, space.Used())
			}
		}
	})
}

// TestBatchServesOnlyItsOwnRead: a cursor gives no access to the events of another request.
func TestBatchServesOnlyItsOwnRead(t *testing.T) {
	inCluster(t, 3, 20_000, func(t *testing.T, c *cluster) {
		c.fill(4, 200)
		c.readAhead(1 << 30)
		q := c.logs(everything, 4)
		for range 4 {
			q.After = must(c.Logs(t.Context(), q)).Next
		}
		restricted, selective := *q, *q
		restricted.Readable = &Streams{Names: []string{"s1"}}
		selective.Program = c.logs(`{stream="s1"}`, 4).Program
		for _, other := range []*LogsRequest{&restricted, &selective} {
			for _, e := range must(c.Logs(t.Context(), other)).Events {
				if string(e.Stream) != "s1" {
					t.Errorf("an event of %s", e.Stream)
				}
			}
		}
	})
}

// remove deletes an event on its replicas, except for those at some positions.
func (c *cluster) remove(stream string, id event.ID, missing ...int) {
	deletion := record.Row{Deletion: record.Deletion{Timestamp: 1 << 40, Seconds: time.Now().Unix()}}
	c.write(c.rowKey(stream, id), deletion.Append(nil), missing...)
	c.flush()
}

// beginRead writes 60 events to a stream, and returns a read of them that has a batch.
func (c *cluster) beginRead(stream string, level quorum.Level) *LogsRequest {
	c.t.Helper()
	for n := range 60 {
		c.put(stream, idAt(n), 1, "1")
	}
	c.flush()
	space, _ := c.readAhead(1 << 30)
	q := c.logs(`{stream="`+stream+`"}`, 4)
	q.Level = level
	for range 3 {
		q.After = must(c.Logs(c.t.Context(), q)).Next
	}
	if space.Used() == 0 {
		c.t.Fatal("the read has no batch")
	}
	return q
}

// wantRestWithout checks the later pages of beginRead.
func (c *cluster) wantRestWithout(q *LogsRequest, gone event.ID) {
	c.t.Helper()
	rest := c.allPages(q)
	found := slices.ContainsFunc(rest, func(e Event) bool { return e.ID == gone })
	if found || len(rest) != 47 {
		c.t.Errorf("%s at %s: %d events, want 47; the removed one is among them: %t", q.Program.Text(), q.Level, len(rest), found)
	}
}

// TestLaterPagesHideWhatTheirLevelHides: each delete reaches only as many replicas as the read's level must notice.
func TestLaterPagesHideWhatTheirLevelHides(t *testing.T) {
	inCluster(t, 3, 20_000, func(t *testing.T, c *cluster) {
		for level, lacking := range map[quorum.Level][][]int{
			quorum.One:    {nil},
			quorum.Quorum: {{0}, {1}, {2}},
			quorum.All:    {{0, 1}, {0, 2}, {1, 2}},
		} {
			for _, missing := range lacking {
				stream := fmt.Sprint(level, missing)
				q := c.beginRead(stream, level)
				c.remove(stream, idAt(50), missing...)
				c.wantRestWithout(q, idAt(50))
			}
		}
	})
}

func TestBatchIsNotServedWithoutACheck(t *testing.T) {
	inCluster(t, 3, 20_000, func(t *testing.T, c *cluster) {
		q := c.beginRead("s", quorum.Quorum)
		c.changesFault = syscall.ECONNRESET
		c.remove("s", idAt(50))
		c.wantRestWithout(q, idAt(50))
	})
}

// TestLaterPagesNoticeASlowDelete: one replica has the delete before the batch is read from the other two. A second
// replica completes the delete's quorum afterwards, and is down when the next page asks.
func TestLaterPagesNoticeASlowDelete(t *testing.T) {
	inCluster(t, 3, 20_000, func(t *testing.T, c *cluster) {
		early, late := c.nodes[1], c.nodes[2]
		deletion := record.Row{Deletion: record.Deletion{Timestamp: 2, Seconds: time.Now().Unix()}}
		entry := [][2][]byte{{c.rowKey("s", idAt(50)), deletion.Append(nil)}}
		early.pending = entry
		c.flush()
		early.dead = true
		q := c.beginRead("s", quorum.Quorum)
		late.pending = entry
		c.flush()
		early.dead, late.dead = false, true
		c.wantRestWithout(q, idAt(50))
	})
}

// TestExpiredEventsLeaveABatch, which goes on serving the others.
func TestExpiredEventsLeaveABatch(t *testing.T) {
	inCluster(t, 3, 20_000, func(t *testing.T, c *cluster) {
		for n, ttl := range map[int]uint32{50: 10, 51: 3600} {
			cell := record.Cell{Column: schema.EventsData, Timestamp: 2, TTL: ttl, Expiry: time.Now().Unix() + int64(ttl), Value: []byte("1")}
			row := record.Row{Liveness: record.Live(2, ttl, cell.Expiry), Cells: []record.Cell{cell}}
			c.write(c.rowKey("s", idAt(n)), row.Append(nil))
		}
		q := c.beginRead("s", quorum.Quorum)
		rounds := c.rounds()
		time.Sleep(10 * time.Second)
		q.Limit = 40
		events := must(c.Logs(t.Context(), q)).Events
		if got := events[38]; got.ID != idAt(51) || got.Expiry != 0 || c.rounds() != rounds {
			t.Errorf("event 49 is followed by %+v, after %v further rounds", got, c.rounds()-rounds)
		}
	})
}

// TestFrequentDeletesWasteFewBatches: the reader deletes an event after each page, which outdates every batch.
func TestFrequentDeletesWasteFewBatches(t *testing.T) {
	inCluster(t, 3, 20_000, func(t *testing.T, c *cluster) {
		c.fill(1, 1000)
		space, _ := c.readAhead(1 << 30)
		var written int64
		pages := c.pagesOf(*c.logs(everything, 10), func(page int, _ *LogsRequest) {
			written += space.Used()
			c.remove("s0", idAt(page))
		})
		var whole int64
		for _, e := range c.allPages(c.logs(everything, MaxPageEvents)) {
			match := round.Event{ID: e.ID, Stream: e.Stream, Type: e.Type, Data: e.Data}
			whole += int64(len(AppendValue(AppendKey(nil, e.ID, e.Stream), &match)))
		}
		if len(pages) != 100 || written > 5*whole {
			t.Errorf("%d pages with %d bytes have had batches of %d bytes", len(pages), whole, written)
		}
	})
}

// TestBatchGivesWayToOtherFiles, and its read goes on.
func TestBatchGivesWayToOtherFiles(t *testing.T) {
	inCluster(t, 3, 20_000, func(t *testing.T, c *cluster) {
		c.fill(4, 200)
		const limit = 120_000
		space, _ := c.readAhead(limit)
		q := c.logs(everything, 4)
		for range 3 {
			q.After = must(c.Logs(t.Context(), q)).Next
		}
		if space.Used() == 0 {
			t.Fatal("the read has no batch")
		}
		if _, err := space.NewPile(space.Wipes()).Add(make([]byte, limit)); err != nil {
			t.Errorf("a file of the whole space: %v", err)
		}
		if rest := c.allPages(q); len(rest) != 188 {
			t.Errorf("%d further events, want 188", len(rest))
		}
	})
}

// TestBatchLeavesThePageItsTime: a scan for the planned batch would take far longer than the timeout.
func TestBatchLeavesThePageItsTime(t *testing.T) {
	inCluster(t, 3, 100, func(t *testing.T, c *cluster) {
		c.fill(1, 3000)
		c.readAhead(1 << 30)
		var slow atomic.Bool
		c.before = func(context.Context, int, *round.Call) error {
			if slow.Load() {
				time.Sleep(200 * time.Millisecond)
			}
			return nil
		}
		q := c.logs(`{stream="s0"}`, 50)
		q.Timeout, q.Level = 2*time.Second, quorum.One
		for page := range 10 {
			slow.Store(page >= 2)
			began := time.Now()
			got := must(c.Logs(t.Context(), q))
			if took := time.Since(began); took > q.Timeout || got.Events[0].ID != idAt(50*page) {
				t.Fatalf("page %d has taken %v, and begins at %v", page, took, got.Events[0].ID.Time())
			}
			q.After = got.Next
		}
	})
}

func TestHoldEndsAPageFromABatch(t *testing.T) {
	inCluster(t, 3, 20_000, func(t *testing.T, c *cluster) {
		c.fill(4, 100)
		space, _ := c.readAhead(1 << 30)
		q := c.logs(everything, 4)
		for range 3 {
			q.After = must(c.Logs(t.Context(), q)).Next
		}
		full := errors.New("no memory")
		q.Hold = func(int) error { return full }
		if _, err := c.Logs(t.Context(), q); !errors.Is(err, full) || space.Used() > 0 {
			t.Errorf("error %v, and %d bytes are left", err, space.Used())
		}
	})
}

// TestExpiriesAreThoseOfTheMergedEvents: the replicas differ in nothing but a TTL.
func TestExpiriesAreThoseOfTheMergedEvents(t *testing.T) {
	inCluster(t, 3, 20_000, func(t *testing.T, c *cluster) {
		c.readAhead(1 << 30)
		expiry := time.Now().Add(time.Hour).Unix()
		for n := range 30 {
			stream := fmt.Sprint("s", n)
			c.put(stream, idAt(n), 1, "1")
			cell := record.Cell{Column: schema.EventsData, Timestamp: 2, TTL: 3600, Expiry: expiry + int64(n), Value: []byte("1")}
			row := record.Row{Liveness: record.Live(2, 3600, cell.Expiry), Cells: []record.Cell{cell}}
			c.write(c.rowKey(stream, idAt(n)), row.Append(nil), n%4)
		}
		c.flush()
		q := c.logs(everything, 2)
		q.Expiries = true
		all := c.allPages(q)
		for n, e := range all {
			if e.Expiry != expiry+int64(n) || len(all) != 30 {
				t.Errorf("event %d of %d expires at %d, want %d", n, len(all), e.Expiry, expiry+int64(n))
			}
		}
	})
}

func TestRecordsKeepEventsAndTheirOrder(t *testing.T) {
	cell := rapid.OneOf(rapid.Just([]byte(nil)), rapid.Just([]byte{}), rapid.SliceOfN(rapid.Byte(), 1, 200))
	events := rapid.Custom(func(t *rapid.T) round.Event {
		at := time.Unix(0, rapid.OneOf(rapid.Just[int64](0), rapid.Int64Range(0, event.MaxTime.UnixNano())).Draw(t, "time"))
		return round.Event{
			ID:     withRank(event.FirstID(at), rapid.Uint64().Draw(t, "rank")),
			Stream: rapid.SliceOfN(rapid.Byte(), 1, 3).Draw(t, "stream"),
			Type:   cell.Draw(t, "type"), Data: cell.Draw(t, "data"), Expiry: rapid.Int64().Draw(t, "expiry"),
		}
	})
	rapid.Check(t, func(t *rapid.T) {
		x, y := events.Draw(t, "x"), events.Draw(t, "y")
		backward := rapid.Bool().Draw(t, "backward")
		r := extsort.Record{Key: AppendKey(nil, x.ID, x.Stream), Value: AppendValue(nil, &x)}
		if got := EventOf(r); !reflect.DeepEqual(got, x) {
			t.Fatalf("got %#v", got)
		}
		if got, want := KeyOrder(backward)(r.Key, AppendKey(nil, y.ID, y.Stream)), Order(backward)(x, y); got != want {
			t.Fatalf("the keys compare as %d, and the events as %d", got, want)
		}
	})
}
