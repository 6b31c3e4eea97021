package node

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/dunlindb/dunlin/coordinator"
	"github.com/dunlindb/dunlin/internal/backup/protocol"
	"github.com/dunlindb/dunlin/internal/backup/source"
	"github.com/dunlindb/dunlin/internal/frontend/admin"
	"github.com/dunlindb/dunlin/internal/frontend/cql/exec"
	"github.com/dunlindb/dunlin/internal/frontend/cql/wire"
	"github.com/dunlindb/dunlin/internal/model/schema"
	"github.com/dunlindb/dunlin/internal/process/bounds"
	"github.com/dunlindb/dunlin/internal/process/panics"
	"github.com/dunlindb/dunlin/internal/test/kit"
)

// faultyCoordinator panics in so many of the next reads, scans and commits.
type faultyCoordinator struct {
	*coordinator.Coordinator
	faults atomic.Int32
}

func (c *faultyCoordinator) fault() {
	if c.faults.Add(-1) >= 0 {
		panic("planted")
	}
}

// ReadMany leaves each read to Read.
func (*faultyCoordinator) ReadMany(_ context.Context, requests []*coordinator.ReadRequest, _ int) []*coordinator.ReadResult {
	return make([]*coordinator.ReadResult, len(requests))
}

func (c *faultyCoordinator) Read(ctx context.Context, q *coordinator.ReadRequest) (*coordinator.ReadResult, error) {
	c.fault()
	return c.Coordinator.Read(ctx, q)
}

func (c *faultyCoordinator) Scan(ctx context.Context, q *coordinator.ScanRequest) (*coordinator.ScanResult, error) {
	c.fault()
	return c.Coordinator.Scan(ctx, q)
}

func (c *faultyCoordinator) Commit(ctx context.Context, w *coordinator.Write) (*coordinator.Result, error) {
	c.fault()
	return c.Coordinator.Commit(ctx, w)
}

// expectRecovered fails the test unless the node counts so many more panics of a kind when it ends.
func expectRecovered(t *testing.T, n *Node, kind panics.Kind, want float64) {
	count := func() float64 { return kit.Metric(t, n.env.Registry, "dunlin_recovered_panics_total", string(kind)) }
	before := count()
	t.Cleanup(func() {
		if got := count() - before; got != want {
			t.Errorf("%v panics of kind %s are counted, want %v", got, kind, want)
		}
	})
}

// TestPanics injects panics into the parts that need a whole node.
func TestPanics(t *testing.T) {
	restore := newRestoreTest(t)
	n := restore.node
	t.Run("statements", func(t *testing.T) { testPanicsOfStatements(t, n) })
	t.Run("backups and restores", func(t *testing.T) { testPanicsOfBackups(t, restore) })
	t.Run("schema changes", func(t *testing.T) {
		expectRecovered(t, n, panics.Catalog, 1)
		_, err := n.catalog.Define(t.Context(), func(schema.Schema) (schema.Schema, error) { panic("planted") })
		if !errors.Is(err, panics.ErrRecovered) {
			t.Errorf("the change: %v", err)
		}
		restore.createEmpty("next")
	})
	t.Run("the report", func(t *testing.T) {
		p := n.Reporter.Local().Panics
		if _, count := n.panics.Last(); p == nil || p.Count != count || p.Cause != "planted" || !strings.HasPrefix(p.Place, "internal/node/panic_test.go:") {
			t.Errorf("%+v", p)
		}
	})
}

