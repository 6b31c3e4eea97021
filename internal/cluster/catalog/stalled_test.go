package catalog

import (
	"errors"
	"testing"
	"testing/synctest"
	"time"
)

// If the disks of all nodes are slow, each node is stalled, and must still serve reads.
func TestCatchUpWaitsForASlowDiskButNotForAHungOne(t *testing.T) {
	for _, hung := range []error{nil, errors.New("the disk hangs")} {
		synctest.Test(t, func(t *testing.T) {
			f := newFabric(t, 9)
			nodes := f.cluster(4)
			defer func() { stopAll(nodes) }()
			behind := nodes[3]
			behind.crash()
			behind.stalled = func() error { return errors.New("the disk is slow") }
			behind.stalledAdoption = func() error { return hung }
			behind.start()
			time.Sleep(time.Minute)
			f.cut(nodes[:3])
			if err := nodes[0].catalog.Confirm(within(t, time.Minute)); err != nil {
				t.Fatal(err)
			}
			time.Sleep(10 * time.Second)
			f.heal()
			err := behind.catalog.Learner.CatchUp(within(t, time.Minute), nodes[0].catalog.Self(), nodes[0].catalog.Version())
			if !errors.Is(err, hung) {
				t.Errorf("got %v, want %v", err, hung)
			}
		})
	}
}
