package sim

import (
	"slices"
	"testing"
	"testing/synctest"
	"time"

	dunlin "github.com/dunlindb/dunlin/client"
	"github.com/dunlindb/dunlin/internal/diagnose/doctor"
)

func (o *outage) examine(machine int) *doctor.Snapshot {
	o.t.Helper()
	s, err := o.node(machine).Reporter.Examine(o.t.Context())
	if err != nil {
		o.t.Fatal(err)
	}
	return s
}

// expectFindings fails unless a node's diagnosis has exactly these checks, notes aside.
func (o *outage) expectFindings(machine int, want ...string) {
	o.t.Helper()
	d := doctor.Diagnose(o.examine(machine), doctor.Options{})
	var got []string
	for _, f := range d.Findings {
		if f.Severity != dunlin.SeverityNote {
			got = append(got, f.Check)
		}
	}
	if !slices.Equal(got, want) {
		o.t.Errorf("node %d finds %q, want %q: %+v", machine, got, want, d.Findings)
	}
}

func (o *outage) safeToStop(asked, machine int) dunlin.StopVerdict {
	o.t.Helper()
	v, err := doctor.SafeToStop(o.examine(asked), dunlin.StopRequest{Nodes: []string{o.node(machine).Self().String()}})
	if err != nil {
		o.t.Fatal(err)
	}
	return v
}

func TestDoctorFindsFaults(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		o := newOutageOf(t, 3, everyday)
		defer o.end()
		o.begin()
		o.awaitFormed(time.Minute)
		o.write()
		o.expectFindings(0)

		// Each node has its own view of a cut link, and all come to the same finding.
		mend := o.sever(2, 0)
		time.Sleep(30 * time.Second)
		for asked := range 3 {
			o.expectFindings(asked, "node-unreachable")
			if v := o.safeToStop(asked, 1); v.Safe {
				t.Errorf("node %d would stop the only node that reaches both others", asked)
			}
		}
		mend()
		time.Sleep(30 * time.Second)
		o.expectFindings(0)

		o.jump(1, time.Hour)
		time.Sleep(5 * time.Second)
		o.expectFindings(0, "clock-skew")
		o.expectFindings(1, "clock-skew")
		o.jump(1, -time.Hour)
		time.Sleep(5 * time.Second)

		o.c.Kill(2, true, 0)
		time.Sleep(20 * time.Second)
		o.expectFindings(0, "node-down")
		o.c.Kill(1, true, 0)
		time.Sleep(20 * time.Second)
		o.expectFindings(0, "no-quorum", "no-majority", "node-down", "node-down", "not-ready")
	})
}

// TestRollingRestartByDoctor stops each node as soon as the doctor allows it, without waiting for
// the one before. Writes at quorum must succeed throughout.
func TestRollingRestartByDoctor(t *testing.T) {
	nodes := 5
	if testing.Short() {
		nodes = 3
	}
	synctest.Test(t, func(t *testing.T) {
		o := newOutageOf(t, nodes, everyday)
		defer o.end()
		o.begin()
		o.awaitFormed(time.Minute)
		refusals := 0
		for machine := 1; machine < nodes; machine++ {
			for began := time.Now(); !o.safeToStop(0, machine).Safe; time.Sleep(10 * time.Millisecond) {
				refusals++
				if time.Since(began) > time.Minute {
					t.Fatalf("node %d cannot be stopped: %q", machine, o.safeToStop(0, machine).Reasons)
				}
			}
			o.c.Kill(machine, true, 0)
			o.write()
			o.c.Start(machine)
		}
		if refusals == 0 {
			t.Error("the doctor never asked to wait for a node that was starting")
		}
	})
}

func TestLastBackupOutlivesNodes(t *testing.T) {
	const metric = "dunlin_backup_last_success_seconds"
	synctest.Test(t, func(t *testing.T) {
		o := newOutageOf(t, 3, everyday)
		defer o.end()
		o.begin()
		o.awaitFormed(time.Minute)
		if got := o.metric(0, metric); got != 0 {
			t.Errorf("before any backup: %v", got)
		}

		o.c.Kill(2, true, 0) // it misses the report
		report := dunlin.BackupReport{ID: "first", Destination: "/backups"}
		if err := o.node(0).Backups.RecordBackup(t.Context(), report); err != nil {
			t.Fatal(err)
		}
		want := float64(o.node(0).Backups.LastBackup().Finished.Unix())
		if age := time.Since(o.node(0).Backups.LastBackup().Finished); age.Abs() > 5*time.Second {
			t.Errorf("the backup is recorded as %s old", age)
		}
		time.Sleep(10 * time.Second)
		if err := o.node(1).Backups.RecordBackup(t.Context(), report); err != nil { // a repeat is no new backup
			t.Fatal(err)
		}

		o.c.Kill(0, true, 0) // for good
		o.c.Kill(1, true, 0)
		o.c.Start(1)
		o.c.Start(2)
		time.Sleep(30 * time.Second)
		for _, machine := range []int{1, 2} {
			if got := o.metric(machine, metric); got != want {
				t.Errorf("node %d has %v, want %v", machine, got, want)
			}
		}
	})
}
