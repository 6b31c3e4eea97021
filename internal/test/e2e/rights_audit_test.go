package e2e

import (
	"bytes"
	"encoding/json"
	"fmt"
	"io"
	"net"
	"net/http"
	"path/filepath"
	"strings"
	"testing"

	"github.com/dunlindb/dunlin/internal/frontend/cql/driver"
	"github.com/dunlindb/dunlin/internal/frontend/cql/wire"
)

// auditedNode is a protected node, with what its audit log has gained.
type auditedNode struct {
	*node
	ca, file string
	read     int // bytes of the file
	secrets  map[string]string
}

func (n *auditedNode) newLines() string {
	all := contents(n.file)
	added := all[n.read:]
	n.read = len(all)
	return added
}

func (n *auditedNode) run(t *testing.T, user string, args ...string) (code int, out string) {
	t.Helper()
	return cliWith(t, []string{"DUNLIN_CA=" + n.ca, "DUNLIN_NODE=" + n.host, "DUNLIN_USER=" + user, "DUNLIN_PASSWORD=" + n.secrets[user]}, args...)
}

// inConsole runs a statement as the console does.
func (n *auditedNode) inConsole(t *testing.T, user, statement string) (status int, out string) {
	t.Helper()
	body, _ := json.Marshal(map[string]string{"statement": statement})
	request, _ := http.NewRequestWithContext(t.Context(), http.MethodPost, n.admin()+"/v1/cql", bytes.NewReader(body))
	request.Header.Set("Content-Type", "application/json")
	request.SetBasicAuth(user, n.secrets[user])
	response, err := http.DefaultClient.Do(request)
	if err != nil {
		t.Fatal(err)
	}
	defer response.Body.Close()
	text, _ := io.ReadAll(response.Body)
	return response.StatusCode, string(text)
}

func TestOneRightAndOneRecordForEachDeletion(t *testing.T) {
	parallel(t)
	file := filepath.Join(t.TempDir(), "audit")
	n := &auditedNode{node: startUpgraded(t, 1, "--log-audit-file", file)[0], file: file}
	n.runCQL(`CREATE KEYSPACE k WITH replication = {'class': 'SimpleStrategy', 'replication_factor': 3}
CREATE TABLE k.t (a int, b int, c text, PRIMARY KEY (a, b))`)
	n.secrets = map[string]string{
		"migrate": addUser(t, n.node, "migrate", "--ddl", "keyspace:*"),
		"owner":   addUser(t, n.node, "owner", "--read", "shop/*", "--write", "bench/*"),
		"worker":  addUser(t, n.node, "worker", "--read", "shop/*", "--write", "keyspace:dunlin"),
	}
	n.ca = protect(t, []*node{n.node})
	n.secrets["admin"] = n.login.Password
	if code, out := n.run(t, "owner", "group", "create", "g", "shop/*", "--user", "worker", "--from", "start"); code != 0 {
		t.Fatal(out)
	}
	t.Run("bench without a size limit", func(t *testing.T) {
		if code, out := n.run(t, "owner", "bench", "write", "--duration", "1s", "--rate", "5", "--clients", "1"); code != 0 {
			t.Errorf("exit code %d: %s", code, out)
		}
	})
	t.Run("built-in tables", func(t *testing.T) { builtinsNeedAnAdministrator(t, n) })
	t.Run("groups", func(t *testing.T) { workersDropNoGroup(t, n) })
	t.Run("audit", func(t *testing.T) { deletionsAreAudited(t, n) })
	t.Run("prepared", func(t *testing.T) { preparedDeletesAreAudited(t, n) })
	t.Run("anonymous", func(t *testing.T) { anonymousSendersGetOneNote(t, n) })
}

// anonymousSendersGetOneNote beside as many real tenants as the doctor shows.
func anonymousSendersGetOneNote(t *testing.T, n *auditedNode) {
	const tenants = 10
	for i := range 5 * tenants {
		request, _ := http.NewRequestWithContext(t.Context(), http.MethodPost, n.url()+"/api/prom/push", nil)
		request.Header.Set("X-Scope-OrgID", fmt.Sprint("t", i))
		if i < tenants {
			request.SetBasicAuth("owner", n.secrets["owner"])
		}
		response, err := http.DefaultClient.Do(request)
		if err != nil {
			t.Fatal(err)
		}
		response.Body.Close()
	}
	await(t, readyDeadline, "the doctor's notes", func() bool {
		_, out := n.run(t, "admin", "doctor")
		return strings.Count(out, "Shippers of tenant") == tenants && strings.Contains(out, "Senders without a login had 40 whole requests")
	})
}

