package query

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"math"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/dunlindb/dunlin/coordinator"
	"github.com/dunlindb/dunlin/event"
	"github.com/dunlindb/dunlin/internal/model/record"
	"github.com/dunlindb/dunlin/internal/model/schema"
	"github.com/dunlindb/dunlin/internal/peer/round"
	"github.com/dunlindb/dunlin/internal/peer/wire"
	"github.com/dunlindb/dunlin/internal/quorum"
	"github.com/dunlindb/dunlin/internal/replica"
	"github.com/dunlindb/dunlin/internal/test/kit"
	"github.com/dunlindb/dunlin/ring/token"
	"github.com/dunlindb/dunlin/storage"
)

const everything = `{stream=~".+"}`

// idAt returns the id of the n-th second of a day shortly before the virtual clock starts.
func idAt(n int) event.ID {
	return event.KeyID(time.Date(1999, 12, 31, 0, 0, n, 0, time.UTC), nil)
}

// fill gives all replicas events in the streams s0, s1 and so on.
func (c *cluster) fill(streams, events int) {
	for i := range events {
		c.put(fmt.Sprint("s", i%streams), idAt(i), 1, fmt.Sprintf(`{"event":"number-%d"}`, i))
	}
	c.flush()
}

func (c *cluster) rounds() int {
	return int(kit.Metric(c.t, c.metrics, "dunlin_coordinator_query_rounds_total"))
}

func inCluster(t *testing.T, nodes, work int, test func(*testing.T, *cluster)) {
	synctest.Test(t, func(t *testing.T) {
		test(t, newCluster(t, nodes, func(c *replica.Config) { c.MaxLooked = work }))
	})
}

func TestEachEventCountsOnceWhileReplicasFail(t *testing.T) {
	inCluster(t, 4, 300, func(t *testing.T, c *cluster) {
		c.fill(50, 500)
		var calls atomic.Int64
		c.before = func(ctx context.Context, to int, _ *round.Call) error {
			switch n := calls.Add(1); {
			case n == 20: // the coordinator's view is stale from here on
				for _, node := range c.nodes {
					if err := node.Adopt(context.Background(), c.catalog.Move().View()); err != nil {
						t.Error(err)
					}
				}
			case to != 1:
			case n%2 == 0:
				return wire.Verdict{Code: wire.Overloaded}.Err()
			default:
				<-ctx.Done()
			}
			return ctx.Err()
		}
		o := c.options()
		for _, o.Level = range []quorum.Level{quorum.Quorum, quorum.One, quorum.EachQuorum, quorum.LocalOne} {
			c.wantCount(everything, o, 500)
			time.Sleep(time.Minute) // the coordinator forgets the failures
		}
		o.Level = quorum.All
		if n, err := c.count(t.Context(), everything, o); err == nil {
			t.Errorf("at all: %d events, and no error", n)
		}
		synctest.Wait()
		c.nodes[1].dead, c.nodes[2].dead = true, true
		if n, err := c.count(t.Context(), everything, c.options()); !errors.As(err, new(*quorum.UnavailableError)) {
			t.Errorf("without a quorum of some ranges: %d events, and error %v", n, err)
		}
	})
}

func TestQueryOutlastsBriefOverload(t *testing.T) {
	inCluster(t, 3, 100, func(t *testing.T, c *cluster) {
		c.fill(5, 50)
		until := time.Now().Add(time.Second)
		c.before = func(context.Context, int, *round.Call) error {
			if time.Now().Before(until) {
				return wire.Verdict{Code: wire.Overloaded}.Err()
			}
			return nil
		}
		c.wantCount(everything, c.options(), 50)
	})
}

