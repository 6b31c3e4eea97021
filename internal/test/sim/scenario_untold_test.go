package sim

import (
	"encoding/json"
	"fmt"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	api "github.com/dunlindb/dunlin/client"
	"github.com/dunlindb/dunlin/internal/backup/protocol"
	"github.com/dunlindb/dunlin/internal/backup/remote"
	"github.com/dunlindb/dunlin/internal/model/schema"
	"github.com/dunlindb/dunlin/ring/token"
)

const untold = "did not respond hold a quorum"

// TestRemovingATableWarnsOfAQuorumThatWasNotTold: two of five nodes are cut off. They hold two of the
// three replicas of some ranges, and go on acknowledging writes to the old tables.
func TestRemovingATableWarnsOfAQuorumThatWasNotTold(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newCQLStory(t, 5, 3, everyday)
		defer s.end()
		s.clean()
		replace := api.UndropOptions{Replace: true}
		s.run("TRUNCATE ks.a")
		admin := newAdministrator(t, s.c)
		admin.only = []int{0}
		cluster, err := admin.connect(t.Context())
		if err != nil {
			t.Fatal(err)
		}
		defer cluster.Close()
		finishRestore := s.beginRestore(cluster, "b")

		defer s.cut(4, 0, 1, 2)()
		if done := s.undrop(0, "ks.a", replace); len(done.Warnings) > 0 {
			t.Errorf("one node holds no quorum: %q", done.Warnings)
		}

		defer s.cut(3, 0, 1, 2)()
		s.warns(0, "TRUNCATE ks.a", untold) // while the two still count as alive
		time.Sleep(time.Minute)
		if done := s.undrop(0, "ks.a", replace); !strings.Contains(strings.Join(done.Warnings, ""), untold) {
			t.Errorf("the undrop warns of %q", done.Warnings)
		}
		if notes := finishRestore(); !strings.Contains(strings.Join(notes, ""), untold) {
			t.Errorf("the restore notes %q", notes)
		}
		s.warns(0, "DROP TABLE ks.a", s.c.Address(3).String())
		s.warns(0, "DROP KEYSPACE ks", untold)
	})
}

// beginRestore prepares to replace a table of ks by an empty one. finish does so, and returns the notes.
//
// A restore first reads the old table at each_quorum, so only a partition that begins after that read
// gets this far. finish therefore names the table itself, and resumes the restore from there.
func (s *cqlStory) beginRestore(cluster *remote.Cluster, table string) (finish func() []string) {
	s.t.Helper()
	old := s.node(0).View().TableNamed("ks", table)
	definition := schema.Table{Keyspace: old.Keyspace, Name: old.Name, Columns: old.Columns, NextColumn: old.NextColumn}
	request := &protocol.RestoreRequest{Backup: "b", Replace: true, Tables: []protocol.RestoreTable{{Source: old.FullName(), Definition: definition}}}
	post := func(path string, response any) {
		body, err := json.Marshal(request)
		if err == nil {
			body, err = cluster.Post(s.t.Context(), path+"?cluster="+cluster.ID().String(), "application/json", body)
		}
		if err != nil {
			s.t.Fatal(path, err)
		}
		if err := json.Unmarshal(body, response); err != nil {
			s.t.Fatal(path, err)
		}
	}
	var plan protocol.RestorePlan
	post(protocol.BeginPath, &plan)
	id := plan.Tables[0].ID
	request.Tables[0].Verified = id
	restored := schema.Restored{Label: s.node(0).View().Table(id).Offline.Label, Replaced: old.ID, Pending: true}
	return func() []string {
		s.define(0, schema.BringOnline(id, schema.Naming{Replaces: old.ID}).Then(schema.SetRestored(id, restored)))
		var result protocol.RestoreResult
		post(protocol.FinishPath, &result)
		return result.Notes
	}
}

// TestPlanCountsTheRangesThatLoseAQuorum, also when the command is repeated during the removal.
// Only an acceptance of that loss begins the removal.
func TestPlanCountsTheRangesThatLoseAQuorum(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		o := newOutage(t, 5, everyday)
		defer o.end()
		o.clean()
		first, second := o.node(3).Self(), o.node(4).Self()
		o.c.Stop(3)
		o.c.Stop(4)
		time.Sleep(time.Minute)

		r := o.node(0).View().Ring
		want := 0
		for id := range token.RangeID(token.Ranges) {
			lost := slices.DeleteFunc(slices.Clone(r.Current(0, id)), func(m uint16) bool { return r.Member(m).ID != first && r.Member(m).ID != second })
			want += len(lost) / 2
		}
		request := api.ChangeRequest{Kind: api.KindRemove, Node: first.String()}
		if plan, err := o.node(0).Topology.Plan(t.Context(), request); err != nil || len(plan.QuorumLosses) > 0 {
			t.Errorf("one node: %+v, %v", plan.QuorumLosses, err)
		}
		request.Nodes = []string{second.String()}
		o.logIn(0)
		version := o.node(0).View().Version.Number
		if _, err := o.changeLayout(0, request); err == nil || !strings.Contains(err.Error(), "accept_data_loss") {
			t.Errorf("without the acceptance: %v", err)
		}
		o.unchanged(version)
		for _, request.AcceptDataLoss = range []bool{true, false} {
			plan, err := o.node(0).Topology.Change(t.Context(), request)
			counted := slices.Equal(plan.QuorumLosses, []api.QuorumLoss{{Keyspace: schema.BuiltinKeyspace, Ranges: want}})
			if err != nil || !counted || !strings.Contains(strings.Join(plan.Warnings, ""), fmt.Sprintf("in %d of 1024 ranges", want)) {
				t.Errorf("two nodes, with a quorum of %d ranges: %+v, %q, %v", want, plan.QuorumLosses, plan.Warnings, err)
			}
		}
	})
}
