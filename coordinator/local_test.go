package coordinator

import (
	"errors"
	"fmt"
	"testing"
	"testing/synctest"
	"time"

	"github.com/dunlindb/dunlin/internal/model/schema"
	"github.com/dunlindb/dunlin/internal/quorum"
	"github.com/dunlindb/dunlin/internal/test/kit"
	"github.com/dunlindb/dunlin/ring"
)

// twoDatacenters is a catalog of dc1 and dc2 with so many nodes each, and three replicas of
// everything in both; zones have the same names there.
func twoDatacenters(tb testing.TB, nodes int) kit.Catalog {
	tb.Helper()
	members := kit.Members(2 * nodes)
	for i := range members {
		members[i].Zone = fmt.Sprint("z", i%nodes)
		if i >= nodes {
			members[i].Datacenter = "dc2"
		}
	}
	return kit.Cluster(tb, members, 3, kit.Rows)
}

// all changes how some nodes behave.
func all(nodes []*node, f func(n *node)) {
	for _, n := range nodes {
		n.behave(f)
	}
}

// TestADatacenterIsCutOff: a local majority goes on without the others, and is all that is
// asked; levels that need them are refused, with the datacenter that is missing.
func TestADatacenterIsCutOff(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		cl := newClusterOf(t, twoDatacenters(t, 4).View(), nil)
		near, far := cl.nodes[:4], cl.nodes[4:]
		all(far, func(n *node) { n.dead = true })
		for i, level := range []quorum.Level{quorum.LocalQuorum, quorum.LocalOne} {
			if res, err := near[0].write(t, WriteOptions{Level: level}, func(w *Write) { put(t, w, "p", i, "v") }); errors.Join(err, resErr(res)) != nil {
				t.Fatalf("%s: %v", level, errors.Join(err, resErr(res)))
			}
			time.Sleep(time.Second) // one has it; a majority need not yet
			if got, err := near[1].read(t, quorum.LocalQuorum, "p"); err != nil || len(got) != i+1 {
				t.Errorf("%s: read %v, %v", level, got, err)
			}
		}
		for level, want := range map[quorum.Level]quorum.UnavailableError{
			quorum.EachQuorum: {Need: 2, Alive: 0, Datacenter: "dc2"},
			quorum.Quorum:     {Need: 4, Alive: 3},
		} {
			res, err := near[0].write(t, WriteOptions{Level: level}, func(w *Write) { put(t, w, "p", 9, "v") })
			_, readErr := near[0].read(t, level, "p")
			for _, err := range []error{errors.Join(err, resErr(res)), readErr} {
				var unavailable *quorum.UnavailableError
				if !errors.As(err, &unavailable) || unavailable.Receipt == nil {
					t.Fatalf("%s: %v, want %v with a receipt", level, err, &want)
				}
				if want.Receipt = unavailable.Receipt; *unavailable != want {
					t.Errorf("%s: %v, want %v", level, err, &want)
				}
			}
		}
		all(far, func(n *node) { n.dead = false })
		if got, err := near[0].read(t, quorum.EachQuorum, "p"); err != nil || len(got) != 2 {
			t.Errorf("when the datacenters are connected again: %v, %v", got, err)
		}
	})
}

// TestReadsStayNear: reads ask the own datacenter as long as that is enough. Those at a local
// level never ask beyond it, neither at first nor for spares or repairs, however slow it is.
func TestReadsStayNear(t *testing.T) {
	for _, slow := range []bool{false, true} {
		synctest.Test(t, func(t *testing.T) {
			view := twoDatacenters(t, 3).View()
			cl := newClusterOf(t, view, nil)
			cl.nodes[0].local("p", 1, valueRow(5, "v"))
			levels := []quorum.Level{quorum.LocalOne, quorum.LocalQuorum, quorum.One, quorum.Two, quorum.Three}
			if slow {
				levels = levels[:2]
				all(cl.nodes[:3], func(n *node) { n.delay = time.Second })
			}
			for i, level := range levels {
				if _, err := cl.nodes[i%3].read(t, level, "p"); err != nil {
					t.Fatal(err)
				}
			}
			all(cl.nodes[3:], func(n *node) {
				if far := n.reads + n.applies; far > 0 {
					t.Errorf("slow %t: %d requests to another datacenter", slow, far)
				}
			})
		})
	}
}

