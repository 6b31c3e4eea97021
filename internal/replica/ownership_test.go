package replica

import (
	"errors"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/dunlindb/dunlin/internal/model/schema"
	"github.com/dunlindb/dunlin/internal/test/kit"
	"github.com/dunlindb/dunlin/ring"
	"github.com/dunlindb/dunlin/ring/token"
	"github.com/dunlindb/dunlin/storage"
)

// TestOwnershipEpochContinues: which epochs continue in a later view, and what they are then.
func TestOwnershipEpochContinues(t *testing.T) {
	flipped := &ring.Change{ID: 7, Phase: ring.Flipped}
	streaming := &ring.Change{ID: 7, Phase: ring.Streaming}
	later := &ring.Change{ID: 9, Phase: ring.Streaming}
	for _, tc := range []struct {
		name          string
		before        ownershipEpoch
		change        *ring.Change
		current, next bool
		continues     bool
		after         ownershipEpoch
	}{
		{"nothing held", 0, nil, false, false, false, 0},
		{"settled, and goes on so", settled, nil, true, true, true, settled},
		{"becomes pending", 0, streaming, false, true, false, 7},
		{"is pending still", 7, streaming, false, true, true, 7},
		{"is pending, reads come", 7, flipped, false, true, true, 7},
		{"the change has finished", 7, nil, true, true, true, settled},
		{"the change has finished, another began", 7, later, true, true, true, settled},
		{"the change was aborted, another makes it pending", 7, later, false, true, false, 9},
		{"displaced, may be aborted", settled, streaming, true, false, true, settled},
		{"displaced, for good", settled, flipped, true, false, true, -7},
		{"displaced, still", -7, flipped, true, false, true, -7},
		{"was displaced, and is pending again", -7, later, false, true, false, 9},
		{"was displaced, and holds it again", -7, nil, true, true, false, settled},
		{"was displaced", -7, nil, false, false, false, 0},
		{"was displaced without hearing of it, and is pending again", settled, later, false, true, false, 9},
	} {
		change, phase := ownershipEpoch(0), ring.Phase("")
		if tc.change != nil {
			change, phase = ownershipEpoch(tc.change.ID), tc.change.Phase
		}
		if got := tc.before.continues(change, tc.current); got != tc.continues {
			t.Errorf("%s: goes on %v", tc.name, got)
		}
		if got := epochIn(change, phase, tc.current, tc.next); got != tc.after {
			t.Errorf("%s: after it %d", tc.name, got)
		}
	}
	var some ownershipEpochs
	some[3], some[5] = settled, -8
	again, err := decodeEpochs(some.encode())
	if err != nil || again != some {
		t.Errorf("decoded %v: %v", again, err)
	}
	if _, err := decodeEpochs([]byte{1}); err == nil {
		t.Error("a short record is read")
	}
}

// TestOwnershipEpochsOfGenerations: after a recovery versions are counted on from before what was
// forgotten, so a change may have the id of an earlier one.
func TestOwnershipEpochsOfGenerations(t *testing.T) {
	joining := kit.Cluster(t, kit.Members(1), 1).At(6).Announce(ring.Plan{Kind: "join", Join: []ring.Member{kit.Member(2)}})
	change := func(generation uint64) ownershipEpoch {
		joining.Version.Generation = generation
		return ownershipEpoch(joining.View().ChangeNumber())
	}
	if before := change(0); before != 7 || before.continues(change(1), false) || !before.continues(change(0), false) {
		t.Errorf("an epoch of change %d goes on", before)
	}
}

// TestOwnershipEpochContinuesInARecovery: what was pulled for a change stays when a recovery drops that
// change, from its announcement on; what was pulled for an earlier one does not.
func TestOwnershipEpochContinuesInARecovery(t *testing.T) {
	leaving := kit.Cluster(t, kit.Members(3), 1).At(6).Announce(ring.Plan{Kind: "decommission", Leave: []ring.NodeID{kit.Node(1)}}).Advance()
	self := kit.Node(2)
	held, _ := (&ownershipEpochs{}).renew(leaving.View(), 0, self, false)
	announced := leaving.WithLayout(leaving.Layout.Recover(9, "recover", []ring.NodeID{self}, leaving.Schema.Placements()))
	announced.Version.Generation = 1
	streaming := announced.Advance()
	for change, keeps := range map[ownershipEpoch]bool{7: true, 5: false} {
		was, pulled := held, map[token.RangeID]bool{}
		for i := range was {
			if was[i] == 7 {
				was[i], pulled[token.RangeID(i)] = change, true
			}
		}
		next, first := was.renew(announced.View(), 0, self, true)
		_, second := next.renew(streaming.View(), 0, self, true)
		emptied := 0
		for _, id := range slices.Concat(first, second) {
			if pulled[id] {
				emptied++
			}
		}
		if len(pulled) == 0 || keeps != (emptied == 0) {
			t.Errorf("of %d ranges that were pulled for change %d %d are emptied", len(pulled), change, emptied)
		}
	}
}

