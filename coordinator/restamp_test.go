package coordinator

import (
	"context"
	"fmt"
	"maps"
	"math/rand/v2"
	"strings"
	"testing"
	"time"

	"github.com/dunlindb/dunlin/internal/model/record"
	"github.com/dunlindb/dunlin/internal/peer/wire"
	"github.com/dunlindb/dunlin/internal/process/hlc"
	"github.com/dunlindb/dunlin/internal/quorum"
	"github.com/dunlindb/dunlin/internal/test/kit"
	"github.com/dunlindb/dunlin/ring"
	"github.com/dunlindb/dunlin/ring/token"
)

// setClock gives a node's coordinator a clock that is off, and that hears of no other clock.
func (n *node) setClock(off time.Duration) {
	clock := hlc.New(func() time.Time { return time.Now().Add(off) }, 0, 5*time.Second)
	clock.Raise(hlc.FromTime(time.Now().Add(off + 24*time.Hour)))
	n.coordinator.env.Clock = clock
}

func (n *node) mustWrite(t *testing.T, opts WriteOptions, add func(w *Write)) *Result {
	t.Helper()
	result, err := n.write(t, opts, add)
	if err != nil || result.Err() != nil {
		t.Fatal(err, resErr(result))
	}
	return result
}

var orderedQuorum = WriteOptions{Level: quorum.Quorum, Ordered: true}

// TestLaterWriteWinsWhateverTheClocks writes in turn through nodes whose clocks are hours apart.
func TestLaterWriteWinsWhateverTheClocks(t *testing.T) {
	r := newReplicas(t, 3, 3, nil)
	r.nodes[1].setClock(-time.Hour)
	r.nodes[2].setClock(time.Hour)
	draw := rand.New(rand.NewPCG(1, 2))
	want := map[int]string{}
	for step := range 400 {
		number, value := draw.IntN(4), fmt.Sprint(draw.Uint32())
		r.nodes[draw.IntN(3)].mustWrite(t, orderedQuorum, func(w *Write) {
			deletion := record.Deletion{Timestamp: int64(w.Timestamp()), Seconds: 1}
			head := record.Head{Deletion: deletion}
			switch draw.IntN(8) {
			case 0:
				clear(want)
			case 1:
				head = record.Head{Ranges: []record.RangeTombstone{{End: kit.Rows.Suffix(number + 1), Deletion: deletion}}}
				maps.DeleteFunc(want, func(n int, _ string) bool { return n <= number })
			case 2:
				addRow(t, w, "p", number, &record.Row{Deletion: deletion})
				delete(want, number)
				return
			default:
				put(t, w, "p", number, value)
				want[number] = value
				return
			}
			if _, err := w.Add(w.View().Table(kit.Rows.ID), token.Of([]byte("p")), kit.Rows.HeadKey("p"), head.Append(nil)); err != nil {
				t.Fatal(err)
			}
		})
		if got, err := r.nodes[0].read(t, quorum.Quorum, "p"); err != nil || !maps.Equal(got, want) {
			t.Fatalf("step %d: read %v, error %v; want %v", step, got, err, want)
		}
	}
}

func TestWhichRowsAreStampedAgain(t *testing.T) {
	for name, c := range map[string]struct {
		opts WriteOptions
		keep bool
		want []bool // the superseded row, one of its partition, and one of another partition
	}{
		"rows by themselves":     {opts: orderedQuorum, want: []bool{true, false, false}},
		"mutations":              {opts: WriteOptions{Level: quorum.Quorum, Ordered: true, Whole: true}, want: []bool{true, true, false}},
		"a copy":                 {opts: WriteOptions{Level: quorum.Quorum}, want: []bool{false, false, false}},
		"a driver's timestamps":  {opts: orderedQuorum, keep: true, want: []bool{false, false, false}},
		"the client's timestamp": {opts: WriteOptions{Level: quorum.Quorum, Ordered: true, Timestamp: 5}, want: []bool{false, false, false}},
	} {
		t.Run(name, func(t *testing.T) {
			r := newReplicas(t, 3, 3, nil)
			r.nodes[1].setClock(-time.Hour)
			held := r.nodes[0].mustWrite(t, orderedQuorum, func(w *Write) { put(t, w, "p", 1, "first") }).Timestamp(0)
			result := r.nodes[1].mustWrite(t, c.opts, func(w *Write) {
				put(t, w, "p", 1, "second")
				put(t, w, "p", 2, "second")
				put(t, w, "q", 1, "second")
				if c.keep {
					w.KeepTimestamps(0)
				}
			})
			for row, want := range c.want {
				if raised := result.Timestamp(row) > held; raised != want {
					t.Errorf("row %d was stamped again: %v, want %v", row, raised, want)
				}
			}
			if got, _ := r.nodes[0].read(t, quorum.All, "p"); (got[1] == "second") != c.want[0] {
				t.Errorf("the row has %q", got[1])
			}
			if reported := result.Superseded(0) == held; reported != (c.opts.Timestamp != 0) || result.Superseded(1) != 0 {
				t.Errorf("superseded by %d and %d; the first write has %d", result.Superseded(0), result.Superseded(1), held)
			}
			if result.Clock >= held {
				t.Error("the session token is further ahead than its node would accept")
			}
		})
	}
}

