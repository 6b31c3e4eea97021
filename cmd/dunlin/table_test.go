package main

import (
	"bytes"
	"context"
	"errors"
	"io"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/dunlindb/dunlin/client"
	"github.com/dunlindb/dunlin/cmd/dunlin/internal/consent"
	"github.com/dunlindb/dunlin/internal/frontend/admin"
	"github.com/dunlindb/dunlin/internal/model/schema"
	"github.com/dunlindb/dunlin/internal/test/kit"
)

// retained is a cluster whose table keeps 90 days.
type retained struct {
	*fakeCluster
	changes int
	members int
}

func (r *retained) Status() (admin.Status, error) {
	return admin.Status{Cluster: "prod", ClusterID: "7", Members: make([]admin.Member, r.members)}, nil
}

func (r *retained) SetTable(context.Context, string, schema.Settings) error {
	r.changes++
	return nil
}

func (r *retained) PlanTable(_ context.Context, table string, change schema.Settings) (client.TablePlan, error) {
	const kept = 90 * 24 * time.Hour
	plan := client.TablePlan{Table: table}
	if d := change.Retention; d != nil && *d > 0 && *d < kept {
		end := time.Date(2026, 3, 5, 0, 0, 0, 0, time.UTC)
		plan.Deletes = &client.RetentionLoss{
			PreviousSeconds: int64(kept.Seconds()), RetentionSeconds: int64(d.Seconds()), Before: end, Bytes: 3 << 20, MembersMissing: 1,
			Windows: []client.LostWindow{{Start: end.AddDate(0, 0, -7), End: end, Bytes: 3 << 20}},
		}
		plan.Deletes.GroupsUnread = true
	}
	if percent := change.MaxDiskPercent; percent != nil && *percent > 0 {
		plan.SizeLimit = &client.SizeLimitPlan{
			SizeLimit:     client.SizeLimit{MaxDiskPercent: *percent, MinRetentionSeconds: int64(change.MinRetention.Seconds())},
			WindowSeconds: 7 * 86400,
			Disks:         []client.LimitedDisk{{Node: "0f125b0b", TotalBytes: 2 << 30, UsedBytes: 1 << 30, ReserveBytes: 256 << 20}},
		}
	}
	return plan, nil
}

const shownLoss = `k.t: a retention of 30d instead of 90d permanently deletes all rows from before 2026-03-05 00:00:00Z.
That is 1 window, about 3.0 MiB on all replicas together:

FROM                  UNTIL                 SIZE
2026-02-26 00:00:00Z  2026-03-05 00:00:00Z  3.0 MiB

It may be more: 1 member is not counted (down, or running an older release).
The consumer groups could not be read, and may lose events: see "dunlin group list".
`

const shownDelay = `This cluster has one node, whose clock no other confirms. So the node drops each window a day
later than the period says, and none until it has run for a day in total.
`

const shownLimit = `k.t: when disks are over 80% full, the oldest windows are permanently deleted, but never rows of the last 3d.
Only whole windows of 7d go, so the disks must hold up to 10d of rows. If those rows fill a disk, its node refuses writes.

MEMBER    DISK     USED
0f125b0b  2.0 GiB  50.0%

WARNING: a node may refuse writes before it reaches this limit. Its disk reserve and its logs leave room for about 75%.
The limit deletes nothing now.
`

// keyboard is a command's standard input.
type keyboard struct {
	io.Reader
	terminal bool
}

func (k keyboard) IsTerminal() bool { return k.terminal }