func TestQueryGoesAroundDamage(t *testing.T) {
	inCluster(t, 3, 20_000, func(t *testing.T, c *cluster) {
		c.fill(30, 90)
		damage := func(node int, stream string) {
			store := c.nodes[node].Engine()
			gap := storage.Gap{Span: storage.Span{Lower: c.rowKey(stream, idAt(0)), Upper: c.rowKey(stream, idAt(90))}, Stage: storage.Damaged}
			gaps := must(json.Marshal(append(c.nodes[node].Quarantine.All(), gap)))
			if err := errors.Join(store.Meta().Set("replica/gaps", gaps), store.Cut(gap.Lower, gap.Upper)); err != nil {
				t.Fatal(err)
			}
			c.nodes[node] = c.start(node, replica.DefaultConfig(), store)
		}
		for i := range c.nodes {
			damage(i, fmt.Sprint("s", i))
		}
		c.wantCount(everything, c.options(), 90)
		damage(1, "s0")
		if n, err := c.count(t.Context(), everything, c.options()); !errors.As(err, new(*quorum.UnavailableError)) {
			t.Errorf("with one replica of a range: %d events, and error %v", n, err)
		}
		c.wantCount(`{stream=~"s.*"}`, Options{Table: c.table, Level: quorum.One}, 90)
		later := c.logs(everything, 10)
		later.From = idAt(0).Time().Add(schema.EventsWindow).UnixNano()
		if _, err := c.Logs(t.Context(), later); err != nil {
			t.Errorf("in windows without damage: %v", err)
		}
	})
}

// An event that is overwritten between the leader and a follower still counts, and only once.
func TestWritesInFlightCauseNoMismatch(t *testing.T) {
	inCluster(t, 3, 20_000, func(t *testing.T, c *cluster) {
		c.fill(1, 100)
		for i := range 30 {
			c.put("s0", idAt(100+i), time.Now().UnixMicro(), "1", i%3)
		}
		c.flush()
		c.wantCount(`{stream="s0"}`, c.options(), 130)
		if c.rounds() != 1 {
			t.Errorf("%d rounds, want 1", c.rounds())
		}
		overwrite := sync.OnceFunc(func() {
			c.put("s0", idAt(7), time.Now().UnixMicro(), "2")
			c.flush()
		})
		c.before = func(_ context.Context, _ int, call *round.Call) error {
			if call.Role == round.Follower {
				overwrite()
			}
			return nil
		}
		c.wantCount(`{stream="s0"}`, c.options(), 130)
	})
}

func TestMatchThatNoReplicaHasAlone(t *testing.T) {
	inCluster(t, 3, 20_000, func(t *testing.T, c *cluster) {
		write := func(n int, row record.Row, missing ...int) {
			c.write(c.rowKey("s", idAt(n)), row.Append(nil), missing...)
		}
		cells := func(typ, data string) record.Row {
			return record.Row{Cells: []record.Cell{
				{Column: schema.EventsType, Timestamp: 1, Value: []byte(typ)}, {Column: schema.EventsData, Timestamp: 1, Value: []byte(data)},
			}}
		}
		// With equal timestamps, the greater type and the greater data win.
		write(0, cells("b", `"x"`), 1, 2)
		write(0, cells("a", `"y"`), 0)
		// A tombstone on one replica removes the type, and the others have newer data.
		write(1, cells("a", `"x"`))
		write(1, record.Row{Deletion: record.Deletion{Timestamp: 2, Seconds: 1}}, 1, 2)
		c.put("s", idAt(1), 3, `"z"`, 0)
		c.flush()
		all := Options{Table: c.table, Level: quorum.All}
		c.wantCount(`{stream="s", type="b"} |= "y"`, all, 1)
		c.wantCount(`{stream="s", type=""}`, all, 1)
	})
}

func TestSearchSkipsPacks(t *testing.T) {
	inCluster(t, 3, 20_000, func(t *testing.T, c *cluster) {
		c.fill(1, 3000)
		c.seal()
		c.put("s0", idAt(2000), 0, `"an older version of number-1234"`) // which a skipped pack overwrites
		c.flush()
		q := c.logs(everything+` |= "number-1234"`, 10)
		q.Readable = &Streams{Prefixes: []string{""}} // so skipped packs do not count
		if found := c.allPages(q); len(found) != 1 || q.Progress.Examined() > 600 {
			t.Errorf("%d matches, for which %d rows were built", len(found), q.Progress.Examined())
		}
	})
}