func builtinsNeedAnAdministrator(t *testing.T, n *auditedNode) {
	_, before := n.inConsole(t, "admin", "DESCRIBE KEYSPACE dunlin")
	for _, statement := range []string{
		"ALTER TABLE dunlin.events WITH windows = {'retention': '7d'}",
		`alter table if exists "dunlin".EVENTS with comment = 'x' and windows = {'width': '7d', 'retention': '1w'}`,
		"ALTER TABLE dunlin.events WITH sloppy = true",
		"ALTER TABLE dunlin.kv WITH read_repair = 'NONE'",
		"ALTER TABLE dunlin.consumer_groups WITH default_time_to_live = 1",
		"ALTER TABLE dunlin.consumer_groups DROP state",
		"ALTER TABLE dunlin.consumer_groups RENAME name TO other",
		"DROP TABLE dunlin.consumer_groups",
		"ALTER KEYSPACE dunlin WITH replication = {'class': 'SimpleStrategy', 'replication_factor': 1}",
	} {
		n.newLines()
		if code, out := n.run(t, "migrate", "cql", "-e", statement); code != 1 || !strings.Contains(out, "--administrator") {
			t.Errorf("%s: exit code %d: %s", statement, code, out)
		}
		if status, out := n.inConsole(t, "migrate", statement); status != http.StatusForbidden {
			t.Errorf("%s, in the console: %d %s", statement, status, out)
		}
		if lines := n.newLines(); strings.Count(lines, "ok=false") != 2 {
			t.Errorf("%s has left %q", statement, lines)
		}
	}
	if _, after := n.inConsole(t, "admin", "DESCRIBE KEYSPACE dunlin"); after != before || !strings.Contains(after, "consumer_groups") {
		t.Errorf("the keyspace was\n%s\nand is\n%s", before, after)
	}
	for _, statement := range []string{
		"ALTER TABLE dunlin.events WITH comment = 'x' AND windows = {'retention': 'unlimited'}",
		"CREATE TABLE dunlin.own (a int PRIMARY KEY, b int)", "ALTER TABLE dunlin.own DROP b", "DROP TABLE dunlin.own",
	} {
		if status, out := n.inConsole(t, "migrate", statement); status != http.StatusOK {
			t.Errorf("%s: %d %s", statement, status, out)
		}
	}
}

func workersDropNoGroup(t *testing.T, n *auditedNode) {
	if code, out := n.run(t, "worker", "group", "drop", "g"); code != 1 || !strings.Contains(out, "only its creator") {
		t.Errorf("the worker: exit code %d: %s", code, out)
	}
	for _, statement := range []string{
		"DELETE FROM dunlin.consumer_groups WHERE name = 'g'",
		"DELETE FROM dunlin.consumer_groups WHERE name = 'g' IF EXISTS",
		"TRUNCATE dunlin.consumer_groups",
	} {
		if _, out := n.inConsole(t, "worker", statement); !strings.Contains(out, "needs a superuser") {
			t.Errorf("the worker's %s: %s", statement, out)
		}
	}
	n.newLines()
	for _, c := range [][3]string{{"worker", "seek g now", "was at the start"}, {"owner", "drop g", "was complete up to 2"}} {
		code, out := n.run(t, c[0], strings.Fields("group "+c[1])...)
		if lines := n.newLines(); code != 0 || !strings.Contains(lines, c[2]) {
			t.Errorf("%q: exit code %d: %s, and the lines %q", c, code, out, lines)
		}
	}
}

