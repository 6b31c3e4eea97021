//go:build linux

package e2e

import (
	"context"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/dunlindb/dunlin/internal/test/loopback"
)

const (
	harbourTables = 100
	harbourCalls  = 100_000
	workKeys      = 64 // of one step
	// noticeDeadline is less than the minute after which gocql tries nodes again by itself:
	// drivers have to be told.
	noticeDeadline = 45 * time.Second
)

// harbour is a cluster and the applications that use it. It has more nodes than replicas, so
// that a driver can choose a wrong one.
type harbour struct {
	nodes []*node
	spare *node
	apps  programs
	home  string // of cqlsh
}

// TestDrivers is the life of an application, with four drivers and cqlsh at once. No request may fail.
func TestDrivers(t *testing.T) {
	nodes := newCluster(t, 5)
	h := &harbour{apps: startPrograms(t), nodes: nodes[:4], spare: nodes[4], home: t.TempDir()}
	t.Setenv("DUNLIN_REBALANCE_LATENCY_PERCENT", "0")
	for _, n := range h.nodes {
		n.start()
	}
	h.awaitMembers(t)
	for _, part := range []struct {
		name string
		run  func(*testing.T)
	}{
		{"connect", h.connect}, {"migrate", h.migrate}, {"values", h.values}, {"refusals", h.refusals},
		{"page", h.page}, {"batch", h.batch}, {"route", h.route}, {"alter", h.alter}, {"cqlsh", h.shell},
		{"a node dies", h.die}, {"a node moves", h.move}, {"a node joins", h.join}, {"login", h.login},
	} {
		if !t.Run(part.name, part.run) {
			for _, n := range h.nodes {
				log := n.log.String()
				t.Logf("the end of the log of %s:\n%s", n.host, log[max(0, len(log)-2000):])
			}
			return
		}
	}
}

func (h *harbour) awaitMembers(t *testing.T) {
	t.Helper()
	(&growing{t: t, nodes: h.nodes, j: newJournal()}).awaitMembers()
}

func (h *harbour) cqlsh(t *testing.T, args ...string) *exec.Cmd {
	cmd := exec.Command(fetched(t, "python/bin/cqlsh"), append(args, h.nodes[0].host)...)
	cmd.Env = append(os.Environ(), "HOME="+h.home, "LC_ALL=C.UTF-8", "TZ=UTC")
	return cmd
}

// connect gives all the node that will die, so that they lose their control connections too.
func (h *harbour) connect(t *testing.T) {
	h.apps.each(func(p *program) { p.must(t, "connect "+h.nodes[0].host) })
}

func (h *harbour) migrate(t *testing.T) {
	migration := []string{
		"CREATE KEYSPACE IF NOT EXISTS harbour WITH replication = {'class': 'NetworkTopologyStrategy', 'datacenter1': 3};",
		"CREATE TYPE IF NOT EXISTS harbour.berth (quay text, number int);",
		"CREATE TABLE IF NOT EXISTS harbour.tugs (id int PRIMARY KEY, name text, pull int);",
		"CREATE TABLE IF NOT EXISTS harbour.calls (ship int, n int, serial int, PRIMARY KEY (ship, n));",
		"CREATE TABLE IF NOT EXISTS harbour.ships (id int PRIMARY KEY, name text, seen timestamp, tons varint, fee decimal, " +
			"stay duration, flags set<text>, cargo map<text, double>, berths list<frozen<berth>>);",
	}
	for i := 3; i < harbourTables; i++ {
		migration = append(migration, fmt.Sprintf("CREATE TABLE IF NOT EXISTS harbour.t%d (client int PRIMARY KEY);", i),
			fmt.Sprintf("INSERT INTO harbour.t%d (client) VALUES (CLIENT);", i))
	}
	script := func(client int) string {
		return strings.ReplaceAll(strings.Join(migration, "\n"), "CLIENT", fmt.Sprint(client))
	}
	var fifth sync.WaitGroup
	cqlsh := h.cqlsh(t, "-f", writeFile(t, "CONSISTENCY QUORUM;\n"+script(4)))
	fifth.Go(func() { prints(t, cqlsh) })
	h.apps.each(func(p *program) {
		for statement := range strings.SplitSeq(script(p.number), "\n") {
			if p.must(t, "do "+statement); t.Failed() {
				return
			}
		}
	})
	fifth.Wait()
	for i := 3; i < harbourTables && !t.Failed(); i++ { // all five have written to the same table
		h.apps[0].must(t, fmt.Sprintf("page SELECT client FROM harbour.t%d", i), 5, 0+1+2+3+4)
	}
	for _, p := range h.apps {
		await(t, noticeDeadline, p.name+" to know all tables", func() bool { return t.Failed() || p.try("tables") == fmt.Sprint("ok ", harbourTables) })
	}
}

