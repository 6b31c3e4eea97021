//go:build linux

package e2e

import (
	"context"
	"debug/buildinfo"
	"encoding/json"
	"errors"
	"flag"
	"fmt"
	"path/filepath"
	"runtime/debug"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/dunlindb/dunlin/client"
	"github.com/dunlindb/dunlin/internal/frontend/cql/wire"
)

var raceBinary = flag.String("race-binary", "", "a binary that was built with -race, for TestNodesHaveNoDataRace")

const raceTables = `
CREATE KEYSPACE IF NOT EXISTS raced WITH replication = {'class': 'SimpleStrategy', 'replication_factor': 3}
CREATE TABLE IF NOT EXISTS raced.rows (p int, c int, v int, tags set<int>, PRIMARY KEY (p, c))
CREATE INDEX IF NOT EXISTS ON raced.rows (v)
CREATE TABLE IF NOT EXISTS raced.counts (k int PRIMARY KEY, n counter)
CREATE TABLE IF NOT EXISTS raced.leases (k int PRIMARY KEY, owner int)`

// TestNodesHaveNoDataRace runs whole nodes under the race detector, while clients use every kind
// of request, one node restarts, and another crashes. Any report fails the test, also one of a
// command. The test asserts no speed: the detector makes a node about ten times slower.
func TestNodesHaveNoDataRace(t *testing.T) {
	if *raceBinary == "" {
		t.Skip("make race runs it")
	}
	failOnRaceReports(t)
	r := &releaseCluster{t: t, release: *raceBinary, nodes: newCluster(t, 3, "--timeouts-cql", "8s"), events: newJournal()}
	t.Cleanup(r.showLogsOnFailure)
	for _, n := range r.nodes {
		n.program = *raceBinary
		n.start()
	}
	r.awaitAlive()
	for statement := range strings.Lines(strings.TrimSpace(raceTables)) {
		await(t, upgradePatience, statement, func() bool {
			_, err := r.query(r.nodes[0], client.Login{}, wire.Quorum, statement)
			return err == nil
		})
	}
	load := startRaceLoad(t, r.httpRequests(), r.cqlRequests())
	defer load.stop()
	load.awaitProgress("all nodes run")
	location := t.TempDir()
	r.runRelease("backup", "create", location, "--data-dir", r.nodes[0].dir)

	r.stop(r.nodes[1])
	load.awaitProgress("a node is stopped")
	r.nodes[1].start()
	r.awaitAlive()
	r.nodes[2].kill()
	r.nodes[2].start()
	r.awaitAlive()
	load.awaitProgress("two nodes have restarted")
	load.stop()

	r.runRelease("restore", location, "--table", "raced.rows", "--as", "raced.copy", "--data-dir", r.nodes[0].dir)
	r.events.check(t, connect(t, 2, r.nodes...), "any node", "quorum", r.events.names()...)
	for _, err := range r.events.wrong {
		t.Error(err)
	}
	for _, n := range r.nodes {
		r.stop(n)
		if code := n.cmd.ProcessState.ExitCode(); code != 0 {
			t.Errorf("%s has exited with %d", n.host, code)
		}
	}
}

// failOnRaceReports has every process of the test write its reports to a file, which outlasts a
// restart and a kill. The files are read after the last process has ended.
func failOnRaceReports(t *testing.T) {
	info, err := buildinfo.ReadFile(*raceBinary)
	if err != nil || !slices.Contains(info.Settings, debug.BuildSetting{Key: "-race", Value: "true"}) {
		t.Fatalf("%s was not built with -race (%v)", *raceBinary, err)
	}
	prefix := filepath.Join(t.TempDir(), "race")
	t.Setenv("GORACE", "log_path="+prefix)
	t.Cleanup(func() {
		reports, _ := filepath.Glob(prefix + ".*") // the pattern is valid
		for _, file := range reports {
			t.Errorf("the race detector reports:\n%s", contents(file))
		}
	})
}

// raceRequests has a function for each kind of request. Its argument counts the calls.
type raceRequests map[string]func(ctx context.Context, i int) error

// raceClients is how many requests are under way. Each client waits for its response, so the load
// follows the speed of the machine.
const raceClients = 5

// raceLoad sends all kinds of requests in turn. A request may fail while nodes restart.
type raceLoad struct {
	t     *testing.T
	kinds []*raceKind
	stop  func()
}

type raceKind struct {
	name             string
	request          func(context.Context, int) error
	calls, successes atomic.Int64
	lastError        atomic.Pointer[error]
}

func startRaceLoad(t *testing.T, groups ...raceRequests) *raceLoad {
	ctx, cancel := context.WithCancel(t.Context())
	var clients sync.WaitGroup
	l := &raceLoad{t: t, stop: func() {
		cancel()
		clients.Wait()
	}}
	for _, group := range groups {
		for name, request := range group {
			l.kinds = append(l.kinds, &raceKind{name: name, request: request})
		}
	}
	var turns atomic.Int64
	for range raceClients {
		clients.Go(func() {
			for ctx.Err() == nil {
				// Each kind gets two turns in a row, so that it also runs beside itself.
				l.kinds[int(turns.Add(1)/2)%len(l.kinds)].send(ctx)
			}
		})
	}
	return l
}