func deletionsAreAudited(t *testing.T, n *auditedNode) {
	const (
		from = "DELETE FROM dunlin.events WHERE stream "
		id   = "5bb8c44c-e712-11f1-8080-80809253c8f0"
	)
	for _, c := range [][]string{
		{from + "= 'a'", `did="delete stream" on=a ok=true`},
		{from + "IN ('a', 'b')", "on=a ok=true", "on=b ok=true"},
		{from + "= 'a' AND id < minTimeuuid('2020-01-01')", `did="delete range" on=a ok=true detail="before 2020-01-01T00:00:00Z"`},
		{from + "= 'a' AND id > minTimeuuid('2020-01-01') AND id <= minTimeuuid('2021-01-01')", "from 2020-01-01T00:00:00Z to 2021-01-01T00:00:00Z"},
		{"BEGIN BATCH " + from + "= 'a'; " + from + "= 'b' AND id >= minTimeuuid('2020-01-01') APPLY BATCH", "on=a ok=true", "from 2020"},
		{"BEGIN BATCH " + from + "= 'a'; INSERT INTO dunlin.events (stream, id, data) VALUES ('a', minTimeuuid('2020-01-01'), '1') IF NOT EXISTS APPLY BATCH", "on=a ok=true"},
		{"BEGIN BATCH " + from + "= 'a'; " + from + "= 'a' AND id = " + id + " IF EXISTS APPLY BATCH"}, // it is not applied
		{from + "= 'a' AND id = " + id},
		{"DELETE FROM dunlin.kv WHERE bucket = 'b' AND key = 'k'"},
		{"ALTER TABLE k.t DROP c", "k.t column c: text -> dropped"},
		{"ALTER TABLE k.t WITH default_time_to_live = 3600", "k.t default TTL: unlimited -> 1h"},
		{"ALTER TABLE dunlin.events WITH windows = {'retention': '90d'}", "dunlin.events retention: unlimited -> 90d"},
		{"ALTER KEYSPACE k WITH replication = {'class': 'SimpleStrategy', 'replication_factor': 2}", "k replication: SimpleStrategy 3 -> SimpleStrategy 2"},
		{"TRUNCATE k.t", "k.t rows: online -> "},
		{"dunlin keyspace replication k 1", "k replication: SimpleStrategy 2 -> SimpleStrategy 1"},
		{"dunlin stream erase a --yes", `did="delete stream" on=a ok=true`},
		{"dunlin table set dunlin.events --retention 30d", "dunlin.events retention: 90d -> 30d"},
		{"dunlin table set dunlin.events --max-disk 99% --min-retention 20d", "size limit: off -> 99% with a minimum of 20d"},
		{"dunlin stream retention set a/* 3d", "rule 'a/*': no rule -> 3d"},
		{"dunlin stream retention set a/b* none", "rule 'a/b*': 3d of 'a/*' -> none"},
		{"dunlin stream retention drop a/b*", "rule 'a/b*': none -> 3d of 'a/*'"},
	} {
		args := []string{"cql", "-e", c[0]}
		if command, ok := strings.CutPrefix(c[0], "dunlin "); ok {
			args = strings.Fields(command)
		}
		n.newLines()
		if code, out := n.run(t, "admin", args...); code != 0 {
			t.Errorf("%s: exit code %d: %s", c[0], code, out)
		}
		lines := n.newLines()
		for _, want := range c[1:] {
			if !strings.Contains(lines, want) || !strings.Contains(lines, "who=admin") {
				t.Errorf("%s has left %q, want %q", c[0], lines, want)
			}
		}
		if len(c) == 1 && lines != "" {
			t.Errorf("%s has left %q, want nothing", c[0], lines)
		}
	}
}

// preparedDeletesAreAudited covers the shared writes, which only prepared statements take.
func preparedDeletesAreAudited(t *testing.T, n *auditedNode) {
	socket, err := net.Dial("tcp", n.host+":9042")
	if err != nil {
		t.Fatal(err)
	}
	conn, err := driver.Connect(t.Context(), socket, driver.Options{User: "admin", Password: n.secrets["admin"]})
	if err != nil {
		t.Fatal(err)
	}
	defer conn.Close()
	prepared, err := conn.Prepare(t.Context(), "DELETE FROM dunlin.events WHERE stream = ?")
	if err != nil {
		t.Fatal(err)
	}
	of := func(stream string) *wire.Request { return driver.Execute(prepared, []byte(stream)) }
	for _, request := range []*wire.Request{of("p1"), driver.Batch(wire.BatchLogged, of("p2"), of("p3"))} {
		if _, err := conn.Do(t.Context(), request); err != nil {
			t.Fatal(err)
		}
	}
	lines := n.newLines()
	for _, stream := range []string{"p1", "p2", "p3"} {
		if strings.Count(lines, `did="delete stream" on=`+stream+" ok=true") != 1 {
			t.Errorf("%s has not one line in %q", stream, lines)
		}
	}
}
