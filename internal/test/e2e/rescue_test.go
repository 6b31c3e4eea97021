//go:build linux

package e2e

import (
	"maps"
	"path/filepath"
	"slices"
	"strings"
	"testing"
)

// TestSafeguardsOfARescue: a directory with a damaged block and a damaged log is backed up only with --rescue.
// The backup has the readable events and warns of its gaps, and the directory stays as it was.
func TestSafeguardsOfARescue(t *testing.T) {
	if testing.Short() {
		t.Skip("long: make test-all runs it")
	}
	parallel(t)
	const loaded = 600
	n := startCluster(t, 1)[0]
	o := operator{n}
	locationUser{t: t, node: n}.load(loaded)
	n.stopCleanly()
	n.start()
	n.awaitReady()
	await(t, readyDeadline, "the start to seal the events", func() bool { return metric(n, "dunlin_storage_unsealed_bytes") == 0 })
	n.runCQL(insertEvent("before-the-damage", "t") + insertEvent("in-the-damage", "t"))
	// A clean stop would take the events out of the live log. After a crash, later records must prove the damage.
	n.runCQL(insertEvent("later-1", "t") + insertEvent("later-2", "t") + insertEvent("later-3", "t"))
	n.kill()
	damage(t, n)
	log := n.damageLogRecords("in-the-damage", "")
	before := filesIn(t, n.dir)

	location := filepath.Join(t.TempDir(), "backups")
	create := []string{"backup", "create", location, "--from-data-dir", n.dir}
	if out := o.expect(1, "--rescue", create...); !strings.Contains(out, filepath.Base(log)) {
		t.Errorf("the refusal does not name %s:\n%s", log, out)
	}
	out := o.expect(0, "only the readable blocks", slices.Concat(create, []string{"--rescue"})...)
	if !strings.Contains(out, "was read up to the damage") {
		t.Errorf("the rescue does not warn of the log:\n%s", out)
	}
	if !strings.Contains(out, acceptLog+" "+log) {
		t.Errorf("the rescue does not name the flag that keeps the later events:\n%s", out)
	}
	o.expect(0, "rescue", "backup", "list", location)

	out = o.expect(0, "before-the-damage", "backup", "export", location, "--table", "dunlin.events")
	if saved := strings.Count(out, `"s/`); saved < loaded*3/4 || saved == loaded || strings.Contains(out, "in-the-damage") {
		t.Errorf("the backup has %d of %d loaded events, or the event of the damaged record", saved, loaded)
	}
	if !maps.Equal(before, filesIn(t, n.dir)) {
		t.Error("the rescue has changed the data directory")
	}
}
