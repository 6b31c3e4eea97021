package replica

import (
	"context"
	"errors"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"
	"github.com/prometheus/client_golang/prometheus"

	"github.com/dunlindb/dunlin/internal/model/schema"
	"github.com/dunlindb/dunlin/internal/peer/wire"
	"github.com/dunlindb/dunlin/internal/process/hlc"
	"github.com/dunlindb/dunlin/internal/test/kit"
	"github.com/dunlindb/dunlin/ring"
	"github.com/dunlindb/dunlin/ring/token"
	"github.com/dunlindb/dunlin/storage"
)

// keeper is a replica with a clock, whose ceiling is on disk.
type keeper struct {
	*Replica
	fs     vfs.FS
	view   *schema.View
	engine *storage.Engine
	clock  *hlc.Clock
	off    time.Duration // by which the machine's clock is wrong
}

func (k *keeper) start(t *testing.T, ceiling hlc.Timestamp) {
	t.Helper()
	k.engine, k.clock = kit.Open(t, k.fs, kit.Store()), hlc.New(func() time.Time { return time.Now().Add(k.off) }, ceiling, 5*time.Second)
	var err error
	k.Replica, err = New(DefaultConfig(), Env{
		Engine: k.engine, Self: kit.Node(1), View: func() *schema.View { return k.view }, Clock: k.clock, Logger: kit.Logger(), Registerer: prometheus.NewRegistry(),
		CatchUp: func(context.Context, ring.NodeID, uint64) error { return errors.New("not expected") },
	})
	if err != nil {
		t.Fatal(err)
	}
}

func (k *keeper) stop(t *testing.T) {
	t.Helper()
	k.Close()
	if err := k.engine.Close(); err != nil {
		t.Fatal(err)
	}
}

// counts reports whether an append at a place would.
func (k *keeper) counts(t *testing.T, place hlc.Timestamp) bool {
	t.Helper()
	heard := make(wire.Verdicts, 1)
	g := wire.Group{Version: 1, Born: place, Place: place, Count: 1, Entries: kit.Rows.Entry("p", 1, int64(place), "v")}
	k.Apply(kit.Node(2), g, time.Time{}, heard, 0)
	switch v := <-heard; v.Code {
	case wire.OK:
		return true
	case wire.Late:
	default:
		t.Fatalf("%+v", v)
	}
	return false
}

// ask closes the past up to a time, and returns how far that went.
func (k *keeper) ask(t *testing.T, to hlc.Timestamp) hlc.Timestamp {
	t.Helper()
	a := k.Changes(t.Context(), kit.Node(2), &wire.ChangesRequest{Version: 1, Table: kit.Rows.ID, Ranges: token.AllRanges(), To: to})
	if a.Verdict.Code != wire.OK {
		t.Fatalf("%+v", a.Verdict)
	}
	return a.Mark
}

// TestWhatWasClosedStaysClosed: after a crash, though nothing but the clock's ceiling is kept;
// and where another replica takes the place of this one.
func TestWhatWasClosedStaysClosed(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		view := kit.Cluster(t, kit.Members(3), 3, kit.Rows).View()
		a, b := &keeper{fs: vfs.NewMem(), view: view}, &keeper{fs: vfs.NewMem(), view: view}
		a.start(t, 0)
		b.start(t, 0)
		now := hlc.FromTime(time.Now())
		if mark := a.ask(t, now-1e6); mark != 0 || !a.counts(t, now-2e6) {
			t.Errorf("closed up to %d without a ceiling, which a start would not know of", mark)
		}
		ceiling := now + 300_000
		a.clock.Raise(ceiling)
		if mark := a.ask(t, now-1e6); mark != now-1e6 || a.counts(t, mark) || !a.counts(t, mark+1) {
			t.Errorf("closed up to %d", mark)
		}
		time.Sleep(time.Second)
		if mark := a.ask(t, now+1e9); mark != ceiling || a.counts(t, mark) {
			t.Errorf("closed up to %d, beyond the ceiling %d", mark, ceiling)
		}
		if err := b.Watermark.Inherit(t.Context(), 0); err != nil || !b.counts(t, ceiling) {
			t.Errorf("nothing to inherit closes something: %v", err)
		}
		go func() {
			<-b.clock.Needed()
			next, _ := b.clock.Reserve()
			b.clock.Raise(next)
		}()
		if err := b.Watermark.Inherit(t.Context(), a.Watermark.Closed()); err != nil || b.counts(t, ceiling) || b.clock.Ceiling() <= ceiling {
			t.Errorf("what %d has closed is open where it was inherited: %v", ceiling, err)
		}
		a.stop(t)
		a.start(t, ceiling)
		if a.counts(t, ceiling) || !a.counts(t, ceiling+1) {
			t.Errorf("a start has closed up to %d, want %d", a.Watermark.Closed(), ceiling)
		}
		a.stop(t)
		b.stop(t)
	})
}

// TestWrongTimesAreOpenedAgain: a clock that was a year ahead has left its ceiling on disk, and
// goes back. What is appended then counts, and can be closed.
func TestWrongTimesAreOpenedAgain(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		a := &keeper{fs: vfs.NewMem(), view: kit.Cluster(t, kit.Members(3), 3, kit.Rows).View()}
		now := hlc.FromTime(time.Now())
		a.start(t, now+hlc.Timestamp(365*24*time.Hour/time.Microsecond))
		if err := a.Watermark.Reopen(t.Context()); err != nil || a.counts(t, now+1e6) {
			t.Errorf("open although the clock goes on from there: %v", err)
		}
		a.clock.GoBack()
		if err := a.Watermark.Reopen(t.Context()); err != nil || a.counts(t, now) || !a.counts(t, now+1) {
			t.Errorf("closed up to %d, the clock shows %d: %v", a.Watermark.Closed(), now, err)
		}
		time.Sleep(time.Second)
		if mark := a.ask(t, now+500_000); mark != now+500_000 || a.counts(t, mark) {
			t.Errorf("closed up to %d again", mark)
		}
		a.stop(t)
	})
}