func (k *raceKind) send(ctx context.Context) {
	if err := k.request(ctx, int(k.calls.Add(1))); err != nil {
		k.lastError.Store(&err)
		return
	}
	k.successes.Add(1)
}

// awaitProgress lets the load run for a while, and until each kind of request has succeeded some more times.
func (l *raceLoad) awaitProgress(while string) {
	const leastTime, leastSuccesses = 10 * time.Second, 5
	began := time.Now()
	before := make([]int64, len(l.kinds))
	for i, k := range l.kinds {
		before[i] = k.successes.Load()
	}
	defer func() { // also after await has given up
		for i, k := range l.kinds {
			var err error
			if last := k.lastError.Swap(nil); last != nil {
				err = *last
			}
			l.t.Logf("while %s: %d %s succeeded; last error: %.100s", while, k.successes.Load()-before[i], k.name, fmt.Sprint(err))
		}
	}()
	for i, k := range l.kinds {
		await(l.t, upgradePatience, k.name+" while "+while, func() bool {
			return k.successes.Load() >= before[i]+leastSuccesses && time.Since(began) >= leastTime
		})
	}
}

func (r *releaseCluster) httpRequests() raceRequests {
	c := connect(r.t, 1, r.nodes...)
	return raceRequests{
		"appends": func(ctx context.Context, i int) error {
			stream := fmt.Sprint("single/", i%4)
			id, err := r.events.append(ctx, c, stream, fmt.Sprint(i), "quorum")
			if err == nil {
				r.events.readBack(ctx, c, stream, id, fmt.Sprint(i))
			}
			return err
		},
		"bulk appends": func(ctx context.Context, i int) error {
			events := make([]client.Event, 20)
			for k := range events {
				events[k] = client.Event{Stream: fmt.Sprint("bulk/", (i+k)%8), Data: json.RawMessage(fmt.Sprintf(`"%02000d"`, k))}
			}
			_, err := c.AppendBatch(ctx, events, "quorum")
			return err
		},
		"reads and listings": func(ctx context.Context, i int) error {
			_, err := c.Page(ctx, fmt.Sprint("bulk/", i%8), client.ReadOptions{Level: "quorum", Desc: i%2 == 0}, 10, "")
			for _, listErr := range c.Streams(ctx, client.ListOptions{Prefix: "bulk/", Details: i%8 == 0}) {
				err = errors.Join(err, listErr)
			}
			return err
		},
		"tails": func(ctx context.Context, i int) error { return tailOwnEvent(ctx, c, fmt.Sprint("tailed/", i%2)) },
		"values": func(ctx context.Context, i int) error {
			key := fmt.Sprint(i % 3)
			put := c.Put(ctx, "b", key, client.Value{Data: []byte("v")}, time.Hour, "quorum")
			_, get := c.Get(ctx, "b", key, "quorum")
			return errors.Join(put, get)
		},
		"conditional appends": func(ctx context.Context, i int) error {
			_, err := c.AppendIf(ctx, fmt.Sprint("conditional/", i/2), []client.Event{{Data: []byte("1")}}, absent)
			if errors.Is(err, client.ErrConditionFailed) {
				return nil // the other goroutine was first
			}
			return err
		},
	}
}

// tailOwnEvent starts a tail, appends an event, and leaves the tail once an event has come.
func tailOwnEvent(ctx context.Context, c *client.Client, stream string) error {
	ctx, cancel := context.WithTimeout(ctx, 30*time.Second)
	defer cancel()
	appended := false
	for item, err := range c.Tail(ctx, client.TailOptions{Prefix: stream}) {
		if err != nil || item.Mark == nil {
			return err
		}
		if !appended {
			if _, err := c.Append(ctx, stream, client.Event{Data: []byte("1")}, "quorum"); err != nil {
				return err
			}
			appended = true
		}
	}
	return errors.New("the tail has ended without an event")
}

func (r *releaseCluster) cqlRequests() raceRequests {
	// A call runs the statements in turn. In each, ? stands for a small number.
	run := func(statements ...string) func(context.Context, int) error {
		return func(_ context.Context, i int) error {
			for _, statement := range statements {
				statement = strings.ReplaceAll(statement, "?", fmt.Sprint(i%5))
				if _, err := r.query(r.nodes[i%len(r.nodes)], client.Login{}, wire.Quorum, statement); err != nil {
					return err
				}
			}
			return nil
		}
	}
	return raceRequests{
		"CQL writes": run(
			"BEGIN BATCH INSERT INTO raced.rows (p, c, v) VALUES (?, 1, ?); UPDATE raced.rows SET tags = tags + {?} WHERE p = 9 AND c = ?; APPLY BATCH",
			"DELETE FROM raced.rows WHERE p = 9 AND c > ?",
			"UPDATE raced.counts SET n = n + 1 WHERE k = ?"),
		"CQL reads": run("SELECT * FROM raced.rows WHERE p = ?", "SELECT * FROM raced.counts", "SELECT p FROM raced.rows WHERE v = ?"),
		"CQL conditional writes": run(
			"INSERT INTO raced.leases (k, owner) VALUES (1, ?) IF NOT EXISTS",
			"DELETE FROM raced.leases WHERE k = 1 IF owner = ?"),
	}
}
