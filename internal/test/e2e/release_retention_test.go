//go:build linux

package e2e

import (
	"context"
	"encoding/json"
	"fmt"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/dunlindb/dunlin/client"
	"github.com/dunlindb/dunlin/internal/frontend/admin"
	"github.com/dunlindb/dunlin/internal/input/units"
)

// This file has what TestUpgradeFromRelease adds for releases from 0.6 on: windows of an hour, a size
// limit, and an archive with the events that the release has dropped.

const (
	releaseWindow = time.Hour
	releasePeriod = 60 * 24 * time.Hour
	// releaseMinimum covers all other events of the test, should the machine's disk be full.
	releaseMinimum = 30 * 24 * time.Hour

	archivedEvents = 12
)

// storedArchive is a location that the release has pruned.
type storedArchive struct {
	location string
	Oldest   time.Time // of the archived events
	Found    string    // the output of search before the prune
}

// search is a command that finds the archived events.
func (a *storedArchive) search() []string {
	return []string{
		"query", `{stream=~"archived/.*"}`, "--archive", a.location,
		"--since", a.Oldest.Add(-time.Minute).Format(time.RFC3339), "--until", a.Oldest.Add(archivedEvents * releaseWindow).Format(time.RFC3339),
	}
}

func (r *releaseCluster) releaseHasSizeLimits() bool {
	return r.level() >= release06
}

// narrowWindows returns the flags of the first node. The release's level is not known yet.
func (r *releaseCluster) narrowWindows() []string {
	if !strings.Contains(r.runRelease("serve", "--help"), "--events-window") {
		return nil
	}
	return []string{"--events-window", units.FormatDuration(releaseWindow)}
}

// storeArchive has the release back up old events, drop them, and keep them in an extract.
func (r *releaseCluster) storeArchive() {
	n, location := r.nodes[0], filepath.Join(r.root, archiveDir)
	c := connect(r.t, 23, n)
	oldest := time.Now().Add(-2 * releasePeriod)
	events := make([]client.Event, archivedEvents)
	for i := range events {
		at := oldest.Add(time.Duration(i) * releaseWindow)
		events[i] = client.Event{Stream: fmt.Sprint("archived/", i%2), ID: c.NewID(at).String(), Data: fmt.Appendf(nil, `{"n":%d}`, i)}
	}
	_, err := c.AppendBatch(r.t.Context(), events, "all")
	r.must(err)
	r.runRelease("backup", "create", location, "--data-dir", n.dir)

	r.archive = &storedArchive{location: location, Oldest: oldest}
	r.archive.Found = r.runRelease(r.archive.search()...)
	if got := strings.Count(r.archive.Found, "\n"); got != archivedEvents {
		r.t.Fatalf("the release finds %d events in its backup, want %d:\n%s", got, archivedEvents, r.archive.Found)
	}

	r.runRelease("table", "set", "dunlin.events", "--retention", units.FormatDuration(releasePeriod),
		"--max-disk", "99%", "--min-retention", units.FormatDuration(releaseMinimum), "--yes", "--data-dir", n.dir)
	await(r.t, upgradePatience, "the release to drop the old windows", func() bool {
		cutoff := r.eventsTable(n).Floor
		return cutoff != nil && cutoff.After(oldest.Add(archivedEvents*releaseWindow))
	})
	r.runRelease("backup", "create", location, "--data-dir", n.dir)
	// Each later prune applies this period by the real date, also to a frozen archive.
	r.runRelease("backup", "prune", location, "--keep", "0", "--keep-events", "36500d")
	if list := r.runRelease("backup", "list", location); !strings.Contains(list, "archived") {
		r.t.Fatalf("the release's prune has written no extract:\n%s", list)
	}
	if r.releaseHasPauses() { // the release that has added erasure from archives
		r.runRelease("event", "erase", "--archive", location, `{stream=~"archived/.+"} | json | n="8"`, "--yes")
		r.expectErased(`{"n":8}`)
	}
}

