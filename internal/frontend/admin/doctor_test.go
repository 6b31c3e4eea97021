package admin

import (
	"context"
	"errors"
	"strings"
	"testing"

	"github.com/dunlindb/dunlin/internal/diagnose/doctor"
	"github.com/dunlindb/dunlin/internal/test/kit"
)

// fakeExaminer has three members, of which the last is down.
type fakeExaminer struct {
	t     *testing.T
	err   error
	calls int
	// troubled gives the first member a full disk, and the second one damage.
	troubled bool
}

func (f *fakeExaminer) Examine(context.Context) (*doctor.Snapshot, error) {
	f.calls++
	c := kit.Cluster(f.t, kit.Members(3), 3)
	s := &doctor.Snapshot{View: c.View(), Self: kit.Node(1)}
	for _, m := range c.Layout.Members {
		member := doctor.Member{Member: m, Err: "connection refused"}
		if m.ID != kit.Node(3) {
			member.Err = ""
			member.Report = &doctor.Report{DataDir: "/data"}
			member.Report.Unreachable = append(member.Report.Unreachable, kit.Node(3))
		}
		s.Members = append(s.Members, member)
	}
	if f.troubled {
		s.Members[0].Report.Disk.Full = true
		s.Members[1].Report.Repair.Quarantined = []int{7}
	}
	return s, f.err
}

func TestStatusPointsToTheDoctor(t *testing.T) {
	s := newServer(t, &fakeNode{}, nil)
	for troubled, want := range map[bool]string{
		false: "",
		true: `node 01000000 refuses writes, because its disk is full: run "dunlin doctor"; ` +
			`node 02000000 cannot read some of its rows: run "dunlin doctor"`,
	} {
		s.env.Examiner = &fakeExaminer{t: t, troubled: troubled}
		status := Status{Members: []Member{{ID: kit.Node(1).String()}, {ID: kit.Node(2).String()}}}
		s.addReports(t.Context(), &status)
		if got := strings.Join(status.Warnings, "; "); got != want {
			t.Errorf("troubled: %t; the warnings are %q", troubled, got)
		}
	}
}

func TestDoctorRoutes(t *testing.T) {
	n := &fakeNode{}
	s := newServer(t, n, nil)
	examiner := &fakeExaminer{t: t}
	s.env.Examiner = examiner
	if do(s, "GET /v1/status", ""); examiner.calls != 0 {
		t.Error("a plain status asks all members")
	}
	for _, c := range []struct {
		request string
		status  int
		want    string
	}{
		{"GET /v1/status?members=all", 200, `{"level":"all","reads":{"failing_ranges":1024},"writes":{"failing_ranges":1024}}`},
		{"GET /v1/doctor", 200, `"dunlin node replace 03000000 --data-dir /data"`},
		{"GET /v1/doctor?backup_max_age=8d", 200, `"check":"backup"`},
		{"GET /v1/doctor?backup_max_age=-1h", 400, `"field":"backup_max_age"`},
		{"GET /v1/doctor?backup_max_age=", 400, `"field":"backup_max_age"`},
		{"GET /v1/doctor?node=self", 400, `"field":"node"`},
		{"GET /v1/doctor/safe-to-stop?node=10.0.0.3", 200, `"safe":true`},
		{"GET /v1/doctor/safe-to-stop?node=10.0.0.3&node=self", 200, `"safe":false`},
		{"GET /v1/doctor/safe-to-stop?node=10.0.0.3&nodes=self", 400, `"field":"nodes"`},
		{"GET /v1/doctor/safe-to-stop?node=10.0.0.3&node=self;", 400, `cannot be read`},
		{"GET /v1/doctor/safe-to-stop", 400, `name a node`},
	} {
		if w := do(s, c.request, ""); w.Code != c.status || !strings.Contains(w.Body.String(), c.want) {
			t.Errorf("%s: %d %s", c.request, w.Code, w.Body)
		}
	}

	root := n.users.Add("root", "admin keyspace:*")
	w := doFrom(s, "127.0.0.1", "GET /v1/doctor", "", root)
	if !strings.Contains(w.Body.String(), `"dunlin node replace 03000000 --node 10.0.0.1:7483"`) {
		t.Errorf("with credentials: %d %s", w.Code, w.Body)
	}

	examiner.err = errors.New("this node has not joined a cluster yet")
	if w := do(s, "GET /v1/doctor/safe-to-stop?node=self", ""); w.Code != 503 {
		t.Errorf("on a node that is no member: %d %s", w.Code, w.Body)
	}
}
