//go:build linux

package e2e

import (
	"fmt"
)

// This file has the dense batches of TestUpgradeFromRelease.

const denseStream = "dense"

// appendDense sends a dense batch to all replicas through each of some nodes, and reads the stream back through each.
func (r *releaseCluster) appendDense(where string, through ...*node) {
	r.t.Helper()
	for _, n := range through {
		r.denseBatches++
		c := connect(r.t, uint64(1000+r.denseBatches), n)
		events := denseBatch(c, denseStream, fmt.Sprint(r.denseBatches))
		var entries []*entry
		for i := range events {
			ev := &events[i]
			ev.ID = c.NewID(r.now()).String()
			entries = append(entries, r.events.expect(ev.Stream, ev.ID, string(ev.Data)))
		}
		_, err := c.AppendBatch(r.t.Context(), events, "all")
		r.must(err)
		r.events.acknowledge(entries...)
	}
	for _, n := range through {
		r.checkDense(where, n)
	}
}

// checkDense begins with the node's own copy, which a read of all replicas would repair.
func (r *releaseCluster) checkDense(where string, n *node) {
	r.t.Helper()
	for _, level := range []string{"one", "all"} {
		r.events.check(r.t, connect(r.t, 23, n), where, level, denseStream)
	}
}

// checkDenseAsBlocks needs a cluster whose nodes are all upgraded.
func (r *releaseCluster) checkDenseAsBlocks(where string, through *node) {
	r.t.Helper()
	r.awaitNewestLevel()
	for _, n := range r.nodes {
		// A node that has just started decodes blocks, until its time has passed what it may have stored or closed.
		await(r.t, readyDeadline, n.host+" to store a block whole", func() bool {
			r.appendDense(where, through)
			return awaitMetric(n, storedBlockRowsMetric) > 0
		})
	}
}

func (r *releaseCluster) awaitNewestLevel() {
	r.t.Helper()
	for _, n := range r.nodes {
		await(r.t, upgradePatience, n.host+" to reach its feature level", func() bool {
			s := r.status(n)
			return s.FeatureLevel > 0 && s.FeatureLevel == s.SupportedFeatureLevel
		})
	}
}
