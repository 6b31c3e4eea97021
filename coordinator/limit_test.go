package coordinator

import (
	"testing"
	"time"

	"github.com/dunlindb/dunlin/internal/model/schema"
)

func TestMaxBytesReplacesTheConfiguredLimits(t *testing.T) {
	c := &Coordinator{cfg: DefaultConfig()}
	user, builtin := &schema.TableView{Table: &schema.Table{Keyspace: "ks"}}, &schema.TableView{Table: &schema.Table{Keyspace: schema.BuiltinKeyspace}}
	for _, test := range []struct {
		asked, row, mutation int // MiB
	}{
		{1, 1, 1},
		{16, 16, 16},
		{0, 2, 4},
	} {
		w := &Write{c: c, maxBytes: test.asked << 20, terms: terms{view: new(schema.View)}}
		row, mutation := w.rowLimit(user)>>20, w.limit(c.cfg.MutationBytes)>>20
		if row != test.row || mutation != test.mutation || w.rowLimit(builtin) != c.cfg.RowBytes {
			t.Errorf("%+v: rows of %d MiB, mutations of %d, built-in rows of %d bytes", test, row, mutation, w.rowLimit(builtin))
		}
	}
}

func TestBulkAndSmallWritesAreAdmittedApart(t *testing.T) {
	a := newAdmission(admissionLimits{InFlightBytes: 10 << 20, StragglerBytes: 10 << 20, Patience: time.Minute})
	now := time.Now()
	admits := func(what string, bytes int64, want bool) {
		t.Helper()
		if err := a.BeginWrite(bytes, now); (err == nil) != want {
			t.Fatalf("%s: %v", what, err)
		}
	}
	admits("a small write", 100, true)
	admits("a bulk write beside it", 16<<20, true)
	admits("a second bulk write", 16<<20, false)
	first := openWrites{writes: 1, bytes: 16 << 20}
	a.AnswerWrites(&first, now)
	admits("a small write beside a bulk straggler", 100, true)
	admits("a bulk write beside it", 16<<20, false)
	a.EndWrites(&first)
	admits("a bulk write after it", 16<<20, true)
}