// TestTablesChangeNoOwnershipEpoch: a version that is about tables only has this node read the epochs
// of new keyspaces alone, however many there are.
func TestTablesChangeNoOwnershipEpoch(t *testing.T) {
	f := start(t, 1, nil)
	first := f.first.At(2).View()
	if err := f.Adopt(t.Context(), first); err != nil {
		t.Fatal(err)
	}
	if err := f.engine.Meta().Set(epochsPrefix+schema.BuiltinKeyspace, []byte("cannot be read")); err != nil {
		t.Fatal(err)
	}
	same := *first
	same.Version.Number = 3
	if err := f.Adopt(t.Context(), &same); err != nil {
		t.Errorf("it was read: %v", err)
	}
	if err := f.Adopt(t.Context(), f.first.Move().At(4).View()); err == nil {
		t.Error("it was not read for another layout")
	}
}

// TestCleanUpByAnOlderView: nothing is removed by a view that was replaced while the adoption of
// the next one was waited for; its placements may not even be there any more.
func TestCleanUpByAnOlderView(t *testing.T) {
	f := start(t, 1, nil)
	old := f.View()
	if err := f.Adopt(t.Context(), f.first.At(4).View()); err != nil {
		t.Fatal(err)
	}
	if removed, err := f.Ownership.emptyUnheld(t.Context(), old, 7, 0); removed || err != nil {
		t.Errorf("removed %v, %v", removed, err)
	}
}

// leaveOutdatedRow stores a durable row in the partition "p", and records that no range is held. The
// next start, or the next layout, begins a new epoch.
func (f *fixture) leaveOutdatedRow(t *testing.T) {
	t.Helper()
	f.mustApply(t, group(entry("p", 1)))
	if err := f.engine.Sync(); err != nil {
		t.Fatal(err)
	}
	if err := f.engine.Meta().Set(epochsPrefix+schema.BuiltinKeyspace, new(ownershipEpochs).encode()); err != nil {
		t.Fatal(err)
	}
}

func TestTakeOverWithoutRoom(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		disk := &brimming{FS: vfs.NewMem()}
		f := newFixture(t, disk, 1, nil)
		f.leaveOutdatedRow(t)
		f.stop(t)

		disk.full.Store(true)
		f = newFixture(t, disk, 1, nil)
		defer f.stop(t)
		if rows := f.count(t, kit.Rows.ID, "p"); rows != 0 {
			t.Errorf("%d rows of the earlier epoch are left", rows)
		}
		if leaves, err := f.Leaves.All(t.Context()); len(leaves) > 0 || err != nil {
			t.Errorf("a repeated takeover would empty these leaves again: %v, %v", leaves, err)
		}
		if err := f.Fence.Raise(t.Context(), 7); err == nil {
			t.Error("the full disk took a write that could wait")
		}
		if err := f.Fence.raise(t.Context(), 7, true); err != nil {
			t.Errorf("the fence of a joining node: %v", err)
		}
	})
}

func TestTakeOverSurvivesAPowerLoss(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		disk := vfs.NewCrashableMem()
		f := newFixture(t, disk, 1, func(_ *Config, store *storage.Config) {
			store.Durability = storage.Periodic
			store.SyncInterval = time.Second
		})
		f.leaveOutdatedRow(t)
		if err := f.Adopt(t.Context(), f.first.Move().At(4).View()); err != nil {
			t.Fatal(err)
		}
		synced := disk.CrashClone(vfs.CrashCloneCfg{})
		f.stop(t)

		f = newFixture(t, synced, 1, nil)
		defer f.stop(t)
		if rows := f.count(t, kit.Rows.ID, "p"); rows != 0 {
			t.Errorf("%d rows of the earlier epoch are back", rows)
		}
	})
}

func TestEssentialMarksPassAFullQueue(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := start(t, 1, func(_ *Config, store *storage.Config) { store.QueueItems = 1 })
		slow := func(*storage.Batch, *leafTracker) { time.Sleep(time.Second) }
		synctest.Wait()
		go func() { _ = f.Leaves.stage(t.Context(), 0, slow) }()
		synctest.Wait()
		if err := f.Leaves.stageAs(t.Context(), deferrable, 0, slow); !errors.Is(err, storage.ErrOverloaded) {
			t.Errorf("a deferrable change: %v", err)
		}
		if err := f.Leaves.stageAs(t.Context(), essential, 0, slow); err != nil {
			t.Errorf("an essential change: %v", err)
		}
	})
}
