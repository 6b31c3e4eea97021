//go:build linux

package e2e

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/dunlindb/dunlin/client"
	"github.com/dunlindb/dunlin/internal/backup/restore"
	"github.com/dunlindb/dunlin/internal/frontend/cql/driver"
	"github.com/dunlindb/dunlin/internal/frontend/cql/wire"
)

// selectAll runs a statement at quorum, and returns the values of its rows.
//
// It repeats a read that has timed out. The first read after a node's restart repairs megabytes, which
// can exceed timeouts.cql on a machine that other tests share. What it has repaired stays repaired.
func (n *node) selectAll(statement string, values ...[]byte) []string {
	n.t.Helper()
	const attempts = 3
	request := driver.Query(statement, values...)
	request.Consistency = wire.Quorum
	request.PageSize = 5000
	for attempt := 1; ; attempt++ {
		all, err := n.allPages(n.t.Context(), client.Login{}, request)
		if err == nil {
			return all
		}
		refusal, isRefusal := errors.AsType[*wire.Error](err)
		if !isRefusal || refusal.Code != wire.CodeReadTimeout || attempt == attempts {
			n.t.Fatalf("%.200s: %v", statement, err)
		}
		n.t.Logf("%.200s is repeated after: %v", statement, err)
	}
}

// allPages sends a request on a new connection, and returns all values of its result as text.
func (n *node) allPages(ctx context.Context, login client.Login, request *wire.Request) (values []string, err error) {
	conn, err := new(net.Dialer).DialContext(ctx, "tcp", n.host+":9042")
	if err != nil {
		return nil, err
	}
	c, err := driver.Connect(ctx, conn, driver.Options{User: login.User, Password: login.Password})
	if err != nil {
		return nil, err
	}
	defer c.Close()
	for page, err := range c.Pages(ctx, request) {
		if err != nil {
			return nil, err
		}
		if rows, ok := page.Result.(*wire.Rows); ok {
			for _, value := range rows.Values {
				values = append(values, string(value))
			}
		}
	}
	return values, nil
}

// runCQL runs statements, one on each line.
func (n *node) runCQL(lines string) {
	n.t.Helper()
	for statement := range strings.Lines(strings.TrimSpace(lines)) {
		n.selectAll(statement)
	}
}

// outputOf runs a command that must succeed, and returns its standard output.
func outputOf(t *testing.T, stdin string, args ...string) string {
	t.Helper()
	cmd := exec.Command(binary, args...)
	cmd.Stdin = strings.NewReader(stdin)
	var loud bytes.Buffer
	cmd.Stderr = &loud
	out, err := cmd.Output()
	if err != nil {
		t.Fatalf("%q: %v\n%s", args, err, &loud)
	}
	return string(out)
}

func sortedLines(text string) []string { return slices.Sorted(strings.Lines(text)) }

func requireSameLines(t *testing.T, what string, got, want []string) {
	t.Helper()
	for i := range min(len(got), len(want)) {
		if got[i] != want[i] {
			t.Fatalf("%s: line %d is\n%.500s\nand not\n%.500s", what, i, got[i], want[i])
		}
	}
	if len(got) != len(want) || len(want) == 0 {
		t.Fatalf("%s: %d lines, want %d", what, len(got), len(want))
	}
}

// loadEvents appends events of about 300 bytes to a few streams, over several windows.
func (n *node) loadEvents(count int) {
	var lines strings.Builder
	for i := range count {
		at := time.Now().Add(-time.Duration(i%40) * 24 * time.Hour).Format(time.RFC3339)
		stream := []string{"harbour/a", "harbour/b", "harbour/\"é\"\n", "other"}[i%4]
		fmt.Fprintf(&lines, `{"stream":%q,"time":%q,"type":"t%d","data":{"n":%d.0, "pad":"<%0250d>"}}`+"\n", stream, at, i%3, i, i)
	}
	outputOf(n.t, lines.String(), "event", "load", "-f", "-", "--node", n.host)
}

const shopSchema = `
CREATE KEYSPACE shop WITH replication = {'class': 'NetworkTopologyStrategy', 'replication_factor': 1}
CREATE KEYSPACE vacant WITH replication = {'class': 'SimpleStrategy', 'replication_factor': 1}
CREATE TYPE shop.address (street text, zip int)
CREATE TYPE shop.z_inner (n int)
CREATE TYPE shop.a_unused (part frozen<z_inner>)
CREATE TABLE shop.orders (region text, customer int, n int, gone text, owner text static, "Note" text, tags set<text>, steps list<int>, prices map<text, decimal>, ship address, PRIMARY KEY ((region, customer), n)) WITH CLUSTERING ORDER BY (n DESC)
CREATE TABLE shop.readings (sensor text, at timestamp, value double, PRIMARY KEY (sensor, at)) WITH windows = {'width': '1d', 'retention': '30d'}
`

