package rebalance

import (
	"fmt"
	"slices"
	"strconv"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/cockroachdb/datadriven"

	"github.com/dunlindb/dunlin/internal/test/kit"
	"github.com/dunlindb/dunlin/ring"
	"github.com/dunlindb/dunlin/ring/token"
)

// TestStories runs testdata/driver: how a node takes changes of the layout from step to step,
// and what it says meanwhile. Each story tells what happens, and then the node does a step:
//
//	join 4             the node joins; "join 4 of 2": it is one of two
//	leave 4            it is to leave
//	replicas 5         that many are wanted of everything
//	behind 4           it has not heard of the present version of the catalog
//	lacks 4 170 of 3   it has yet to take over so many ranges, which node 3 has
//	hints 4 12         it has so many to hand over
//	quarantine 1       a range that it has to give away cannot be read there
//	down 4             it does not answer
//	well 4             it answers, and has done all that it has to
//	without 4          the change goes on without it
//	wait 10m           time passes
func TestStories(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var w *world
		datadriven.RunTest(t, "testdata/driver", func(t *testing.T, d *datadriven.TestData) string {
			if d.Cmd == "cluster" {
				var nodes, self int
				d.ScanArgs(t, "nodes", &nodes)
				d.ScanArgs(t, "self", &self)
				w = newWorld(t, nodes, self)
				w.verified = func(token.RangeID, ring.NodeID) bool { return true }
				return ""
			}
			for line := range strings.Lines(d.Input) {
				if err := w.happens(strings.Fields(line)); err != nil {
					d.Fatalf(t, "%s: %v", line, err)
				}
			}
			w.step()
			return w.tell()
		})
	})
}

// happens is one line of a story.
func (w *world) happens(words []string) error {
	if words[0] == "wait" {
		pause, err := time.ParseDuration(words[1])
		time.Sleep(pause)
		return err
	}
	var numbers []int
	for _, word := range words[1:] {
		if n, err := strconv.Atoi(word); err == nil {
			numbers = append(numbers, n)
		}
	}
	id := kit.Node(numbers[0])
	state := w.whole(id)
	switch words[0] {
	case "join":
		plan := joins(numbers[0])
		if len(numbers) > 1 {
			plan.Expect = numbers[1]
		}
		w.announce(plan)
	case "leave":
		w.announce(ring.Plan{Kind: "decommission", Leave: []ring.NodeID{id}})
	case "replicas":
		w.replicate(numbers[0])
		w.announce(ring.Plan{Kind: "replicate"})
	case "behind":
		state.Version.Number--
		w.answers[id] = state
	case "lacks":
		state.Done -= numbers[1]
		state.WaitsFor = map[string]int{kit.Node(numbers[2]).String(): numbers[1]}
		w.answers[id] = state
	case "hints":
		state.Held = int64(numbers[1])
		w.answers[id] = state
	case "quarantine":
		me, _ := w.view.Ring.Index(id)
		all := w.view.Ring.Transfers(0)
		i := slices.IndexFunc(all, func(x ring.Transfer) bool { return slices.Contains(x.Outgoing(), me) })
		w.damaged = map[token.RangeID]bool{all[i].Range: true}
	case "down":
		w.down[id] = true
	case "well":
		delete(w.down, id)
		delete(w.answers, id)
		w.damaged = nil
	case "without":
		w.adopt(w.catalog.WithLayout(w.catalog.Layout.GiveUp(id)))
	default:
		return fmt.Errorf("there is no %q", words[0])
	}
	return nil
}

// tell says how far the change is, and after a while who holds it up.
func (w *world) tell() string {
	w.t.Helper()
	soon, err := w.d.Report(w.t.Context())
	if err == nil && time.Since(soon.Since) < troubleAfter && len(soon.Waiting) > 0 {
		w.t.Errorf("a phase that has just begun waits for %q", soon.Waiting)
	}
	time.Sleep(troubleAfter)
	r, err := w.d.Report(w.t.Context())
	if err != nil {
		w.t.Fatal(err)
	}
	var text string
	if r.Change == nil {
		text = "no change: the members are"
		for _, m := range w.catalog.Layout.Members {
			text += " " + m.ID.String()
		}
	} else {
		text = fmt.Sprintf("%s, driven by %s\n%s", r.Change.Phase, r.Driver, strings.Join(r.Waiting, "\n"))
	}
	for i := range 9 {
		text = strings.ReplaceAll(text, kit.Node(i).String(), strconv.Itoa(i))
	}
	return text
}
