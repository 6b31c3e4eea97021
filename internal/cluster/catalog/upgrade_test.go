package catalog

import (
	"errors"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/dunlindb/dunlin/internal/cluster/document"
	"github.com/dunlindb/dunlin/internal/model/schema"
	"github.com/dunlindb/dunlin/ring"
)

// TestFeatureLevelFollowsTheOldestMember upgrades a cluster node by node, with a rollback and an
// outage on the way.
func TestFeatureLevelFollowsTheOldestMember(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		previous := document.FormatOf(schema.OldestFeatureLevel)
		f := newFabric(t, 7)
		var nodes []*node
		defer func() { stopAll(nodes) }()
		add := func(reads int) *node {
			n := f.node(len(nodes) + 1)
			f.set(func() { n.reads = reads })
			nodes = append(nodes, n.start())
			return n
		}
		first := add(previous)
		join := func(reads int) error {
			defer first.carry()
			return add(reads).catalog.Joiner.Join(within(t, time.Minute), []string{first.address})
		}
		restart := func(n *node, reads int) {
			n.crash()
			f.set(func() { n.reads = reads })
			n.start()
		}
		expect := func(when string, want schema.FeatureLevel, on ...*node) {
			t.Helper()
			time.Sleep(10 * time.Second)
			for _, n := range on {
				if got := n.catalog.FeatureLevel(); got != want {
					t.Fatalf("%s: %s has level %d, want %d", when, n.address, got, want)
				}
			}
		}

		first.config = func(c *Config) { c.Zone, c.Datacenter = "z1", "dc1" }
		restart(first, previous)
		atPrevious := func(d document.Document) (document.Document, error) {
			d.Format = previous
			return d, nil
		}
		if _, err := first.catalog.Joiner.Bootstrap(t.Context(), nil, atPrevious); err != nil {
			t.Fatal(err)
		}
		for _, reads := range []int{previous, 0} {
			if err := join(reads); err != nil {
				t.Fatal(err)
			}
		}
		for _, m := range first.catalog.Document().Layout.Members {
			if m.Zone != "z1" || m.Datacenter != "dc1" {
				t.Errorf("%s is in %s of %s, not where the founder is", m.Internode, m.Zone, m.Datacenter)
			}
		}
		expect("one of three is upgraded", schema.OldestFeatureLevel, nodes...)

		restart(nodes[0], 0)
		restart(nodes[2], previous)
		restart(nodes[1], 0)
		expect("each has run the new release, but one was rolled back", schema.OldestFeatureLevel, nodes...)

		nodes[2].crash()
		expect("the old one is down", schema.OldestFeatureLevel, nodes[:2]...)

		f.set(func() { nodes[2].reads = 0 })
		nodes[2].start()
		expect("all are upgraded", schema.NewestFeatureLevel(), nodes...)

		if err := join(previous); err == nil || !strings.Contains(err.Error(), "an older release of Dunlin than the cluster") {
			t.Errorf("a node of the previous release joins: %v", err)
		}
		err := first.catalog.Proposer.Propose(within(t, time.Minute), func(d document.Document) (document.Document, error) {
			d.Format = previous
			return d, nil
		})
		if err == nil || !strings.Contains(err.Error(), "cannot be rolled back") {
			t.Errorf("lowering the level: %v", err)
		}
	})
}

const olderLevel = schema.OldestFeatureLevel - 3

// olderCluster returns three stopped nodes whose catalog is at olderLevel, and has a change.
func olderCluster(f *fabric, change func(*document.Document)) []*node {
	nodes := f.cluster(3)
	d := nodes[0].catalog.Document().Clone()
	stopAll(nodes)
	d.Format = document.FormatOf(olderLevel)
	change(&d)
	encoded, err := document.Encode(&d, nil)
	if err != nil {
		f.t.Fatal(err)
	}
	for _, n := range nodes {
		n.meta.values[documentKey] = encoded.Root
		for _, p := range encoded.Without(nil) {
			n.meta.values[partKey(p.Hash)] = p.Raw
		}
	}
	clear(f.history)
	return nodes
}