// fillShop stores rows of every kind that a restore has to keep.
func (n *node) fillShop() {
	n.runCQL(shopSchema + `INSERT INTO shop.orders (region, customer, n, gone, owner, "Note", tags, steps, prices, ship) VALUES ('eu', 1, 1, 'x', 'ada', 'line\n"2"', {'a', ''}, [3, 1, 3], {'p': 1.50}, {street: 's', zip: 7}) USING TIMESTAMP 1000
UPDATE shop.orders USING TTL 86400 SET steps = [0] + steps, ship.zip = 8 WHERE region = 'eu' AND customer = 1 AND n = 1
INSERT INTO shop.orders (region, customer, n) VALUES ('eu', 1, 2)
INSERT INTO shop.orders (region, customer, n, "Note") VALUES ('eu', 1, 3, 'deleted')
DELETE FROM shop.orders WHERE region = 'eu' AND customer = 1 AND n = 3
INSERT INTO shop.orders (region, customer, owner) VALUES ('us', 2, 'only static')
UPDATE shop.orders SET "Note" = '' WHERE region = '' AND customer = 3 AND n = 1
INSERT INTO shop.orders (region, customer, owner) VALUES ('wide', 4, 'on every page')
ALTER TABLE shop.orders DROP gone
INSERT INTO shop.readings (sensor, at, value) VALUES ('s', toTimestamp(now()), 0.5)`)
	for i := range 6 { // more than a page of a scan
		n.selectAll(fmt.Sprintf(`INSERT INTO shop.orders (region, customer, n, "Note") VALUES ('wide', 4, %d, ?)`, i), bytes.Repeat([]byte{'w'}, 700<<10))
	}
	c := connect(n.t, 1, n)
	for key, value := range shopValues {
		if err := c.Put(n.t.Context(), "b", key, value, 0, ""); err != nil {
			n.t.Fatal(err)
		}
	}
}

var shopValues = map[string]client.Value{
	"logo": {ContentType: "image/png", Data: []byte{0x89, 0, 0xff, '\n'}},
	"none": {ContentType: "text/plain; charset=\"utf-8\"", Data: []byte{}},
}

// dump returns all that fillShop and loadEvents have stored, with timestamps.
func (n *node) dump() []string {
	n.t.Helper()
	return slices.Concat(
		n.selectAll(`SELECT JSON * FROM shop.orders`),
		n.selectAll(`SELECT JSON writetime("Note"), writetime(owner), writetime(steps) FROM shop.orders`),
		n.selectAll(`SELECT JSON * FROM shop.readings`),
		n.selectAll(`SELECT JSON bucket, key, value, writetime(value) FROM dunlin.kv`),
		n.selectAll(`SELECT JSON stream, id, type, data, writetime(data) FROM dunlin.events`),
		n.selectAll(`SELECT JSON * FROM system_schema.types`),
		n.selectAll(`SELECT JSON * FROM system_schema.columns WHERE keyspace_name = 'shop'`),
	)
}

func (n *node) backUp() (location string) {
	n.t.Helper()
	location = filepath.Join(n.t.TempDir(), "backups")
	outputOf(n.t, "", "backup", "create", location, "--data-dir", n.dir)
	return location
}

// restore runs a restore that must succeed.
func (n *node) restore(location string, args ...string) (report restore.Report) {
	n.t.Helper()
	out := outputOf(n.t, "", append([]string{"restore", location, "--data-dir", n.dir, "-o", "json"}, args...)...)
	if err := json.Unmarshal([]byte(out), &report); err != nil {
		n.t.Fatalf("%v: %s", err, out)
	}
	return report
}

// restoreFails runs a restore that must fail with some words.
func (n *node) restoreFails(words, location string, args ...string) {
	n.t.Helper()
	code, out := cli(n.t, append([]string{"restore", location, "--data-dir", n.dir}, args...)...)
	if code != 1 || !strings.Contains(out, words) {
		n.t.Fatalf("restore %q: exit code %d, want 1 and %q:\n%s", args, code, words, out)
	}
}

// offlineTables is the list of them in JSON.
func (n *node) offlineTables() string {
	_, body := get(n.admin() + "/v1/offline-tables")
	return body
}

func hasNote(r restore.Report, words string) bool {
	return slices.ContainsFunc(r.Notes, func(note string) bool { return strings.Contains(note, words) })
}
