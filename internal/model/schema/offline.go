package schema

import (
	"cmp"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"
)

// Offline says why a table has no name for clients. Its rows are replicated, repaired and moved
// like those of any table. Its definition and its retention cutoff stand still.
type Offline struct {
	Reason OfflineReason `json:"reason"`
	Label  string        `json:"label,omitempty"` // of a restore, which finds the table again by it
	Since  time.Time     `json:"since"`
	Until  time.Time     `json:"until,omitzero"` // the end of the undo window, moved by a hold; a restore has none

	// Successor is the table that took the name, and has kept its tombstones since, so that this
	// table's rows can be merged into it. 0: no table has.
	Successor uint32 `json:"successor,omitempty"`
	// SuccessorFloor is the highest retention cutoff from which the successor's has moved back.
	SuccessorFloor uint32 `json:"successor_floor,omitempty"`
}

// OfflineReason is what took a table offline.
type OfflineReason string

// The reasons.
const (
	ReasonDrop         OfflineReason = "drop"
	ReasonDropKeyspace OfflineReason = "drop_keyspace"
	ReasonTruncate     OfflineReason = "truncate"
	ReasonReplace      OfflineReason = "replace" // another table was given its name
	ReasonRestore      OfflineReason = "restore" // it is being filled
)

// labelMax is the most bytes in the label of a restore.
const labelMax = 512

// offlineMark separates the name of a dropped keyspace from a number that makes it unique.
// Clients cannot create a name that contains it.
const offlineMark = "#"

func (o *Offline) equal(other *Offline) bool {
	if o == nil || other == nil {
		return o == other
	}
	return o.Reason == other.Reason && o.Label == other.Label && o.Since.Equal(other.Since) && o.Until.Equal(other.Until) &&
		o.Successor == other.Successor && o.SuccessorFloor == other.SuccessorFloor
}

// Undoable reports whether the table is kept only so that its removal can be undone. Such a
// table expires, and gives way when disk space or room in the schema is needed, unless a merge holds it.
func (t *Table) Undoable() bool { return t.Offline != nil && t.Offline.Reason != ReasonRestore }

// ClientKeyspace is the name by which clients know the table's keyspace, also if that was dropped.
func (t *Table) ClientKeyspace() string { return clientName(t.Keyspace) }

// ClientName is FullName with ClientKeyspace.
func (t *Table) ClientName() string { return t.ClientKeyspace() + "." + t.Name }

// Offline reports whether the keyspace was dropped, and remains only to place offline tables.
func (k *Keyspace) Offline() bool { return strings.Contains(k.Name, offlineMark) }

// ClientName is the name by which clients know the keyspace, or knew it before it was dropped.
func (k *Keyspace) ClientName() string { return clientName(k.Name) }

func clientName(keyspace string) string {
	name, _, _ := strings.Cut(keyspace, offlineMark)
	return name
}

// Restoring finds the table that the restore with a label fills; nil if there is none.
func (s *Schema) Restoring(label string) *Table {
	for _, t := range s.Tables {
		if t.Offline != nil && t.Offline.Reason == ReasonRestore && t.Offline.Label == label {
			return t
		}
	}
	return nil
}

