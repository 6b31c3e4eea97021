package node

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/dunlindb/dunlin/coordinator"
	"github.com/dunlindb/dunlin/internal/backup/protocol"
	"github.com/dunlindb/dunlin/internal/backup/rowchunk"
	"github.com/dunlindb/dunlin/internal/backup/target"
	"github.com/dunlindb/dunlin/internal/model/schema"
	"github.com/dunlindb/dunlin/internal/model/types"
	"github.com/dunlindb/dunlin/ring"
	"github.com/dunlindb/dunlin/ring/token"
)

// restoreTest restores a table (p text, at timestamp, v text) on one node.
type restoreTest struct {
	*testing.T
	node    *Node
	service *target.Service
}

func newRestoreTest(t *testing.T) *restoreTest {
	n := runSingleNode(t)
	return &restoreTest{T: t, node: n, service: n.newRestores()}
}

func (t *restoreTest) must(err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// request is for a table whose column v has an id.
func (t *restoreTest) request(backup, name string, v uint16) *protocol.RestoreRequest {
	table := schema.Table{Keyspace: schema.BuiltinKeyspace, Name: name, NextColumn: v + 1, Window: schema.Seconds(time.Hour), Columns: []schema.Column{
		{ID: 1, Name: "p", Type: types.Text, Role: schema.Partition},
		{ID: 2, Name: "at", Type: types.Timestamp, Role: schema.Clustering},
		{ID: v, Name: "v", Type: types.Text, Role: schema.Regular},
	}}
	return &protocol.RestoreRequest{Backup: backup, Tables: []protocol.RestoreTable{{Source: table.FullName(), Definition: table}}}
}

func testRecord(p string, at time.Time, v uint16) *rowchunk.Record {
	return &rowchunk.Record{
		Partition: [][]byte{[]byte(p)}, Clustering: [][]byte{types.FromInt64(types.Timestamp, at.UnixMilli())},
		Cells: []rowchunk.Cell{{Column: v, Stamp: rowchunk.Stamp{Timestamp: 1}, Value: []byte(p)}},
	}
}

func batchOf(records ...*rowchunk.Record) []byte {
	var e rowchunk.Encoder
	for _, r := range records {
		e.Add(r)
	}
	return e.Raw()
}

// fill takes all steps before Finish.
func (t *restoreTest) fill(req *protocol.RestoreRequest, records ...*rowchunk.Record) (id uint32) {
	t.Helper()
	plan, err := t.service.Begin(t.Context(), req)
	t.must(err)
	id = plan.Tables[0].ID
	t.must(t.service.Write(t.Context(), id, 0, batchOf(records...)))
	sum, err := t.service.Checksum(t.Context(), &protocol.ChecksumRequest{Table: id, First: token.Min, Last: token.Max})
	t.must(err)
	req.Tables[0].Verified = id
	req.Tables[0].OldestWindow = sum.OldestWindow
	return id
}

// createEmpty makes a table like that of a request, with another id of v.
func (t *restoreTest) createEmpty(name string) {
	req := t.request("empty", name, 3)
	t.fill(req)
	_, err := t.service.Finish(t.Context(), req)
	t.must(err)
}

// insert writes a row as a client does.
func (t *restoreTest) insert(name, p string) error {
	w, err := t.node.coordinator.NewWrite(t.Context(), coordinator.WriteOptions{})
	if err != nil {
		return err
	}
	defer w.Release()
	table := w.View().TableNamed(schema.BuiltinKeyspace, name)
	row, _ := rowchunk.NewConverter(table.Table).ToRow(testRecord(p, time.Now(), table.ColumnNamed("v").ID), 0)
	key, _ := table.Shape.AppendRowKey(nil, token.Of(row.Partition), row.Partition, row.Suffix)
	if _, err := w.Add(table, token.Of(row.Partition), key, row.Row.Append(nil)); err != nil {
		return err
	}
	result, err := t.node.coordinator.Commit(t.Context(), w)
	if err != nil {
		return err
	}
	return result.Err()
}

// values returns column v of all rows.
func (t *restoreTest) values(name string) (values []string) {
	t.Helper()
	table := t.node.View().TableNamed(schema.BuiltinKeyspace, name)
	page, err := t.node.coordinator.Scan(t.Context(), &coordinator.ScanRequest{Table: table, First: token.Min, Last: token.Max})
	t.must(err)
	for _, p := range page.Partitions {
		row := &p.Rows[0].Row
		values = append(values, string(row.Value(table.ColumnNamed("v").ID, types.Text)))
	}
	slices.Sort(values)
	return values
}

// TestRestoreFinishesAfterACrash: a node has named the table and died, and a write had reached the
// displaced table after it was found empty.
func TestRestoreFinishesAfterACrash(test *testing.T) {
	t := newRestoreTest(test)
	t.createEmpty("t")
	displaced := t.node.View().TableNamed(schema.BuiltinKeyspace, "t").ID
	req := t.request("b", "t", 7)
	id := t.fill(req, testRecord("restored", time.Now(), 7))
	label := t.node.View().Table(id).Offline.Label
	t.must(t.insert("t", "late"))
	_, err := t.node.catalog.Define(t.Context(), func(s schema.Schema) (schema.Schema, error) {
		s, err := schema.BringOnline(id, schema.Naming{Replaces: displaced, Undo: t.service.Undo(t.Context())})(s)
		if err != nil {
			return s, err
		}
		return schema.SetRestored(id, schema.Restored{Label: label, Replaced: displaced, Pending: true, Merge: true})(s)
	})
	t.must(err)

	for _, want := range []protocol.State{protocol.Named, protocol.Restored} {
		plan, err := t.service.Begin(t.Context(), req)
		t.must(err)
		_, err = t.service.Finish(t.Context(), req)
		t.must(err)
		if got := t.values("t"); plan.Tables[0].State != want || !slices.Equal(got, []string{"late", "restored"}) {
			t.Errorf("the table was %s, want %s; it has %q", plan.Tables[0].State, want, got)
		}
	}
}

// TestRestoreLosesNoConcurrentWrite starts a writer at many moments of Finish.
func TestRestoreLosesNoConcurrentWrite(test *testing.T) {
	t := newRestoreTest(test)
	rounds := 60
	if testing.Short() {
		rounds = 10
	}
	for round := range rounds {
		name := fmt.Sprint("t", round)
		t.createEmpty(name)
		req := t.request("b", name, 7)
		t.fill(req, testRecord("restored", time.Now(), 7))
		var acknowledged []string
		var writer sync.WaitGroup
		writer.Go(func() {
			time.Sleep(time.Duration(round) * 200 * time.Microsecond)
			for i := range 3 {
				if p := fmt.Sprint("written", i); t.insert(name, p) == nil {
					acknowledged = append(acknowledged, p)
				}
			}
		})
		_, err := t.service.Finish(t.Context(), req)
		writer.Wait()
		if !target.Refused(err) {
			t.must(err)
			acknowledged = append(acknowledged, "restored")
		}
		got := t.values(name)
		if slices.ContainsFunc(acknowledged, func(p string) bool { return !slices.Contains(got, p) }) {
			t.Errorf("round %d: %q were acknowledged, and the table has %q", round, acknowledged, got)
		}
	}
}

func TestRestoreKeepsRetentionUnlessItDeletes(test *testing.T) {
	t := newRestoreTest(test)
	const retention = schema.Seconds(24 * time.Hour)
	for age, want := range map[int]schema.Seconds{20: retention, 30: 0} {
		req := t.request("b", fmt.Sprint("t", age), 3)
		definition := &req.Tables[0].Definition
		definition.Retention = retention
		definition.Floor = definition.RetiredAt(time.Now())
		t.fill(req, testRecord("new", time.Now(), 3), testRecord("old", time.Now().Add(-time.Duration(age)*time.Hour), 3))
		result, err := t.service.Finish(t.Context(), req)
		t.must(err)
		t.must(t.node.catalog.AdvanceFloors(t.Context(), time.Now()))
		if got := t.values(definition.Name); result.Tables[0].Retention != want || len(got) != 2 {
			t.Errorf("with a row of %d hours: a retention of %s, and the rows %q", age, result.Tables[0].Retention, got)
		}
	}
}

func TestRestoreKeepsItsPromiseOfUndo(test *testing.T) {
	t := newRestoreTest(test)
	t.createEmpty("t")
	t.must(t.insert("t", "mine"))
	req := t.request("b", "t", 3)
	req.Replace = true
	req.RequireUndo = true
	t.fill(req, testRecord("restored", time.Now(), 3))
	t.service.Undo = func(context.Context) schema.Undo { return schema.Undo{Now: time.Now()} }
	if _, err := t.service.Finish(t.Context(), req); !target.Refused(err) || !slices.Equal(t.values("t"), []string{"mine"}) {
		t.Errorf("without an undo window: %v, and the rows %q", err, t.values("t"))
	}
}

func TestRestoreRefusesBadRequests(test *testing.T) {
	t := newRestoreTest(test)
	req := t.request("b", "t", 3)
	id := t.fill(req)
	changed := func(change func(*rowchunk.Record)) []byte {
		r := testRecord("p", time.Now(), 3)
		change(r)
		return batchOf(r)
	}
	refused := func(words string, err error) {
		t.Helper()
		if !target.Refused(err) || !strings.Contains(err.Error(), words) {
			t.Errorf("want a refusal with %q: %v", words, err)
		}
	}
	good := changed(func(*rowchunk.Record) {})
	for words, batch := range map[string][]byte{
		"cut off":           good[:len(good)-1],
		"primary key":       changed(func(r *rowchunk.Record) { r.Clustering = nil }),
		`column "v"`:        changed(func(r *rowchunk.Record) { r.Cells[0].Value = []byte{0xff} }),
		"wrong kind of row": changed(func(r *rowchunk.Record) { r.Static = true }),
		"row marker":        changed(func(r *rowchunk.Record) { r.Static, r.HasMarker, r.Cells = true, true, nil }),
	} {
		refused(words, t.service.Write(t.Context(), id, 0, batch))
	}
	refused("not being restored", t.service.Write(t.Context(), schema.KVTable, 0, good))

	req.Tables[0].Verified = 0
	_, err := t.service.Finish(t.Context(), req)
	refused("run the restore again", err)
	req.Tables[0].Definition.Columns[0].Type = nil
	_, err = t.service.Plan(t.Context(), req)
	refused("unknown type", err)

	t.must(t.service.Abort(t.Context(), &protocol.AbortRequest{Tables: []uint32{id, schema.KVTable}, Keyspaces: []string{schema.BuiltinKeyspace}}))
	refused("has been dropped", t.service.Write(t.Context(), id, 0, good))
	if tables := t.node.View().Tables(); len(tables) != 2 {
		t.Errorf("%d tables are left", len(tables))
	}
}

// TestRestoreReplacesAnAlteredTable: equal rows must not spare a table whose definition has changed.
func TestRestoreReplacesAnAlteredTable(test *testing.T) {
	t := newRestoreTest(test)
	restored := t.request("b", "t", 3)
	id := t.fill(restored, testRecord("restored", time.Now(), 3))
	_, err := t.service.Finish(t.Context(), restored)
	t.must(err)
	for name, tc := range map[string]struct {
		inBackup func(*schema.Table)
		earlier  uint32
	}{
		"nothing":     {func(*schema.Table) {}, id},
		"retention":   {func(d *schema.Table) { d.Retention = schema.Seconds(24 * time.Hour) }, id},
		"column name": {func(d *schema.Table) { d.Columns[1].Name = "then" }, 0},
		"default TTL": {func(d *schema.Table) { d.DefaultTTL = 60 }, 0},
	} {
		req := t.request("b", "t", 3)
		req.Replace = true
		tc.inBackup(&req.Tables[0].Definition)
		plan, err := t.service.Plan(t.Context(), req)
		t.must(err)
		if got := plan.Tables[0]; got.Earlier != tc.earlier || !got.Replaces {
			t.Errorf("%s differs: the plan is %+v, want the earlier table %d", name, got, tc.earlier)
		}
	}
}

// TestRestoreIntoARecreatedKeyspace: rows that were placed for a dropped keyspace are of no use, and
// the refusal says how to start again.
func TestRestoreIntoARecreatedKeyspace(test *testing.T) {
	t := newRestoreTest(test)
	req := t.request("b", "t", 3)
	req.Tables[0].Definition.Keyspace = "shop"
	req.Keyspaces = []schema.Keyspace{{Name: "shop", Replication: ring.Placement{Strategy: ring.SimpleStrategy, Factors: map[string]int{"": 1}}}}
	id := t.fill(req, testRecord("restored", time.Now(), 3))
	other := t.node.View().Keyspace(schema.BuiltinKeyspace).Replication
	_, err := t.node.catalog.Define(t.Context(), schema.DropKeyspace("shop"))
	t.must(err)
	_, err = t.node.catalog.Define(t.Context(), schema.CreateKeyspace("shop", other))
	t.must(err)
	if _, err := t.service.Plan(t.Context(), req); err == nil || !strings.Contains(err.Error(), fmt.Sprint("table forget shop.t --id ", id)) {
		t.Fatalf("the plan: %v", err)
	}
	_, err = t.node.catalog.Define(t.Context(), schema.Forget(id))
	t.must(err)
	t.fill(req, testRecord("restored", time.Now(), 3))
	_, err = t.service.Finish(t.Context(), req)
	t.must(err)
}
