package index

import (
	"context"
	"errors"
	"fmt"
	"testing"
	"testing/synctest"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/dunlindb/dunlin/internal/model/schema"
	"github.com/dunlindb/dunlin/internal/peer/wire"
	"github.com/dunlindb/dunlin/internal/test/kit"
	"github.com/dunlindb/dunlin/ring/token"
	"github.com/dunlindb/dunlin/storage"
)

// slowStore has a table of so many rows, and a view with an index on it. Its steps take virtual time.
func slowStore(t *testing.T, rows int) (*Store, *schema.View) {
	table := kit.Rows
	table.Indexes = []schema.Index{{Name: "i", Column: kit.Column}}
	gaps := func() storage.Gaps {
		time.Sleep(time.Millisecond)
		return nil
	}
	s, err := New(Env{Engine: kit.Engine(t), Gaps: gaps, Logger: kit.Logger(), Registerer: prometheus.NewRegistry()})
	if err != nil {
		t.Fatal(err)
	}
	err = s.commit(t.Context(), 1, func(b *storage.Batch) {
		for i := range rows {
			b.Merge(table.Key("p", i), kit.Fragment(1, fmt.Sprint(i)))
		}
	})
	if err != nil {
		t.Fatal(err)
	}
	return s, kit.Cluster(t, kit.Members(1), 1, table).View()
}

// TestBuildDoesNotPauseForScans that are there only because it is not finished.
func TestBuildDoesNotPauseForScans(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s, view := slowStore(t, 3*buildRows+1)
		step := func() time.Duration {
			pause, err := s.Step(t.Context(), view)
			if err != nil {
				t.Fatal(err)
			}
			time.Sleep(pause)
			return pause
		}
		before := step()
		table := view.Table(kit.Rows.ID)
		scan, err := s.Fallback(t.Context(), table, &wire.ScanRequest{First: token.Min, Last: token.Max}, storage.ScanRequest{Shape: &table.Shape})
		if err != nil {
			t.Fatal(err)
		}
		during := step()
		if err := scan.Close(); err != nil {
			t.Fatal(err)
		}
		if after := step(); before < time.Millisecond || during >= time.Millisecond || after < time.Millisecond {
			t.Errorf("the build pauses for %v before a scan, %v during it, and %v after it", before, during, after)
		}
	})
}

// TestFailedStepsAreNoLongBuild: the table may be tiny, and refusals would not speed its build.
func TestFailedStepsAreNoLongBuild(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s, view := slowStore(t, 1)
		canceled, cancel := context.WithCancel(t.Context())
		cancel()
		err := s.env.Engine.Between(t.Context(), 0, func() error { // so that the step's write cannot finish
			_, err := s.Step(canceled, view)
			return err
		})
		if !errors.Is(err, context.Canceled) {
			t.Fatalf("the step: %v", err)
		}
		time.Sleep(time.Minute)
		table := view.Table(kit.Rows.ID)
		q := wire.ScanRequest{First: token.Min, Last: token.Max, Filter: []wire.Condition{{Column: kit.Column}}}
		for range fallbacksMax + 1 {
			scan, err := s.Fallback(t.Context(), table, &q, storage.ScanRequest{Shape: &table.Shape})
			if err != nil {
				t.Fatal(err)
			}
			defer scan.Close()
		}
	})
}

// TestNewIndexDoesNotWaitForTheSweep, whose pauses last long enough to load a table.
func TestNewIndexDoesNotWaitForTheSweep(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s, view := slowStore(t, 2*cleanEntries)
		s.Wrote(sweepWrittenMin)
		pause, building := s.Step(t.Context(), view)
		time.Sleep(pause)
		pause, sweeping := s.Step(t.Context(), view)
		if err := errors.Join(building, sweeping); err != nil || pause < pauseCalm*time.Millisecond {
			t.Fatalf("the sweep pauses for %v (%v)", pause, err)
		}
		other := kit.Rows
		other.ID++
		other.Indexes = []schema.Index{{Name: "j", Column: kit.Column}}
		view = kit.Cluster(t, kit.Members(1), 1, other).View()
		_, err := s.Step(t.Context(), view)
		if progress := s.Progress(view.Table(other.ID), other.Indexes[0]); progress != 1 || err != nil {
			t.Errorf("the progress of an empty table's index is %v (%v)", progress, err)
		}
	})
}
