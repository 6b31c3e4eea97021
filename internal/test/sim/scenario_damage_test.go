package sim

import (
	"context"
	"errors"
	"fmt"
	"testing"
	"testing/synctest"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/dunlindb/dunlin/internal/node"
	"github.com/dunlindb/dunlin/internal/test/kit"
	"github.com/dunlindb/dunlin/ring/token"
)

// rotten is a stream whose events are so large that a block has few of them.
const (
	rotten       = "rotten"
	rottenEvents = 200
)

// fillRotten appends events to the stream, from one to before another.
func (o *outage) fillRotten(level string, from, to int) {
	o.t.Helper()
	for i := from; i < to; i++ {
		op := Op{Kind: Append, Node: 1, Key: rotten, Value: rotValue(i, 1), Level: level, Stamped: true}
		if o.client.write(o.t.Context(), &op); op.Result != OK {
			o.t.Fatalf("event %d: %s", i, op.Detail)
		}
	}
}

// damage flips a bit in the event of each of some machines, all of them at once: what
// their logs had is in tables before.
func (o *outage) damage(events map[int]int) {
	o.t.Helper()
	for i := range events {
		o.restart(i)
	}
	time.Sleep(time.Minute)
	for i := range events {
		o.c.Stop(i)
	}
	for i, event := range events {
		if n, err := o.c.machines[i].disk.Rot("/data/rows", []byte(rotValue(event, 1)[200:210]), 0); err != nil || n == 0 {
			o.t.Fatalf("%d files of machine %d are damaged, %v", n, i, err)
		}
	}
	for i := range events {
		o.c.Start(i)
	}
}

func (o *outage) restart(machine int) {
	o.c.Stop(machine)
	o.c.Start(machine)
	time.Sleep(10 * time.Second)
}

// listed is how many events of the stream a quorum has; -1: it cannot be read.
func (o *outage) listed(node int) int {
	op := Op{Kind: List, Node: node, Key: rotten, Level: "quorum"}
	if o.client.read(o.t.Context(), &op); op.Result != OK {
		return -1
	}
	return len(op.Values)
}

// awaitWhole waits until nothing is in quarantine on some machines, though something was.
func (o *outage) awaitWhole(patience time.Duration, machines ...int) {
	o.t.Helper()
	for began := time.Now(); ; time.Sleep(time.Second) {
		rebuilt, left := 0.0, 0.0
		for _, i := range machines {
			rebuilt += min(1, o.metric(i, "dunlin_antientropy_rebuilt_ranges_total"))
			left += o.metric(i, "dunlin_replica_quarantined_ranges")
		}
		if left == 0 && int(rebuilt) == len(machines) {
			o.t.Logf("whole again after %s", time.Since(began))
			return
		}
		if time.Since(began) > patience {
			for _, i := range machines {
				o.t.Logf("node %d: %+v", i, o.node(i).Healing.Repair().Quarantined)
			}
			o.t.Fatalf("after %s %v ranges are in quarantine, and %v of %d machines have mended any", patience, left, rebuilt, len(machines))
		}
	}
}

// TestDamageOnAllReplicas: each of three replicas has a damaged block, each another one, so
// that every row is whole on two. Nothing is lost.
func TestDamageOnAllReplicas(t *testing.T) {
	skipIfShort(t)
	synctest.Test(t, func(t *testing.T) {
		o := newOutage(t, 3, everyday)
		defer o.end()
		o.fillRotten("all", 0, rottenEvents)
		o.damage(map[int]int{0: 20, 1: 100, 2: 180})
		if !o.c.awaitReady(o.client) {
			t.Fatal(o.c.Problems())
		}
		o.listed(0) // finds the damage
		o.awaitWhole(10*time.Minute, 0, 1, 2)
		for i := range 3 {
			if n := o.listed(i); n != rottenEvents {
				t.Errorf("node %d lists %d of %d events", i, n, rottenEvents)
			}
		}
		if !o.equal(5 * time.Minute) {
			t.Error("replicas differ")
		}
	})
}