func (h *harbour) values(t *testing.T) {
	h.apps.each(func(p *program) { p.must(t, fmt.Sprint("values ", p.number)) })
	// The drivers' bytes are what the literals mean.
	h.apps[0].must(t, "page SELECT id FROM harbour.ships WHERE name = 'Ærø' AND seen = '2026-03-14T06:00:30.25Z' AND tons = 1180591620717411303424 "+
		"AND fee = -12.5 AND stay = 1mo2d3ns AND flags CONTAINS '' AND cargo['salt'] = 1.5 AND berths CONTAINS {quay: 'east', number: 2} ALLOW FILTERING", 4, 0+1+2+3)
}

func (h *harbour) refusals(t *testing.T) {
	h.apps.each(func(p *program) {
		p.refused(t, "do SELEKT 1", "line 1:0")
		p.refused(t, "do SELECT * FROM harbour.nowhere", "table nowhere")
		p.refused(t, "do CREATE TABLE harbour.tugs (id int PRIMARY KEY)", "already exist")
		p.refused(t, "do SELECT * FROM harbour.tugs WHERE pull = 1", "ALLOW FILTERING")
	})
}

func (h *harbour) page(t *testing.T) {
	share := harbourCalls / 100 / len(h.apps)
	h.apps.each(func(p *program) { p.must(t, fmt.Sprint("fill ", p.number*share, (p.number+1)*share)) })
	h.apps.each(func(p *program) {
		p.must(t, "page SELECT serial FROM harbour.calls", harbourCalls, harbourCalls*(harbourCalls-1)/2)
		// Few and far between: an empty page would end the iteration in Java and Node.
		p.must(t, "page SELECT serial FROM harbour.calls WHERE serial IN (1, 20020, 40300, 99000) ALLOW FILTERING", 4, 1+20020+40300+99000)
	})
}

func (h *harbour) batch(t *testing.T) {
	h.apps.each(func(p *program) { p.must(t, "batch "+p.keys(10)) })
	h.allThere(t)
}

// allThere: each driver finds all tugs that any of them has written.
func (h *harbour) allThere(t *testing.T) {
	t.Helper()
	count, sum := 0, 0
	for _, p := range h.apps {
		for n := range p.used {
			count, sum = count+1, sum+p.key(n)
		}
	}
	h.apps.each(func(p *program) { p.must(t, "page SELECT id FROM harbour.tugs", count, sum) })
}

// routed has a program work, and counts at each node the requests for which it is a replica,
// and at all those for which they are none.
func (h *harbour) routed(t *testing.T, p *program, steps int) (replica []int, other int) {
	t.Helper()
	replica = make([]int, len(h.nodes))
	count := func(sign int) {
		for i, n := range h.nodes {
			var toOther, toReplica float64
			await(t, readyDeadline, "the metrics of "+n.host, func() bool {
				_, page := get(n.metricsURL())
				_, page, _ = strings.Cut(page, `dunlin_cql_routed_total{to="other"}`)
				_, err := fmt.Sscanf(page, "%g\ndunlin_cql_routed_total{to=\"replica\"} %g", &toOther, &toReplica)
				return err == nil
			})
			replica[i], other = replica[i]+sign*int(toReplica), other+sign*int(toOther)
		}
	}
	count(-1)
	for range steps {
		p.must(t, "work "+p.keys(workKeys))
	}
	count(+1)
	return replica, other
}