func TestCostFollowsTheTimes(t *testing.T) {
	inCluster(t, 3, 100, func(t *testing.T, c *cluster) {
		c.fill(1000, 1000)
		c.seal()
		c.put("s1", idAt(5000), 1, "1")
		c.flush()
		q := c.logs(everything, 10)
		q.From = idAt(4000).Time().UnixNano()
		if found := c.allPages(q); len(found) != 1 || c.rounds() > len(c.nodes) {
			t.Errorf("%d matches in %d rounds", len(found), c.rounds())
		}
	})
}

// One replica has the old and the new events in one run, and the others skip the old events' run.
func TestScansAgreeWhateverRunsTheySkip(t *testing.T) {
	inCluster(t, 3, 20_000, func(t *testing.T, c *cluster) {
		for i := range 50 {
			c.put(fmt.Sprint("s", i), idAt(i), 1, "1")
		}
		c.flush(c.nodes[1:]...)
		c.seal()
		c.put("s1", idAt(5000), 1, "1")
		c.flush()
		span := must(round.Between(idAt(4000).Time().UnixNano(), math.MaxInt64).Suffixes(&c.table.Shape))
		page := must(c.coordinator.Scan(t.Context(), &coordinator.ScanRequest{
			Table: c.table, First: token.Min, Last: token.Max, Spans: []record.Span{span}, Options: coordinator.ReadOptions{Level: quorum.All},
		}))
		if unfiltered := kit.Metric(t, c.metrics, "dunlin_coordinator_scan_raw_legs_total"); page.Count != 1 || unfiltered > 0 {
			t.Errorf("%d rows, and %v unfiltered rounds", page.Count, unfiltered)
		}
	})
}

func TestPageOfALongStreamReadsLittle(t *testing.T) {
	inCluster(t, 3, 20_000, func(t *testing.T, c *cluster) {
		const events = 12_000
		c.fill(1, events)
		for backward, first := range map[bool]int{false: 0, true: events - 1} {
			q := c.logs(`{stream="s0"}`, 10)
			q.Backward, q.To = backward, idAt(events).Time().UnixNano()
			if page := must(c.Logs(t.Context(), q)); page.Events[0].ID != idAt(first) || q.Progress.Examined() > events/3 {
				t.Errorf("backward %v: begins at %s, after %d events", backward, page.Events[0].ID.Time(), q.Progress.Examined())
			}
		}
		q := c.logs(everything, MaxPageEvents)
		q.Backward = true
		all := c.allPages(q)
		for i := range events {
			if len(all) != events || all[i].ID != idAt(events-1-i) {
				t.Fatalf("%d events, of which number %d is wrong", len(all), i)
			}
		}
	})
}

// A page ends at its limit of bytes, and no later small event takes the room that is left.
func TestLargeEvents(t *testing.T) {
	inCluster(t, 3, 20_000, func(t *testing.T, c *cluster) {
		const events = 20
		for i := range events {
			c.put("s", idAt(i), 1, `"small"`)
			if i%10 != 9 {
				c.put("s", idAt(i), 2, `"`+strings.Repeat("x", 1<<10)+`"`, 0)
			}
			c.flush()
		}
		q := c.logs(`{stream="s"}`, 100)
		q.Level, q.MaxBytes = quorum.All, 15<<10
		page := must(c.Logs(t.Context(), q))
		q.After = page.Next
		if rest := c.allPages(q); page.Next == nil || len(page.Events)+len(rest) != events {
			t.Errorf("pages of %d and %d events", len(page.Events), len(rest))
		}
		full := errors.New("no memory")
		q.Hold = func(int) error { return full }
		if _, err := c.Logs(t.Context(), q); !errors.Is(err, full) {
			t.Errorf("without memory: %v", err)
		}
	})
}

func TestQueryEndsWithItsContext(t *testing.T) {
	inCluster(t, 3, 10, func(t *testing.T, c *cluster) {
		c.fill(10, 1000)
		c.before = func(context.Context, int, *round.Call) error {
			time.Sleep(100 * time.Millisecond)
			return nil
		}
		ctx, cancel := context.WithTimeout(t.Context(), time.Second)
		defer cancel()
		start := time.Now()
		if n, err := c.count(ctx, everything, c.options()); !errors.Is(err, context.DeadlineExceeded) || time.Since(start) != time.Second {
			t.Errorf("%d events and error %v after %s", n, err, time.Since(start))
		}
		time.Sleep(time.Second)
	})
}
