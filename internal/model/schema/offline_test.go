package schema

import (
	"encoding/json"
	"errors"
	"fmt"
	"math/rand/v2"
	"reflect"
	"strings"
	"testing"
	"time"

	"github.com/dunlindb/dunlin/internal/model/types"
	"github.com/dunlindb/dunlin/ring"
)

var (
	noon   = time.Date(2026, 3, 1, 12, 0, 0, 0, time.UTC)
	aDay   = Undo{Now: noon, Window: 24 * time.Hour}
	thrice = ring.Placement{Strategy: ring.SimpleStrategy, Factors: map[string]int{"": 3}}
)

// withNotes has ks.notes, with id 3.
func withNotes(t *testing.T) Schema {
	return follows(t, Builtin(3, "dc1"), CreateKeyspace("ks", twice), CreateTable(notes))
}

func refuses(t *testing.T, s Schema, change Change, want string) {
	t.Helper()
	if _, err := change(s); err == nil || !strings.Contains(err.Error(), want) {
		t.Errorf("the error is %v, want %q", err, want)
	}
}

func TestDropIsUndone(t *testing.T) {
	before := withNotes(t)
	s := follows(t, before, aDay.DropTable("ks", "notes"))
	v := viewOfOne(t, s, 9)
	if v.TableNamed("ks", "notes") != nil || len(v.OnlineTables()) != 2 || len(v.Tables()) != 3 || s.Dropped.Has(3) {
		t.Fatalf("dropped: %+v", s)
	}
	if v.Current(viewOfOne(t, before, 8).Table(3)) != nil {
		t.Error("a client's request goes on with the offline table")
	}
	s = follows(t, s, CreateTable(notes))
	refuses(t, s, BringOnline(3, Naming{}), "already exists")
	s = follows(t, s, BringOnline(3, Naming{Replaces: 4, Undo: aDay}))
	if s.TableNamed("ks", "notes").ID != 3 || s.Table(4).Offline.Reason != ReasonReplace {
		t.Errorf("undone: %+v", s)
	}
	if viewOfOne(t, s, 10).Current(v.Table(3)) != nil {
		t.Error("a request for the offline table goes on with the online one")
	}
	refuses(t, s, BringOnline(3, Naming{}), ErrUnchanged.Error())
	refuses(t, s, Forget(4, 3), "with id 3")
	if s = follows(t, s, Forget(4)); !s.Dropped.Has(4) || s.Table(4) != nil {
		t.Errorf("forgotten: %+v", s)
	}
}

func TestBuiltinTablesComeBack(t *testing.T) {
	s := follows(t, withNotes(t), aDay.Truncate("dunlin", "kv"), aDay.Truncate("dunlin", "events"), aDay.DropTable("ks", "notes"))
	if v := viewOfOne(t, s, 9); v.Builtin(KVTable).ID != 4 || v.Builtin(EventsTable).ID != 5 {
		t.Fatalf("truncated: %+v", s)
	}
	refuses(t, s, BringOnline(3, Naming{Keyspace: "dunlin", Name: "kv", Replaces: 4}), "built in")
	s = follows(t, s, BringOnline(KVTable, Naming{Name: "old"}), BringOnline(EventsTable, Naming{Replaces: 5}))
	v := viewOfOne(t, s, 10)
	old := v.TableNamed("dunlin", "old")
	if v.Builtin(KVTable).ID != 4 || v.Builtin(EventsTable).ID != EventsTable || !old.HasContentTypes() || old.Identity() == KVTable {
		t.Errorf("undone: %+v", s)
	}
}