// route waits until each driver uses all nodes. From then on every request reaches a replica.
func (h *harbour) route(t *testing.T) {
	t.Helper()
	const steps = 8
	for _, p := range h.apps {
		await(t, noticeDeadline, p.name+" to use all nodes, and rightly", func() bool {
			replica, other := h.routed(t, p, 1)
			return t.Failed() || slices.Min(replica) > 0 && other == 0
		})
		replica, other := h.routed(t, p, steps)
		t.Logf("%s: %v requests at replicas, %d at other nodes", p.name, replica, other)
		uncounted := 2 * workKeys * steps
		for _, n := range replica {
			uncounted -= n
		}
		if other > 0 || uncounted > 0 {
			t.Errorf("%s: %d requests have needed another hop, and %d were at no replica", p.name, other, uncounted)
		}
	}
}

// underLoad has all programs work before, while and after something happens.
func (h *harbour) underLoad(t *testing.T, happen func()) {
	t.Helper()
	ctx, over := context.WithCancel(t.Context())
	var begun, ended sync.WaitGroup
	defer ended.Wait()
	defer over()
	begun.Add(len(h.apps))
	for _, p := range h.apps {
		ended.Go(func() {
			p.must(t, "work "+p.keys(workKeys))
			begun.Done()
			for after := 3; after > 0 && !t.Failed(); {
				if p.must(t, "work "+p.keys(workKeys)); ctx.Err() != nil {
					after--
				}
			}
		})
	}
	begun.Wait()
	happen()
}

// define runs statements with `dunlin cql`.
func (h *harbour) define(t *testing.T, statements string) {
	t.Helper()
	prints(t, exec.Command(binary, "cql", "--host", h.nodes[1].host, "-e", statements))
}

// alter moves the columns of a SELECT * that was prepared before.
func (h *harbour) alter(t *testing.T) {
	for _, change := range []string{"ADD built date", "ADD owner blob", "DROP built", "ADD berth frozen<berth>", "DROP owner"} {
		h.underLoad(t, func() { h.define(t, "ALTER TABLE harbour.tugs "+change) })
	}
}

func (h *harbour) shell(t *testing.T) {
	prints(t, h.cqlsh(t, "-e", "SHOW VERSION; USE harbour; CONSISTENCY QUORUM; SELECT * FROM ships; SELECT count(*) FROM calls; "+
		"SELECT n FROM calls WHERE ship IN (1, 2, 3); DESCRIBE CLUSTER; DESCRIBE KEYSPACES; DESCRIBE TABLES; DESCRIBE TYPES; DESCRIBE KEYSPACE"),
		"Native protocol v5", "Ærø", "[{quay: 'west', number: 7}, {quay: 'east', number: 2}]", fmt.Sprint(harbourCalls), "(300 rows)",
		"Murmur3Partitioner", "system_schema", "CREATE TYPE harbour.berth", "CREATE TABLE harbour.t99")
	csv := filepath.Join(t.TempDir(), "clients.csv")
	prints(t, h.cqlsh(t, "-e", fmt.Sprintf("CONSISTENCY QUORUM; COPY harbour.t3 TO '%s'; TRUNCATE harbour.t4; SELECT * FROM harbour.t4; COPY harbour.t4 FROM '%[1]s'", csv)),
		"5 rows exported", "(0 rows)", "5 rows imported")
	h.apps[0].must(t, "page SELECT client FROM harbour.t4", 5, 0+1+2+3+4)
}

// die: a dead node holds up neither requests nor definitions. When it is back, it has forgotten
// what was prepared.
func (h *harbour) die(t *testing.T) {
	h.underLoad(t, h.nodes[0].kill)
	h.apps.each(func(p *program) { p.must(t, "do ALTER TABLE harbour.tugs ADD by_"+p.name+" int") })
	h.allThere(t)
	h.underLoad(t, func() {
		h.nodes[0].start()
		h.awaitMembers(t)
	})
	h.route(t)
}

