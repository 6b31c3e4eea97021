//go:build linux

package e2e

import (
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"
)

func TestExitCodeZeroMeansAWholeResult(t *testing.T) {
	parallel(t)
	n := startCluster(t, 1)[0]
	for name, test := range map[string]func(locationUser){
		"a file is no stream": fileIsNoStream,
		"half a line":         halfLineIsNoEvent,
		"a query into a pipe": queryIntoPipeIsWhole,
		"replays keep TTLs":   replaysKeepTTLs,
		"exports keep TTLs":   exportsKeepTTLs,
	} {
		t.Run(name, func(t *testing.T) { test(locationUser{t: t, node: n}) })
	}
}

// dataOf returns the data of a stream's events, with spaces between them.
func (u locationUser) dataOf(stream string) string {
	var all []string
	for line := range strings.Lines(resultOf(u.t, "event", "read", stream, "--node", u.node.host)) {
		_, data, _ := strings.Cut(line, `"data":`)
		all = append(all, strings.TrimSuffix(data, "}\n"))
	}
	return strings.Join(all, " ")
}

func (u locationUser) expectData(stream, want string) {
	u.t.Helper()
	if got := u.dataOf(stream); got != want {
		u.t.Fatalf("%s has %s, want %s", stream, got, want)
	}
}

func fileIsNoStream(u locationUser) {
	a, b := writeFile(u.t, `{"data":"a"}`), writeFile(u.t, `{"data":"b"}`)
	u.expect(2, "the first argument is the stream", "event", "append", a)
	u.expect(2, "the first argument is the stream", "event", "append", a, b)
	u.expect(2, "the first argument is the stream", "event", "append", "-")
	u.expect(1, "standard input is empty", "event", "append", "mistyped.log")
	u.expect(1, "standard input is empty", "cql", "--host", u.node.host)
	u.expect(0, "0 stored", "event", "append", a, "-")
	u.expectData(a, "")
	u.expect(0, "1 stored", "event", "append", "--stream", a, b)
	u.expectData(a, `"b"`)
}

func halfLineIsNoEvent(u locationUser) {
	const first, second = "2026-01-02T03:04:05Z paid 100 EUR", "2026-01-02T03:04:06Z paid 1500 EUR"
	path := filepath.Join(u.t.TempDir(), "pay.log")
	save := func(text string) {
		if err := os.WriteFile(path, []byte(text), 0o600); err != nil {
			u.t.Fatal(err)
		}
	}
	appendTo := func(stream string, code int, says string, flags ...string) {
		u.t.Helper()
		u.expect(code, says, append([]string{"event", "append", stream, path, "--format", "lines"}, flags...)...)
	}
	both := fmt.Sprintf("%q %q", first, second)

	save(first + "\n" + strings.TrimSuffix(second, "500 EUR"))
	appendTo("pay", 1, "nothing was stored")
	appendTo("pay", 1, "nothing was stored", "--if-none-match")
	u.expectData("pay", "")
	appendTo("pay", 1, "line 2 is not stored", "--key", "line")
	appendTo("pay", 0, "line 2 is left out", "--key", "line", "--growing")
	save(first + "\n" + second + "\n")
	appendTo("pay", 0, "2 stored", "--key", "line")
	u.expectData("pay", both)

	save(first + "\n" + second)
	appendTo("final", 0, "2 stored", "--final")
	u.expectData("final", both)
	hourAgo := time.Now().Add(-time.Hour)
	if err := os.Chtimes(path, hourAgo, hourAgo); err != nil {
		u.t.Fatal(err)
	}
	appendTo("old", 0, "2 stored")
	appendTo("quiet", 0, "1 stored", "--growing")

	save(`{"data":1}` + "\n" + `{"data":2`)
	u.expect(0, "1 stored, 0 refused", "event", "append", "json", path, "--growing")
	save(`{"data":1}` + "\n" + `{"data":2}`)
	u.expect(0, "2 stored", "event", "append", "json", path)
	u.expect(0, "2 stored", "event", "append", "json", path, "--growing")
	appendTo("json", 0, "2 stored")
}