// TestNothingIsLateByAClockThatIsSetBack: what is stamped then lies after what was closed before.
func TestNothingIsLateByAClockThatIsSetBack(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		a := &keeper{fs: vfs.NewMem(), view: kit.Cluster(t, kit.Members(3), 3, kit.Rows).View()}
		a.start(t, 0)
		a.clock.Raise(hlc.FromTime(time.Now().Add(time.Minute)))
		time.Sleep(10 * time.Second)
		mark := a.ask(t, hlc.FromTime(time.Now()))
		a.off = -3 * time.Second
		if place, err := a.clock.Now(); err != nil || !a.counts(t, place) {
			t.Errorf("an append at %d is late, closed is %d: %v", place, mark, err)
		}
		a.stop(t)
	})
}

// TestChangesBesideDamage: what was dropped while the past was closed is not taken for never written.
func TestChangesBesideDamage(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		a := &keeper{fs: vfs.NewMem(), view: kit.Cluster(t, kit.Members(3), 3, kit.Rows).View()}
		a.start(t, 0)
		a.clock.Raise(hlc.FromTime(time.Now().Add(time.Minute)))
		time.Sleep(time.Second)
		busy, free, answer := make(chan struct{}), make(chan struct{}), make(chan wire.Code)
		go func() {
			_ = a.engine.Between(context.Background(), 0, func() error {
				close(busy)
				<-free
				return nil
			})
		}()
		<-busy
		go func() {
			q := &wire.ChangesRequest{Version: 1, Table: kit.Rows.ID, Ranges: token.AllRanges(), To: hlc.FromTime(time.Now())}
			answer <- a.Changes(context.Background(), kit.Node(2), q).Verdict.Code
		}()
		synctest.Wait()
		if err := a.Quarantine.Change(func(all []storage.Gap) []storage.Gap { return append(all, gap(storage.Dropped, rowsLeaf("p"))) }); err != nil {
			t.Fatal(err)
		}
		close(free)
		if code := <-answer; code != wire.Quarantined {
			t.Errorf("%v", code)
		}
		a.stop(t)
	})
}

// TestFollowersLeaveRoom: those who ask for changes are refused before a node has no control call left
// for others.
func TestFollowersLeaveRoom(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		a := &keeper{fs: vfs.NewMem(), view: kit.Cluster(t, kit.Members(3), 3, kit.Rows).View()}
		a.start(t, 0)
		a.clock.Raise(hlc.FromTime(time.Now().Add(time.Minute)))
		time.Sleep(time.Second)
		free := make(chan struct{})
		go func() {
			_ = a.engine.Between(context.Background(), 0, func() error {
				<-free
				return nil
			})
		}()
		synctest.Wait()
		ask := func() wire.Code {
			q := &wire.ChangesRequest{Version: 1, Table: kit.Rows.ID, Ranges: token.AllRanges(), To: hlc.FromTime(time.Now())}
			return a.Changes(context.Background(), kit.Node(2), q).Verdict.Code
		}
		codes := make(chan wire.Code, changesAtOnce)
		for range changesAtOnce {
			go func() { codes <- ask() }()
		}
		synctest.Wait()
		if code := ask(); code != wire.Overloaded {
			t.Errorf("one more: %v", code)
		}
		close(free)
		for range changesAtOnce {
			if code := <-codes; code != wire.OK {
				t.Errorf("%v", code)
			}
		}
		if code := ask(); code != wire.OK {
			t.Errorf("when all have gone: %v", code)
		}
		a.stop(t)
	})
}

// brimming is a disk that can be left with too little room even for deletes.
type brimming struct {
	vfs.FS
	full atomic.Bool
}

func (b *brimming) GetDiskUsage(dir string) (vfs.DiskUsage, error) {
	if b.full.Load() {
		return vfs.DiskUsage{AvailBytes: 1 << 20}, nil
	}
	return b.FS.GetDiskUsage(dir)
}

// TestStartAndTailWithoutRoom: a node starts without a write, with or without a stored fence and a
// complete index of names, and raises its watermark for tails.
func TestStartAndTailWithoutRoom(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		disk := &brimming{FS: vfs.NewMem()}
		k := &keeper{fs: disk, view: kit.Cluster(t, kit.Members(3), 3, kit.Rows).View()}
		k.start(t, 0)
		fence := hlc.FromTime(time.Now())
		if err := errors.Join(k.Fence.Raise(t.Context(), fence), k.Directory.Forget(t.Context())); err != nil {
			t.Fatal(err)
		}
		k.stop(t)

		disk.full.Store(true)
		time.Sleep(time.Minute)
		k.start(t, fence+1)
		defer k.stop(t)
		to := fence + 1e6
		k.clock.Raise(to)
		if mark := k.ask(t, to); mark != to || k.Directory.Complete() {
			t.Errorf("the watermark is %d, want %d; the index of names is complete: %v", mark, to, k.Directory.Complete())
		}

		disk.full.Store(false)
		time.Sleep(time.Minute)
		heard := make(wire.Verdicts, 1)
		k.Apply(kit.Node(2), wire.Group{Version: 1, Born: fence, Count: 1, Entries: kit.Rows.Entry("p", 1, 1, "v")}, time.Time{}, heard, 0)
		if v := <-heard; v.Code != wire.Fenced {
			t.Errorf("a write at the fence: %+v", v)
		}
	})
}