// TestDamageWhileAnotherIsAway: a replica is away for longer than hints are kept; meanwhile
// a block on each of the others is damaged. All that was acknowledged stays.
func TestDamageWhileAnotherIsAway(t *testing.T) {
	skipIfShort(t)
	synctest.Test(t, func(t *testing.T) {
		m := everyday
		m.change = func(c *node.Config) { c.Hints.MaxAge = 5 * time.Minute }
		o := newOutage(t, 3, m)
		defer o.end()
		o.fillRotten("all", 0, rottenEvents/2)
		time.Sleep(time.Minute)
		o.c.Stop(2)
		time.Sleep(10 * time.Second)
		o.fillRotten("quorum", rottenEvents/2, rottenEvents)
		time.Sleep(15 * time.Minute)
		o.damage(map[int]int{0: 20, 1: 150})
		time.Sleep(10 * time.Minute)
		o.c.Start(2)
		o.awaitWhole(10*time.Minute, 0, 1)
		if n := o.listed(2); n != rottenEvents {
			t.Errorf("%d of %d events are left", n, rottenEvents)
		}
		if !o.equal(5 * time.Minute) {
			t.Error("replicas differ")
		}
	})
}

// changed waits until no change of the layout is on its way.
func (o *outage) changed(node int, patience time.Duration) {
	o.t.Helper()
	for began := time.Now(); o.node(node).View().Ring.Change() != nil; time.Sleep(time.Second) {
		if time.Since(began) > patience {
			p, err := o.node(node).Topology.Progress(o.t.Context())
			o.t.Fatalf("the change is still %s after %s: %d of %d; %q, %v", o.node(node).View().Ring.Change().Phase, patience, p.Done, p.Ranges, p.Waiting, err)
		}
	}
}

// TestReplaceBesideDamage: a node is lost for good, and another one has a damaged block. The
// first can be replaced all the same.
func TestReplaceBesideDamage(t *testing.T) {
	skipIfShort(t)
	synctest.Test(t, func(t *testing.T) {
		o := newGrowing(t, 4, 3)
		defer o.end()
		o.fillRotten("all", 0, rottenEvents)
		const dead, bad, good, fresh = 0, 1, 2, 3 // fresh is in the zone of dead
		lost := o.node(dead).Self()
		o.c.Kill(dead, true, 0)
		o.c.Absent(dead)
		o.damage(map[int]int{bad: 100})
		time.Sleep(time.Minute)
		o.listed(good)
		ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
		defer cancel()
		if err := replace(ctx, o.node(good), lost); err != nil {
			t.Fatal(err)
		}
		o.c.Enter(fresh)
		time.Sleep(time.Minute)
		o.changed(good, 10*time.Minute)
		o.awaitWhole(time.Minute, bad)
		for _, i := range []int{bad, good, fresh} {
			if n := o.listed(i); n != rottenEvents {
				t.Errorf("node %d lists %d of %d events", i, n, rottenEvents)
			}
		}
	})
}

// TestRemoveBesideDamage: the same, with a node that is removed.
func TestRemoveBesideDamage(t *testing.T) {
	skipIfShort(t)
	synctest.Test(t, func(t *testing.T) {
		o := newOutage(t, 5, everyday)
		defer o.end()
		o.fillRotten("all", 0, rottenEvents)
		v := o.node(0).View()
		var at []int // machines that hold the stream
		for _, m := range v.Ring.Current(v.TableNamed("dunlin", "events").Placement, token.Of([]byte(rotten)).Range()) {
			for i := range 5 {
				if o.node(i).Self() == v.Ring.Member(m).ID {
					at = append(at, i)
				}
			}
		}
		dead, bad, good := at[0], at[1], at[2]
		lost := o.node(dead).Self()
		o.c.Kill(dead, true, 0)
		o.c.Absent(dead)
		o.damage(map[int]int{bad: 100})
		time.Sleep(time.Minute)
		o.listed(good)
		ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
		defer cancel()
		if err := remove(ctx, o.node(good), lost); err != nil {
			t.Fatal(err)
		}
		o.changed(good, 10*time.Minute)
		o.awaitWhole(time.Minute, bad)
		if n := o.listed(good); n != rottenEvents {
			t.Errorf("%d of %d events are left", n, rottenEvents)
		}
	})
}