// TestLocalReadsSeeLocalWritesWhileANodeIsReplaced: whatever a local majority has
// acknowledged, local majorities read, while one of them is replaced, whichever of the
// datacenter's nodes is down at each moment, and with the other datacenter cut off.
func TestLocalReadsSeeLocalWritesWhileANodeIsReplaced(t *testing.T) {
	const old, joiner = 1, 6
	at, joining := twoDatacenters(t, 3), kit.Member(joiner+1)
	views := []*schema.View{at.View()}
	at = at.Announce(ring.Plan{
		Kind: "replace", Join: []ring.Member{joining}, Leave: []ring.NodeID{kit.Node(old + 1)}, Replaces: map[ring.NodeID]ring.NodeID{joining.ID: kit.Node(old + 1)},
	})
	for views = append(views, at.View()); at.Layout.Change != nil; views = append(views, at.View()) {
		at = at.Advance()
	}
	for writeDown := range 1 << 4 {
		for _, readDown := range []int{0, 1, 2, 4, 8, 3, 5, 6, 9, 10, 12} {
			synctest.Test(t, func(t *testing.T) {
				cl := newClusterOf(t, views[1], nil)
				all(cl.nodes[3:6], func(n *node) { n.dead = true })
				local := []*node{cl.nodes[0], cl.nodes[old], cl.nodes[2], cl.nodes[joiner]}
				// without calls f with a node that is well while others are down.
				without := func(down int, f func(n *node)) {
					var well *node
					for i, n := range local {
						if n.dead = down>>i&1 == 1; !n.dead && well == nil {
							well = n
						}
					}
					if well != nil {
						f(well)
					}
					synctest.Wait()
				}
				written := map[int]bool{}
				for phase, view := range views {
					if phase == 3 { // the joiner has what the one had that it replaces
						for key, value := range cl.nodes[old].stored() {
							cl.nodes[joiner].merge([]byte(key), []byte(value))
						}
					}
					cl.adopt(view)
					without(writeDown, func(n *node) {
						res, err := n.write(t, WriteOptions{Level: quorum.LocalQuorum}, func(w *Write) { put(t, w, "p", phase, "v") })
						written[phase] = errors.Join(err, resErr(res)) == nil
					})
					without(readDown, func(n *node) {
						got, err := n.read(t, quorum.LocalQuorum, "p")
						for i, acknowledged := range written {
							if err == nil && acknowledged && got[i] != "v" {
								t.Errorf("phase %d, without %04b and then %04b: what was written in phase %d is not read", phase, writeDown, readDown, i)
							}
						}
					})
				}
				if writeDown == 0 && len(written) != len(views) {
					t.Errorf("only %v were acknowledged", written)
				}
			})
		}
	}
}

// TestSloppyByDatacenter: for a level that counts by datacenter, only a node of the
// same one stands in for a replica.
func TestSloppyByDatacenter(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		cl := newClusterOf(t, twoDatacenters(t, 4).View(), nil)
		near, far := cl.nodes[:4], cl.nodes[4:]
		all(near[2:], func(n *node) { n.dead = true })
		for i := range 20 {
			opts := WriteOptions{Level: quorum.LocalQuorum, Sloppy: true}
			if res, err := near[0].write(t, opts, func(w *Write) { put(t, w, fmt.Sprint("p", i), 1, "v") }); errors.Join(err, resErr(res)) != nil {
				t.Fatal(errors.Join(err, resErr(res)))
			}
		}
		all(far, func(n *node) {
			if len(n.held) > 0 {
				t.Errorf("%s holds for a replica in the other datacenter", n.id)
			}
		})
		all(far, func(n *node) { n.dead = true })
		var unavailable *quorum.UnavailableError
		if _, err := near[0].writeOne(t, WriteOptions{Level: quorum.EachQuorum, Sloppy: true}); !errors.As(err, &unavailable) || unavailable.Datacenter != "dc2" {
			t.Errorf("a datacenter that is gone is stood in for: %v", err)
		}
	})
}

// TestLocalRepairBlocks: what a local majority has shown, acknowledged or not, every other
// one shows.
func TestLocalRepairBlocks(t *testing.T) {
	for has := range 3 {
		for down := range 3 {
			t.Run(fmt.Sprint(has, down), func(t *testing.T) {
				synctest.Test(t, func(t *testing.T) {
					view := twoDatacenters(t, 3).View()
					cl := newClusterOf(t, view, nil)
					all(cl.nodes[3:], func(n *node) { n.dead = true })
					cl.nodes[has].local("p", 1, valueRow(5, "v"))
					cl.nodes[(has+1)%3].behave(func(n *node) { n.dead = true })
					first, err := cl.nodes[has].read(t, quorum.LocalQuorum, "p")
					if err != nil || first[1] != "v" {
						t.Fatalf("%v, %v", first, err)
					}
					cl.nodes[(has+1)%3].behave(func(n *node) { n.dead = false })
					cl.nodes[down].behave(func(n *node) { n.dead = true })
					if again, err := cl.nodes[(down+1)%3].read(t, quorum.LocalQuorum, "p"); err != nil || again[1] != "v" {
						t.Errorf("then %v, %v", again, err)
					}
				})
			})
		}
	}
}