func testPanicsOfStatements(t *testing.T, n *Node) {
	faulty := &faultyCoordinator{Coordinator: n.coordinator}
	executor, err := exec.New(exec.Env{
		Timeout: 10 * time.Second, Budget: 1 << 30, Self: n.Self(), Coordinator: faulty, Catalog: n.catalog, System: n.cql.tables,
		Clock: n.clock, IDs: n.ids, Logger: n.log, Registerer: prometheus.NewRegistry(), Panics: n.panics,
	})
	if err != nil {
		t.Fatal(err)
	}
	session := func() *exec.Session {
		return &exec.Session{Caller: n.logins.Anonymous("127.0.0.1:1"), Version: 5, Arrived: time.Now(), Timeout: 20 * time.Second}
	}
	do := func(op wire.Opcode, text string) exec.Answer {
		return executor.Do(t.Context(), session(), &wire.Request{Op: op, Statement: wire.Statement{Text: []byte(text)}, Consistency: wire.One})
	}
	if a := do(wire.OpQuery, "CREATE TABLE dunlin.t (p int PRIMARY KEY)"); a.Err != nil {
		t.Fatal(a.Err)
	}
	// Once the sizes of a table's rows are known, an IN reads its partitions on several goroutines.
	do(wire.OpQuery, "SELECT * FROM dunlin.t WHERE p = 1")
	expectRecovered(t, n, panics.CQL, 1+3+2)
	for text, faults := range map[string]int32{"INSERT INTO dunlin.t (p) VALUES (1)": 1, "SELECT * FROM dunlin.t WHERE p IN (1, 2, 3)": 3} {
		faulty.faults.Store(faults)
		if a := do(wire.OpQuery, text); a.Err != exec.ErrBug {
			t.Errorf("%s: %v", text, a.Err)
		}
		if a := do(wire.OpQuery, text); a.Err != nil {
			t.Errorf("%s, again: %v", text, a.Err)
		}
	}

	// Writes that arrive together are committed by level, each level on its own goroutine.
	insert := wire.Statement{ID: do(wire.OpPrepare, "INSERT INTO dunlin.t (p) VALUES (2)").Result.(*wire.Prepared).ID}
	requests := []*wire.Request{
		{Op: wire.OpExecute, Statement: insert, Consistency: wire.One},
		{Op: wire.OpExecute, Statement: insert, Consistency: wire.All},
	}
	faulty.faults.Store(2)
	for _, want := range []*wire.Error{exec.ErrBug, nil} {
		answers := make([]exec.Answer, len(requests))
		executor.DoAll(t.Context(), session(), requests, answers)
		if answers[0].Err != want || answers[1].Err != want {
			t.Errorf("writes together: %v and %v, want %v", answers[0].Err, answers[1].Err, want)
		}
	}
}

func testPanicsOfBackups(t *testing.T, restore *restoreTest) {
	n := restore.node
	faulty := &faultyCoordinator{Coordinator: n.coordinator}
	reads := source.Env{View: n.View, Refresh: n.catalog.Refresh, Scan: faulty.Scan, Pace: n.coordinator.Pace, ClockFault: n.fitness.Fault}
	memory := newRestoreMemory(n.cfg.Storage.MemoryBudget)
	registry := prometheus.NewRegistry()
	registry.MustRegister(bounds.Collector("restore", memory))
	backups := n.newBackupSource()
	backups.Reader = source.New(reads, 1<<20) // with a single permit
	service := *restore.service
	server, err := admin.New(admin.Env{
		Node: n, Access: n.Credentials, Logins: n.logins, Key: "key", Gatherer: registry, Panics: n.panics, Restores: &service, RestoreMemory: memory,
		BackupSource: backups,
	})
	if err != nil {
		t.Fatal(err)
	}
	expect := func(status int, path string, body []byte) {
		t.Helper()
		ctx := context.WithValue(t.Context(), http.LocalAddrContextKey, &net.TCPAddr{IP: net.IPv4(127, 0, 0, 1)})
		r := httptest.NewRequestWithContext(ctx, "POST", path, bytes.NewReader(body))
		r.Header.Set("Authorization", "Bearer key")
		r.Header.Set("Content-Type", "application/json")
		r.RemoteAddr = "127.0.0.1:1"
		w := httptest.NewRecorder()
		server.ServeHTTP(w, r)
		if used := kit.Metric(t, registry, "restore_bound_used"); w.Code != status || used != 0 {
			t.Errorf("%s: %d, want %d, and %v bytes are held: %s", path, w.Code, status, used, w.Body)
		}
	}
	expectRecovered(t, n, panics.Admin, 2)

	read, _ := json.Marshal(protocol.Request{Cluster: n.View().Cluster, Table: schema.EventsTable, Level: "one"})
	faulty.faults.Store(1)
	expect(500, protocol.SegmentsPath, read)
	expect(200, protocol.SegmentsPath, read)

	plan, err := service.Begin(t.Context(), restore.request("backup", "restored", 3))
	restore.must(err)
	path := fmt.Sprintf("%s?cluster=%s&table=%d&base=0", protocol.RowsPath, n.View().Cluster, plan.Tables[0].ID)
	rows := batchOf(testRecord("p", time.Now(), 3))
	service.Coordinator = nil
	expect(500, path, rows)
	service.Coordinator = n.coordinator
	expect(200, path, rows)
}
