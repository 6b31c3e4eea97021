package sim

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	dunlin "github.com/dunlindb/dunlin/client"
	"github.com/dunlindb/dunlin/internal/diagnose/doctor"
	"github.com/dunlindb/dunlin/internal/node"
	"github.com/dunlindb/dunlin/ring/token"
)

// fillTables writes the rotten keys and events, and has them flushed and sealed on all machines.
func (o *outage) fillTables() {
	o.t.Helper()
	for i := range rotKeys {
		o.put(i, 1)
	}
	for i := range rottenEvents {
		o.must(Op{Kind: Append, Key: rotten, Value: rotValue(rotKeys+i, 1), Level: "all", Stamped: true})
	}
	time.Sleep(time.Minute)
	for i := range o.c.machines {
		o.restart(i)
	}
	time.Sleep(time.Minute)
}

// The texts by which a sector is found: in the ordinary keys, and in a run.
var (
	keyText   = []byte(rotValue(rotVictim, 1)[200:210])
	eventText = []byte(rotValue(rotKeys+rottenEvents/2, 1)[200:210])
)

// wearOut makes the sector with a text unreadable on some machines, which restart to lose their caches.
// It returns the file on the last of them, as the node names it.
func (o *outage) wearOut(text []byte, machines ...int) (file string) {
	o.t.Helper()
	for _, i := range machines {
		o.c.Stop(i)
		paths := o.c.machines[i].disk.MakeTextUnreadable("/data/rows", text)
		if len(paths) == 0 {
			o.t.Fatalf("no file of machine %d has the text", i)
		}
		file = strings.TrimPrefix(paths[0], "/data/")
	}
	for _, i := range machines {
		o.c.Start(i)
	}
	time.Sleep(10 * time.Second)
	return file
}

// touchAll reads every row through a node, and reports whether all reads have succeeded with all rows.
func (o *outage) touchAll(through int, level string) bool {
	o.t.Helper()
	whole := len(o.listAt(through, rotten, level).Values) == rottenEvents
	for i := range rotKeys {
		op := Op{Kind: Get, Node: through, Key: fmt.Sprint("rot", i), Level: level}
		if o.client.read(o.t.Context(), &op); op.Result == OK && op.Value != rotValue(i, 1) {
			o.t.Fatalf("%s is wrong or missing", op.Key)
		}
		whole = whole && op.Result == OK
	}
	return whole
}

// expectNamed fails unless the doctor has a finding of a check that names a machine and a file.
func (o *outage) expectNamed(asked int, check string, machine int, file string) {
	o.t.Helper()
	findings := doctor.Diagnose(o.examine(asked), doctor.Options{}).Findings
	names := func(f dunlin.Finding) bool {
		return f.Check == check && slices.Equal(f.Nodes, []string{o.node(machine).Self().String()}) && strings.Contains(f.Summary+f.Detail, file)
	}
	if !slices.ContainsFunc(findings, names) {
		o.t.Errorf("no finding %s names machine %d and %q: %+v", check, machine, file, findings)
	}
}

// expectRecovery ends all read errors. Every row must then be there, without a repair, and the reports must end.
func (o *outage) expectRecovery() {
	o.t.Helper()
	for _, m := range o.c.machines {
		m.disk.MakeReadable()
	}
	time.Sleep(3 * time.Minute)
	if !o.touchAll(0, "all") {
		o.t.Error("rows are missing or unreadable after the errors have passed")
	}
	for i := range o.c.machines {
		for _, name := range []string{
			"dunlin_storage_unreadable_files", "dunlin_replica_quarantined_ranges", "dunlin_antientropy_rebuilt_ranges_total",
			"dunlin_antientropy_possibly_lost_ranges_total", "dunlin_antientropy_pulled_rows_total",
		} {
			if n := o.metric(i, name); n > 0 {
				o.t.Errorf("machine %d: %s is %v", i, name, n)
			}
		}
	}
	o.expectFindings(0)
}