func TestShorterRetention(t *testing.T) {
	const (
		changed  = "k.t: changed\n"
		target   = "Cluster: \"prod\" (id 7) at URL\n"
		question = target + "\nSet this retention? [y/N] "
		dry      = "Nothing was changed (--dry-run).\n"
	)
	for _, c := range []struct {
		flags, typed string
		script, old  bool // there is no terminal; the node cannot plan
		out, loud    string
		changes      int
		fails        bool
		single       bool // the cluster has one node
	}{
		{flags: "--retention 30d", typed: "y\n", out: changed, loud: shownLoss + question, changes: 1},
		{flags: "--retention 30d", typed: "\n", loud: shownLoss + question, fails: true},
		{flags: "--retention 30d", typed: "", loud: shownLoss + question, fails: true},
		{flags: "--retention 30d --yes", out: changed, loud: shownLoss + target, changes: 1},
		{flags: "--retention 30d", script: true, out: changed, loud: shownLoss + target, changes: 1},
		{flags: "--retention 30d --dry-run --yes", out: shownLoss + dry, loud: target},
		{flags: "--retention 30d --dry-run", single: true, out: shownLoss + shownDelay + dry, loud: target},
		{flags: "--retention 30d --yes", single: true, out: changed, loud: shownLoss + shownDelay + target, changes: 1},
		{flags: "--retention 30d", single: true, typed: "\n", loud: shownLoss + shownDelay + question, fails: true},
		{flags: "--retention 100d --dry-run", out: "k.t: this change deletes nothing.\n" + dry, loud: target},
		{flags: "--retention 100d", out: changed, changes: 1},
		{flags: "--retention unlimited", out: changed, changes: 1},
		{flags: "--max-disk 80% --min-retention 3d", typed: "\n", loud: shownLimit + question, fails: true},
		{flags: "--max-disk 80% --min-retention 3d --yes", out: changed, loud: shownLimit + target, changes: 1},
		{flags: "--retention 30d --max-disk 80% --min-retention 3d --dry-run", out: shownLoss + shownLimit + dry, loud: target},
		{flags: "--max-disk off", out: changed, changes: 1},
		{flags: "--max-disk OFF", out: changed, changes: 1},
		{flags: "--max-disk 0.8% --min-retention 3d", fails: true},
		{flags: "--max-disk 80 --min-retention 3d", fails: true},
		{flags: "--max-disk 80% --min-retention 120m", fails: true},
		{flags: "--max-disk 80% --min-retention=", fails: true},
		{flags: "--retention 30d --dry-run", old: true, fails: true},
		{flags: "--retention 30d", old: true, typed: "yes\n", fails: true},
	} {
		cluster := &retained{fakeCluster: newFakeCluster(), members: 3}
		if c.single {
			cluster.members = 1
		}
		server, err := admin.New(admin.Env{
			Node: cluster, Topology: cluster, Tables: cluster, Access: struct{ admin.Protecting }{}, Logins: kit.NewUsers(t).Logins, Key: "key", Gatherer: prometheus.NewRegistry(),
		})
		if err != nil {
			t.Fatal(err)
		}
		port := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			if c.old && strings.HasSuffix(r.URL.Path, "/plan") {
				http.NotFound(w, r)
			} else {
				server.ServeHTTP(w, r)
			}
		}))
		t.Setenv("DUNLIN_DATA_DIR", runsIn(t, t.TempDir(), port.URL, "key"))
		var out, loud bytes.Buffer
		cmd := newRootCommand()
		cmd.SetIn(keyboard{strings.NewReader(c.typed), !c.script})
		cmd.SetOut(&out)
		cmd.SetErr(&loud)
		cmd.SetArgs(append(strings.Fields("table set "+c.flags), "k.t", "--admin", port.URL))
		if err = cmd.ExecuteContext(t.Context()); errors.Is(err, consent.ErrDryRun) {
			err = nil
		}
		port.Close()
		if (err != nil) != c.fails || out.String() != c.out || strings.ReplaceAll(loud.String(), port.URL, "URL") != c.loud || cluster.changes != c.changes {
			t.Errorf("%s, typed %q: error %v, %d changes, output:\n%s\nand on standard error:\n%s", c.flags, c.typed, err, cluster.changes, &out, &loud)
		}
	}
}
