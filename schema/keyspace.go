package schema

import (
	"fmt"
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
	Types       []*types.Type  `json:"types,omitempty"`       // of an offline keyspace: those that it had when it was dropped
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
	if err := checkName(k.ClientName(), NameMax); err != nil {
		return fmt.Errorf("schema: keyspace %q: %w", k.Name, err)
	}
	if err := k.Replication.Validate(); err != nil {
		return fmt.Errorf("schema: keyspace %s: %w", k.Name, err)
	}
	return nil
}

// validateNew is validate for a keyspace that a client has named.
func (k *Keyspace) validateNew() error {
	if Reserved(k.Name) {
		return fmt.Errorf("schema: keyspace %s: that name is reserved for a system keyspace", k.Name)
	}
	if err := checkName(k.Name, NameMax); err != nil {
		return fmt.Errorf("schema: keyspace %q: %w", k.Name, err)
	}
	return k.validate()
}

// CreateKeyspace adds a keyspace.
func CreateKeyspace(name string, r ring.Placement) Change {
	return func(s Schema) (Schema, error) {
		if s.Keyspace(name) != nil {
			return s, &ExistsError{Name: "keyspace " + name}
		}
		k := Keyspace{Name: name, Replication: r.WithoutZeros()}
		if err := k.validateNew(); err != nil {
			return s, err
		}
		next := s.Clone()
		next.Keyspaces = append(next.Keyspaces, k)
		return next.fit()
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
		return next.fit()
	}
}

// DropKeyspace drops a keyspace with all its tables and types. Their rows go for good.
func DropKeyspace(name string) Change { return Undo{}.DropKeyspace(name) }
