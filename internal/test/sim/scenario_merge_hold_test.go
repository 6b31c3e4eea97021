package sim

import (
	"encoding/base64"
	"math/rand/v2"
	"net/http"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	api "github.com/dunlindb/dunlin/client"
	"github.com/dunlindb/dunlin/internal/diagnose/doctor"
	"github.com/dunlindb/dunlin/internal/node"
	"github.com/dunlindb/dunlin/internal/test/sim/network"
)

// mergeFinding is the severity of the doctor's finding about an unfinished merge; empty: it has none.
func (s *cqlStory) mergeFinding() string {
	s.t.Helper()
	snapshot, err := s.node(0).Reporter.Examine(s.t.Context())
	if err != nil {
		s.t.Fatal(err)
	}
	findings := doctor.Diagnose(snapshot, doctor.Options{}).Findings
	if at := slices.IndexFunc(findings, func(f api.Finding) bool { return f.Check == "merge" }); at >= 0 {
		return findings[at].Severity
	}
	return ""
}

// TestMergeNeedsRoomAndHoldsItsTables: a merge that one disk cannot take is refused. Once a merge has
// begun, its tables outlast a full disk, the undo window and the lease, until it has finished.
func TestMergeNeedsRoomAndHoldsItsTables(t *testing.T) {
	skipIfShort(t)
	synctest.Test(t, func(t *testing.T) {
		const written, rowBytes, small = 40, 210_000, 2
		s := newCQLStory(t, 3, 3, everyday.with(func(c *node.Config) {
			c.UndoWindow = 2 * time.Minute
			withSmallReserve(c)
		}))
		defer s.end()
		s.clean()
		for i := range written {
			s.run("INSERT INTO ks.a (p, c, v) VALUES ('p%d', %d, '%s')", i/8, i, incompressible(i, rowBytes))
		}
		id := s.truncate("ks", "a")
		s.run("INSERT INTO ks.a (p, c) VALUES ('between', 1)")
		s.truncate("ks", "a")
		disk := s.c.machines[small].disk
		snapshot, err := s.node(small).Reporter.Examine(t.Context())
		if err != nil {
			t.Fatal(err)
		}
		disk.FillUpTo(snapshot.Members[0].Report.Disk.Reserve + written*rowBytes/2)
		err = s.refusesMerge("ks.a", id, "--as ks.a_old_")
		if statusOfProblem(err) != http.StatusInsufficientStorage || !strings.Contains(err.Error(), s.node(small).Self().String()) || s.mergeFinding() != "" {
			t.Errorf("a merge without room: %v", err)
		}
		s.counts("ks.a", 0)
		disk.Fill(false)

		far := &network.Profile{MinDelay: 150 * time.Millisecond} // so that the merge takes several steps
		for _, l := range append(s.c.between([]int{0, 1}, []int{2}), s.c.between([]int{2}, []int{0, 1})...) {
			s.c.net.SetProfile(l[0], l[1], far)
		}
		first, err := s.mergeStep(0, "ks.a", api.MergeOptions{ID: id})
		if err != nil || first.Next == "" || s.mergeFinding() != api.SeverityNote {
			t.Fatalf("the first step: %+v, %v", first, err)
		}
		disk.FillUpTo(shortFree)
		time.Sleep(15 * time.Second)
		_, err = s.mergeStep(0, "ks.a", api.MergeOptions{After: first.Next})
		if err == nil || !strings.Contains(err.Error(), "To finish the merge") || !strings.Contains(err.Error(), "dunlin table forget") {
			t.Errorf("a step on a full disk: %v", err)
		}
		time.Sleep(16 * time.Minute)
		s.kept("ks.a", "ks.a")
		if severity := s.mergeFinding(); severity != api.SeverityWarning {
			t.Errorf("after the lease, the doctor's finding is %q", severity)
		}

		disk.Fill(false)
		time.Sleep(5 * time.Second)
		done := s.merge("ks.a", id)
		s.counts("ks.a", written)
		if s.mergeFinding() != "" || time.Until(done.Until) > 16*time.Minute {
			t.Errorf("the merge has finished, and its table is still held until %s", done.Until)
		}
		disk.FillUpTo(shortFree)
		time.Sleep(lastingShortage)
		if s.node(0).View().Table(id) != nil {
			t.Error("the merged table has not given way to the full disk")
		}
	})
}

// incompressible is text that takes about its length on disk.
func incompressible(seed, length int) string {
	raw := make([]byte, length*3/4)
	_, _ = rand.NewChaCha8([32]byte{byte(seed)}).Read(raw)
	return base64.RawURLEncoding.EncodeToString(raw)
}