// rotKey damages the block that a key of a machine's is in; again, it is as it was.
func (o *outage) rotKey(machine, key int, again bool) {
	o.t.Helper()
	text := []byte(rotValue(key, 1)[200:210])
	if again {
		text[0] ^= 4
	}
	if n, err := o.c.machines[machine].disk.Rot("/data/rows", text, 0); err != nil || n == 0 {
		o.t.Fatalf("%d files of machine %d are damaged, %v", n, machine, err)
	}
}

// unreadable counts the keys that a quorum does not answer for; what it answers is right.
func (o *outage) unreadable() (keys int) {
	o.t.Helper()
	for i := range rotKeys {
		op := Op{Kind: Get, Node: 1, Key: fmt.Sprint("rot", i), Level: "quorum"}
		if o.client.read(o.t.Context(), &op); op.Result != OK {
			keys++
		} else if op.Value != rotValue(i, 1) {
			o.t.Errorf("%s shows something else", op.Key)
		}
	}
	return keys
}

// TestMisreadDropsNothing: a block cannot be read while no other replica is there that
// could show it, and can be read later. All other rows are served meanwhile, also after a
// restart. Nothing is dropped, and nothing is pulled.
func TestMisreadDropsNothing(t *testing.T) {
	skipIfShort(t)
	synctest.Test(t, func(t *testing.T) {
		o := newOutage(t, 3, everyday)
		defer o.end()
		for i := range rotKeys {
			o.put(i, 1)
		}
		o.restart(2)
		o.restart(1)
		time.Sleep(time.Minute)
		o.c.Stop(0)
		o.c.Stop(1) // or it might serve the block from its cache
		o.c.Stop(2)
		o.rotKey(1, 50, false) // two others, of which one is down, and one has the same damage
		o.rotKey(2, 50, false)
		o.c.Start(1)
		o.c.Start(2)
		time.Sleep(time.Minute)
		for range 2 {
			if n := o.unreadable(); n == 0 || n > rotKeys/10 {
				t.Errorf("%d of %d keys cannot be read because of one block", n, rotKeys)
			}
			o.restart(2)
			time.Sleep(time.Minute)
		}
		for _, i := range []int{1, 2} {
			o.rotKey(i, 50, true)
		}
		o.c.Start(0)
		time.Sleep(5 * time.Minute)
		if n := o.unreadable(); n > 0 {
			t.Errorf("%d keys still cannot be read", n)
		}
		for i := range 3 {
			if rows := o.metric(i, "dunlin_antientropy_pulled_rows_total"); rows > 0 || o.metric(i, "dunlin_replica_quarantined_ranges") > 0 {
				t.Errorf("node %d has pulled %v rows, or has something in quarantine", i, rows)
			}
		}
	})
}

// TestDamageAndCrashes: as TestDamageOnAllReplicas, while the nodes crash at any moment of
// mending.
func TestDamageAndCrashes(t *testing.T) {
	skipIfShort(t)
	synctest.Test(t, func(t *testing.T) {
		o := newOutage(t, 3, everyday)
		defer o.end()
		o.fillRotten("all", 0, rottenEvents)
		o.damage(map[int]int{0: 20, 1: 100, 2: 180})
		for n := range 40 {
			o.c.each(o.c.Start)
			time.Sleep(time.Duration(100+n*37%1900) * time.Millisecond)
			o.c.Kill(n%3, true, 50)
		}
		o.c.each(o.c.Start)
		if !o.c.awaitReady(o.client) {
			t.Fatal(o.c.Problems())
		}
		time.Sleep(5 * time.Minute)
		for i := range 3 {
			if n := o.listed(i); n != rottenEvents || o.metric(i, "dunlin_replica_quarantined_ranges") > 0 {
				t.Errorf("node %d lists %d of %d events, or has something in quarantine", i, n, rottenEvents)
			}
		}
		if !o.equal(5 * time.Minute) {
			t.Error("replicas differ")
		}
	})
}

