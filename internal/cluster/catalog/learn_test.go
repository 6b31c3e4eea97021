package catalog

import (
	"testing"
	"testing/synctest"
	"time"
)

// TestCatchUpDoesNotWaitForTheLearner: a node announces a version and falls silent. A request from
// another node with that version must not wait until the call to the silent node has timed out.
func TestCatchUpDoesNotWaitForTheLearner(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := newFabric(t, 9)
		nodes := f.cluster(4)
		defer func() { stopAll(nodes) }()
		silent, sender, behind := nodes[0].catalog, nodes[1].catalog, nodes[3].catalog
		f.cut(nodes[:3])
		if err := silent.Confirm(within(t, time.Minute)); err != nil {
			t.Fatal(err)
		}
		time.Sleep(10 * time.Second)
		f.heal()
		f.cut(nodes[1:])
		version := sender.Version()
		if behind.Version() >= version {
			t.Fatal("no node is behind")
		}

		behind.Learner.Learn(silent.Self(), version)
		synctest.Wait()
		if err := behind.Learner.CatchUp(within(t, callTimeout/2), sender.Self(), version); err != nil {
			t.Error(err)
		}
	})
}