func (h *harbour) move(t *testing.T) {
	h.underLoad(t, func() {
		n := h.nodes[2]
		n.kill()
		n.host = loopback.Host(n.t)
		n.args = append(n.args, "--listen-host", n.host)
		n.start()
		h.awaitMembers(t)
	})
	h.renew(t, "node") // it reads tokens only when it starts
	h.route(t)
}

// renew gives new sessions to drivers that cannot be told of other tokens. The old ones work, with more hops.
func (h *harbour) renew(t *testing.T, names ...string) {
	t.Helper()
	for _, p := range h.apps {
		if slices.Contains(names, p.name) {
			replica, other := h.routed(t, p, 8)
			t.Logf("%s, in its old session: %v requests at replicas, %d at other nodes", p.name, replica, other)
			p.must(t, "connect "+h.nodes[0].host)
		}
	}
}

func (h *harbour) join(t *testing.T) {
	h.underLoad(t, func() {
		h.spare.start()
		h.nodes = append(h.nodes, h.spare)
		h.awaitMembers(t)
	})
	h.allThere(t)
	h.renew(t, "node", "go") // gocql keeps the tokens that a node had at first
	h.route(t)
}

func (h *harbour) login(t *testing.T) {
	first := h.nodes[0]
	ca := protect(t, h.nodes)
	t.Setenv("DUNLIN_USER", first.login.User)
	t.Setenv("DUNLIN_PASSWORD", first.login.Password)
	t.Setenv("DUNLIN_CA", ca)
	t.Setenv("SSL_CERTFILE", ca)
	h.define(t, "CREATE ROLE pilot WITH PASSWORD = 'open-sesame' AND LOGIN = true; GRANT SELECT ON harbour.tugs TO pilot; GRANT MODIFY ON harbour.tugs TO pilot")
	prints(t, h.cqlsh(t, "--ssl", "-u", "pilot", "-p", "open-sesame", "-e", "CONSISTENCY QUORUM; SELECT name FROM harbour.tugs WHERE id = 1"), "tug 1")
	h.apps.each(func(p *program) {
		p.must(t, fmt.Sprintf("connect %s pilot open-sesame %s", first.host, ca))
		p.must(t, "work "+p.keys(workKeys))
		p.refused(t, "do SELECT * FROM harbour.ships", "pilot has no SELECT permission")
	})
	for i, p := range h.apps {
		p.refused(t, fmt.Sprintf("connect %s pilot open-barley %s", h.nodes[i].host, ca), "password are incorrect")
	}
}

// TestDriversOfTheExamples runs the programs in examples as they are, but for the address.
func TestDriversOfTheExamples(t *testing.T) {
	fetched(t, "")
	host := startCluster(t, 3)[0].host
	prints(t, exec.Command(binary, "cql", "--host", host, "-f", "../../../examples/schema.cql"))
	for _, c := range []struct{ path, ship string }{
		{"go/main.go", "Calidris"}, {"python/tugs.py", "Alpina"}, {"node/tugs.js", "Tringa"}, {"java/Tugs.java", "Limosa"},
	} {
		file := filepath.Join(t.TempDir(), filepath.Base(c.path))
		source := strings.ReplaceAll(contents("../../../examples/"+c.path), "127.0.0.1", host)
		if err := os.WriteFile(file, []byte(source), 0o600); err != nil {
			t.Fatal(err)
		}
		t.Logf("%s:\n%s", c.path, prints(t, withDriver(t, file), "Calidris", c.ship))
	}
}

// TestSpark: its connector reads a table by spans of tokens, and gets each row once.
func TestSpark(t *testing.T) {
	jars := fetched(t, "spark/*")
	source, err := filepath.Abs(driverScripts + "spark/Calls.java")
	if err != nil {
		t.Fatal(err)
	}
	spark := exec.Command(fetched(t, "spark/java"), "-XX:TieredStopAtLevel=1", "--add-opens=java.base/sun.nio.ch=ALL-UNNAMED",
		"-cp", jars, source, startCluster(t, 3)[0].host)
	spark.Dir = t.TempDir()
	prints(t, spark, "count 100000\n", "sum [4999950000]", "slices [2000]", "point [7,3,703]")
}