// TestUnreadableSectorIsRepaired, among ordinary keys and in a run. The sector stays unreadable, and
// compactions, the scrub and tombstone GC go on.
func TestUnreadableSectorIsRepaired(t *testing.T) {
	skipIfShort(t)
	for name, text := range map[string][]byte{"keys": keyText, "run": eventText} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				o := newOutage(t, 3, everyday.with(func(c *node.Config) { c.AntiEntropy.ScrubPass = 5 * time.Minute }))
				defer o.end()
				o.fillTables()
				file := o.wearOut(text, 2)
				o.touchAll(2, "all")
				o.awaitWhole(time.Minute, 2)
				repaired := time.Now()
				if !o.touchAll(2, "all") {
					t.Error("rows are missing or unreadable after the repair")
				}
				time.Sleep(time.Minute)
				o.expectNamed(0, "disk-errors", 2, file)
				o.expectFindings(0)

				failures := func() float64 {
					return o.metric(2, "dunlin_storage_background_errors_total") + o.metric(2, "dunlin_storage_seal_failures_total")
				}
				before := failures()
				for i := range rotKeys {
					o.put(i, 2)
				}
				o.fillRotten("all", 0, rottenEvents)
				time.Sleep(20 * time.Minute)
				if n := failures() - before; n > 0 {
					t.Errorf("%v compactions, seals or merges have failed since the repair", n)
				}
				if passed := o.node(2).Healing.Repair().Scrub.Passed; passed == nil || passed.Before(repaired) {
					t.Errorf("the scrub has last passed at %v", passed)
				}
				for id := range token.RangeID(token.Ranges) {
					if horizon := time.Unix(o.node(0).Healing.Horizon(id), 0); horizon.Before(repaired) {
						t.Fatalf("the GC horizon of range %d stands at %s", id, horizon)
					}
				}
			})
		})
	}
}

// TestUnreadableSectorWithoutAWitness: nothing is dropped, however long the error lasts.
func TestUnreadableSectorWithoutAWitness(t *testing.T) {
	for name, c := range map[string]struct {
		nodes int
		worn  []int
		down  []int
	}{
		"sole replica":       {nodes: 1, worn: []int{0}},
		"the peer is down":   {nodes: 2, worn: []int{0}, down: []int{1}},
		"both of two":        {nodes: 2, worn: []int{1, 0}},
		"all three replicas": {nodes: 3, worn: []int{2, 1, 0}},
	} {
		t.Run(name, func(t *testing.T) {
			skipIfShort(t)
			synctest.Test(t, func(t *testing.T) {
				o := newOutage(t, c.nodes, everyday.with(func(cfg *node.Config) { cfg.ReplicationFactor = c.nodes }))
				defer o.end()
				o.fillTables()
				for _, i := range c.down {
					o.c.Stop(i)
				}
				file := o.wearOut(eventText, c.worn...)
				for range 2 {
					if o.touchAll(0, "one") {
						t.Fatal("every row can be read")
					}
					time.Sleep(8 * time.Minute)
					o.expectNamed(0, "unreadable-files", 0, file)
					o.restart(0)
				}
				for _, i := range c.worn {
					o.c.machines[i].disk.MakeReadable()
				}
				time.Sleep(2 * time.Minute) // before a witness is back
				for _, i := range c.down {
					o.c.Start(i)
				}
				o.expectRecovery()
			})
		})
	}
}

// TestUnreadableQuorum: a write has reached two replicas, and both cannot read it for some minutes. The
// third can read its keys, but is no reason to drop the only copies.
func TestUnreadableQuorum(t *testing.T) {
	skipIfShort(t)
	synctest.Test(t, func(t *testing.T) {
		o := newOutage(t, 3, mechanisms{antiEntropy: true})
		defer o.end()
		o.c.Stop(2)
		time.Sleep(10 * time.Second)
		o.fillRotten("quorum", 0, rottenEvents)
		o.restart(0)
		o.restart(1)
		time.Sleep(time.Minute)
		o.wearOut([]byte(rotValue(rottenEvents/2, 1)[200:210]), 0, 1)
		o.listed(0)
		o.c.Start(2)
		time.Sleep(3 * time.Minute)
		for _, m := range o.c.machines {
			m.disk.MakeReadable()
		}
		time.Sleep(3 * time.Minute)
		if n := len(o.listAt(2, rotten, "all").Values); n != rottenEvents {
			t.Errorf("%d of %d events are left", n, rottenEvents)
		}
	})
}

// TestWholeDiskUnreadable: a node whose disk reads nothing drops nothing, although it has witnesses.
func TestWholeDiskUnreadable(t *testing.T) {
	skipIfShort(t)
	synctest.Test(t, func(t *testing.T) {
		o := newOutage(t, 3, everyday)
		defer o.end()
		o.fillTables()
		o.c.machines[2].disk.MakeAllUnreadable()
		for i := range rotKeys { // into new files, which no cache has
			o.put(i, 1)
		}
		if o.touchAll(2, "all") {
			t.Fatal("every row can be read")
		}
		time.Sleep(20 * time.Minute)
		if !o.touchAll(2, "quorum") {
			t.Error("the other replicas do not stand in")
		}
		o.expectNamed(0, "unreadable-files", 2, "rows/")
		o.expectNamed(0, "tombstone-gc", 2, "cannot read")
		o.expectRecovery()
	})
}
