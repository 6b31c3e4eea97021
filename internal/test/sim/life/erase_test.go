package life

import (
	"net/http"
	"slices"
	"testing"
	"time"
)

// TestErasureOfAnEmptiedWindow: a journal is the only stream of its window. It is deleted, and all nodes
// restart after tombstone GC, so that they no longer list the window. Only then is the journal erased.
func TestErasureOfAnEmptiedWindow(t *testing.T) {
	const stream = journalPrefix + "0"
	report := simulate(t, Options{Seed: max(*seedFlag, 1)}, func(o Options) Report {
		w := newWorld(o)
		w.settings.LateCompactions = true
		return w.live(func() {
			w.step(action{name: "load an old journal, and a present one", do: func(w *world) {
				w.loadJournalUntil(stream, w.now().Add(-3*week), 20)
				w.loadJournalUntil(journalPrefix+"1", w.now(), 20)
			}})
			time.Sleep(time.Minute)
			w.deleteWholeStream(w.streamRequest(http.MethodDelete, stream, ""), stream, w.tables[eventsTable].promiseOf(w.settings.quorum()))
			time.Sleep(6 * time.Minute)
			for _, m := range w.members() {
				w.stop(m)
				w.start(m)
				time.Sleep(10 * time.Second)
			}
			secrets := secretsOf(w.tables[eventsTable].partitions[stream])
			for _, m := range w.members() {
				if len(markersIn(secrets, w.rowFiles(m)...)) > 0 {
					w.happened("secret in an emptied window")
				}
			}
			w.eraseStream(stream)
			w.await(healPatience, 5*time.Second, func() string {
				w.tend()
				return w.unfinishedChores()
			})
		})
	})
	expectHappened(t, report, "secret in an emptied window", "erasure by the cluster", "erasure")
}

// TestErasureOfDeadLetters: the cluster finishes an erasure through a crash, and no dead letter keeps an event.
func TestErasureOfDeadLetters(t *testing.T) {
	report := simulate(t, Options{Seed: max(*seedFlag, 1)}, func(o Options) Report {
		w := newWorld(o)
		w.settings.LateCompactions = true
		return w.live(func() {
			appends := slices.Repeat([]func(){w.appendEvent, w.appendLines}, 3)
			for _, do := range slices.Repeat(append(appends, w.consume), 6) {
				w.step(action{name: "work with the group", do: func(*world) { do() }})
			}
			w.endWorkers()
			w.drainGroup()
			w.eraseAll(groupPrefix)
			w.step(action{name: "crash", do: (*world).crash})
			w.await(healPatience, 5*time.Second, func() string {
				w.tend()
				return w.unfinishedChores()
			})
		})
	})
	expectHappened(t, report, "counted dead letters", "erased event that a handler has failed on", "erasure by the cluster")
}

// TestRestoreAfterAnErasure: the model expects the erased events to stay away.
func TestRestoreAfterAnErasure(t *testing.T) {
	const stream = journalPrefix + "0"
	report := simulate(t, Options{Seed: max(*seedFlag, 1)}, func(o Options) Report {
		w := newWorld(o)
		return w.live(func() {
			w.step(action{name: "load two journals", do: func(w *world) {
				w.loadJournalUntil(stream, w.now(), 20)
				w.loadJournalUntil(journalPrefix+"1", w.now(), 20)
			}})
			w.backUpOnce()
			time.Sleep(time.Minute)
			w.eraseStream(stream)
			w.await(healPatience, 5*time.Second, func() string {
				w.tend()
				return w.unfinishedChores()
			})
			w.restoreTable(w.backups[0], eventsTable)
		})
	})
	expectHappened(t, report, "restore", "erased event left out of a restore")
}
