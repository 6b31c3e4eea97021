package schema

import (
	"fmt"
	"strings"

	"github.com/dunlindb/dunlin/internal/model/types"
	"github.com/dunlindb/dunlin/ring"
)

// Keyspace is a group of tables whose rows are placed alike.
type Keyspace struct {
	Name        string         `json:"name"`
	Replication ring.Placement `json:"replication"`
	StampHere   bool           `json:"stamp_here,omitempty"`  // writes get the coordinator's timestamp, not the driver's
	NotDurable  bool           `json:"not_durable,omitempty"` // durable_writes = false was asked for; they are durable all the same
	Types       []*types.Type  `json:"types,omitempty"`       // of an offline keyspace: those that it had when it was dropped
	// Queued is a change of replication whose last step has not begun; nil if there is none.
	Queued *QueuedReplication `json:"queued,omitempty"`
}

// QueuedReplication is a replication that a keyspace is to get when its turn comes. Schemas share
// it, so it is only ever replaced whole.
type QueuedReplication struct {
	To      ring.Placement `json:"to"`
	Turn    int64          `json:"turn"`              // the lowest goes first
	Blocked string         `json:"blocked,omitempty"` // why its next step was refused, in at most BlockedMax bytes
}

// BlockedMax limits QueuedReplication.Blocked.
const BlockedMax = 400

// Target is the replication that the keyspace has once all its changes are made.
func (k *Keyspace) Target() ring.Placement {
	if k.Queued != nil {
		return k.Queued.To
	}
	return k.Replication.After()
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
	if err := k.Target().Validate(); err != nil {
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
	// Replication becomes the keyspace's Target. The catalog moves the rows, and then makes
	// it the present one.
	Replication   *ring.Placement
	StampHere     *bool
	DurableWrites *bool
}

// AlterKeyspace changes settings of a keyspace. While its rows move to one replication, another
// is queued. The catalog decides whether either begins at once, waits, or is refused.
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
		if to.Replication != nil {
			k.aimAt(to.Replication.WithoutZeros())
		}
		if k.StampHere == was.StampHere && k.NotDurable == was.NotDurable && k.Replication.Equal(was.Replication) && k.Queued == was.Queued {
			return s, ErrUnchanged
		}
		if err := k.validate(); err != nil {
			return s, err
		}
		return next.fit()
	}
}

// aimAt makes a replication the keyspace's Target. Asking again for a blocked one is a new attempt.
func (k *Keyspace) aimAt(to ring.Placement) {
	switch {
	case to.Equal(k.Replication.After()):
		k.Queued = nil
	case k.Queued == nil && k.Replication.Next == nil:
		k.Replication.Next = &to
	case !to.Equal(k.Target()) || k.Queued.Blocked != "":
		k.Queued = &QueuedReplication{To: to}
	}
}

// DropKeyspace drops a keyspace with all its tables and types. Their rows go for good.
func DropKeyspace(name string) Change { return Undo{}.DropKeyspace(name) }
