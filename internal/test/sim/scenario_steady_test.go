package sim

import (
	"context"
	"fmt"
	"slices"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/dunlindb/dunlin/internal/model/record"
	"github.com/dunlindb/dunlin/internal/peer/wire"
	"github.com/dunlindb/dunlin/internal/process/hlc"
	"github.com/dunlindb/dunlin/ring/token"
)

// appendSteadily appends to one stream through the first node, so that its leaf never settles.
func (o *outage) appendSteadily() (stop func()) {
	ctx, cancel := context.WithCancel(o.t.Context())
	client := newClient(o.c.client(1), o.c.addresses())
	var writer sync.WaitGroup
	writer.Go(func() {
		defer client.close()
		for i := 0; ctx.Err() == nil; i++ {
			client.write(ctx, &Op{Kind: Append, Key: rotten, Value: fmt.Sprint("steady ", i), Level: "quorum", Stamped: true})
			time.Sleep(1700 * time.Millisecond)
		}
	})
	return func() {
		cancel()
		writer.Wait()
	}
}

// rowsRead is how many rows anti-entropy has read on all nodes.
func (o *outage) rowsRead() (rows float64) {
	for i := range o.registries {
		rows += o.metric(i, "dunlin_antientropy_read_rows_total")
	}
	return rows
}

// expectNoReads waits, and requires that all ranges stay verified without a row being read.
func (o *outage) expectNoReads(d time.Duration) {
	o.t.Helper()
	before := o.rowsRead()
	time.Sleep(d)
	if read := o.rowsRead() - before; read > 0 {
		o.t.Errorf("%v rows were read in %s without a fault", read, d)
	}
	for i := range o.registries {
		if age := o.metric(i, "dunlin_antientropy_oldest_unverified_seconds"); age > 45 {
			o.t.Errorf("node %d has a range that was last verified %v s ago", i, age)
		}
	}
}

// storedEvents are the keys and fragments of the stream on a machine.
func (o *outage) storedEvents(machine int) (keys, fragments [][]byte) {
	n := o.node(machine)
	err := stored(n, n.View().TableNamed("dunlin", "events"), token.Of([]byte(rotten)).Range(), func(_ record.Key, key, fragment []byte) (bool, error) {
		keys, fragments = append(keys, slices.Clone(key)), append(fragments, slices.Clone(fragment))
		return true, nil
	})
	if err != nil {
		o.t.Fatal(err)
	}
	return keys, fragments
}

type verdictSink chan wire.Verdict

func (s verdictSink) Done(_ uint32, v wire.Verdict) { s <- v }

// applyOn gives a fragment to one replica alone, and tells nobody.
func (o *outage) applyOn(machine int, key, fragment []byte) {
	n, done := o.node(machine), make(verdictSink, 1)
	g := wire.Group{Version: n.View().Version.Number, Born: hlc.FromTime(time.Now()), Count: 1, Entries: record.AppendEntry(nil, key, fragment)}
	n.Replica().Apply(n.Self(), g, time.Time{}, done, 0)
	if v := <-done; v.Code != wire.OK {
		o.t.Fatal(v.Err())
	}
}

func (o *outage) expectEqual(after string) {
	o.t.Helper()
	if !o.equal(time.Minute) {
		o.t.Fatalf("the replicas differ after %s", after)
	}
}

// steadyScenario runs a test under appends that never pause.
func steadyScenario(t *testing.T, m mechanisms, test func(o *outage)) {
	skipIfShort(t)
	synctest.Test(t, func(t *testing.T) {
		o := newOutage(t, 3, m)
		defer o.end()
		time.Sleep(30 * time.Second)
		defer o.appendSteadily()()
		o.fillRotten("all", 0, rottenEvents)
		o.expectNoReads(90 * time.Second)
		test(o)
	})
}

// TestSteadyWritesHideNothing: anti-entropy alone finds what one replica has missed, deleted or
// got twice, also across restarts, and tombstone GC goes on.
func TestSteadyWritesHideNothing(t *testing.T) {
	steadyScenario(t, mechanisms{antiEntropy: true}, func(o *outage) {
		keys, fragments := o.storedEvents(0)
		deletion := record.Row{Deletion: record.Deletion{Timestamp: time.Now().UnixMicro(), Seconds: time.Now().Unix()}}
		o.applyOn(0, keys[0], deletion.Append(nil))
		o.applyOn(1, keys[1], fragments[1])
		o.expectEqual("a deletion on one of them")

		o.applyOn(2, keys[2], deletion.Append(nil))
		o.c.Kill(2, true, 0)
		time.Sleep(30 * time.Second)
		o.restart(1)
		o.c.Start(2)
		o.expectEqual("a crash and a restart")

		time.Sleep(10 * time.Minute)
		for i := range 3 {
			left, _ := o.storedEvents(i)
			if !slices.Equal(left[0], keys[1]) || !slices.Equal(left[1], keys[3]) {
				o.t.Errorf("node %d has not dropped exactly the two deleted events", i)
			}
		}
		time.Sleep(5 * time.Minute) // what was purged is compared once more
		o.expectNoReads(2 * time.Minute)
	})
}

// TestSteadyWritesWithHintsAndDamage: rows that come late by hints and read repair, and those that
// replace a damaged block, leave the replicas equal and the sums in use.
func TestSteadyWritesWithHintsAndDamage(t *testing.T) {
	steadyScenario(t, everyday, func(o *outage) {
		o.c.Kill(2, true, 0)
		time.Sleep(30 * time.Second)
		o.c.Start(2)
		o.awaitAlive()
		o.listed(2)
		o.expectEqual("hints")
		time.Sleep(time.Minute)
		o.expectNoReads(time.Minute)

		o.damage(map[int]int{2: 100})
		o.awaitAlive()
		o.listed(2) // finds the damage
		o.awaitWhole(5*time.Minute, 2)
		o.expectEqual("damage")
		time.Sleep(6 * time.Minute)
		o.expectNoReads(time.Minute)
	})
}
