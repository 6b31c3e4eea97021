package exec

import (
	"fmt"
	"log/slog"
	"strings"
	"testing"

	"github.com/dunlindb/dunlin/coordinator"
	"github.com/dunlindb/dunlin/internal/cluster/document"
	"github.com/dunlindb/dunlin/internal/frontend/cql/plan"
	"github.com/dunlindb/dunlin/internal/frontend/cql/wire"
	"github.com/dunlindb/dunlin/internal/quorum"
)

func TestStatementsThatAreUsedOutliveAFlood(t *testing.T) {
	var c cache
	put := func(n int) []byte {
		s := &statement{id: id{byte(n), byte(n >> 8)}, textSize: 10_000}
		s.last.Store(&planned{Plan: new(plan.Plan)})
		if err := c.put(s); err != nil || c.bytes > cacheBytes {
			t.Fatal(c.bytes, err)
		}
		return s.id[:]
	}
	used, idle := put(0), put(1)
	for n := 2; n < 1000; n++ {
		if put(n); c.get(used) == nil {
			t.Fatalf("gone after %d others", n)
		}
	}
	if c.get(idle) != nil {
		t.Error("the idle one is still there")
	}
}

// Drivers send a write again after some codes, whether or not it is idempotent.
func TestErrorsSayWhetherAWriteMayBeStored(t *testing.T) {
	var log strings.Builder
	executor := &Executor{env: Env{Logger: slog.New(slog.NewTextHandler(&log, nil))}}
	few, late := &quorum.UnavailableError{Need: 2, Alive: 1}, &quorum.TimeoutError{Need: 2, Got: 1}
	for _, test := range []struct {
		call call
		err  error
		want string
	}{
		{call{}, late, "read_timeout  2 1"},
		{call{}, &quorum.LevelError{Need: 3, Factor: 1}, "unavailable  3 1"},
		{call{writing: wire.WriteSimple}, few, "unavailable SIMPLE 2 1"},
		{call{writing: wire.WriteSimple, sent: true}, few, "write_timeout SIMPLE 2 0"},
		{call{writing: wire.WriteSimple}, coordinator.ErrStopping, "bootstrapping SIMPLE 0 0"},
		{call{writing: wire.WriteSimple, sent: true}, coordinator.ErrStopping, "write_timeout SIMPLE 1 0"},
		{call{writing: wire.WriteSimple}, &quorum.OverloadedError{Local: true}, "overloaded SIMPLE 0 0"},
		{call{writing: wire.WriteSimple, sent: true}, &quorum.OverloadedError{}, "write_timeout SIMPLE 1 0"},
		{call{writing: wire.WriteBatch}, &coordinator.LogError{Err: late}, "write_timeout BATCH_LOG 2 1"},
		{call{writing: wire.WriteBatch, sent: true}, late, "write_timeout BATCH 2 1"},
		{call{kind: kindDefinition}, &document.NoMajorityError{Need: 2, Alive: 1}, "unavailable  2 1"},
	} {
		test.call.Executor, test.call.session, test.call.request = executor, new(Session), new(wire.Request)
		e := test.call.tell(test.err)
		if got := fmt.Sprintf("%s %s %d %d", e.Code, e.WriteType, e.Required, e.Alive+e.Received); got != test.want {
			t.Errorf("%v: %s, want %s", test.err, got, test.want)
		}
	}
	if !strings.Contains(log.String(), "timeouts.cql_statement") {
		t.Errorf("the log should say what to raise:\n%s", &log)
	}
}

func TestAConnectionIsWarnedOfALimitedNumberOfStatements(t *testing.T) {
	var w Warned
	for n := range 2 * warnedMax {
		first, again := w.first(id{byte(n)}), w.first(id{byte(n)})
		if first != (n < warnedMax) || again {
			t.Errorf("statement %d: warned at first %v, again %v", n, first, again)
		}
	}
}
