package replica

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"sync/atomic"
	"testing"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"
	"github.com/prometheus/client_golang/prometheus"

	"github.com/dunlindb/dunlin/internal/model/schema"
	"github.com/dunlindb/dunlin/internal/peer/wire"
	"github.com/dunlindb/dunlin/internal/test/kit"
	"github.com/dunlindb/dunlin/ring"
	"github.com/dunlindb/dunlin/ring/token"
	"github.com/dunlindb/dunlin/storage"
)

var self, peer = kit.Node(1), kit.Node(2)

// fixture is a replica over an engine in memory.
type fixture struct {
	*Replica
	engine  *storage.Engine
	first   kit.Catalog // it begins with this one
	catchUp func(ctx context.Context, from ring.NodeID, version uint64) error
}

func newFixture(tb testing.TB, fs vfs.FS, committers int, change func(*Config, *storage.Config)) *fixture {
	tb.Helper()
	cfg, store := DefaultConfig(), kit.Store()
	store.Committers = committers
	if change != nil {
		change(&cfg, &store)
	}
	return over(tb, cfg, kit.Open(tb, fs, store))
}

// over makes a replica over an engine.
func over(tb testing.TB, cfg Config, engine *storage.Engine) *fixture {
	tb.Helper()
	f := &fixture{engine: engine, first: kit.Cluster(tb, kit.Members(1), 1, kit.Rows, kit.Days)}
	first := f.first.View()
	var err error
	f.Replica, err = New(cfg, Env{
		Engine: f.engine, Self: self, View: func() *schema.View { return first },
		CatchUp: func(ctx context.Context, from ring.NodeID, version uint64) error {
			return f.catchUp(ctx, from, version)
		},
		Logger: kit.Logger(), Registerer: prometheus.NewRegistry(),
	})
	if err != nil {
		tb.Fatal(err)
	}
	f.catchUp = func(context.Context, ring.NodeID, uint64) error { return errors.New("not expected") }
	return f
}

// start is newFixture that is closed at the end of the test.
func start(tb testing.TB, committers int, change func(*Config, *storage.Config)) *fixture {
	tb.Helper()
	f := newFixture(tb, vfs.NewMem(), committers, change)
	tb.Cleanup(func() { f.stop(tb) })
	return f
}

func (f *fixture) stop(tb testing.TB) {
	f.Close()
	if err := f.engine.Close(); err != nil {
		tb.Error(err)
	}
}

// sink keeps the verdict of one group.
type sink struct {
	calls   atomic.Int32
	verdict chan wire.Verdict
}

func newSink() *sink { return &sink{verdict: make(chan wire.Verdict, 2)} }

func (s *sink) Done(tag uint32, v wire.Verdict) {
	s.calls.Add(1)
	s.verdict <- v
}

// group makes a group of version 1.
func group(entries ...[]byte) wire.Group {
	return wire.Group{Version: 1, Count: len(entries), Entries: bytes.Join(entries, nil)}
}

func entry(partition string, number int) []byte { return kit.Rows.Entry(partition, number, 10, "v") }
func dayEntry(partition string, day int) []byte { return kit.Days.Entry(partition, day, 10, "v") }

// apply applies a group and waits for its verdict.
func (f *fixture) apply(tb testing.TB, g wire.Group) wire.Verdict {
	tb.Helper()
	s := newSink()
	f.Apply(peer, g, time.Time{}, s, 7)
	v := <-s.verdict
	if n := s.calls.Load(); n != 1 {
		tb.Errorf("the sink has heard %d times", n)
	}
	return v
}

func (f *fixture) mustApply(tb testing.TB, g wire.Group) {
	tb.Helper()
	if v := f.apply(tb, g); v.Code != wire.OK {
		tb.Fatalf("apply: %v", v.Err())
	}
}

// count reads a partition and counts its rows.
func (f *fixture) count(tb testing.TB, table uint32, partition string) int {
	tb.Helper()
	a := f.Read(tb.Context(), peer, &wire.ReadRequest{Version: f.View().Version.Number, Table: table, Partition: []byte(partition)})
	if a.Verdict.Code != wire.OK {
		tb.Fatalf("read: %v", a.Verdict.Err())
	}
	return a.Live
}

// partitionIn returns a partition name whose token is in a range that matches.
func partitionIn(match func(token.RangeID) bool) string {
	for i := 0; ; i++ {
		name := fmt.Sprint("p", i)
		if match(token.Of([]byte(name)).Range()) {
			return name
		}
	}
}
