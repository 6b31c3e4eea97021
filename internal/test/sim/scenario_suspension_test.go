package sim

import (
	"context"
	"fmt"
	"net/http"
	"slices"
	"testing"
	"time"

	api "github.com/dunlindb/dunlin/client"
	"github.com/dunlindb/dunlin/internal/diagnose/doctor"
	"github.com/dunlindb/dunlin/internal/frontend/cql/wire"
	"github.com/dunlindb/dunlin/internal/node"
)

// shortPeriod is the period of ks.readings. Its only row is in the current window of one hour.
const shortPeriod = time.Hour

func (s ruleStory) createReadings() {
	s.run("CREATE TABLE ks.readings (p text, at timestamp, PRIMARY KEY (p, at)) WITH windows = {'width': '1h', 'retention': '1h'}")
	s.run("INSERT INTO ks.readings (p, at) VALUES ('a', %d)", time.Now().UnixMilli())
}

// setShortRetention leaves a rule with a cutoff that has deleted nothing yet, and a period.
func (s ruleStory) setShortRetention() {
	s.createReadings()
	s.fill("debug/")
	s.limit("debug/", 0, 1, 2)
}

// keepsReadings counts the rows of ks.readings.
func (s ruleStory) keepsReadings(want int) {
	s.t.Helper()
	if got := s.ask(0, wire.Quorum, "SELECT count(*) FROM ks.readings"); got != fmt.Sprint(want) {
		s.t.Errorf("ks.readings has %s rows, want %d", got, want)
	}
}

// outlastsRetention checks that nothing is deleted until the period and the rule are set again.
func (s ruleStory) outlastsRetention() {
	s.t.Helper()
	cutoff := s.node(0).View().TableNamed("ks", "readings").Cutoff()
	s.ask(0, wire.Quorum, "ALTER TABLE ks.readings WITH comment = 'this ends no suspension'")
	s.passTime(3 * shortPeriod)
	s.keeps("debug/", ruleStreams)
	s.keepsReadings(1)
	if now := s.node(0).View().TableNamed("ks", "readings").Cutoff(); now != cutoff || cutoff == 0 {
		s.t.Errorf("the cutoff has moved from window %d to %d", cutoff, now)
	}
	s.expectRetentionFindings(2)

	s.ask(0, wire.Quorum, "ALTER TABLE ks.readings WITH windows = {'retention': '1h'}")
	s.limit("debug/", 0)
	time.Sleep(2 * time.Minute)
	s.keeps("debug/", 0)
	s.keepsReadings(0)
	s.expectRetentionFindings(0)
}

func (s ruleStory) expectRetentionFindings(want int) {
	s.t.Helper()
	findings := doctor.Diagnose(s.examine(0), doctor.Options{}).Findings
	findings = slices.DeleteFunc(findings, func(f api.Finding) bool { return f.Check != "retention" })
	if len(findings) != want {
		s.t.Errorf("the doctor finds %+v, want %d findings about retention", findings, want)
	}
}

// passTime stops the nodes for a while, which costs no CPU, confirms the time, and then gives retention its turn.
func (s ruleStory) passTime(d time.Duration) {
	running := s.running()
	for _, i := range running {
		s.c.Stop(i)
	}
	time.Sleep(d)
	s.syncClocks()
	for _, i := range running {
		s.c.Start(i)
	}
	time.Sleep(time.Minute)
	s.confirmClock(running[0])
	time.Sleep(6 * time.Minute)
}

func (s ruleStory) running() (machines []int) {
	for i, m := range s.c.machines {
		if m.boot != nil {
			machines = append(machines, i)
		}
	}
	return machines
}

// loseMajority recovers the first two of four nodes, some time after the others have gone.
func (s ruleStory) loseMajority(after time.Duration) {
	s.t.Helper()
	s.c.Stop(0)
	s.c.Stop(1)
	for _, i := range []int{2, 3} {
		s.c.Kill(i, true, 0)
		s.c.Absent(i)
	}
	time.Sleep(after)
	s.syncClocks()
	s.c.Start(0)
	s.c.Start(1)
	time.Sleep(time.Minute)
	request := api.RecoverRequest{ClusterName: "sim", Reason: "burnt", Survivors: []string{s.node(0).Self().String(), s.node(1).Self().String()}}
	if err := s.command(func(ctx context.Context) error { return s.node(0).Topology.Recover(ctx, request) }); err != nil {
		s.t.Fatal(err)
	}
	s.settled(0, 10*time.Minute)
}

// restoreNodes starts copies of all nodes as a new cluster, some time after they were made.
func (s ruleStory) restoreNodes(after time.Duration) {
	s.c.each(s.c.Stop)
	time.Sleep(after)
	s.syncClocks()
	copies := &copyStory{outage: s.outage}
	for i := range s.c.machines {
		c := s.c.snapshot(i)
		copies.restore(c, node.RestoreOptions{Name: "again"})
		s.c.machines[i].disk.Restore(c.disk.Copy())
	}
	s.c.each(s.c.Start)
	time.Sleep(time.Minute)
}

func TestRecoverySuspendsRetention(t *testing.T) {
	runRuleStory(t, 4, func(s ruleStory) {
		s.setShortRetention()
		s.loseMajority(0)
		s.outlastsRetention()
	})
}

func TestNodeRestoreSuspendsRetention(t *testing.T) {
	runRuleStory(t, 3, func(s ruleStory) {
		s.setShortRetention()
		s.restoreNodes(0)
		s.outlastsRetention()
	})
}

// TestUndoWindowsBeginAgain: nothing in an older catalog says whether a table was undropped later.
func TestUndoWindowsBeginAgain(t *testing.T) {
	const rows, undoWindow = 5, 24 * time.Hour
	for name, goBack := range map[string]func(ruleStory, time.Duration){"recovery": ruleStory.loseMajority, "node restore": ruleStory.restoreNodes} {
		t.Run(name, func(t *testing.T) {
			runRuleStory(t, 4, func(s ruleStory) {
				s.insertRows("ks.a", wire.All, 0, rows)
				s.run("DROP TABLE ks.a")
				s.run("DROP TABLE ks.b")
				goBack(s, 2*undoWindow)
				s.passTime(undoWindow / 2)
				s.undrop(0, "ks.a", api.UndropOptions{})
				if got := s.ask(0, wire.Quorum, "SELECT count(*) FROM ks.a"); got != fmt.Sprint(rows) {
					s.t.Errorf("ks.a has %s rows, want %d", got, rows)
				}
				s.passTime(undoWindow / 2)
				if _, err := s.tryUndrop(0, "ks.b", api.UndropOptions{}); statusOfProblem(err) != http.StatusNotFound {
					s.t.Errorf("the undrop after the new window: %v", err)
				}
			})
		})
	}
}
