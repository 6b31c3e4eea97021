package tablemetrics

import "time"

// Discards are the writes to a table that reached this node after a newer write had replaced them.
type Discards struct {
	Rows uint64
	Last time.Time
}

// Discard counts such writes. It does nothing if t is nil.
func (t *Table) Discard(rows int) {
	if t == nil {
		return
	}
	t.sum.Discard(rows)
	t.lastDiscard.Store(new(time.Now()))
	t.discarded.Add(uint64(rows))
}

// Discards returns the counts of the tables that have any, by "keyspace.table". That includes the
// tables over the limit.
func (s *Set) Discards() map[string]Discards {
	all := map[string]Discards{}
	for n, t := range s.current().byName {
		if rows := t.discarded.Load(); rows > 0 {
			all[n.keyspace+"."+n.table] = Discards{Rows: rows, Last: *t.lastDiscard.Load()}
		}
	}
	return all
}
