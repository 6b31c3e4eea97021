package node

import (
	"strconv"

	"github.com/dunlindb/dunlin/internal/input/units"
)

// sharedSettings are the settings that should be equal on all members, by their keys in the
// configuration file, for the doctor to compare. Settings that follow a machine's size or address do
// not belong here. Neither does a secret: the values are sent to all members, and printed.
func (c Config) sharedSettings() map[string]string {
	return map[string]string{
		"antientropy.purge_lag": units.FormatDuration(c.AntiEntropy.PurgeLag),
		"clock.max_skew":        units.FormatDuration(c.Clock.MaxSkew),
		"events.max_future":     units.FormatDuration(c.Limits.EventsMaxFuture),
		"hints.enabled":         strconv.FormatBool(c.Hints.Enabled),
		"limits.event_bytes":    units.FormatSize(int64(c.Limits.EventBytes)),
		"limits.key_bytes":      units.FormatSize(int64(c.Limits.KeyBytes)),
		"limits.value_bytes":    units.FormatSize(int64(c.Limits.ValueBytes)),
		"metrics.max_tables":    strconv.Itoa(c.MetricsMaxTables),
		"metrics.public":        strconv.FormatBool(c.MetricsPublic),
		"storage.durability":    c.Storage.Durability,
		"tables.undo_window":    units.FormatDuration(c.UndoWindow),
	}
}
