package schema

import (
	"fmt"
	"slices"
	"time"

	"github.com/dunlindb/dunlin/internal/model/types"
)

// Undo says for how long a change keeps the tables that it removes, as offline tables. With the
// zero value their rows go at once.
type Undo struct {
	Now    time.Time
	Window time.Duration
	// Mergeable has the table that takes a name keep its tombstones for a merge.
	Mergeable bool
}

// retire takes a table of a cloned schema offline, or drops it if there is no undo window.
func (u Undo) retire(s *Schema, t *Table, reason OfflineReason) {
	if u.Window <= 0 {
		s.remove(t.ID)
		return
	}
	until := u.Now.Add(u.Window + time.Second - 1) // rounded up
	t = s.edit(t)
	t.StreamRules = nil
	t.Offline = &Offline{Reason: reason, Since: wholeSeconds(u.Now), Until: wholeSeconds(until)}
}

// kept returns a cloned schema from which tables were retired. If there is no room to keep
// them, they are evicted. So it fails only if merges hold all that could make room for another table.
func kept(s Schema) (Schema, error) {
	s, err := s.fit()
	if s.checkSize() != nil && len(s.Held()) > 0 {
		return s, err
	}
	return s, nil
}

// DropTable drops a table.
func (u Undo) DropTable(keyspace, table string) Change {
	return func(s Schema) (Schema, error) {
		t := s.TableNamed(keyspace, table)
		switch {
		case t == nil:
			return s, &NotFoundError{Table: keyspace + "." + table}
		case t.builtin():
			return s, t.refuseBuiltin("it cannot be dropped")
		}
		next := s.Clone()
		u.retire(&next, t, ReasonDrop)
		return kept(next)
	}
}

// Truncate empties a table by giving it a new id. Whatever has rows of the old id, such as a
// hint or a node that is down, has rows of a table that clients no longer see.
func (u Undo) Truncate(keyspace, table string) Change {
	return func(s Schema) (Schema, error) {
		t := s.TableNamed(keyspace, table)
		if t == nil {
			return s, &NotFoundError{Table: keyspace + "." + table}
		}
		empty := *t
		empty.ID = s.NextTable
		empty.FirstID = t.Identity()
		empty.FirstKeyspace = ""
		empty.Restored = Restored{}
		empty.MergingUntil = 0
		next := s.Clone()
		u.retire(&next, t, ReasonTruncate)
		u.link(&next, t.ID, empty.ID)
		next.Tables = append(next.Tables, &empty)
		next.NextTable++
		return kept(next)
	}
}

// DropKeyspace drops a keyspace with all its tables and types. Offline tables need its
// replication, so while there are any it remains under a name that clients cannot use.
func (u Undo) DropKeyspace(name string) Change {
	return func(s Schema) (Schema, error) {
		switch {
		case s.Keyspace(name) == nil:
			return s, &NotFoundError{Keyspace: name}
		case name == BuiltinKeyspace:
			return s, fmt.Errorf("schema: keyspace %s is built in: it cannot be dropped", name)
		}
		next := s.Clone()
		for _, t := range s.Tables {
			if t.Keyspace == name && t.Offline == nil {
				u.retire(&next, t, ReasonDropKeyspace)
			}
		}
		k := next.Keyspace(name)
		k.Name = s.offlineName(name)
		k.Types = slices.Clone(s.TypesOf(name))
		k.Queued = nil
		for _, t := range next.Tables {
			if t.Keyspace == name {
				next.edit(t).moveTo(k.Name)
			}
		}
		next.Types = slices.DeleteFunc(next.Types, func(t *types.Type) bool { return t.Keyspace == name })
		next.pruneKeyspaces()
		return kept(next)
	}
}

// offlineName finds an unused name for a keyspace that is dropped.
func (s *Schema) offlineName(keyspace string) string {
	for n := 1; ; n++ {
		name := fmt.Sprint(keyspace, offlineMark, n)
		if s.KeyspaceOf(name) == nil {
			return name
		}
	}
}

// moveTo puts a table into a keyspace with the same replication.
func (t *Table) moveTo(keyspace string) {
	if t.FirstKeyspace == "" && keyspace != t.Keyspace {
		t.FirstKeyspace = t.Keyspace
	}
	t.Keyspace = keyspace
}
