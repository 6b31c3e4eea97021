package sim

import (
	"context"
	"net/http"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	api "github.com/dunlindb/dunlin/client"
)

const (
	effectRows     = 32
	effectDayBytes = effectRows * sizeRowBytes
)

// writeDays writes today and the days before it, and waits for their seals.
func (s sizeStory) writeDays(days int) {
	for age := range days {
		s.writeDay(age, effectRows)
	}
	time.Sleep(time.Minute)
}

// occupied is what other programs have of a squeezed disk.
func (s sizeStory) occupied(machine int) uint64 {
	d := s.c.machines[machine].disk
	return 1e9 - d.Free() - d.Used()
}

// occupyMore has other programs take a changing number of bytes beyond what they have of some
// squeezed disks, until end gives those bytes back.
func (s sizeStory) occupyMore(more func(machine int) uint64, machines ...int) (end func()) {
	ctx, cancel := context.WithCancel(s.t.Context())
	var group sync.WaitGroup
	for _, i := range machines {
		d, base := s.c.machines[i].disk, s.occupied(i)
		group.Go(func() {
			for ctx.Err() == nil {
				d.Occupy(base + more(i))
				time.Sleep(time.Second / 2)
			}
			d.Occupy(base)
		})
	}
	return func() {
		cancel()
		group.Wait()
	}
}

// snapshot keeps some squeezed disks from getting any space back when their table files shrink.
func (s sizeStory) snapshot(machines ...int) (remove func()) {
	tableBytes := func(i int) uint64 { return s.c.machines[i].disk.UsedBy("/data/rows", ".sst") }
	kept := map[int]uint64{}
	for _, i := range machines {
		kept[i] = tableBytes(i)
	}
	return s.occupyMore(func(i int) uint64 { return kept[i] - min(kept[i], tableBytes(i)) }, machines...)
}

// awaitDrop returns as soon as the first node has dropped a window of ks.w.
func (s sizeStory) awaitDrop() {
	s.t.Helper()
	for began := time.Now(); s.node(0).View().TableNamed("ks", "w").SizeLimit.Floor == 0; time.Sleep(100 * time.Millisecond) {
		if time.Since(began) > sizeSettled {
			s.t.Fatal("the limit has dropped nothing")
		}
	}
}

// showsStop checks all views of the first node's stop.
func (s sizeStory) showsStop(limit api.TableSettings, want bool) {
	s.t.Helper()
	var diagnosis api.Diagnosis
	s.mustCall(http.MethodGet, "/v1/doctor", nil, &diagnosis)
	warns := func(f api.Finding) bool {
		return f.Check == "size-limit" && f.Severity == api.SeverityWarning && strings.Contains(f.Detail, "snapshots")
	}
	plan := s.plan(limit)
	for view, shown := range map[string]bool{
		"status":  (&reopenStory{cqlStory: s.cqlStory}).status().SizeLimit.Stopped,
		"metric":  s.metric(0, "dunlin_retention_size_limit_stopped") == 1,
		"doctor":  slices.ContainsFunc(diagnosis.Findings, warns),
		"preview": plan.Stopped && strings.Contains(plan.Obstacle, "snapshots"),
	} {
		if shown != want {
			s.t.Errorf("the %s shows a stop: %t, want %t", view, shown, want)
		}
	}
}

// TestSizeLimitStopsForASnapshot: each setting of the limit costs one window, whatever restarts.
func TestSizeLimitStopsForASnapshot(t *testing.T) {
	const days = 14
	limit := api.TableSettings{MaxDisk: "50%", MinRetention: "2d"}
	runSizeStory(t, func(s sizeStory) {
		s.writeDays(days)
		s.squeeze(effectDayBytes*11/2, 0, 1, 2)
		remove := s.snapshot(0, 1, 2)
		defer remove()
		s.mustCall(http.MethodPut, "/v1/tables/ks.w", limit, nil)
		s.awaitDrop()
		s.passTime(time.Second) // all nodes restart between the drop and its check
		s.settlesAt(days-1, effectRows, "snapshots")
		s.showsStop(limit, true)

		s.run("ALTER TABLE ks.w WITH comment = 'this does not set the limit'")
		s.passTime(time.Hour)
		s.settlesAt(days-1, effectRows, "snapshots")

		s.mustCall(http.MethodPut, "/v1/tables/ks.w", limit, nil)
		time.Sleep(time.Minute)
		s.settlesAt(days-2, effectRows, "snapshots")

		remove()
		time.Sleep(time.Minute)
		s.settlesAt(days-6, effectRows, "")
		s.showsStop(limit, false)
	})
}

// TestSizeLimitStaysStoppedForOtherNodes, which were under the limit when it took its step.
func TestSizeLimitStaysStoppedForOtherNodes(t *testing.T) {
	const days = 8
	runSizeStoryOf(t, 4, 4, func(s sizeStory) {
		s.writeDays(days)
		s.squeeze(effectDayBytes*5/2, 2, 3)
		defer s.snapshot(2, 3)()
		s.mustCall(http.MethodPut, "/v1/tables/ks.w", api.TableSettings{MaxDisk: "50%", MinRetention: "2d"}, nil)
		s.awaitDrop()
		time.Sleep(sizeSettled)
		for i := range 2 {
			s.c.machines[i].disk.Occupy(s.occupied(2))
		}
		s.settlesAt(days-1, effectRows, "snapshots")
	})
}

// TestSizeLimitTellsOtherDataApart: a temporary file costs no window, and a program that writes steadily
// is not taken for a snapshot.
func TestSizeLimitTellsOtherDataApart(t *testing.T) {
	const days = 24
	limit := api.TableSettings{MaxDisk: "50%", MinRetention: "2d"}
	runSizeStory(t, func(s sizeStory) {
		s.writeDays(days)
		s.squeeze(0)
		s.mustCall(http.MethodPut, "/v1/tables/ks.w", limit, nil)
		time.Sleep(time.Minute)
		s.squeeze(effectDayBytes*3/2, 0, 1, 2)
		time.Sleep(35 * time.Second)
		s.squeeze(0)
		s.settlesAt(days, effectRows, "")

		s.squeeze(effectDayBytes/2, 0, 1, 2)
		began := time.Now()
		growth := func(int) uint64 {
			return uint64(min(time.Since(began), 150*time.Second)/time.Second) * effectDayBytes / 15
		}
		defer s.occupyMore(growth, 0, 1, 2)()
		time.Sleep(150 * time.Second)
		s.settlesAt(days-11, effectRows, "")
		s.showsStop(limit, false)
	})
}
