package conformance

import (
	"flag"
	"fmt"
	"maps"
	"os"
	"regexp"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/cockroachdb/datadriven"

	"github.com/dunlindb/dunlin/internal/frontend/cql/driver"
	"github.com/dunlindb/dunlin/internal/frontend/cql/wire"
)

var (
	cassandra = flag.String("cassandra", "", "the address of a Cassandra whose keyspaces and roles may all be dropped")
	seeds     = flag.Int("seeds", 8, "tables that get random statements, in Dunlin and in Cassandra")
)

// TestCassandra holds Dunlin's answers against those of a real one. See doc.go.
func TestCassandra(t *testing.T) {
	if *cassandra == "" {
		t.Skip(`run "make cassandra"`)
	}
	awaitCassandra(t)
	written, random := tally{}, tally{}
	datadriven.Walk(t, "testdata", func(t *testing.T, path string) { written.compare(t, directives(t, path)) })
	datadriven.Walk(t, "../../frontend/cql/define/testdata", func(t *testing.T, path string) {
		all := []datadriven.TestData{{Cmd: "cql", Input: "DROP KEYSPACE ks"}, {Cmd: "login"}}
		for _, d := range directives(t, path) {
			if d.CmdArgs = nil; d.Cmd == "cql" {
				d.Input = strings.NewReplacer("'dc1'", "'datacenter1'", "'dc2': 3", "'datacenter1': 3", ", 'dc2': 0", "").Replace(d.Input) // there is one
				all = append(all, d)
			}
		}
		written.compare(t, all)
	})
	for seed := range *seeds {
		t.Run(fmt.Sprint("random", seed), func(t *testing.T) {
			random.compare(t, []datadriven.TestData{{Cmd: "cql", Input: randomStatements(seed)}})
		})
		t.Run(fmt.Sprint("conditions", seed), func(t *testing.T) {
			random.compare(t, []datadriven.TestData{{Cmd: "cql", Input: randomConditions(seed)}})
		})
	}
	for seed := range 2 {
		t.Run(fmt.Sprint("indexed", seed), func(t *testing.T) {
			random.compare(t, []datadriven.TestData{
				{Cmd: "cql", Input: indexedTable("t", seed) + ";\n" + indexesOf("t", seed)},
				{Cmd: "sleep", CmdArgs: []datadriven.CmdArg{{Key: "3s"}}}, // Cassandra refuses queries until it has built them
				{Cmd: "cql", Input: strings.Join(indexedStatements(seed, 150), ";\n")},
			})
		})
	}
	t.Log("files:", written)
	t.Log("random:", random)
}

func directives(t *testing.T, path string) (all []datadriven.TestData) {
	text, err := os.ReadFile(path)
	if err != nil {
		t.Fatal(err)
	}
	if reason := regexp.MustCompile(`# Dunlin only: .+`).Find(text); reason != nil {
		t.Skipf("%s", reason)
	}
	datadriven.RunTest(t, path, func(_ *testing.T, d *datadriven.TestData) string {
		all = append(all, *d)
		return d.Expected
	})
	return all
}

func askDunlin(t *testing.T, nodes int, all []datadriven.TestData) (heard []exchange) {
	synctest.Test(t, func(t *testing.T) {
		c := newCluster(t, nodes)
		c.heard = &heard
		for _, d := range all {
			if d.Cmd != "cluster" {
				c.direct(&d)
			}
		}
	})
	return heard
}

func askCassandra(t *testing.T, nodes int, all []datadriven.TestData) (heard []exchange) {
	c := cassandraAs(t, "admin")
	defer c.hangUp(0)
	c.empty()
	c.heard = &heard
	for _, d := range all {
		if d.CmdArgs = append(slices.Clip(d.CmdArgs), datadriven.CmdArg{Key: "once"}); nodes > 1 {
			d.CmdArgs = append(d.CmdArgs, datadriven.CmdArg{Key: "level", Vals: []string{"ONE"}})
		}
		switch d.Cmd {
		case "cluster", "stop", "kill", "start", "join":
		case "sleep":
			if nodes == 1 { // else it is for the nodes to catch up
				c.direct(&d)
			}
		case "protect":
			c.direct(&datadriven.TestData{Cmd: "login"})
		default:
			c.direct(&d)
		}
	}
	return heard
}

func cassandraAs(t *testing.T, user string) *cluster {
	login := driver.Options{User: user, Password: user}
	return &cluster{t: t, cassandra: *cassandra, login: login, administrator: login, conns: map[endpoint]*driver.Conn{}}
}