// namingPeers acknowledge an ordered group with a timestamp in the future, and refuse any other.
type namingPeers struct {
	*cluster
	beforeAck func()
}

func (p namingPeers) Apply(_ ring.NodeID, g *wire.Group, _ time.Time, sink wire.Sink, tag uint32) uint32 {
	v := wire.Verdict{Code: wire.Overloaded}
	if g.Ordered {
		p.beforeAck()
		v = wire.Verdict{Newer: wire.NewerOf(map[wire.RowID]hlc.Timestamp{wire.AllRows: hlc.FromTime(time.Now().Add(time.Hour))})}
	}
	sink.Done(tag, v)
	return 0
}

// After any other error, a driver would repeat a list append that the first round has stored.
func TestRefusedSecondRoundIsATimeout(t *testing.T) {
	cl := newCluster(t, 3, 3, nil)
	cl.nodes[0].coordinator.env.Peers = namingPeers{cl, func() {}}
	result, err := cl.nodes[0].write(t, orderedQuorum, func(w *Write) { put(t, w, "p", 1, "v") })
	if err != nil || !isTimeout(result.Err()) {
		t.Errorf("%v, %v; want a timeout", err, resErr(result))
	}
}

func TestNoSecondRoundAfterTheCallerHasGone(t *testing.T) {
	for _, outlivesCaller := range []bool{false, true} {
		cl := newCluster(t, 3, 3, nil)
		ctx, cancel := context.WithCancel(t.Context())
		defer cancel()
		c := cl.nodes[0].coordinator
		c.env.Peers = namingPeers{cl, cancel}
		opts := orderedQuorum
		if outlivesCaller { // as the batch of a bulk request does
			opts.CallerGone, ctx = ctx.Done(), t.Context()
		}
		w, err := c.NewWrite(ctx, opts)
		if err != nil {
			t.Fatal(err)
		}
		put(t, w, "p", 1, "v")
		result, err := c.Commit(ctx, w)
		if err != nil || !isTimeout(result.Err()) {
			t.Fatalf("%v, %v; want a timeout", err, resErr(result))
		}
		if result.Timestamp(0) != w.Timestamp() {
			t.Error("the row was stamped again")
		}
	}
}

func TestClockCatchesUpWithABusyRow(t *testing.T) {
	for _, round := range []time.Duration{100 * time.Microsecond, 300 * time.Microsecond, 2 * time.Millisecond} {
		now, stored := hlc.Timestamp(1), hlc.Timestamp(100_000)
		for range 10_000 {
			now += hlc.Timestamp(round.Microseconds())
			stored, _ = timestampAbove(stored, now, round)
		}
		if stored != now {
			t.Errorf("with rounds of %s, the row is %d microseconds ahead", round, stored-now)
		}
	}
}

func TestUncontendedWriteNeedsNoReadAndNoSecondRound(t *testing.T) {
	r := newReplicas(t, 3, 3, nil)
	r.nodes[1].setClock(-time.Second)
	const writes = 300
	for i := range writes {
		r.nodes[i%3].mustWrite(t, WriteOptions{Level: quorum.All, Ordered: true}, func(w *Write) { put(t, w, "p", i, "v") })
	}
	for _, n := range r.nodes {
		read := kit.Metric(t, n.metrics, "dunlin_replica_checked_rows_total")
		applied := kit.Metric(t, n.metrics, "dunlin_replica_applied_rows_total")
		if read != 0 || applied != writes {
			t.Errorf("for %d writes, a replica has read %v rows and applied %v", writes, read, applied)
		}
	}
}

func TestTTLDoesNotStartInThePast(t *testing.T) {
	r := newReplicas(t, 3, 3, nil)
	expiring := func(w *Write) {
		w.StartsTTL()
		put(t, w, "p", 1, "v")
		put(t, w, "q", 1, "v")
	}
	r.nodes[1].setClock(-4 * time.Second)
	r.nodes[1].mustWrite(t, orderedQuorum, expiring)

	r.nodes[1].setClock(-15 * time.Second)
	result, err := r.nodes[1].write(t, orderedQuorum, expiring)
	if err != nil || !strings.Contains(fmt.Sprint(result.Err()), "the TTL would end early") {
		t.Errorf("through a node that is 15 s behind: %v, %v", err, resErr(result))
	}
	r.nodes[1].mustWrite(t, orderedQuorum, func(w *Write) { put(t, w, "p", 1, "without a TTL") })
}
