//go:build linux

package e2e

import (
	"bytes"
	"context"
	"crypto/rand"
	endian "encoding/binary"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/dunlindb/dunlin/client"
	"github.com/dunlindb/dunlin/internal/backup/restore"
)

func skipRestoreIfShort(t *testing.T) {
	if testing.Short() {
		t.Skip("takes several seconds")
	}
}

// tailUntilNow returns the ids of the events after a cursor, and the next cursor.
func tailUntilNow(t *testing.T, n *node, after string) (ids []string, next string) {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	defer cancel()
	now := time.Now()
	for item, err := range connect(t, 1, n).Tail(ctx, client.TailOptions{After: after}) {
		if err != nil {
			t.Fatal(err)
		}
		if item.Mark == nil {
			ids = append(ids, item.ID)
			continue
		}
		if complete, err := time.Parse(time.RFC3339, item.Mark.Complete); err == nil && complete.After(now) {
			slices.Sort(ids)
			return ids, item.Mark.After
		}
	}
	t.Fatal("the tail has ended")
	return nil, ""
}

func TestRestoreIntoAnotherCluster(t *testing.T) {
	skipRestoreIfShort(t)
	parallel(t)
	source := startCluster(t, 1)[0]
	source.fillShop()
	source.loadEvents(2000)
	_, cursor := tailUntilNow(t, source, "start")
	source.loadEvents(100)
	all, _ := tailUntilNow(t, source, "start")
	secret := addUser(t, source, "ada", "--read", "table:shop.orders", "--read", "harbour/*")
	addUser(t, source, "bob", "--read", "keyspace:*")
	source.runCQL(`INSERT INTO shop.readings (sensor, at, value) VALUES ('brief', toTimestamp(now()), 1) USING TTL 15`) // it outlasts the backup
	location := source.backUp()
	await(t, readyDeadline, "a row to expire", func() bool { return len(source.selectAll(`SELECT value FROM shop.readings`)) == 1 })

	nodes := startCluster(t, 3)
	target := nodes[1]
	bobsSecret := addUser(t, target, "bob", "--read", "other")
	if plan := target.restore(location, "--dry-run"); len(plan.Tables) != 4 || len(plan.NewKeyspaces) != 2 {
		t.Errorf("the plan: %+v", plan)
	}
	if names := target.selectAll(`SELECT keyspace_name FROM system_schema.keyspaces`); slices.Contains(names, "shop") {
		t.Fatal("a dry run has created a keyspace")
	}
	target.restoreFails("--replication 3", location, "--replication", "elsewhere=1")
	target.restoreFails("--replication 3", location, "--replication", "7")

	report := target.restore(location, "--users", "--replication", "3")
	requireSameLines(t, "the restored cluster", nodes[2].dump(), source.dump())
	for _, table := range report.Tables {
		if want := map[string]int64{"shop.readings": 1}[table.Name]; table.Expired != want {
			t.Errorf("%s: %d rows have expired, want %d", table.Name, table.Expired, want)
		}
	}
	if !hasNote(report, "shop.readings keeps its retention of 30d") || !hasNote(report, "dunlin auth on") {
		t.Errorf("the notes: %q", report.Notes)
	}
	if offline := target.offlineTables(); strings.Contains(offline, "dunlin") || strings.Contains(offline, "shop") {
		t.Errorf("tables are left offline: %s", offline)
	}
	ttl := target.selectAll(`SELECT JSON ttl(ship.zip) FROM shop.orders WHERE region = 'eu' AND customer = 1 AND n = 1`)
	if !strings.Contains(ttl[0], ": 863") {
		t.Errorf("the TTL is %s", ttl)
	}
	c := connect(t, 1, target)
	for key, want := range shopValues {
		if got, err := c.Get(t.Context(), "b", key, ""); err != nil || got.ContentType != want.ContentType || !bytes.Equal(got.Data, want.Data) {
			t.Errorf("the value of %s: %+v, %v", key, got, err)
		}
	}
	list := func(n *node) []string { return sortedLines(outputOf(t, "", "event", "export", "--node", n.host)) }
	requireSameLines(t, "the streams", list(target), list(source))
	resumed, _ := tailUntilNow(t, target, cursor)
	requireSameLines(t, "the tail from a cursor of the old cluster, which goes back to its first position", resumed, all)

	// Running it again leaves later writes alone.
	target.runCQL(`INSERT INTO shop.orders (region, customer, n) VALUES ('new', 1, 1)`)
	before := target.dump()
	for _, table := range target.restore(location, "--users").Tables {
		if table.Action != restore.ActionKeep {
			t.Errorf("a finished restore does %q to %s", table.Action, table.Name)
		}
	}
	requireSameLines(t, "after a second restore", target.dump(), before)

	protect(t, nodes)
	for _, c := range []struct {
		user, password, stream string
		allowed                bool
	}{{"ada", secret, "harbour/a", true}, {"ada", secret, "other", false}, {"bob", bobsSecret, "other", true}, {"bob", bobsSecret, "harbour/a", false}} {
		target.login = client.Login{User: c.user, Password: c.password}
		_, err := connect(t, 1, target).Page(t.Context(), c.stream, client.ReadOptions{}, 1, "")
		if c.allowed && err != nil || !c.allowed && httpStatus(err) != 403 {
			t.Errorf("%s reads %s: %v", c.user, c.stream, err)
		}
	}
}