// expectErased takes one event out of what a search of the archive must find.
func (r *releaseCluster) expectErased(data string) {
	lines := slices.Collect(strings.Lines(r.archive.Found))
	i := slices.IndexFunc(lines, func(line string) bool { return strings.Contains(line, data) })
	if i < 0 {
		r.t.Fatalf("the archive had no event with %s", data)
	}
	r.archive.Found = strings.Join(slices.Delete(lines, i, i+1), "")
}

func (r *releaseCluster) eventsTable(n *node) admin.Table {
	tables := r.status(n).Tables
	if i := slices.IndexFunc(tables, func(t admin.Table) bool { return t.Name == "dunlin.events" }); i >= 0 {
		return tables[i]
	}
	return admin.Table{}
}

// checkSizeLimit reads the release's settings through one node, which must also get the disks of all members.
func (r *releaseCluster) checkSizeLimit(where string, n *node) {
	if !r.releaseHasSizeLimits() {
		return
	}
	table := r.eventsTable(n)
	if table.WindowSeconds != int64(releaseWindow.Seconds()) || table.RetentionSeconds != int64(releasePeriod.Seconds()) {
		r.t.Errorf("%s: the windows have %d s, and the retention period %d s", where, table.WindowSeconds, table.RetentionSeconds)
	}
	limit := table.SizeLimit
	if limit == nil || limit.MaxDiskPercent != 99 || limit.MinRetentionSeconds != int64(releaseMinimum.Seconds()) || limit.Suspended {
		r.t.Errorf("%s: the size limit is %+v", where, limit)
	}
	var plan client.TablePlan
	preview := func(a *client.Admin, ctx context.Context) (json.RawMessage, error) {
		plan, err := a.PlanTable(ctx, "dunlin.events", client.TableSettings{MinRetention: units.FormatDuration(releaseMinimum)})
		if err != nil {
			return nil, err
		}
		return json.Marshal(plan)
	}
	await(r.t, upgradePatience, where+": a preview of the size limit with all disks", func() bool {
		return r.askAdmin(n, preview, &plan) && plan.SizeLimit != nil && len(plan.SizeLimit.Disks) == len(r.nodes)
	})
	if len(plan.SizeLimit.Windows) > 0 {
		r.t.Errorf("%s: the size limit would drop %+v", where, plan.SizeLimit.Windows)
	}
}

// checkExtract searches the release's extract with this version. Then this version adds a backup and
// prunes, after which both versions must still find the events.
func (r *releaseCluster) checkExtract(n *node) {
	if r.archive == nil {
		return
	}
	search := func(when, program string) {
		out, err := exec.Command(program, r.archive.search()...).Output()
		if err != nil || string(out) != r.archive.Found {
			r.t.Errorf("%s, %s finds in the archive:\n%s%v\nwant:\n%s", when, program, out, err, r.archive.Found)
		}
	}
	search("after the release's prune", binary)
	succeed(r.t, "backup", "create", r.archive.location, "--data-dir", n.dir)
	succeed(r.t, "backup", "prune", r.archive.location, "--keep", "0")
	succeed(r.t, "backup", "verify", "--read", r.archive.location)
	search("after this version's prune", binary)
	search("after this version's prune", r.release)

	// The release must also read and prune the replacements that an erasure writes.
	succeed(r.t, "event", "erase", "--archive", r.archive.location, `{stream=~"archived/.+"} | json | n="3"`, "--yes")
	succeed(r.t, "event", "erase", "--archive", r.archive.location, `{stream="kept/1"} | json | n="1"`, "--yes")
	r.expectErased(`{"n":3}`)
	r.runRelease("backup", "prune", r.archive.location, "--keep", "0")
	r.runRelease("backup", "create", r.archive.location, "--data-dir", n.dir)
	r.runRelease("backup", "verify", "--read", r.archive.location)
	search("after an erasure and the release's prune", binary)
	search("after an erasure and the release's prune", r.release)
}