// CreateOffline adds an offline table for a restore to fill. t is a whole definition, with the
// name that BringOnline is to give it. Its columns keep their ids, so that stored cells fit. The
// error is ErrUnchanged if a restore with the label has a table already.
func CreateOffline(t Table, label string, now time.Time) Change {
	return func(s Schema) (Schema, error) {
		switch {
		case label == "" || len(label) > labelMax:
			return s, fmt.Errorf("schema: the label of a restore must have 1 to %d bytes", labelMax)
		case s.Restoring(label) != nil:
			return s, ErrUnchanged
		case s.Keyspace(t.Keyspace) == nil:
			return s, &NotFoundError{Keyspace: t.Keyspace}
		}
		made := t
		made.ID = s.NextTable
		made.FirstID = 0
		made.FirstKeyspace = ""
		made.ChangedAt = 0
		made.MergingUntil = 0
		made.StreamRules = nil
		made.SizeLimit = SizeLimit{}
		made.Columns = slices.Clone(t.Columns)
		made.Options = maps.Clone(t.Options)
		made.Offline = &Offline{Reason: ReasonRestore, Label: label, Since: wholeSeconds(now)}
		if err := made.validate(); err != nil {
			return s, err
		}
		holder := s.TableNamed(t.Keyspace, t.Name)
		if holder != nil && holder.builtin() {
			made.FirstID = holder.Identity()
		}
		next := s.Clone()
		next.Tables = append(next.Tables, &made)
		next.NextTable++
		next, err := next.fit()
		if err != nil {
			return s, err
		}
		// A restore may take hours: it should not find out at its end that the table does not fit its name.
		trial := Naming{}
		if holder != nil {
			trial.Replaces = holder.ID
		}
		_, err = BringOnline(made.ID, trial)(next)
		return next, err
	}
}

// wholeSeconds is a time as it reads after a round trip through JSON.
func wholeSeconds(t time.Time) time.Time { return time.Unix(t.Unix(), 0).UTC() }

// Forget drops offline tables for good. If one of them is online or gone, it drops none.
func Forget(ids ...uint32) Change {
	return func(s Schema) (Schema, error) {
		if len(ids) == 0 {
			return s, ErrUnchanged
		}
		next := s.Clone()
		for _, id := range ids {
			if t := s.Table(id); t == nil || t.Offline == nil {
				return s, notOffline(id)
			}
			next.remove(id)
		}
		return next, nil
	}
}

func notOffline(id uint32) error {
	return &NotFoundError{Table: fmt.Sprintf("with id %d among the offline tables", id)}
}

// remove drops a table of a cloned schema for good.
func (s *Schema) remove(id uint32) {
	s.Tables = slices.DeleteFunc(s.Tables, func(t *Table) bool { return t.ID == id })
	s.Dropped = s.Dropped.with(id)
	s.pruneKeyspaces()
}

// pruneKeyspaces removes the offline keyspaces of a cloned schema that place no table any more.
func (s *Schema) pruneKeyspaces() {
	s.Keyspaces = slices.DeleteFunc(s.Keyspaces, func(k Keyspace) bool {
		return k.Offline() && !slices.ContainsFunc(s.Tables, func(t *Table) bool { return t.Keyspace == k.Name })
	})
}

// fit returns a cloned schema that a change has grown, without as many undoable tables as it
// takes to keep within the limits. The error is that it is too large without them too.
func (s Schema) fit() (Schema, error) {
	for {
		err := s.checkGrowth()
		if err == nil {
			return s, nil
		}
		victim := s.nextToEvict()
		if victim == nil {
			return s, s.explainHeld(err)
		}
		s.remove(victim.ID)
	}
}

// nextToEvict chooses the undoable table that gives way first: the oldest of the name that has
// the most. A job that truncates one table all day then displaces only its own copies.
func (s *Schema) nextToEvict() *Table {
	var candidates []*Table
	copies := map[string]int{}
	held := s.Held()
	for _, t := range s.Tables {
		if !t.Undoable() || slices.Contains(held, t.ID) {
			continue
		}
		// Only the tables of a dropped keyspace make room for another keyspace.
		if len(s.Keyspaces) <= KeyspacesMax || t.Keyspace != t.ClientKeyspace() {
			candidates = append(candidates, t)
			copies[t.ClientName()]++
		}
	}
	if len(candidates) == 0 {
		return nil
	}
	return slices.MinFunc(candidates, func(a, b *Table) int {
		return cmp.Or(cmp.Compare(copies[b.ClientName()], copies[a.ClientName()]), a.Offline.Since.Compare(b.Offline.Since))
	})
}

func (t *Table) validateOffline() error {
	switch {
	case t.Offline == nil && t.Keyspace != t.ClientKeyspace():
		return errors.New("its keyspace was dropped, but it is not offline")
	case t.Undoable() && t.Offline.Until.IsZero():
		return errors.New("its undo window has no end")
	}
	return nil
}