func TestRestoreOverwritesOnlyWithReplace(t *testing.T) {
	parallel(t)
	n := startCluster(t, 1)[0]
	n.fillShop()
	location := n.backUp()
	orders := func(table string) []string { return n.selectAll(`SELECT JSON * FROM ` + table) }
	backedUp := orders("shop.orders")
	n.runCQL(`DELETE FROM shop.orders WHERE region = 'eu' AND customer = 1`)
	damaged := orders("shop.orders")

	n.restoreFails("there are rows in shop.orders", location, "--table", "shop.orders")
	n.restore(location, "--table", "shop.orders", "--as", "fresh.orders")
	requireSameLines(t, "a copy in a new keyspace", orders("fresh.orders"), backedUp)
	n.restore(location, "--table", "dunlin.kv", "--as", "shop.kv")
	requireSameLines(t, "a copy of dunlin.kv", orders("shop.kv"), orders("dunlin.kv"))
	requireSameLines(t, "the original", orders("shop.orders"), damaged)

	n.runCQL(`CREATE TABLE shop.other (k int PRIMARY KEY)
CREATE KEYSPACE clash WITH replication = {'class': 'SimpleStrategy', 'replication_factor': 1}
CREATE TYPE clash.address (street int)`)
	n.restoreFails("the definition of shop.other differs", location, "--table", "shop.orders", "--as", "shop.other")
	n.restoreFails("defines that type with other fields", location, "--table", "shop.orders", "--as", "clash.orders", "--replace")
	n.restoreFails("built in", location, "--table", "shop.orders", "--as", "dunlin.kv", "--replace")

	replace := func(want restore.Action) {
		t.Helper()
		if table := n.restore(location, "--table", "shop.orders", "--replace").Tables[0]; table.Action != want {
			t.Fatalf("want %q: %+v", want, table)
		}
		requireSameLines(t, "the replaced table", orders("shop.orders"), backedUp)
	}
	replace(restore.ActionRestore)
	replace(restore.ActionKeep)
	outputOf(t, "", "table", "undrop", "shop.orders", "--as", "shop.orders_old", "--data-dir", n.dir)
	requireSameLines(t, "the table that was replaced", orders("shop.orders_old"), damaged)
	n.runCQL(`UPDATE shop.orders SET "Note" = 'changed' WHERE region = 'eu' AND customer = 1 AND n = 2`)
	replace(restore.ActionRestore)

	n.runCQL(`TRUNCATE shop.orders`)
	n.restore(location, "--table", "shop.orders")
	requireSameLines(t, "after TRUNCATE", orders("shop.orders"), backedUp)
}

