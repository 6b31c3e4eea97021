package catalog

import (
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/dunlindb/dunlin/internal/cluster/document"
	"github.com/dunlindb/dunlin/internal/model/schema"
)

// TestFeatureLevelFollowsTheOldestMember upgrades a cluster node by node, with a rollback and an
// outage on the way.
func TestFeatureLevelFollowsTheOldestMember(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		previous := document.FormatOf(schema.FeatureCQL)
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
			return add(reads).catalog.Join(within(t, time.Minute), []string{first.address})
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
				if got := n.catalog.FeatureLevel(); got != want || n.catalog.Upgraded() != (want > schema.FeatureBase) {
					t.Fatalf("%s: %s has level %d, want %d", when, n.address, got, want)
				}
			}
		}

		// The founder plays a release without CQL until it has company, or it would raise the level alone.
		beforeCQL := func(d document.Document) (document.Document, error) {
			d.Format = 0
			return d, nil
		}
		if _, err := first.catalog.Found(t.Context(), nil, beforeCQL); err != nil {
			t.Fatal(err)
		}
		for _, reads := range []int{previous, 0} {
			if err := join(reads); err != nil {
				t.Fatal(err)
			}
		}
		expect("one of three is upgraded", schema.FeatureCQL, nodes...)

		restart(nodes[0], 0)
		restart(nodes[2], previous)
		restart(nodes[1], 0)
		expect("each has run the new release, but one was rolled back", schema.FeatureCQL, nodes...)

		nodes[2].crash()
		expect("the old one is down", schema.FeatureCQL, nodes[:2]...)

		f.set(func() { nodes[2].reads = 0 })
		nodes[2].start()
		expect("all are upgraded", schema.NewestFeatureLevel(), nodes...)

		if err := join(previous); err == nil || !strings.Contains(err.Error(), "an older release of Dunlin than the cluster") {
			t.Errorf("a node of the previous release joins: %v", err)
		}
		err := first.catalog.Propose(within(t, time.Minute), func(d document.Document) (document.Document, error) {
			d.Format = previous
			return d, nil
		})
		if err == nil || !strings.Contains(err.Error(), "cannot be rolled back") {
			t.Errorf("lowering the level: %v", err)
		}
	})
}

// TestMemberKeepsFormerNames: release 0.2 read "zone: 010" as 8, and the member still starts from that file.
func TestMemberKeepsFormerNames(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n := newFabric(t, 8).node(1)
		n.config = func(c *Config) { c.Zone, c.Datacenter = "8", "1.1" }
		defer stopAll([]*node{n.start()})
		if _, err := n.catalog.Found(t.Context(), nil, nil); err != nil {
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
