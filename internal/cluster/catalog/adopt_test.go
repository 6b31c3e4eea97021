package catalog

import (
	"errors"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/dunlindb/dunlin/internal/model/schema"
	"github.com/dunlindb/dunlin/internal/peer/wire"
)

var errCommittersBusy = errors.New("committers are busy")

func failAdoption(*schema.View) error { return errCommittersBusy }

// TestFailedAdoptionIsNotUndone: a late message with an older version does not replace a version
// that the node has stored, and may have applied in part.
func TestFailedAdoptionIsNotUndone(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := newFabric(t, 14)
		nodes := f.cluster(3)
		defer func() { stopAll(nodes) }()
		f.cut(nodes[:2])
		decide := func() *decided {
			if err := nodes[0].catalog.Confirm(within(t, time.Minute)); err != nil {
				t.Fatal(err)
			}
			return nodes[0].catalog.local.current()
		}
		older := decide()
		newer := decide()

		behind := nodes[2]
		behind.adopt = failAdoption
		if err := behind.catalog.Learner.adopt(t.Context(), newer.raw, ""); !errors.Is(err, errCommittersBusy) {
			t.Fatalf("the first adoption: %v", err)
		}
		behind.adopt = nil
		if err := behind.catalog.Learner.adopt(t.Context(), older.raw, ""); err != nil {
			t.Fatal(err)
		}
		if got := behind.catalog.Version(); got != newer.doc.Number {
			t.Errorf("version %d is served after version %d was stored", got, newer.doc.Number)
		}
	})
}

// TestFailedFirstAdoptionIsNotUndone: the same holds for a joiner, which serves no version yet.
func TestFailedFirstAdoptionIsNotUndone(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := newFabric(t, 15)
		seed := f.cluster(1)[0]
		joiner := f.node(2)
		joiner.adopt = failAdoption
		defer stopAll([]*node{seed, joiner.start()})
		if err := joiner.catalog.Joiner.Join(within(t, time.Second), []string{seed.address}); err == nil {
			t.Fatal("the node joined without an adoption")
		}
		older := seed.catalog.local.current()
		if err := seed.catalog.Confirm(within(t, time.Minute)); err != nil {
			t.Fatal(err)
		}
		newer := seed.catalog.local.current()
		if err := joiner.catalog.Learner.adopt(t.Context(), newer.raw, ""); !errors.Is(err, errCommittersBusy) {
			t.Fatalf("the adoption of the newer version: %v", err)
		}

		if err := joiner.catalog.Learner.adopt(t.Context(), older.raw, ""); err == nil {
			t.Error("the older version was adopted")
		}
		if got := joiner.catalog.local.stored().at(); got != newer.at() {
			t.Errorf("version %s replaced the stored version %s", got, newer.at())
		}
	})
}

// TestJoinerIsAdmittedDuringItsFirstAdoption: a node dials its peers from OnAdopt, before it serves
// any version. Its hello must name the cluster and the version by then.
func TestJoinerIsAdmittedDuringItsFirstAdoption(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := newFabric(t, 17)
		nodes := f.cluster(3)
		f.settle(nodes)
		seed, behind := nodes[0], nodes[2]
		joiner := f.node(4)
		f.cut([]*node{seed, nodes[1], joiner})
		var first atomic.Pointer[wire.Hello]
		joiner.adopt = func(*schema.View) error {
			first.CompareAndSwap(nil, new(joiner.catalog.Hello()))
			return nil
		}
		defer stopAll(append(nodes, joiner.start()))
		if err := joiner.catalog.Joiner.Join(within(t, time.Minute), []string{seed.address}); err != nil {
			t.Fatal(err)
		}
		if err := seed.catalog.Admission.Admit(*first.Load()); err != nil {
			t.Error(err)
		}
		if err := behind.catalog.Admission.Admit(*first.Load()); !Transient(err) {
			t.Errorf("a member that has missed the join responds with: %v", err)
		}
	})
}

// TestStoredRecoveryIsDecided: an arbiter that stored a recovery, and failed to apply it, approves
// no other recovery.
func TestStoredRecoveryIsDecided(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f, nodes, survivors := lost(t, 16)
		defer func() { stopAll(nodes) }()
		arbiter, other := nodes[0], nodes[1]
		if arbiter.catalog.Self() != sorted(survivors)[0] {
			arbiter, other = other, arbiter
		}
		recoverFor := func(reason string) error {
			return other.catalog.Recovery.Recover(within(t, time.Minute), survivors, reason, time.Now(), nobody)
		}
		_, rival, err := other.catalog.Recovery.prepare(t.Context(), sorted(survivors), "flood", time.Now(), nobody)
		if err != nil {
			t.Fatal(err)
		}
		arbiter.adopt = failAdoption
		if err := recoverFor("fire"); err == nil {
			t.Fatal("the recovery succeeded without an adoption")
		}
		arbiter.adopt = nil

		if err := arbiter.catalog.Recovery.arbitrate(t.Context(), other.catalog.Self(), other.address, rival); err == nil {
			t.Error("the arbiter approved a second recovery")
		}
		if err := recoverFor("repeated"); err != nil {
			t.Fatal(err)
		}
		f.settle(nodes[:2])
		if got := other.catalog.Document().Recoveries; len(got) != 1 || got[0].Reason != "fire" {
			t.Errorf("recoveries: %+v", got)
		}
	})
}

func TestRepeatCompletesAStoredRecovery(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		_, nodes, survivors := lost(t, 17)
		defer func() { stopAll(nodes) }()
		nodes[1].crash()
		sole := nodes[0]
		sole.adopt = failAdoption
		if err := sole.catalog.Recovery.Recover(within(t, time.Minute), survivors[:1], "fire", time.Now(), nobody); err == nil {
			t.Fatal("the recovery succeeded without an adoption")
		}
		sole.adopt = nil

		if err := sole.catalog.Recovery.Recover(within(t, time.Minute), survivors[:1], "repeated", time.Now(), nobody); err != nil {
			t.Error(err)
		}
		if got := sole.catalog.Document().Recoveries; len(got) != 1 || got[0].Reason != "fire" {
			t.Errorf("recoveries: %+v", got)
		}
	})
}

// TestDryRunSeesAStoredRecovery: a dry run does not approve a survivor that a stored recovery has given up.
func TestDryRunSeesAStoredRecovery(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		_, nodes, survivors := lost(t, 18)
		defer func() { stopAll(nodes) }()
		sole := nodes[0]
		sole.adopt = failAdoption
		if err := sole.catalog.Recovery.Recover(within(t, time.Minute), survivors[:1], "fire", time.Now(), nobody); err == nil {
			t.Fatal("the recovery succeeded without an adoption")
		}
		sole.adopt = nil

		if err := sole.catalog.Recovery.Check(within(t, time.Minute), survivors, "flood", time.Now(), nobody); err == nil {
			t.Error("the dry run approved a recovery that contradicts the stored recovery")
		}
	})
}

// TestCatchUpWaitsForItsOwnAdoption: a node's replica refuses a write while the node drops windows for
// a version that no other member has.
func TestCatchUpWaitsForItsOwnAdoption(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		nodes := newFabric(t, 1).cluster(1)
		defer stopAll(nodes)
		n, caughtUp := nodes[0], make(chan error, 1)
		n.adopt = func(v *schema.View) error {
			n.adopt = nil
			go func() { caughtUp <- n.catalog.Learner.CatchUp(t.Context(), n.catalog.Self(), v.Version.Number) }()
			time.Sleep(time.Second)
			return nil
		}
		n.defines(tables(0))
		if err := <-caughtUp; err != nil {
			t.Error(err)
		}
	})
}
