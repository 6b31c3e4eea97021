package schema

import (
	"cmp"
	"fmt"
	"maps"
	"slices"

	"github.com/dunlindb/dunlin/internal/model/types"
	"github.com/dunlindb/dunlin/ring"
)

// The bounds of a schema.
const (
	KeyspacesMax = 256
	TablesMax    = 1024
	ColumnsMax   = 1024 // of one table
	NameMax      = 48   // bytes of a keyspace's name, as in Cassandra
	TableNameMax = 222  // and of a table's

	// IdentifierMax bounds the names of columns, types and fields: CQL's protocol has no longer ones.
	IdentifierMax = 1<<16 - 1
)

// Schema is all keyspaces and tables of a cluster. The zero value has none.
type Schema struct {
	Keyspaces []Keyspace    `json:"keyspaces"`
	Tables    []*Table      `json:"tables"` // sorted by id; schemas share them, so they do not change
	NextTable uint32        `json:"next_table"`
	Dropped   Dropped       `json:"dropped,omitempty"`
	Types     []*types.Type `json:"types,omitempty"`   // the user-defined ones, by keyspace and name
	Returns   []Return      `json:"returns,omitempty"` // the latest ones; schemas share them
}

// Clone copies a schema, so that a change cannot reach the original. Tables are shared: who
// changes one has edit copy it, so that a change costs no more with a thousand tables.
func (s Schema) Clone() Schema {
	s.Keyspaces, s.Tables, s.Dropped = cloneKeyspaces(s.Keyspaces), slices.Clone(s.Tables), slices.Clone(s.Dropped)
	s.Types = slices.Clone(s.Types)
	return s
}

// edit copies a table of a cloned schema, so that it may be changed there. nil stays nil.
func (s *Schema) edit(t *Table) *Table {
	if t == nil {
		return nil
	}
	own := *t
	s.Tables[slices.Index(s.Tables, t)] = &own
	return &own
}

func cloneKeyspaces(all []Keyspace) []Keyspace {
	all = slices.Clone(all)
	for i := range all {
		r := &all[i].Replication
		r.Factors = maps.Clone(r.Factors)
	}
	return all
}

// apart cuts off what two lists of tables begin and end with together. Tables do not change, so
// those that are in the same memory are the same. from is where the rest begins.
func apart(a, b []*Table) (from int, restA, restB []*Table) {
	for from < min(len(a), len(b)) && a[from] == b[from] {
		from++
	}
	a, b = a[from:], b[from:]
	for len(a) > 0 && len(b) > 0 && a[len(a)-1] == b[len(b)-1] {
		a, b = a[:len(a)-1], b[:len(b)-1]
	}
	return from, a, b
}

// Keyspace finds a keyspace by name; nil if there is none, or it is offline.
func (s *Schema) Keyspace(name string) *Keyspace {
	if k := s.KeyspaceOf(name); k != nil && !k.Offline() {
		return k
	}
	return nil
}

// KeyspaceOf finds the keyspace that a Table.Keyspace names, also an offline one.
func (s *Schema) KeyspaceOf(name string) *Keyspace {
	for i := range s.Keyspaces {
		if s.Keyspaces[i].Name == name {
			return &s.Keyspaces[i]
		}
	}
	return nil
}

// Table finds a table by id, also an offline one; nil if there is none.
func (s *Schema) Table(id uint32) *Table { return find(s.Tables, id) }

func find(tables []*Table, id uint32) *Table {
	if at, ok := search(tables, id); ok {
		return tables[at]
	}
	return nil
}

func search(tables []*Table, id uint32) (at int, ok bool) {
	return slices.BinarySearchFunc(tables, id, func(t *Table, id uint32) int { return cmp.Compare(t.ID, id) })
}

// TableNamed finds an online table by name; nil if there is none.
func (s *Schema) TableNamed(keyspace, table string) *Table {
	for _, t := range s.Tables {
		if t.Keyspace == keyspace && t.Name == table && t.Offline == nil {
			return t
		}
	}
	return nil
}

// Placements are the keyspaces' replications, in their order: what ring.New and
// Layout.Join take.
func (s *Schema) Placements() []ring.Placement {
	placements := make([]ring.Placement, len(s.Keyspaces))
	for i, k := range s.Keyspaces {
		placements[i] = k.Replication
	}
	return placements
}

// NotFoundError names a table, a type or a keyspace that does not exist.
type NotFoundError struct{ Table, Type, Keyspace string }

// Error says so.
func (e *NotFoundError) Error() string {
	switch {
	case e.Type != "":
		return "there is no type " + e.Type
	case e.Table == "":
		return "there is no keyspace " + e.Keyspace
	}
	return "there is no table " + e.Table
}

// validate reports what makes a schema unusable, naming the place. Of the tables only so many
// behind from are new; the others were valid together. Names are View.add's business.
func (s *Schema) validate(from, made int) error {
	if err := s.checkSize(); err != nil {
		return err
	}
	keyspaces := make(map[string]bool, len(s.Keyspaces))
	for _, k := range s.Keyspaces {
		if err := k.validate(); err != nil {
			return err
		}
		if keyspaces[k.Name] {
			return fmt.Errorf("schema: keyspace %s is listed twice", k.Name)
		}
		keyspaces[k.Name] = true
	}
	for i := from; i < min(from+made+1, len(s.Tables)); i++ { // the next one too: its id must be larger
		t := s.Tables[i]
		if err := t.validate(); err != nil {
			return err
		}
		if i > 0 && s.Tables[i-1].ID >= t.ID {
			return fmt.Errorf("schema: table %s: ids must ascend, %d follows %d", t.FullName(), t.ID, s.Tables[i-1].ID)
		}
	}
	if n := len(s.Tables); n > 0 && s.Tables[n-1].ID >= s.NextTable {
		t := s.Tables[n-1]
		return fmt.Errorf("schema: table %s has id %d, but the next unused id is %d", t.FullName(), t.ID, s.NextTable)
	}
	return s.Dropped.validate(s)
}

// checkName accepts what Cassandra accepts: 1 to so many letters, digits and
// underscores.
func checkName(name string, most int) error {
	if len(name) == 0 || len(name) > most {
		return fmt.Errorf("a name must have 1 to %d characters", most)
	}
	for _, c := range []byte(name) {
		switch {
		case c >= 'a' && c <= 'z', c >= 'A' && c <= 'Z', c >= '0' && c <= '9', c == '_':
		default:
			return fmt.Errorf("a name can contain only letters, digits and underscores, not %q", c)
		}
	}
	return nil
}
