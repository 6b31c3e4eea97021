package schema

import (
	"fmt"
	"slices"
	"strings"

	"github.com/dunlindb/dunlin/ring"
	"github.com/dunlindb/dunlin/types"
)

// Keyspace is a group of tables whose rows are placed alike.
type Keyspace struct {
	Name        string         `json:"name"`
	Replication ring.Placement `json:"replication"`
	StampHere   bool           `json:"stamp_here,omitempty"`  // writes get the coordinator's timestamp, not the driver's
	NotDurable  bool           `json:"not_durable,omitempty"` // durable_writes = false was asked for; they are durable all the same
}

// Reserved reports whether drivers and tools take a name for that of a system keyspace.
func Reserved(keyspace string) bool {
	switch strings.ToLower(keyspace) {
	case "system", "system_auth", "system_distributed", "system_schema", "system_traces", "system_views", "system_virtual_schema":
		return true
	}
	return false
}

func (k *Keyspace) validate() error {
	if err := checkName(k.Name, NameMax); err != nil {
		return fmt.Errorf("schema: keyspace %q: %w", k.Name, err)
	}
	if err := k.Replication.Validate(); err != nil {
		return fmt.Errorf("schema: keyspace %s: %w", k.Name, err)
	}
	return nil
}

// CreateKeyspace adds a keyspace.
func CreateKeyspace(name string, r ring.Placement) Change {
	return func(s Schema) (Schema, error) {
		switch {
		case Reserved(name):
			return s, fmt.Errorf("schema: keyspace %s: that name is reserved for a system keyspace", name)
		case s.Keyspace(name) != nil:
			return s, &ExistsError{Name: "keyspace " + name}
		}
		k := Keyspace{Name: name, Replication: r.WithoutZeros()}
		if err := k.validate(); err != nil {
			return s, err
		}
		next := s.Clone()
		next.Keyspaces = append(next.Keyspaces, k)
		return next, next.checkGrowth()
	}
}

// KeyspaceSettings are what may be changed of a keyspace; nil leaves a setting as it is.
type KeyspaceSettings struct {
	// Replication becomes the keyspace's next one. The catalog moves the rows, and then makes
	// it the present one.
	Replication   *ring.Placement
	StampHere     *bool
	DurableWrites *bool
}

// AlterKeyspace changes settings of a keyspace. While its rows move to one replication, the
// error for another is ring.ErrChanging.
func AlterKeyspace(name string, to KeyspaceSettings) Change {
	return func(s Schema) (Schema, error) {
		next := s.Clone()
		was, k := s.Keyspace(name), next.Keyspace(name)
		if k == nil {
			return s, &NotFoundError{Keyspace: name}
		}
		if to.StampHere != nil {
			k.StampHere = *to.StampHere
		}
		if to.DurableWrites != nil {
			k.NotDurable = !*to.DurableWrites
		}
		if to.Replication != nil && !to.Replication.WithoutZeros().Equal(k.Replication.After()) {
			if k.Replication.Next != nil {
				return s, ring.ErrChanging
			}
			k.Replication.Next = new(to.Replication.WithoutZeros())
		}
		if k.StampHere == was.StampHere && k.NotDurable == was.NotDurable && k.Replication.Equal(was.Replication) {
			return s, ErrUnchanged
		}
		if err := k.validate(); err != nil {
			return s, err
		}
		return next, next.checkGrowth()
	}
}

// DropKeyspace drops a keyspace with all its tables and types.
func DropKeyspace(name string) Change {
	return func(s Schema) (next Schema, err error) {
		switch {
		case s.Keyspace(name) == nil:
			return s, &NotFoundError{Keyspace: name}
		case name == BuiltinKeyspace:
			return s, fmt.Errorf("schema: keyspace %s is built in: it cannot be dropped", name)
		}
		next = s.Clone()
		next.Keyspaces = slices.DeleteFunc(next.Keyspaces, func(k Keyspace) bool { return k.Name == name })
		next.Types = slices.DeleteFunc(next.Types, func(t *types.Type) bool { return t.Keyspace == name })
		for _, t := range s.Tables {
			if t.Keyspace == name && err == nil {
				next, err = next.WithoutTable(name, t.Name)
			}
		}
		return next, err
	}
}
