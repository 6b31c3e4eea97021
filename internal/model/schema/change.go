package schema

import (
	"cmp"
	"fmt"
	"maps"
	"slices"

	"github.com/dunlindb/dunlin/internal/input/units"
)

// CheckChange reports what forbids next to follow s as a catalog version: an id that was
// given out before, a table that is gone and not named as dropped, or a change of what is
// written into keys and rows already. Both must be valid by themselves.
func (s *Schema) CheckChange(next *Schema, version uint64) error {
	if next.NextTable < s.NextTable {
		return fmt.Errorf("schema: the next table id cannot decrease from %d to %d", s.NextTable, next.NextTable)
	}
	for _, ids := range s.Dropped {
		if !next.Dropped.hasAll(ids) {
			return fmt.Errorf("schema: the record of dropped tables %d to %d cannot be deleted", ids.First, ids.Last)
		}
	}
	_, was, now := apart(s.Tables, next.Tables)
	for _, t := range was {
		if find(now, t.ID) == nil && !next.Dropped.Has(t.ID) {
			return fmt.Errorf("schema: table %s is missing, but was not dropped", t.FullName())
		}
	}
	for _, t := range now {
		before := find(was, t.ID)
		// A later version may have changed what this one does not know of.
		if want := changedAt(before, t, version); t.ChangedAt != want && t.ChangedAt != version {
			return fmt.Errorf("schema: table %s has changed in version %d, not %d", t.FullName(), want, t.ChangedAt)
		}
		switch {
		case before != nil && t.ChangedAt != before.ChangedAt:
			if err := cmp.Or(before.checkChange(t), s.checkMove(before, next, t)); err != nil {
				return fmt.Errorf("schema: table %s: %w", t.FullName(), err)
			}
		case before == nil && t.ID < s.NextTable:
			return fmt.Errorf("schema: table %s: id %d was already used", t.FullName(), t.ID)
		}
	}
	return nil
}

// checkMove refuses that a table goes to a keyspace whose replicas do not have its rows.
func (s *Schema) checkMove(before *Table, next *Schema, t *Table) error {
	if t.Keyspace == before.Keyspace {
		return nil
	}
	from, to := s.KeyspaceOf(before.Keyspace), next.KeyspaceOf(t.Keyspace)
	if to == nil || !to.Replication.Equal(from.Replication) {
		return fmt.Errorf("it cannot move from keyspace %s to one with another replication", from.Name)
	}
	return nil
}

// Stamp notes in the tables of a schema that is to follow another as a catalog version
// which of them that version changes.
func (s *Schema) Stamp(before *Schema, version uint64) {
	_, was, now := apart(before.Tables, s.Tables)
	for _, t := range now {
		if at := changedAt(find(was, t.ID), t, version); at != t.ChangedAt {
			s.edit(t).ChangedAt = at
		}
	}
}

// changedAt is the version that changed a table last, given it as it was before one.
func changedAt(before, t *Table, version uint64) uint64 {
	if before == nil {
		return version
	}
	if t.same(before) {
		return before.ChangedAt
	}
	return version
}

// Equal reports whether two tables are alike, and were last changed by the same version.
func (t *Table) Equal(o *Table) bool { return t == o || (t.ChangedAt == o.ChangedAt && t.same(o)) }

// same reports whether two tables are alike, whenever they have changed.
func (t *Table) same(o *Table) bool {
	return t.ID == o.ID && t.Keyspace == o.Keyspace && t.Name == o.Name && t.NextColumn == o.NextColumn &&
		t.Window == o.Window && t.Retention == o.Retention && t.SuspendedRetention == o.SuspendedRetention &&
		t.Floor == o.Floor && t.RefusedBelow == o.RefusedBelow &&
		t.AppendOnly == o.AppendOnly && t.Sloppy == o.Sloppy && t.ReadRepair == o.ReadRepair &&
		t.FirstID == o.FirstID && t.DefaultTTL == o.DefaultTTL && maps.Equal(t.Options, o.Options) && t.SizeLimit == o.SizeLimit &&
		t.Offline.equal(o.Offline) && t.FirstKeyspace == o.FirstKeyspace && t.ContentTypes == o.ContentTypes && t.Restored == o.Restored &&
		t.MergingUntil == o.MergingUntil && slices.EqualFunc(t.Indexes, o.Indexes, Index.Equal) && slices.Equal(t.StreamRules, o.StreamRules) &&
		slices.EqualFunc(t.DroppedColumns, o.DroppedColumns, DroppedColumn.equal) &&
		len(t.Columns) == len(o.Columns) && (len(t.Columns) == 0 || &t.Columns[0] == &o.Columns[0] || slices.EqualFunc(t.Columns, o.Columns, Column.equal))
}

func (t *Table) checkChange(next *Table) error {
	online := t.Offline == nil && next.Offline == nil
	switch {
	case online && (next.FullName() != t.FullName() || next.FirstID != t.FirstID):
		return fmt.Errorf("id %d belongs to %s", t.ID, t.FullName())
	case next.Window != t.Window:
		return fmt.Errorf("the window size, %s, cannot be changed", units.FormatDuration(t.Window.Duration()))
	case next.Floor < t.Floor && next.RefusedBelow < t.Floor: // see Reopen
		return fmt.Errorf("the retention cutoff cannot move back from window %d to %d", t.Floor, next.Floor)
	case next.NextColumn < t.NextColumn:
		return fmt.Errorf("the next column id cannot decrease from %d to %d", t.NextColumn, next.NextColumn)
	}
	for _, c := range next.Columns {
		before := t.Column(c.ID)
		switch {
		case before == nil && c.ID < t.NextColumn:
			return fmt.Errorf("column %s: id %d was already used", c.Name, c.ID)
		case before == nil && c.IsKey():
			return fmt.Errorf("column %s: the primary key cannot be changed after the table is created", c.Name)
		case before != nil && !before.keepsMeaning(c):
			return fmt.Errorf("column %s: its type, role and order cannot be changed", c.Name)
		}
	}
	for _, c := range t.Columns {
		if c.IsKey() && next.Column(c.ID) == nil {
			return fmt.Errorf("column %s: the primary key cannot be changed after the table is created", c.Name)
		}
	}
	return nil
}

// keepsMeaning reports whether values written as c may be read as next; a
// column may be renamed, and its user-defined types altered. Those of a partition key get no more
// fields: the same value would have other bytes, and so another token.
func (c *Column) keepsMeaning(next Column) bool {
	reads := readsAs(c.Type, next.Type, c.Role != Partition)
	next.Name, next.Type = c.Name, c.Type
	return reads && *c == next
}

func (c Column) equal(o Column) bool {
	same := c.Type.Equal(o.Type)
	c.Type = o.Type
	return same && c == o
}
