package groupstore

import (
	"context"
	"fmt"
	"strings"

	"github.com/dunlindb/dunlin/coordinator"
	"github.com/dunlindb/dunlin/coordinator/rows"
	"github.com/dunlindb/dunlin/internal/consumers/group"
	"github.com/dunlindb/dunlin/internal/model/record"
	"github.com/dunlindb/dunlin/internal/model/schema"
	"github.com/dunlindb/dunlin/internal/model/types"
	"github.com/dunlindb/dunlin/ring/token"
)

// TableName must sort before "events". A backup copies tables by name, and cursors that were
// copied after the events would be past events that the backup lacks.
const TableName = "consumer_groups"

const (
	nameColumn  = "name"
	stateColumn = "state"
)

// table is dunlin.consumer_groups in one version of the catalog.
type table struct {
	*schema.TableView
	state    uint16 // the column's id
	identity string // differs in every copy that a restore makes
	// restoredWith is the table of events if that is from the same backup, and otherwise zero.
	restoredWith schema.EventSource
}

// tableIn returns nil if a view has no such table.
func tableIn(v *schema.View) (*table, error) {
	if v == nil {
		return nil, coordinator.ErrNoCatalog
	}
	t := v.TableNamed(schema.BuiltinKeyspace, TableName)
	if t == nil {
		return nil, nil
	}
	return asGroups(v, t)
}

// asGroups checks the columns of a table.
func asGroups(v *schema.View, t *schema.TableView) (*table, error) {
	isText := func(name string, role schema.Role) bool {
		c := t.ColumnNamed(name)
		return c != nil && c.Role == role && c.Type.String() == types.Text.String()
	}
	keys := len(t.ColumnsOf(schema.Partition)) + len(t.ColumnsOf(schema.Clustering))
	if keys != 1 || !isText(nameColumn, schema.Partition) || !isText(stateColumn, schema.Regular) {
		return nil, group.Errorf(group.Conflict, "consumer groups need the table %s (name text PRIMARY KEY, state text), "+
			"but it has other columns: copy its rows elsewhere, and drop it", t.FullName())
	}
	found := &table{TableView: t, state: t.ColumnNamed(stateColumn).ID, identity: fmt.Sprint(v.Cluster, "/", t.ID)}
	if events := v.Builtin(schema.EventsTable); events != nil && backupOf(t) != "" && backupOf(t) == backupOf(events) {
		found.restoredWith = v.EventSource()
	}
	return found, nil
}

// backupOf names the backup from which a table was restored; "": none.
func backupOf(t *schema.TableView) string {
	backup, _, _ := strings.Cut(t.Restored.Label, " ")
	return backup
}

// table asks a majority before it reports that the table is missing. Workers end when their group
// does not exist, so one node with an old catalog must not tell them so.
func (s *Store) table(ctx context.Context) (*table, error) {
	if t, _ := tableIn(s.Catalog.View()); t != nil {
		return t, nil
	}
	if err := s.Catalog.Refresh(ctx); err != nil {
		return nil, group.Errorf(group.Unavailable, "this node knows of no consumer groups, and cannot confirm that with a majority of nodes: %v", err)
	}
	return tableIn(s.Catalog.View())
}

func (s *Store) ensureTable(ctx context.Context) error {
	if t, err := s.table(ctx); t != nil || err != nil {
		return err
	}
	definition := schema.Table{Keyspace: schema.BuiltinKeyspace, Name: TableName, Columns: []schema.Column{
		{Name: nameColumn, Type: types.Text, Role: schema.Partition},
		{Name: stateColumn, Type: types.Text, Role: schema.Regular},
	}}
	if _, err := s.Catalog.Define(ctx, schema.CreateTable(definition).IfNeeded()); err != nil {
		return group.Errorf(group.Unavailable, "cannot create the table %s for the first consumer group: %v", definition.FullName(), err)
	}
	return nil
}

// decode returns nil if there is no row.
func (t *table) decode(name string, found []coordinator.Row) *Row {
	if len(found) == 0 {
		return nil
	}
	row := &Row{Name: name}
	row.State, row.Unreadable = group.Decode(rows.Cell(&found[0].Row, t.state), t.identity)
	if row.Unreadable == nil && t.restoredWith.Table.ID != 0 {
		row.State.FollowRestored(t.identity, t.restoredWith)
	}
	return row
}

// write stores a state, or deletes the group if state is nil.
func (t *table) write(w *coordinator.Write, name string, state *group.State) error {
	row := record.Row{Deletion: rows.Deletion(w)}
	if state != nil {
		text, err := state.Encode(t.identity)
		if err != nil {
			return err
		}
		row = record.Row{Cells: []record.Cell{{Column: t.state, Timestamp: int64(w.Timestamp()), Value: text}}}
	}
	partition := []byte(name)
	tok := token.Of(partition)
	key, err := t.Shape.AppendRowKey(nil, tok, partition, nil)
	if err != nil {
		return err
	}
	_, err = w.Add(t.TableView, tok, key, row.Append(nil))
	return err
}