func TestRestoreWithoutAnUndoWindow(t *testing.T) {
	skipRestoreIfShort(t)
	parallel(t)
	n := newCluster(t, 1)[0]
	n.env = []string{"DUNLIN_TABLES_UNDO_WINDOW=0"}
	n.start()
	n.awaitReady()
	n.runCQL(shopSchema + `INSERT INTO shop.readings (sensor, at, value) VALUES ('lasting', toTimestamp(now()), 1)
INSERT INTO shop.readings (sensor, at, value) VALUES ('brief', toTimestamp(now()), 1) USING TTL 3`)
	location := n.backUp()
	await(t, 10*time.Second, "a row to expire", func() bool { return len(n.selectAll(`SELECT value FROM shop.readings`)) == 1 })
	n.runCQL(`INSERT INTO shop.readings (sensor, at, value) VALUES ('later', toTimestamp(now()), 1)`)
	n.restoreFails("add --yes", location, "--table", "shop.readings", "--replace")
	requireSameLines(t, "after the refusal", n.selectAll(`SELECT sensor FROM shop.readings WHERE sensor = 'later'`), []string{"later"})
	table := n.restore(location, "--table", "shop.readings", "--replace", "--yes").Tables[0]
	if table.Rows != 1 || !table.Replaces || !table.UndoUntil.IsZero() {
		t.Errorf("%+v", table)
	}
}

func TestRestoreOfADamagedBackupChangesNothing(t *testing.T) {
	skipRestoreIfShort(t)
	parallel(t)
	source := startCluster(t, 1)[0]
	source.fillShop()
	source.loadEvents(5000)
	location := source.backUp()
	target := startCluster(t, 1)[0]
	outputOf(t, `{"stream":"mine","data":1}`, "event", "load", "-f", "-", "--node", target.host)
	state := func() []string {
		return slices.Concat(
			target.selectAll(`SELECT keyspace_name FROM system_schema.keyspaces`), target.selectAll(`SELECT JSON * FROM system_schema.types`),
			target.selectAll(`SELECT JSON * FROM dunlin.events`), []string{target.offlineTables()})
	}
	before := state()

	for _, pattern := range []string{"manifest.json", "index/*", "packs/*"} {
		files, _ := filepath.Glob(filepath.Join(location, "*", pattern))
		file := files[len(files)-1]
		intact := []byte(contents(file))
		flipped := bytes.Clone(intact)
		flipped[len(flipped)-20] ^= 1 // in the last table
		for _, damaged := range [][]byte{flipped, intact[:len(intact)-1], intact} {
			if err := os.WriteFile(file, damaged, 0o600); err != nil {
				t.Fatal(err)
			}
			if !bytes.Equal(damaged, intact) {
				target.restoreFails("is damaged", location, "--replace")
				requireSameLines(t, pattern, state(), before)
			}
		}
	}
	target.restore(location, "--replace")
	requireSameLines(t, "the intact backup", target.dump(), source.dump())
}

func TestRestoreOfTheLargestRows(t *testing.T) {
	skipRestoreIfShort(t)
	// The test is serial, because statements on such rows time out on a busy machine.
	source := newCluster(t, 1)[0]
	source.env = []string{"DUNLIN_LIMITS_CQL_ROW_BYTES=32MiB", "DUNLIN_LIMITS_VALUE_BYTES=8MiB"}
	source.start()
	source.awaitReady()
	source.runCQL(`CREATE KEYSPACE big WITH replication = {'class': 'SimpleStrategy', 'replication_factor': 1}
CREATE TABLE big.t (k int PRIMARY KEY, v blob, m map<int, blob>)`)
	for k := range 3 {
		source.selectAll(fmt.Sprintf(`INSERT INTO big.t (k, v) VALUES (%d, ?)`, k), noise(32<<20))
	}
	for i := range 30 { // a row that has grown through many writes
		source.selectAll(`UPDATE big.t SET m[?] = ? WHERE k = 9`, endian.BigEndian.AppendUint32(nil, uint32(i)), noise(1<<20))
	}
	value := client.Value{Data: noise(8 << 20), ContentType: "a/b"}
	if err := connect(t, 1, source).Put(t.Context(), "b", "k", value, 0, ""); err != nil {
		t.Fatal(err)
	}
	location := source.backUp()

	target := startCluster(t, 3)[0] // with the default limits
	cmd := exec.Command(binary, "restore", location, "--data-dir", target.dir, "--replication", "3")
	peak := peakMemory(t, cmd)
	t.Logf("the command has taken %d MiB", peak>>20)
	if peak > 256<<20 {
		t.Error("that is over its limit")
	}
	for _, k := range []int{0, 1, 2, 9} {
		read := fmt.Sprint(`SELECT v, m FROM big.t WHERE k = `, k)
		requireSameLines(t, read, target.selectAll(read), source.selectAll(read))
	}
	if got, err := connect(t, 1, target).Get(t.Context(), "b", "k", ""); err != nil || !bytes.Equal(got.Data, value.Data) {
		t.Errorf("a value beyond this cluster's limit: %d bytes, %v", len(got.Data), err)
	}
}

