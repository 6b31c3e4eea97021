package coordinator

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/dunlindb/dunlin/internal/model/record"
	"github.com/dunlindb/dunlin/internal/model/schema"
	"github.com/dunlindb/dunlin/internal/model/types"
	"github.com/dunlindb/dunlin/internal/peer/wire"
	"github.com/dunlindb/dunlin/internal/quorum"
	"github.com/dunlindb/dunlin/internal/test/kit"
	"github.com/dunlindb/dunlin/ring/token"
)

// TestIndexedScanOfReplicasThatDiffer asks two replicas for the rows with a = "x" and b = "x".
func TestIndexedScanOfReplicasThatDiffer(t *testing.T) {
	const a, b = kit.Column, kit.Column + 1
	table := kit.Rows
	table.Columns = append(slices.Clone(table.Columns), schema.Column{ID: b, Name: "b", Type: types.Text, Role: schema.Regular})
	table.NextColumn, table.ReadRepair = b+1, schema.RepairOff
	table.Indexes = []schema.Index{{Name: "a", Column: a}, {Name: "b", Column: b}}
	// set writes a value to some columns of the rows from one number up to another.
	set := func(from, to int, timestamp int64, value string, columns ...uint16) (entries [][]byte) {
		var row record.Row
		for _, id := range columns {
			row.Cells = append(row.Cells, record.Cell{Column: id, Timestamp: timestamp, Value: []byte(value)})
		}
		for n := from; n < to; n++ {
			entries = append(entries, record.AppendEntry(nil, table.Key("p", n), row.Append(nil)))
		}
		return entries
	}
	// long writes to every other one of some partitions that have long keys.
	long := func(from, to int) (entries [][]byte) {
		_, value, _, _ := record.NextEntry(set(0, 1, 1, "x", a, b)[0])
		for n := from; n < to; n += 2 {
			entries = append(entries, record.AppendEntry(nil, table.Key(fmt.Sprintf("%01000d", n), 0), value))
		}
		return entries
	}
	// With the first 99 rows deleted, a page is not full at the end of the shorter list.
	deletion := table.HeadEntry("p", record.Head{Ranges: []record.RangeTombstone{{End: table.Suffix(99), Deletion: record.Deletion{Timestamp: 2, Seconds: 1}}}})
	for _, c := range []struct {
		name   string
		stored [2][][]byte
		page   int // rows; 0: as many as fit
		want   int64
	}{
		{"one has overwritten the value", [2][][]byte{set(0, 1, 1, "x", a, b), set(0, 1, 2, "y", a)}, 0, 0},
		{"each has one of the cells", [2][][]byte{set(0, 1, 1, "x", a), set(0, 1, 1, "x", b)}, 0, 1},
		{"their lists end at different rows", [2][][]byte{set(0, 100, 1, "x", a, b), append(set(100, 200, 1, "x", a, b), deletion)}, 3, 101},
		{"the keys exceed a request", [2][][]byte{long(0, 600), long(1, 600)}, 0, 600},
	} {
		t.Run(c.name, func(t *testing.T) {
			r := newReplicasOf(t, kit.Cluster(t, kit.Members(2), 2, table).View(), nil)
			for i, entries := range c.stored {
				r.store(t, i, entries...)
			}
			q := ScanRequest{Table: r.current().Table(table.ID), First: token.Min, Last: token.Max, MaxRows: c.page, Options: ReadOptions{Level: quorum.All, Timeout: time.Minute}}
			for _, id := range []uint16{a, b} {
				q.Filter = append(q.Filter, schema.Condition{Column: id, Op: schema.Equal, Values: [][]byte{[]byte("x")}})
			}
			var rows int64
			for more := true; more; {
				page, err := r.nodes[0].coordinator.Scan(t.Context(), &q)
				if err != nil {
					t.Fatal(err)
				}
				rows += page.Count
				q.After, more = page.End, page.More
			}
			if rows != c.want {
				t.Errorf("%d rows, want %d", rows, c.want)
			}
		})
	}
}

// TestTimeoutOfAnIndexedScanPointsToTheBuild, and that of another scan does not.
func TestTimeoutOfAnIndexedScanPointsToTheBuild(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		table := kit.Rows
		table.Indexes = []schema.Index{{Name: "a", Column: kit.Column}}
		r := newReplicasOf(t, kit.Cluster(t, kit.Members(2), 2, table).View(), nil)
		r.nodes[1].behave(func(n *node) { n.hangs = true })
		q := r.everything(quorum.All)
		for _, q.Filter = range [][]schema.Condition{nil, {{Column: kit.Column, Op: schema.Equal, Values: [][]byte{[]byte("x")}}}} {
			_, err := r.nodes[0].coordinator.Scan(t.Context(), &q)
			if !errors.As(err, new(*quorum.TimeoutError)) || strings.Contains(err.Error(), "index_builds") != (q.Filter != nil) {
				t.Errorf("with the filter %v: %v", q.Filter, err)
			}
		}
	})
}

// TestRefusalOfAnIndexedScanLeavesOtherReadsAlone: a replica that is building an index refuses only its queries.
func TestRefusalOfAnIndexedScanLeavesOtherReadsAlone(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		table := kit.Rows
		table.Indexes = []schema.Index{{Name: "a", Column: kit.Column}}
		r := newReplicasOf(t, kit.Cluster(t, kit.Members(3), 3, table).View(), nil)
		local := r.nodes[0]
		local.behave(func(n *node) { n.refuses = &wire.Verdict{Code: wire.Overloaded, Detail: "still being built"} })
		scan := func(level quorum.Level, filter ...schema.Condition) (asked bool, err error) {
			local.behave(func(n *node) { n.reads = 0 })
			q := r.everything(level)
			q.Filter = filter
			_, err = local.coordinator.Scan(t.Context(), &q)
			synctest.Wait()
			local.behave(func(n *node) { asked = n.reads > 0 })
			return asked, err
		}
		indexed := schema.Condition{Column: kit.Column, Op: schema.Equal, Values: [][]byte{[]byte("x")}}
		if asked, err := scan(quorum.Quorum, indexed); !asked || err != nil {
			t.Errorf("with a replica to spare: asked %v, error %v", asked, err)
		}
		if _, err := scan(quorum.All, indexed); !errors.As(err, new(*quorum.OverloadedError)) || !strings.Contains(err.Error(), "still being built") {
			t.Errorf("with none to spare: %v", err)
		}
		if asked, err := scan(quorum.One); !asked || err != nil {
			t.Errorf("after refusals of indexed scans: asked %v, error %v", asked, err)
		}
		if asked, err := scan(quorum.One); asked || err != nil {
			t.Errorf("after the refusal of another scan: asked %v, error %v", asked, err)
		}
	})
}
