package sim

import (
	"fmt"
	"net/http"
	"net/url"
	"os"
	"regexp"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	dunlin "github.com/dunlindb/dunlin/client"
	"github.com/dunlindb/dunlin/internal/diagnose/doctor"
	"github.com/dunlindb/dunlin/internal/frontend/cql/wire"
)

const carts = 50

func (o *outage) putCarts(n, node int, level, value string) {
	o.t.Helper()
	for i := range n {
		o.must(Op{Node: node, Kind: Put, Key: fmt.Sprint("cart", i), Value: value, Level: level})
	}
}

// discards adds up what the nodes have counted.
func (o *outage) discards(labels ...string) (sum float64) {
	for machine := range o.c.machines {
		sum += o.metric(machine, "dunlin_table_discarded_writes_total", labels...)
	}
	return sum
}

// healed waits until the hints are delivered, and the replicas are equal.
func (o *outage) healed() {
	o.t.Helper()
	if left := o.c.awaitDrained(5 * time.Minute); left != "" {
		o.t.Fatal(left)
	}
	if !o.equal(5 * time.Minute) {
		o.t.Fatal("the replicas differ")
	}
}

func TestPartitionDiscardsValues(t *testing.T) {
	for _, hints := range []bool{true, false} {
		synctest.Test(t, func(t *testing.T) {
			o := newOutage(t, 3, mechanisms{hints: hints, antiEntropy: true})
			defer o.end()
			o.awaitFormed(time.Minute)
			o.putCarts(carts, 0, "all", "rope")
			time.Sleep(time.Minute)

			// One side writes: its writes arrive by hints and by repair, and none has lost.
			mend := o.sever(2, 0, 1)
			o.putCarts(carts, 0, "quorum", "rope,oar")
			time.Sleep(time.Minute)
			mend()
			o.healed()
			if n := o.discards(); n != 0 {
				t.Fatalf("hints %v: an outage has discarded %v writes", hints, n)
			}
			time.Sleep(time.Minute)

			// Each side wins half of the carts, since a repair brings only the losers of the side that pulls second.
			mend = o.sever(2, 0, 1)
			o.putCarts(carts, 0, "quorum", "rope,oar,anchor")
			o.putCarts(carts, 2, "one", "rope,oar,flag")
			time.Sleep(time.Second)
			o.putCarts(carts/2, 0, "quorum", "rope,oar,anchor,sail")
			time.Sleep(time.Minute)
			mend()
			o.healed()
			n := o.discards("dunlin", "kv")
			t.Logf("hints %v: %v writes were discarded", hints, n)
			if n == 0 || (hints && n < carts) {
				t.Errorf("hints %v: the nodes have counted %v of %d lost writes", hints, n, carts)
			}
			time.Sleep(time.Minute)
			d := doctor.Diagnose(o.examine(1), doctor.Options{})
			isNote := func(f dunlin.Finding) bool {
				return f.Check == "discarded-writes" && strings.Contains(f.Summary, fmt.Sprintf("%v in dunlin.kv", o.discards()))
			}
			if !d.Healthy || !slices.ContainsFunc(d.Findings, isNote) {
				t.Errorf("hints %v: the diagnosis is %+v", hints, d)
			}
		})
	}
}

// TestRecipesKeepBothSides takes the events and the statements from the manual.
func TestRecipesKeepBothSides(t *testing.T) {
	page, err := os.ReadFile("../../../docs/consistency.md")
	if err != nil {
		t.Fatal(err)
	}
	_, section, _ := strings.Cut(string(page), "## Keep both sides' updates")
	appends := regexp.MustCompile(`(/v1/streams/\S+)\?w=one' .* -d '(.*)'`).FindAllStringSubmatch(section, -1)
	recipe := regexp.MustCompile("(?s)```sql\n(.*)-- On one side.*?\n(.*)-- On the other.*?\n(.*)-- After.*?\n(.*?)\n-- (.*?)\n```").FindStringSubmatch(section)
	if len(appends) != 2 || recipe == nil {
		t.Fatalf("the page has the appends %q, and the statements %q", appends, recipe)
	}
	before, sides, read, want := recipe[1], recipe[2:4], recipe[4], recipe[5]

	synctest.Test(t, func(t *testing.T) {
		s := newCQLStory(t, 3, 3, everyday)
		defer s.end()
		s.run("CREATE KEYSPACE shop WITH replication = {'class': 'SimpleStrategy', 'replication_factor': 3}")
		for statement := range strings.Lines(before) {
			s.run("%s", statement)
		}
		mend := s.cut(2, 0, 1)
		for side, node := range []int{0, 2} {
			for statement := range strings.Lines(sides[side]) {
				s.ask(node, wire.One, statement)
			}
			s.unrelated(request{
				node: node, method: http.MethodPost, path: appends[side][1], query: url.Values{"w": {"one"}},
				contentType: "application/json", body: []byte(appends[side][2]),
			})
			time.Sleep(20 * time.Second)
		}
		if got := s.ask(2, wire.One, read); strings.Contains(got, "anchor") {
			t.Fatalf("the partition lets writes through: %s", got)
		}
		mend()
		s.healed()
		for node := range 3 {
			if got := s.ask(node, wire.One, read); got != want {
				t.Errorf("node %d has the cart %s, want %s", node, got, want)
			}
			events := s.unrelated(request{node: node, method: http.MethodGet, path: appends[0][1], query: url.Values{"r": {"one"}}})
			if !regexp.MustCompile(`(?s)"anchor".*"flag"`).Match(events.body) {
				t.Errorf("node %d has the events %s", node, events.body)
			}
		}
		if n := s.discards(); n != 0 {
			t.Errorf("%v writes count as discarded", n)
		}
	})
}

// TestConvergenceNeverCoversAMissingWrite asks both sides of a partition, and goes on while it heals.
func TestConvergenceNeverCoversAMissingWrite(t *testing.T) {
	const gauge = "dunlin_cluster_converged_timestamp_seconds"
	synctest.Test(t, func(t *testing.T) {
		o := newOutage(t, 3, mechanisms{antiEntropy: true})
		defer o.end()
		o.awaitFormed(time.Minute)
		formed := time.Now()
		time.Sleep(2 * time.Minute)

		mend := o.sever(2, 0, 1)
		o.must(Op{Node: 2, Kind: Append, Key: "missed", Value: "e", Level: "one"})
		written := time.Now()
		time.Sleep(time.Minute)
		for machine := range 3 {
			c := o.examine(machine).Convergence
			if c.Until == nil || c.Until.Before(formed) || c.Until.After(written) || c.Obstacle == "" {
				t.Errorf("in the partition, node %d finds %+v", machine, c)
			}
		}

		mend()
		for covering := 0; covering < 3; time.Sleep(200 * time.Millisecond) {
			covering = 0
			for machine := range 3 {
				if o.metric(machine, gauge) > float64(written.Unix()) {
					covering++
				}
			}
			until := o.examine(0).Convergence.Until
			isCovered := covering > 0 || (until != nil && until.After(written))
			if isCovered && (o.lacks(0, "missed") || o.lacks(1, "missed")) {
				t.Fatalf("a write of %v is missing, but the replicas have converged up to %v, and %d gauges cover it", written, until, covering)
			}
			if time.Since(written) > 10*time.Minute {
				t.Fatalf("the replicas have only converged up to %v", until)
			}
		}
	})
}
