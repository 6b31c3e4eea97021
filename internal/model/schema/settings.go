package schema

import (
	"fmt"
	"maps"
	"time"
)

// TTLMax is the longest time to live, in seconds: twenty years, as in Cassandra.
const TTLMax = 20 * 365 * 24 * 60 * 60

// Settings are what may be changed of a table at any time; nil leaves a setting
// as it is.
type Settings struct {
	Retention  *time.Duration // 0: rows are kept for ever
	Sloppy     *bool
	ReadRepair *Repair
	DefaultTTL *uint32
	Options    map[string]string // each takes the place of the one with its name

	MaxDiskPercent *int           // of the size limit; 0 turns the limit off
	MinRetention   *time.Duration // of the size limit
}

// SetTable changes settings of a table. What a retention has retired stays so.
func SetTable(keyspace, table string, to Settings) Change {
	return func(s Schema) (Schema, error) {
		next, changed, err := s.WithSettings(keyspace, table, to)
		if err == nil && !changed {
			return s, ErrUnchanged
		}
		return next, err
	}
}

// WithSettings returns the schema with settings of a table changed, and whether
// anything is different.
func (s Schema) WithSettings(keyspace, table string, change Settings) (next Schema, changed bool, err error) {
	before := s.TableNamed(keyspace, table)
	if before == nil {
		return s, false, &NotFoundError{Table: keyspace + "." + table}
	}
	next = s.Clone()
	if change.Retention != nil {
		if next, err = s.WithRetention(keyspace, table, *change.Retention); err != nil {
			return s, false, err
		}
	}
	t := next.edit(next.Table(before.ID))
	if err := t.setSizeLimit(change, before); err != nil {
		return s, false, fmt.Errorf("schema: table %s: %w", t.FullName(), err)
	}
	if change.Sloppy != nil {
		t.Sloppy = *change.Sloppy
	}
	if change.ReadRepair != nil {
		t.ReadRepair = *change.ReadRepair
	}
	if change.DefaultTTL != nil {
		t.DefaultTTL = *change.DefaultTTL
	}
	if len(change.Options) > 0 {
		t.Options = map[string]string{}
		maps.Copy(t.Options, before.Options)
		maps.Copy(t.Options, change.Options)
	}
	if err := t.validate(); err != nil {
		return s, false, err
	}
	if t.builtin() && t.DefaultTTL > 0 {
		return s, false, t.refuseBuiltin("a default TTL would not apply to HTTP writes: set a TTL on each write, or a retention period for events")
	}
	next, err = next.fit()
	return next, !t.same(before), err
}
