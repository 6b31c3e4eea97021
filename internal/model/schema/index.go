package schema

import (
	"errors"
	"fmt"
	"maps"
	"slices"

	"github.com/dunlindb/dunlin/internal/model/types"
)

// Index is a secondary index. Replicas know it by its column and target alone: indexes that agree
// in these share their entries, and a new name needs no new entries.
type Index struct {
	Name   string      `json:"name"` // unique among the online tables of a keyspace
	Column uint16      `json:"column"`
	Target IndexTarget `json:"target,omitempty"`
	// Class is what followed USING for a storage-attached index; empty for a legacy one. It decides
	// only which statements need ALLOW FILTERING.
	Class   string            `json:"class,omitempty"`
	Options map[string]string `json:"options,omitempty"` // of CQL, that are stored and shown and change nothing
}

// IndexTarget is the part of a column that is indexed. The numbers are stored.
type IndexTarget uint8

// The targets. All but IndexWhole are for collections that are not frozen.
const (
	IndexWhole   IndexTarget = iota // the column's value
	IndexValues                     // the elements of a list or set, or the values of a map
	IndexKeys                       // the keys of a map
	IndexEntries                    // the pairs of a map
)

// indexesMax bounds the indexes of one table: each adds to every write.
const indexesMax = 64

// Serves reports whether the index can find the rows that meet a condition on its column.
func (x *Index) Serves(op Op) bool {
	switch op {
	case Equal, In, Less, LessOrEqual, Greater, GreaterOrEqual:
		return x.Target == IndexWhole
	case Contains:
		return x.Target == IndexValues
	case ContainsKey:
		return x.Target == IndexKeys
	case Entry:
		return x.Target == IndexEntries
	}
	return false
}

// Equal reports whether two indexes are alike in all.
func (x Index) Equal(o Index) bool {
	return x.Name == o.Name && x.Column == o.Column && x.Target == o.Target && x.Class == o.Class && maps.Equal(x.Options, o.Options)
}

// TableWithIndex finds the online table of a keyspace that has an index with a name; nil if there is none.
func (s *Schema) TableWithIndex(keyspace, index string) *Table {
	for _, t := range s.Tables {
		if t.Keyspace == keyspace && t.Offline == nil && t.hasIndex(index) {
			return t
		}
	}
	return nil
}

func (t *Table) hasIndex(name string) bool {
	return slices.ContainsFunc(t.Indexes, func(x Index) bool { return x.Name == name })
}

// CreateIndex adds an index to a table. If its name is taken, it gets a number behind it.
func CreateIndex(keyspace, table string, x Index) Change {
	return func(s Schema) (Schema, error) {
		next := s.Clone()
		t := next.edit(next.TableNamed(keyspace, table))
		if t == nil {
			return s, &NotFoundError{Table: keyspace + "." + table}
		}
		next.addIndex(t, x)
		if err := t.validate(); err != nil {
			return s, err
		}
		return next.fit()
	}
}

// DropIndex drops an index. The error is ErrUnchanged if there is none with the name.
func DropIndex(keyspace, index string) Change {
	return func(s Schema) (Schema, error) {
		next := s.Clone()
		t := next.edit(next.TableWithIndex(keyspace, index))
		if t == nil {
			return s, ErrUnchanged
		}
		t.Indexes = slices.DeleteFunc(slices.Clone(t.Indexes), func(x Index) bool { return x.Name == index })
		return next, nil
	}
}

// addIndex adds an index to an online table of a cloned schema, under a name that is free.
func (s *Schema) addIndex(t *Table, x Index) {
	wanted := x.Name
	for n := 1; s.TableWithIndex(t.Keyspace, x.Name) != nil; n++ {
		x.Name = fmt.Sprint(wanted, "_", n)
	}
	t.Indexes = append(slices.Clip(t.Indexes), x)
}

// adoptIndexes renames those indexes of a table that has come online whose names are taken, as by
// the table of which it is a copy.
func (s *Schema) adoptIndexes(t *Table) {
	indexes := t.Indexes
	t.Indexes = nil
	for _, x := range indexes {
		s.addIndex(t, x)
	}
}

func (t *Table) validateIndexes() error {
	switch {
	case len(t.Indexes) == 0:
		return nil
	case len(t.Indexes) > indexesMax:
		return fmt.Errorf("%d indexes, at most %d", len(t.Indexes), indexesMax)
	case t.HasCounters():
		return errors.New("a table cannot have both counters and secondary indexes")
	case t.AppendOnly || t.HasContentTypes(): // entries would hold values that the erasure of a stream does not reach
		return errors.New("the tables of the HTTP API and their copies cannot have secondary indexes: write the rows to a table of your own")
	}
	for _, x := range t.Indexes {
		if err := checkName(x.Name, IdentifierMax); err != nil {
			return fmt.Errorf("index %.300q: %w", x.Name, err)
		}
		c := t.Column(x.Column)
		if c == nil {
			return fmt.Errorf("index %s: its column is missing: drop the index first", x.Name)
		}
		if !x.Target.fits(c.Type) {
			return fmt.Errorf("index %s: target %d does not fit column %s of type %s", x.Name, x.Target, c.Name, c.Type)
		}
	}
	return nil
}

func (target IndexTarget) fits(t *types.Type) bool {
	switch target {
	case IndexWhole:
		return !t.MultiCell()
	case IndexValues:
		return t.MultiCell() && t.IsCollection()
	case IndexKeys, IndexEntries:
		return t.MultiCell() && t.Kind == types.KindMap
	}
	return false
}
