package life

import (
	"io"
	"net/http"
	"slices"
	"testing"
	"time"

	"github.com/coder/websocket"
)

func TestViolationsAreReportedByKind(t *testing.T) {
	many := slices.Repeat([]Kind{FailedRequest}, 2*violationsMax)
	for _, c := range []struct {
		name            string
		found, reported []Kind
		ends            bool
	}{
		{"a failed request", []Kind{FailedRequest}, []Kind{FailedRequest}, false},
		{"failed requests hide no loss", append(slices.Clone(many), WrongData), append(slices.Clone(many[:violationsMax]), WrongData), true},
		{"the consequence of slow work is no loss", []Kind{SlowWork, WrongData, SlowWork}, []Kind{SlowWork, SlowWork}, true},
		{"a panic", []Kind{FailedRequest, BrokenPromise, FailedRequest}, []Kind{FailedRequest, BrokenPromise}, true},
	} {
		w := newWorld(Options{Seed: 1, History: io.Discard})
		for _, kind := range c.found {
			w.violate(kind, "something")
		}
		var reported []Kind
		for _, v := range w.report.Violations {
			reported = append(reported, v.Kind)
		}
		if !slices.Equal(reported, c.reported) || w.failed() != c.ends {
			t.Errorf("%s: reported %q, and the life ends: %v", c.name, reported, w.failed())
		}
	}
}

// A read that fails has found nothing, which must not settle a write as lost.
func TestFailedReadSettlesNoWrite(t *testing.T) {
	for _, name := range []string{eventsTable, valuesTable, itemsTable} {
		scenario(t, oneNode, func(w *world) {
			model := w.tables[name]
			r := model.row("p", "r")
			r.versions = append(r.versions, version{value: "timed out"}, version{})
			w.stop(w.machines[0])
			w.pinPartition(model, "p")
			if slices.ContainsFunc(r.versions, func(v version) bool { return v.acknowledged }) {
				t.Errorf("%s: the model is certain of %s", name, r)
			}
		})
	}
}

// The remaining tests each pin a false alarm.

// A node whose disk hangs ends server-sent events with a problem, which is no event.
func TestProblemsOfATailAreNoEvents(t *testing.T) {
	w := newWorld(Options{Seed: 1, History: io.Discard})
	w.tables = map[string]*table{eventsTable: {}}
	r := newRequest(http.MethodGet, "/v1/events")
	r.query.Set("batch", "1")
	check := w.newTailCheck(r)
	check.add(tailLine{})
	check.add(tailLine{})
	if w.failed() {
		t.Errorf("two problems exceed a batch: %v", w.report.Violations)
	}
	var event tailLine
	event.Data = []byte("{}")
	check.add(event)
	check.add(event)
	if !w.failed() {
		t.Error("two events pass for a batch of one")
	}
}

// Logs hold rows without the compression of their request, so healing may write that many bytes.
func TestCompressedRequestCountsAtItsPlainSize(t *testing.T) {
	scenario(t, oneNode, func(w *world) {
		const plain = 1 << 20
		r := newRequest(http.MethodPost, "/v1/events")
		r.body = make([]byte, plain)
		for len(r.body) == plain {
			w.withCompression(r)
		}
		before := w.sent
		w.send(r)
		if counted := w.sent - before; counted != plain {
			t.Errorf("%d bytes count as %d", plain, counted)
		}
	})
}

// A hint may count for a write to a sloppy table, even if the request says sloppy=false.
func TestRequestDoesNotOverrideASloppyTable(t *testing.T) {
	w := newWorld(Options{Seed: 1})
	declined := 0
	for range 200 {
		r := newRequest(http.MethodPost, "/v1/events")
		if p := w.withWriteLevel(r, &table{sloppy: true}); p.copies != 0 {
			t.Fatalf("%s promises %d copies", r, p.copies)
		}
		if r.query.Get("sloppy") == "false" {
			declined++
		}
	}
	if declined == 0 {
		t.Error("no request has said sloppy=false")
	}
}

// Without its status, a hung node's refusal would pass for a response that is missing.
func TestEachLineOfARefusedRequestIsRefused(t *testing.T) {
	scenario(t, oneNode, func(w *world) {
		got := &response{request: newRequest(http.MethodPost, "/v1/events"), status: http.StatusServiceUnavailable}
		got.request.hasty = true
		if statuses := w.lineStatuses(got, 2); !slices.Equal(statuses, []int{got.status, got.status}) {
			t.Errorf("the lines have the statuses %v", statuses)
		}
	})
}

// A node whose disk hangs may close a live tail, as it refuses a request.
func TestHungNodeMayCloseALiveTailOnlyWithARefusal(t *testing.T) {
	hung := &machine{member: true, troubles: troubles{hung: trouble{seen: time.Now().Add(time.Minute)}}}
	for code, excused := range map[websocket.StatusCode]bool{websocket.StatusTryAgainLater: true, websocket.StatusInternalError: false} {
		f := failure{demand: demand{through: hung, began: time.Now()}, status: statusOfClose(websocket.CloseError{Code: code})}
		if got := new(world).isNarrowlyExcused(f); got != excused {
			t.Errorf("a close with %s is excused: %v", code, got)
		}
	}
}

// With one replica, a lost disk may take the group's row. The cluster is healthy after the
// replacement, and a worker still fails.
func TestWorkerMayFailWhileItsGroupMayBeLost(t *testing.T) {
	scenario(t, oneNode, func(w *world) {
		w.ensureGroup()
		w.idle(recovery / 4)
		for _, lost := range []bool{true, false} {
			w.machines[0].damaged = lost
			ended := &worker{began: time.Now(), err: io.EOF, ended: make(chan struct{})}
			close(ended.ended)
			w.workers = []*worker{ended}
			w.reapWorkers()
			if reported := len(w.report.Violations) > 0; reported == lost {
				t.Errorf("rows may be lost: %v, and the worker's failure is reported: %v", lost, reported)
			}
		}
		w.report.Violations = nil
	})
}

// A shipper's line may be too old at one attempt, and be accepted at another, when the retention
// period has changed. No erasure of its stream reaches the copy in dunlin/refused.
func TestRefusedAttemptKeepsItsMarkerOutOfErasures(t *testing.T) {
	for _, refused := range [][2]bool{{false, false}, {false, true}, {true, false}} {
		w := newWorld(Options{Seed: 1})
		w.tables = map[string]*table{eventsTable: new(table).emptied()}
		d := w.newDraft("orders")
		for _, d.copied = range refused {
			w.stored(d, promise{}, w.now())
		}
		sought := len(markersOf(w.tables[eventsTable].partitions[d.stream])) > 0
		if sought == (refused[0] || refused[1]) {
			t.Errorf("the attempts were refused: %v, and an erasure must remove the marker: %v", refused, sought)
		}
	}
}
