package schema

import (
	"cmp"
	"fmt"
	"slices"
)

// Dropped is the ids of all tables that were ever dropped, in order. Ids are not given out
// twice, so neighbours join, and the list stays short. Nodes delete the rows of a table
// only because it is named here: that a document lacks it proves nothing.
type Dropped []TableIDs

// TableIDs are ids of tables from First to Last.
type TableIDs struct {
	First uint32 `json:"first"`
	Last  uint32 `json:"last"`
}

// Has reports whether a table was dropped.
func (d Dropped) Has(id uint32) bool { return d.hasAll(TableIDs{id, id}) }

func (d Dropped) hasAll(ids TableIDs) bool {
	at, found := slices.BinarySearchFunc(d, ids.First, func(have TableIDs, id uint32) int { return cmp.Compare(have.First, id) })
	if !found {
		at-- // the one that begins before it
	}
	return at >= 0 && ids.Last <= d[at].Last
}

// with returns the list with one more table.
func (d Dropped) with(id uint32) Dropped {
	if d.Has(id) {
		return d
	}
	all := append(slices.Clone(d), TableIDs{id, id})
	slices.SortFunc(all, func(a, b TableIDs) int { return cmp.Compare(a.First, b.First) })
	joined := all[:1]
	for _, ids := range all[1:] {
		if last := &joined[len(joined)-1]; last.Last+1 == ids.First {
			last.Last = ids.Last
		} else {
			joined = append(joined, ids)
		}
	}
	return joined
}

// validate wants ids that were given out, in order, with others between the intervals, and
// none that a table has.
func (d Dropped) validate(s *Schema) error {
	free := uint32(1)
	for _, ids := range d {
		if ids.First < free || ids.Last < ids.First || ids.Last >= s.NextTable {
			return fmt.Errorf("schema: the dropped tables %d to %d are out of order, or never existed", ids.First, ids.Last)
		}
		free = ids.Last + 2
		if at, _ := search(s.Tables, ids.First); at < len(s.Tables) && s.Tables[at].ID <= ids.Last {
			return fmt.Errorf("schema: table %s has id %d, which belongs to a dropped table", s.Tables[at].FullName(), s.Tables[at].ID)
		}
	}
	return nil
}

// WithoutTable returns the schema with a table dropped. Its rows go for good.
func (s Schema) WithoutTable(keyspace, table string) (Schema, error) {
	t := s.TableNamed(keyspace, table)
	if t == nil {
		return s, &NotFoundError{Table: keyspace + "." + table}
	}
	next := s.Clone()
	next.remove(t.ID)
	return next, nil
}
