package schema

import (
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/dunlindb/dunlin/internal/model/record"
)

// A truncated table's rows can be merged into the table that has its name, because every table that
// has had the name since keeps its tombstones (ADR 52). A table keeps them while an offline table
// names it as its successor, and then until no write of a merge can arrive any more.

// link records in a cloned schema which table has taken the name of one that was just retired.
func (u Undo) link(s *Schema, retired, successor uint32) {
	if t := s.Table(retired); u.Mergeable && t != nil && !t.HasCounters() {
		s.editOffline(t).Successor = successor
	}
}

// editOffline returns the Offline of a table of a cloned schema, for changing.
func (s *Schema) editOffline(t *Table) *Offline {
	copied := *t.Offline
	s.edit(t).Offline = &copied
	return &copied
}

// noteFloor is for a table of a cloned schema whose cutoff is about to move back. The windows below
// it have gone with their tombstones, so no merge may fill them again.
func (s *Schema) noteFloor(successor *Table) {
	for _, t := range s.Tables {
		if t.Offline != nil && t.Offline.Successor == successor.ID && t.Offline.SuccessorFloor < successor.Floor {
			s.editOffline(t).SuccessorFloor = successor.Floor
		}
	}
}

// successors lists the tables that offline ones name as their successors, sorted.
func (s *Schema) successors() (ids []uint32) {
	for _, t := range s.Tables {
		if t.Offline != nil && t.Offline.Successor != 0 {
			ids = append(ids, t.Offline.Successor)
		}
	}
	slices.Sort(ids)
	return ids
}

// IsSuccessor reports whether an offline table names a table as its successor.
func (v *View) IsSuccessor(id uint32) bool {
	_, found := slices.BinarySearch(v.successors, id)
	return found
}

// KeptTombstones says what tombstone GC must leave of a table at a horizon, in Unix seconds.
func (v *View) KeptTombstones(id uint32, horizon int64) record.Kept {
	t := v.Table(id)
	if t == nil {
		return record.KeptNone
	}
	// A replaced table was a successor until then, and is one again if the replacement is undone.
	replaced := t.Offline != nil && t.Offline.Reason == ReasonReplace && t.Offline.Successor != 0
	switch {
	case !v.IsSuccessor(id) && !replaced && horizon >= t.MergingUntil:
		return record.KeptNone
	case t.Identity() == EventsTable:
		// The tombstone of a stream is also written to the offline copies, and an erasure waits for it to go.
		return record.KeptButPartitions
	}
	return record.KeptAll
}

// Lineage is an offline table, and the tables that have had its name since, in order. The last has
// the name now.
type Lineage []*TableView

// Source is the table whose rows are merged.
func (l Lineage) Source() *TableView { return l[0] }

// Between are the tables that have taken the name and lost it again.
func (l Lineage) Between() []*TableView { return l[1 : len(l)-1] }

// Target is the table that has the name.
func (l Lineage) Target() *TableView { return l[len(l)-1] }

// Lineage finds the tables that a merge of an offline table needs. The error says why its rows
// cannot be merged.
func (v *View) Lineage(id uint32) (Lineage, error) {
	source := v.Table(id)
	switch {
	case source == nil || !source.Undoable():
		return nil, notOffline(id)
	case source.HasCounters():
		return nil, errors.New("it has counters, whose old values would replace the new ones or be replaced by them")
	}
	l := Lineage{source}
	// Each successor was online when its predecessor went offline, so they form no cycle.
	for t := source; t.Offline != nil; t = l.Target() {
		next := v.Table(t.Offline.Successor)
		switch {
		case t.Offline.Successor == 0:
			return nil, t.whyNoSuccessor()
		case next == nil:
			return nil, fmt.Errorf("table %d had the name in between and is no longer kept, so it is not known which rows were deleted then", t.Offline.Successor)
		case next.Identity() != source.Identity() || next.ClientName() != source.ClientName():
			return nil, fmt.Errorf("table %d had the name in between and has got another, so it is not known which rows were deleted then", next.ID)
		case len(l) > len(v.tables):
			return nil, errors.New("its successors form a cycle")
		}
		if err := source.checkReadAs(next.Table); err != nil {
			return nil, err
		}
		l = append(l, next)
	}
	return l, nil
}

// Mergeable reports whether an offline table has a Lineage.
func (v *View) Mergeable(id uint32) bool {
	_, err := v.Lineage(id)
	return err == nil
}

func (t *Table) whyNoSuccessor() error {
	switch t.Offline.Reason {
	case ReasonDrop, ReasonDropKeyspace:
		return errors.New("the table was dropped, and one that is created in its place keeps no record of deleted rows")
	case ReasonReplace:
		return errors.New("the table that replaced it is another one, or a restored one, and keeps no record of deleted rows")
	}
	return errors.New("it was truncated before all members ran this release, so no record of the rows that were deleted since is kept")
}

// checkReadAs reports what forbids copying cells to another table of the same identity. Both began
// with one definition, but after an undrop with --replace each may have used a column id in its own way.
func (t *Table) checkReadAs(other *Table) error {
	for _, c := range t.Columns {
		now := other.Column(c.ID)
		switch {
		case now == nil && c.ID < other.NextColumn: // dropped since
		case now == nil:
			return fmt.Errorf("it has the column %s, which table %d lacks", c.Name, other.ID)
		case !c.keepsMeaning(*now) || !c.IsKey() && c.Name != now.Name:
			return fmt.Errorf("it has the column %s %s, where table %d has %s %s", c.Name, c.Type, other.ID, now.Name, now.Type)
		}
	}
	return nil
}

// Cutoff is the first window of which no table of the lineage has lost tombstones to retention.
func (l Lineage) Cutoff() (window uint32) {
	for i, t := range l[1:] {
		window = max(window, t.Cutoff(), l[i].Offline.SuccessorFloor)
	}
	return window
}

// LeasedUntil is the time before which a merge may accept writes: all tables are kept until then,
// and tombstones outlast those writes.
func (l Lineage) LeasedUntil() time.Time {
	until := l.Target().MergingUntil
	for i, t := range l[1:] {
		until = min(until, t.MergingUntil, l[i].Offline.Until.Unix())
	}
	return time.Unix(until, 0)
}

// Lease makes LeasedUntil at least a time. It fails if the lineage has changed: a table that was no
// successor for a moment may have lost tombstones.
func (l Lineage) Lease(until time.Time) Change {
	until = wholeSeconds(until)
	return func(s Schema) (Schema, error) {
		next := s.Clone()
		for i, successor := range l[1:] {
			t := next.Table(l[i].ID)
			if t == nil || t.Offline == nil || t.Offline.Successor != successor.ID || next.Table(successor.ID) == nil {
				return s, notOffline(l[i].ID)
			}
			if t.Offline.Until.Before(until) {
				next.editOffline(t).Until = until
			}
			leased := next.edit(next.Table(successor.ID))
			leased.MergingUntil = max(leased.MergingUntil, until.Unix())
		}
		return next, nil
	}
}