func TestRestoreFillsATableOffline(t *testing.T) {
	source := follows(t, withNotes(t), AlterTable("ks", "notes", Alteration{Drop: []string{"d"}, Add: []Column{{Name: "e", Type: types.Int, Role: Regular}}}))
	kv := source.Table(KVTable)
	s := follows(t, withNotes(t),
		CreateOffline(*source.Table(3), "notes", noon), CreateOffline(*kv, "kv", noon), CreateOffline(kv.Renamed("ks", "kv"), "copy", noon))
	refuses(t, s, CreateOffline(*kv, "kv", noon), ErrUnchanged.Error())
	refuses(t, s, CreateOffline(source.Table(3).Renamed("dunlin", "events"), "x", noon), "built in")
	refuses(t, s, CreateOffline(kv.Renamed("none", "kv"), "x", noon), "no keyspace none")
	if s.Restoring("kv").Undoable() {
		t.Error("a restore may expire")
	}
	restored := s.Restoring("kv").ID
	s = follows(t, s, BringOnline(s.Restoring("notes").ID, Naming{Replaces: 3}),
		BringOnline(restored, Naming{Replaces: KVTable, Undo: aDay}), BringOnline(s.Restoring("copy").ID, Naming{}))
	v := viewOfOne(t, s, 9)
	if v.TableNamed("ks", "notes").ColumnNamed("e").ID != 5 || !s.Dropped.Has(3) || v.Builtin(KVTable).ID != restored || !v.TableNamed("ks", "kv").HasContentTypes() {
		t.Errorf("restored: %+v", s)
	}
}

func TestDroppedKeyspaceComesBack(t *testing.T) {
	point, unused := udt("point", types.Int), udt("unused", types.Text)
	s := follows(t, withNotes(t), CreateType(point), CreateType(unused), keyed("t", types.Int, point), aDay.DropKeyspace("ks"))
	hidden := s.Table(3).Keyspace
	v := viewOfOne(t, s, 9)
	if len(v.Keyspaces()) != 1 || v.Keyspace(hidden) != nil || s.Keyspace(hidden) != nil || len(s.Types) > 0 || s.Table(3).ClientName() != "ks.notes" {
		t.Fatalf("dropped: %+v", s)
	}
	refuses(t, s, CreateKeyspace("ks#2", twice), "only letters")
	refuses(t, s, BringOnline(3, Naming{Keyspace: "system"}), "reserved")
	refuses(t, s, BringOnline(3, Naming{Keyspace: hidden}), "only letters")

	back := follows(t, s, BringOnline(3, Naming{}), BringOnline(4, Naming{}))
	if len(back.Keyspaces) != 2 || !back.Type("ks", "unused").Equal(unused) || back.TableNamed("ks", "t") == nil {
		t.Errorf("undone: %+v", back)
	}

	other := follows(t, s, CreateKeyspace("ks", thrice), CreateTable(notes))
	refuses(t, other, BringOnline(4, Naming{}), "a name that no keyspace has")
	other = follows(t, other, BringOnline(4, Naming{Keyspace: "old"}))
	if !other.Keyspace("old").Replication.Equal(twice) || other.Table(4).Columns[1].Type.Keyspace != "old" {
		t.Errorf("undone into another keyspace: %+v", other)
	}

	if next := follows(t, s, Forget(3, 4)); len(next.Keyspaces) != 1 || !reflect.DeepEqual(next.Dropped, Dropped{{3, 4}}) {
		t.Errorf("forgotten: %+v", next)
	}
}

func TestOfflineTablesHoldNoType(t *testing.T) {
	point := udt("point", types.Int)
	s := follows(t, withNotes(t), CreateType(point), keyed("t", types.Int, point), aDay.DropTable("ks", "t"))
	grown := follows(t, s, addField("point", "z", types.Text), BringOnline(4, Naming{}))
	if fields := grown.Table(4).Columns[1].Type.Fields; len(fields) != 2 {
		t.Errorf("the table has the fields %q of an altered type", fields)
	}
	s = follows(t, s, DropType("ks", "point"))
	if back := follows(t, s, BringOnline(4, Naming{})); !back.Type("ks", "point").Equal(point) {
		t.Errorf("the type has not come back: %+v", back.Types)
	}
	refuses(t, follows(t, s, CreateType(udt("point", types.Text))), BringOnline(4, Naming{}), "other fields")
}

func TestFloorOfAnOfflineTableStandsStill(t *testing.T) {
	s := follows(t, Builtin(3, "dc1"), SetTable("dunlin", "events", Settings{Retention: new(EventsWindow)}), aDay.Truncate("dunlin", "events"))
	if next, _ := s.RaiseFloors(noon); next.Table(EventsTable).Floor != 0 || next.Table(3).Floor == 0 {
		t.Errorf("the floors are %d and %d", next.Table(EventsTable).Floor, next.Table(3).Floor)
	}
}