func noise(size int) []byte {
	data := make([]byte, size)
	_, _ = rand.Read(data) // it never fails
	return data
}

// peakMemory runs a command that must succeed, and returns about the most memory that it had.
// Its resource usage would tell that of this process, from before the exec.
func peakMemory(t *testing.T, cmd *exec.Cmd) (peak int64) {
	t.Helper()
	var out buffer
	cmd.Stdout, cmd.Stderr = &out, &out
	if err := cmd.Start(); err != nil {
		t.Fatal(err)
	}
	ended := make(chan error, 1)
	go func() { ended <- cmd.Wait() }()
	for {
		select {
		case err := <-ended:
			if err != nil || peak == 0 {
				t.Fatalf("%q: %v, %d bytes of memory\n%s", cmd.Args, err, peak, &out)
			}
			return peak
		case <-time.After(10 * time.Millisecond):
		}
		var kibibytes int64
		_, status, _ := strings.Cut(contents(fmt.Sprintf("/proc/%d/status", cmd.Process.Pid)), "VmHWM:")
		_, _ = fmt.Sscan(status, &kibibytes) // the process may have ended
		peak = max(peak, kibibytes<<10)
	}
}

func TestExportRoundTrip(t *testing.T) {
	skipRestoreIfShort(t)
	parallel(t)
	source := startCluster(t, 1)[0]
	source.fillShop()
	source.loadEvents(12_000)
	location := source.backUp()
	export := func(args ...string) string {
		return outputOf(t, "", append([]string{"backup", "export", location}, args...)...)
	}
	live := func(n *node, args ...string) string {
		return outputOf(t, "", append([]string{"event", "export", "--node", n.host}, args...)...)
	}

	for _, table := range []string{"shop.orders", "shop.readings"} {
		selected := strings.Join(source.selectAll(`SELECT JSON * FROM `+table), "\n") + "\n"
		requireSameLines(t, table, sortedLines(export("--table", table)), sortedLines(selected))
	}
	requireSameLines(t, "dunlin.kv", sortedLines(export("--table", "dunlin.kv")), []string{
		`{"bucket": "b", "key": "logo", "value": "0x8900ff0a", "content_type": "image/png"}` + "\n",
		`{"bucket": "b", "key": "none", "value": "0x", "content_type": "text/plain; charset=\"utf-8\""}` + "\n",
	})
	harbour := export("--prefix", "harbour/")
	if lines := strings.Count(harbour, "\n"); lines != 9000 {
		t.Errorf("%d events have the prefix", lines)
	}
	requireSameLines(t, "a prefix", sortedLines(live(source, "harbour/*")), sortedLines(harbour))

	target := startCluster(t, 1)[0]
	outputOf(t, live(source, "harbour/*"), "event", "load", "-f", "-", "--node", target.host)
	outputOf(t, export("--table", "dunlin.events"), "event", "load", "-f", "-", "--node", target.host)
	const events = `SELECT JSON * FROM dunlin.events`
	requireSameLines(t, "the loaded events", target.selectAll(events), source.selectAll(events))
}
