package schema

import (
	"encoding/binary"
	"slices"

	"github.com/google/uuid"
)

// returnsMax is how many returns the catalog keeps. A cursor that has missed more goes back to its
// first position.
const returnsMax = 16

// TableRef names a table among those of all clusters. The zero value is none.
type TableRef struct {
	Cluster uint32 `json:"cluster"` // a hash of the cluster's id
	ID      uint32 `json:"id"`
}

// RefOf names a table of a cluster.
func RefOf(cluster uuid.UUID, id uint32) TableRef {
	ref := TableRef{ID: id}
	for word := range slices.Chunk(cluster[:], 4) {
		ref.Cluster ^= binary.BigEndian.Uint32(word)
	}
	return ref
}

// Return records that events have come back under the name of EventsTable, with their old ingest
// times: by an undrop, a merge or a restore.
type Return struct {
	Number uint64 `json:"number"` // from 1, without gaps
	// From is the table in which tails could read the events before; zero: tails may have passed
	// them there too.
	From TableRef `json:"from"`
}

// EventSource is what tails read: the table that has the name of EventsTable, and the latest returns.
type EventSource struct {
	Table   TableRef
	Returns []Return
}

// EventSource is zero for a nil view.
func (v *View) EventSource() EventSource {
	if v == nil {
		return EventSource{}
	}
	t := v.schema.onlineEvents()
	if t == nil {
		return EventSource{}
	}
	return EventSource{Table: RefOf(v.Cluster, t.ID), Returns: v.schema.Returns}
}

// LastReturn is the number of the latest return; 0: there was none.
func (s EventSource) LastReturn() uint64 {
	if len(s.Returns) == 0 {
		return 0
	}
	return s.Returns[len(s.Returns)-1].Number
}

func (s *Schema) onlineEvents() *Table {
	for _, t := range s.Tables {
		if t.Offline == nil && t.Identity() == EventsTable {
			return t
		}
	}
	return nil
}

func (s Schema) withReturn(from TableRef) Schema {
	next := Return{Number: EventSource{Returns: s.Returns}.LastReturn() + 1, From: from}
	s.Returns = append(slices.Clip(s.Returns[max(0, len(s.Returns)+1-returnsMax):]), next)
	return s
}

// WithUndoneReturns records the undrops and merges by which the schema differs from an earlier one. A
// merge counts when it ends, also if it is abandoned: some of its events are copied by then.
func (s Schema) WithUndoneReturns(before *Schema, cluster uuid.UUID) Schema {
	for _, was := range before.Tables {
		if !was.Undoable() {
			continue
		}
		now := s.Table(was.ID)
		undropped := now != nil && now.Offline == nil && now.Identity() == EventsTable
		merged := was.Identity() == EventsTable && was.Merging() && (now == nil || !now.Merging())
		if undropped || merged {
			s = s.withReturn(RefOf(cluster, was.ID))
		}
	}
	return s
}

// WithRestoredReturn records that a table, if it is EventsTable, has been restored from a backup of
// source, in place of another.
func (s Schema) WithRestoredReturn(restored uint32, source, replaced TableRef) Schema {
	if t := s.onlineEvents(); t == nil || t.ID != restored {
		return s
	}
	if source == replaced { // the backup brings back what was deleted there, perhaps before a tail had read it
		source = TableRef{}
	}
	return s.withReturn(source)
}