// awaitCassandra returns when it serves, with an administrator that is named as Dunlin's.
func awaitCassandra(t *testing.T) {
	for began := time.Now(); time.Since(began) < 5*time.Minute; time.Sleep(time.Second) {
		for _, user := range []string{"admin", "cassandra"} {
			c := cassandraAs(t, user)
			if _, err := c.conn(endpoint{node: 1}); err == nil {
				c.do("CREATE ROLE IF NOT EXISTS admin WITH PASSWORD = 'admin' AND LOGIN = true AND SUPERUSER = true")
				c.hangUp(0)
				return
			}
		}
	}
	t.Fatalf("no Cassandra at %s: see bin/cassandra.log", *cassandra)
}

// empty leaves what a new cluster of these tests has.
func (c *cluster) empty() {
	const once = " WITH replication = {'class': 'SimpleStrategy', 'replication_factor': 1}"
	c.do("ALTER KEYSPACE system_auth" + once)
	for _, role := range c.do("SELECT role FROM system_auth.roles") {
		if string(role) != c.login.User {
			c.do(fmt.Sprintf("DROP ROLE %q", role))
		}
	}
	for _, keyspace := range c.do("SELECT keyspace_name FROM system_schema.keyspaces") {
		if !regexp.MustCompile(`^system(_auth|_distributed|_schema|_traces)?$`).Match(keyspace) {
			c.do(fmt.Sprintf("DROP KEYSPACE %q", keyspace))
		}
	}
	c.do("CREATE KEYSPACE ks" + once)
}

// do runs a statement that must succeed, and returns its values.
func (c *cluster) do(text string) [][]byte {
	conn, err := c.conn(endpoint{node: 1})
	c.check(err)
	answer, err := conn.Do(c.t.Context(), driver.Query(text))
	c.check(err)
	if rows, ok := answer.Result.(*wire.Rows); ok {
		return rows.Values
	}
	return nil
}

// tally counts answers by their verdicts.
type tally map[string]int

func (n tally) String() string {
	var each []string
	for _, verdict := range slices.Sorted(maps.Keys(n)) {
		each = append(each, fmt.Sprint(n[verdict], " ", verdict))
	}
	return strings.Join(each, ", ")
}

func (n tally) compare(t *testing.T, all []datadriven.TestData) {
	nodes := 1
	all[0].MaybeScanArgs(t, "nodes", &nodes)
	ours, theirs := askDunlin(t, nodes, all), askCassandra(t, nodes, all)
	for i, e := range ours {
		if i == len(theirs) || theirs[i].text != e.text {
			t.Fatalf("%s: only one of the two came to %s: Cassandra was at %v", e.pos, e.text, theirs[min(i, len(theirs)-1)])
		}
		verdict, ok := judge(e.answer, theirs[i].answer, e.remark)
		if n[verdict]++; !ok {
			t.Errorf("%s: %s\n%s\nDunlin:    %s\nCassandra: %s", e.pos, verdict, e.text, plain(e.answer), plain(theirs[i].answer))
		}
	}
}

// aside is what is not compared: warnings, lists of signatures, which are in no order, and why replicas are too few.
var aside = regexp.MustCompile(`(?ms:^warning: .*)| \([a-z ]+ signatures: .*\)| \(coordinator: [^()]*\)`)

func plain(answer string) string { return strings.TrimSpace(aside.ReplaceAllString(answer, "")) }

func judge(ours, theirs, remark string) (verdict string, ok bool) {
	verdict = likeness(plain(ours), plain(theirs))
	switch marked := strings.Contains(remark, "differs: "); {
	case strings.Contains(remark, "varies: "), marked && verdict == "":
		return "marked", true
	case marked:
		return "MARKED WITHOUT NEED", false
	case verdict == "":
		return "DIFFERENT", false
	}
	return verdict, true
}

// likeness is empty for a difference that needs a mark.
func likeness(ours, theirs string) string {
	code, words, _ := strings.Cut(theirs, ": ")
	switch {
	case ours == theirs:
		return "the same"
	case code == "error "+wire.CodeServer.String(), strings.Contains(words, "failures: UNKNOWN"), strings.HasPrefix(words, "Failed parsing statement"):
		return "where Cassandra fails"
	case !strings.HasPrefix(code, "error ") || !strings.HasPrefix(ours, code+": "):
		return ""
	case strings.Contains(ours, words):
		return "with more words"
	case code == "error syntax" && strings.HasPrefix(words, "line "):
		return "syntax errors in other words"
	}
	return ""
}