// TestOlderClusterGetsOnlyTheRise, and only once each member runs a release that can follow it.
func TestOlderClusterGetsOnlyTheRise(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := newFabric(t, 9)
		nodes := olderCluster(f, func(*document.Document) {})
		joiner := f.node(4)
		defer stopAll(append(nodes, joiner))
		nodes[0].config = func(c *Config) { c.Addresses.CQL = "10.1.0.1:9042" }
		waiting := nodes[0].start().catalog
		nodes[1].start()
		version := waiting.Version()
		expectWait := func(c *Catalog, why string) {
			t.Helper()
			time.Sleep(time.Minute)
			if err := c.AwaitsUpgrade(); err == nil || !strings.Contains(err.Error(), why) || waiting.Version() != version {
				t.Fatalf("the catalog went from version %d to %d, and the node says %v, want %q", version, waiting.Version(), err, why)
			}
		}
		expectWait(waiting, nodes[2].address+" does not respond")

		// A level between the cluster's and the oldest one is no reason to rise.
		f.set(func() { nodes[2].reads = document.FormatOf(schema.OldestFeatureLevel - 1) })
		nodes[2].start()
		expectWait(waiting, nodes[2].address+" runs an older release")
		if err := define(t.Context(), waiting, tables(1)); !errors.As(err, new(*document.OlderClusterError)) {
			t.Errorf("a definition: %v", err)
		}
		joiner.start()
		for _, seed := range []*node{nodes[0], nodes[2]} {
			if err := joiner.catalog.Joiner.Join(within(t, time.Minute), []string{seed.address}); err == nil {
				t.Fatalf("a node has joined at %s", seed.address)
			}
			expectWait(joiner.catalog, "docs/upgrade.md")
		}

		nodes[2].crash()
		f.set(func() { nodes[2].reads = 0 })
		nodes[2].start()
		time.Sleep(time.Minute)
		for _, n := range nodes {
			m, _ := n.catalog.Document().Member(waiting.Self())
			if err := n.catalog.AwaitsUpgrade(); err != nil || n.catalog.FeatureLevel() != schema.NewestFeatureLevel() || m.CQL != "10.1.0.1:9042" {
				t.Errorf("%s has level %d and the address %q, and says %v", n.address, n.catalog.FeatureLevel(), m.CQL, err)
			}
		}
		if err := joiner.catalog.Joiner.Join(within(t, time.Minute), []string{nodes[0].address}); err != nil {
			t.Error(err)
		}
	})
}

// TestRiseDoesNotWaitForGivenUpMembers: they can never run again, and the recovery goes on only after the rise.
func TestRiseDoesNotWaitForGivenUpMembers(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		nodes := olderCluster(newFabric(t, 10), func(d *document.Document) {
			survivor := d.Layout.Members[0].ID
			recovery := document.Recovery{At: time.Now(), By: survivor, Survivors: []ring.NodeID{survivor}, Reason: "fire"}
			next, err := d.Recovered(recovery, func(id ring.NodeID) bool { return id == survivor })
			if err != nil {
				t.Fatal(err)
			}
			d.Precede(&next, document.Hash{})
			next.Generation++
			*d = next
		})
		defer stopAll(nodes)
		survivor := nodes[0].start().catalog
		time.Sleep(time.Minute)
		if err := survivor.AwaitsUpgrade(); err != nil {
			t.Error(err)
		}
	})
}

// TestMemberKeepsFormerNames: release 0.2 read "zone: 010" as 8, and the member still starts from that file.
func TestMemberKeepsFormerNames(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n := newFabric(t, 8).node(1)
		n.config = func(c *Config) { c.Zone, c.Datacenter = "8", "1.1" }
		defer stopAll([]*node{n.start()})
		if _, err := n.catalog.Joiner.Bootstrap(t.Context(), nil, nil); err != nil {
			t.Fatal(err)
		}
		n.crash()
		n.config = func(c *Config) {
			c.Zone, c.FormerZone = "010", "8"
			c.Datacenter, c.FormerDatacenter = "1.10", "1.1"
		}
		n.start()
		if m := n.catalog.member(); m.Zone != "8" || m.Datacenter != "1.1" {
			t.Errorf("it is in zone %s of %s", m.Zone, m.Datacenter)
		}
	})
}