func TestUndoableTablesGiveWay(t *testing.T) {
	precious := notes
	precious.Name = "precious"
	s := follows(t, withNotes(t), CreateTable(precious), aDay.DropTable("ks", "precious"), CreateOffline(*Builtin(3, "dc1").Tables[1], "kv", noon))
	apply := func(c Change) (err error) {
		next, err := c(s)
		if err == nil {
			s = next
		}
		return err
	}
	for range TablesMax + 5 {
		if err := apply(aDay.Truncate("ks", "notes")); err != nil {
			t.Fatal(err)
		}
	}
	if len(s.Tables) != TablesMax || s.Table(4) == nil {
		t.Fatalf("truncating one table has left %d tables, and of another %v", len(s.Tables), s.Table(4))
	}
	created := 0
	for ; ; created++ {
		next := notes
		next.Name = fmt.Sprint("t", created)
		if apply(CreateTable(next)) != nil {
			break
		}
	}
	if created != TablesMax-4 || s.Restoring("kv") == nil {
		t.Errorf("%d tables were created; the restore is %v", created, s.Restoring("kv"))
	}

	s = follows(t, withNotes(t), aDay.DropKeyspace("ks"))
	for i := range KeyspacesMax - 1 {
		if err := apply(CreateKeyspace(fmt.Sprint("k", i), twice)); err != nil {
			t.Fatal(err)
		}
	}
}

// TestRandomUndo: whatever is dropped, created and undone, each version may follow the one before,
// survives JSON within its estimated size, and has no two online tables with one identity.
func TestRandomUndo(t *testing.T) {
	for seed := range uint64(20) {
		random := rand.New(rand.NewPCG(seed, 0))
		pick := func(of ...string) string { return of[random.IntN(len(of))] }
		s, layout := Builtin(1, "dc1"), oneNode()
		view := viewOfOne(t, s, 1)
		for version := uint64(2); version < 150; version++ {
			table := notes.Renamed(pick("a", "b", "dunlin"), pick("t", "u", "kv"))
			id := s.Tables[random.IntN(len(s.Tables))].ID
			to := Naming{Keyspace: table.Keyspace, Name: table.Name, Undo: aDay}
			if holder := s.TableNamed(table.Keyspace, table.Name); holder != nil {
				to.Replaces = holder.ID
			}
			changes := []Change{
				CreateKeyspace(table.Keyspace, []ring.Placement{twice, thrice}[random.IntN(2)]), CreateTable(table), CreateTable(table),
				aDay.DropTable(table.Keyspace, table.Name), aDay.Truncate(table.Keyspace, table.Name), aDay.DropKeyspace(table.Keyspace),
				CreateOffline(table, fmt.Sprint(version), noon), BringOnline(id, to), BringOnline(id, Naming{}), Forget(id),
			}
			next, err := changes[random.IntN(len(changes))](s)
			if err != nil {
				continue
			}
			next.Stamp(&s, version)
			view, err = view.Next(Origin{Version: Version{Number: version}}, &layout, &next)
			if err := errors.Join(err, s.CheckChange(&next, version), checkUndone(view, &next)); err != nil {
				t.Fatalf("seed %d, version %d: %v", seed, version, err)
			}
			s = next
		}
	}
}

func checkUndone(v *View, s *Schema) error {
	text, _ := json.Marshal(s)
	var read Schema
	if err := json.Unmarshal(text, &read); err != nil || len(text) > int(s.bytes())+10*len(s.Dropped)+100 {
		return fmt.Errorf("%d bytes of JSON are estimated at %d: %v", len(text), s.bytes(), err)
	}
	identities := map[uint32]bool{}
	for i, t := range v.Tables() {
		online := t.Offline == nil
		if !t.same(read.Tables[i]) || online != (v.TableNamed(t.Keyspace, t.Name) == t) || online && identities[t.Identity()] {
			return fmt.Errorf("table %+v", t.Table)
		}
		identities[t.Identity()] = identities[t.Identity()] || online
	}
	if v.Builtin(KVTable) != v.TableNamed("dunlin", "kv") || !v.Builtin(KVTable).builtin() {
		return errors.New("dunlin.kv is lost")
	}
	return nil
}