// TestLostDeletion: a stream was deleted, and the other replicas have purged it already. On
// one its events are still there, and the block with the deletion is damaged. They do not
// come back.
func TestLostDeletion(t *testing.T) {
	skipIfShort(t)
	synctest.Test(t, func(t *testing.T) {
		o := newOutage(t, 3, everyday)
		defer o.end()
		const late = 2
		o.fillRotten("all", 0, 50)
		o.restart(late) // the events are in one table, and the deletion in another
		do := func(op Op) {
			t.Helper()
			if o.client.write(t.Context(), &op); op.Result != OK {
				t.Fatal(op.Detail)
			}
		}
		do(Op{Kind: Clear, Key: rotten, Level: "all"})
		beside := ""         // the deletion that is stored right before
		for i := range 600 { // so that it is in no block with what the node keeps of itself
			name := fmt.Sprint("beside", i)
			do(Op{Kind: Clear, Key: name, Level: "all"})
			if at := token.Of([]byte(name)); at < token.Of([]byte(rotten)) && (beside == "" || at > token.Of([]byte(beside))) {
				beside = name
			}
		}
		o.c.Stop(late)
		o.c.Start(late)
		o.c.Stop(late) // before it drops what the deletion hides
		image := o.c.machines[late].disk.Copy()
		o.c.Start(late)
		for began := time.Now(); o.metric(0, "dunlin_replica_purged_keys_total") < 650 || o.metric(1, "dunlin_replica_purged_keys_total") < 650; time.Sleep(time.Minute) {
			if time.Since(began) > time.Hour {
				t.Fatal("events and deletions are not purged")
			}
		}
		o.c.Stop(late)
		now := o.c.machines[late].disk.Copy() // its rows are as they were, and what it knows is not
		forgetCheckpoint(t, now)
		if err := now.RemoveAll("/data/rows"); err != nil {
			t.Fatal(err)
		}
		if ok, err := vfs.Clone(image, now, "/data/rows", "/data/rows"); err != nil || !ok {
			t.Fatal(ok, err)
		}
		o.c.machines[late].disk.Restore(now)
		shape := o.node(0).View().TableNamed("dunlin", "events").Shape
		deletion := shape.AppendHeadKey(nil, token.Of([]byte(beside)), []byte(beside))[8:13] // of its token, which is nowhere else
		if n, err := o.c.machines[late].disk.Rot("/data/rows", deletion, 0); err != nil || n == 0 {
			t.Fatalf("%d files are damaged, %v", n, err)
		}
		o.c.Start(late)
		o.awaitWhole(10*time.Minute, late)
		time.Sleep(5 * time.Minute)
		for i := range 3 {
			if n := o.listed(i); n != 0 {
				t.Errorf("node %d lists %d events of a stream that was deleted", i, n)
			}
		}
		if !o.equal(5 * time.Minute) {
			t.Error("replicas differ")
		}
	})
}

// forgetCheckpoint lets a stopped node start with an earlier row store, which is otherwise an older copy.
func forgetCheckpoint(t *testing.T, fs vfs.FS) {
	t.Helper()
	cfg := kit.Store()
	cfg.Dir = "/data"
	engine := kit.Open(t, fs, cfg)
	if err := errors.Join(engine.Meta().Set("storage/checkpoint", nil), engine.Close()); err != nil {
		t.Fatal(err)
	}
}
