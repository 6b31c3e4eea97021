package sim

import (
	"fmt"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	api "github.com/dunlindb/dunlin/client"
	"github.com/dunlindb/dunlin/internal/model/schema"
	"github.com/dunlindb/dunlin/ring/token"
)

const lossNotes = 200

// withNotes makes table ks.notes with so many replicas, and fills it.
func (o *outage) withNotes(replicas int) {
	o.t.Helper()
	o.clean()
	o.define(0, schema.CreateKeyspace("ks", simply(replicas)), notes("notes"))
	o.note(0, "stays", 0, lossNotes)
	o.write()
	time.Sleep(time.Second)
}

// notesOnlyOn counts the ranges, and the notes, whose replicas are all on the nodes of a request.
func (o *outage) notesOnlyOn(r api.ChangeRequest) (ranges, notes int) {
	v := o.node(0).View()
	placement, _ := v.PlacementOf("ks")
	ids := r.Node + strings.Join(r.Nodes, "")
	var lost [token.Ranges]bool
	for id := range token.RangeID(token.Ranges) {
		lost[id] = true
		for _, m := range v.Ring.Current(placement, id) {
			lost[id] = lost[id] && strings.Contains(ids, v.Ring.Member(m).ID.String())
		}
		if lost[id] {
			ranges++
		}
	}
	for i := range lossNotes {
		if lost[token.Of(fmt.Append(nil, i)).Range()] {
			notes++
		}
	}
	return ranges, notes
}

// TestLossIsAccepted: nodes that had all replicas of some ranges go only with the acceptance. Then
// exactly their rows are gone, and their ranges take writes again.
func TestLossIsAccepted(t *testing.T) {
	skipIfShort(t)
	for _, tc := range []struct {
		kind            string
		nodes, replicas int // as many nodes as replicas are lost, the last ones
	}{{api.KindRemove, 4, 1}, {api.KindReplace, 3, 1}, {api.KindRemove, 5, 2}} {
		t.Run(fmt.Sprintf("%+v", tc), func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				o := newGrowingOf(t, tc.nodes+1, tc.nodes, alike)
				defer o.end()
				o.withNotes(tc.replicas)
				var ids []string
				for i := tc.nodes - tc.replicas; i < tc.nodes; i++ {
					ids = append(ids, o.node(i).Self().String())
					o.c.Kill(i, true, 0)
					o.c.Absent(i)
				}
				time.Sleep(20 * time.Second)
				r := api.ChangeRequest{Kind: tc.kind, Node: ids[0], Nodes: ids[1:]}
				ranges, lost := o.notesOnlyOn(r)
				if got := int(o.metric(0, "dunlin_node_ranges_without_quorum")); got < ranges || lost == 0 {
					t.Errorf("%d ranges are without quorum, but %d with %d notes have no replica", got, ranges, lost)
				}

				_, err := o.changeLayout(0, r)
				for _, want := range []string{fmt.Sprintf("keyspace ks: %d ranges", ranges), "tables notes", "--accept-data-loss"} {
					if err == nil || !strings.Contains(err.Error(), want) {
						t.Fatalf("without the acceptance: %v; want %q", err, want)
					}
				}
				r.AcceptDataLoss = true
				plan, err := o.changeLayout(0, r)
				if err != nil || len(plan.Losses) != 1 || plan.Losses[0].Ranges != ranges {
					t.Fatalf("losses %v: %v", plan.Losses, err)
				}
				if tc.kind == api.KindReplace {
					o.c.Enter(tc.nodes)
					o.begin()
				}
				o.clean()

				table := o.node(0).View().TableNamed("ks", "notes")
				if keys, _ := o.onDisk(table, o.c.present()...); keys != (lossNotes-lost)*tc.replicas {
					t.Errorf("%d keys are left, want %d notes on %d replicas", keys, lossNotes-lost, tc.replicas)
				}
				o.note(0, "stays", 0, lossNotes)
				time.Sleep(time.Second)
				if keys, _ := o.onDisk(table, o.c.present()...); keys != lossNotes*tc.replicas {
					t.Errorf("%d keys after all notes were written again", keys)
				}
				if got := o.metric(0, "dunlin_node_ranges_without_quorum"); got != 0 {
					t.Errorf("%v ranges stay without quorum", got)
				}
				o.readAll()
			})
		})
	}
}

// TestLiveNodeIsNotGivenUp: the node that is asked is cut off from a member, but others are not.
func TestLiveNodeIsNotGivenUp(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		o := newGrowingOf(t, 4, 4, alike)
		defer o.end()
		o.withNotes(1)
		o.logIn(0)
		defer o.sever(3, 0)()
		time.Sleep(30 * time.Second)
		version := o.node(0).View().Version.Number
		for _, kind := range []string{api.KindRemove, api.KindReplace} {
			_, err := o.changeLayout(0, api.ChangeRequest{Kind: kind, Node: o.node(3).Self().String(), AcceptDataLoss: true})
			if err == nil || !strings.Contains(err.Error(), "can reach it") {
				t.Errorf("%s: %v", kind, err)
			}
		}
		o.unchanged(version)
		if keys, _ := o.onDisk(o.node(0).View().TableNamed("ks", "notes"), 0, 1, 2, 3); keys != lossNotes {
			t.Errorf("%d of %d notes are left", keys, lossNotes)
		}
	})
}