func queryIntoPipeIsWhole(u locationUser) {
	u.expect(0, "500 stored", "event", "append", "orders", writeFile(u.t, strings.Repeat(`{"data":1}`+"\n", 500)))
	if got := strings.Count(resultOf(u.t, "query", `{stream="orders"}`, "--node", u.node.host), "\n"); got != 500 {
		u.t.Errorf("the query has printed %d of 500 matches", got)
	}
	s := typeLine(u.t, `dunlin query '{stream="orders"}' -o ndjson --node `+u.node.host+`; echo END`)
	await(u.t, readyDeadline, "the end of a query on a terminal", func() bool { return strings.Contains(s.out.String(), "END") })
	if got := strings.Count(s.out.String(), `"data"`); got != 100 {
		u.t.Errorf("a terminal has got %d matches", got)
	}
	await(u.t, readyDeadline, "a remark on the limit", func() bool { return strings.Contains(s.log.String(), "Stopped at --limit 100") })
}

func exportsKeepTTLs(u locationUser) {
	cql := func(statement string) string { return u.expect(0, "", "cql", "--host", u.node.host, "-e", statement) }
	cql(`INSERT INTO dunlin.events (stream, id, data) VALUES ('visits', now(), '1') USING TTL 3600`)
	resultOf(u.t, "kv", "put", "sessions", "ada", writeFile(u.t, "1"), "--ttl", "1h", "--node", u.node.host)
	dir := u.t.TempDir()
	u.expect(0, "", "backup", "create", dir)
	u.expect(0, `, "expires": "`, "backup", "export", dir, "--table", "dunlin.kv")
	hasTTL := regexp.MustCompile(`\b3[0-6]\d\d\b`)
	var first string
	for _, export := range [][]string{
		{"backup", "export", dir, "--prefix", "visits"},
		{"backup", "export", dir, "--prefix", "visits", "--until", "2100-01-01"},
		{"event", "export", "visits", "--node", u.node.host},
	} {
		line := resultOf(u.t, export...)
		if first == "" {
			first = line
		}
		u.expect(0, "1 stored", "event", "load", "-f", writeFile(u.t, line))
		if ttl := cql(`SELECT ttl(data) FROM dunlin.events WHERE stream = 'visits'`); line != first || !hasTTL.MatchString(ttl) {
			u.t.Fatalf("%q writes %s, and the first export %s. After its load:\n%s", export, line, first, ttl)
		}
	}

	letter := `{"type":"dunlin.dead_letter/visitors","data":{"event":` + regexp.MustCompile(`"expires":"[^"]*",`).ReplaceAllString(strings.TrimSpace(first), "") + `}}`
	u.expect(0, "1 stored", "event", "append", "failed", writeFile(u.t, letter))
	resultOf(u.t, "group", "create", "visitors", "visits*", "--node", u.node.host)
	u.expect(0, "Replayed: 1", "group", "replay", "visitors", "--dead-letter", "failed", "--append", "--yes", "--node", u.node.host)
	u.expect(0, strings.TrimSpace(first), "event", "export", "visits")

	u.expect(0, "1 expired event was left out", "event", "append", "expired", writeFile(u.t, `{"expires":"2020-01-01T00:00:00Z","data":1}`))
	u.expect(1, "expires must be the time", "event", "append", "expired", writeFile(u.t, `{"expires":3600,"data":1}`))
	u.expectData("expired", "")
}

// replaysKeepTTLs replays letters whose events are gone.
func replaysKeepTTLs(u locationUser) {
	resultOf(u.t, "group", "create", "shoppers", "carts*", "--node", u.node.host)
	replay := func(expires string, code int, says string) {
		u.t.Helper()
		event := `{"stream":"carts","id":"b282c080-e787-11f0-8080-8080c9871006","expires":"` + expires + `","data":1}`
		letter := `{"type":"dunlin.dead_letter/shoppers","data":{"event":` + event + `}}`
		u.expect(0, "1 stored", "event", "append", expires, writeFile(u.t, letter))
		u.expect(code, says, "group", "replay", "shoppers", "--dead-letter", expires, "--append", "--yes", "--node", u.node.host)
	}
	replay("2020-01-01T00:00:00Z", 1, "TTL has ended")
	u.expectData("carts", "")
	expires := time.Now().Add(time.Hour).UTC().Format(time.RFC3339)
	replay(expires, 0, "Replayed: 1")
	u.expect(0, `"expires":"`+expires+`"`, "event", "read", "carts")
}
