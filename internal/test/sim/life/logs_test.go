package life

import (
	"bytes"
	"errors"
	"slices"
	"testing"
	"time"

	"github.com/dunlindb/dunlin/internal/test/sim/disk"
	"github.com/dunlindb/dunlin/storage"
)

// A node loses a log with new values, and with deletes whose tombstones its peers have dropped. The
// deleted values are in a table file, so only the doubt about all rows keeps them from returning.
func TestAcceptedLog(t *testing.T) {
	if testing.Short() {
		t.Skip("it takes seconds")
	}
	r := simulate(t, Options{Seed: 1, Eras: 1}, func(o Options) Report {
		w := newWorld(o)
		repeat := func(times int, name string, do func(*world)) {
			for range times {
				w.step(action{name: name, do: do})
			}
		}
		return w.live(func() {
			m := w.members()[0]
			repeat(20, "put a value", (*world).putValue)
			w.stop(m)
			w.bringBack(m, 0) // the start moves the values from the log to a table file
			repeat(20, "delete a value", (*world).deleteValue)
			w.heal()
			repeat(3, "put a value", (*world).putValue)
			w.stop(m)
			w.damageEachChunk(m)
			w.start(m)
			node := m.id
			w.acceptLogs(m, w.refusedLogs(m))
			w.awaitStart(m)
			repeat(20, "get a value", (*world).getValue)
			w.heal()
			if m.id != node {
				t.Error("the node was replaced")
			}
		})
	})
	if !t.Failed() && (r.Happened["accepted log"] != 1 || r.Happened["healing"] != 2) {
		t.Errorf("the cluster has not healed after an accepted log: %v", r.Happened)
	}
}

// damageEachChunk leaves no readable record in the logs of a machine's rows.
func (w *world) damageEachChunk(m *machine) {
	d := w.cluster.Disk(m.index)
	for _, f := range slices.DeleteFunc(d.Files(rowsDir), func(f disk.File) bool { return !isStoreLog(f) }) {
		for _, end := range chunkEnds(f) {
			if err := d.FlipBit(f.Path, 8*end-1); err != nil {
				w.violate(BrokenPromise, "cannot damage %s: %v", f.Path, err)
			}
		}
		w.excuseDamage(m, f)
	}
}

// refusedLogs waits until a node refuses to start, and returns the logs that the node names.
func (w *world) refusedLogs(m *machine) []string {
	w.await(time.Minute, time.Second, func() string { return pendingUnless(m.hasExited(), "the node has not exited") })
	refusal, ok := errors.AsType[*storage.DamagedLogsError](m.takeExit())
	if !ok {
		w.violate(BrokenPromise, "the node has not refused its logs")
		return nil
	}
	return refusal.Logs
}

// A node cannot repair its records of leaves. While their damage is hidden, the node must not spin,
// and the operator must let it rejoin before waiting for an erasure.
func TestDamagedRecordsOfLeavesOnARunningNode(t *testing.T) {
	if testing.Short() {
		t.Skip("it takes seconds")
	}
	r := scenario(t, threeReplicas, func(w *world) {
		m := w.members()[0]
		w.loadLargeStream(false)
		w.idle(2 * time.Minute)
		w.stop(m)
		w.start(m) // the start moves the records from the log to a table file
		w.awaitStart(m)
		w.idle(recovery / 4)
		for range 20 {
			w.step(action{name: "append lines", do: (*world).appendLines})
		}
		w.stop(m)
		w.start(m)
		w.awaitStart(m)
		for _, f := range w.rowFiles(m) {
			if at := bytes.Index(f.Content, []byte("leaf/")); at >= 0 {
				m.hidden = true
				w.damageBit(m, f, 8*at)
			}
		}
		w.eraseStream("orders")
		w.idle(time.Minute)
		w.heal()
	})
	if r.Happened["flipped bit"] == 0 || r.Happened["erasure"] == 0 {
		t.Errorf("no erasure has met the damage: %v", r.Happened)
	}
}
