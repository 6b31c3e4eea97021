package node

import (
	"fmt"
	"log/slog"
	"time"

	"github.com/dunlindb/dunlin/internal/input/units"
	"github.com/dunlindb/dunlin/internal/model/schema"
)

// checkEventsWindow validates the setting events.window, in which 0 means that it is not set.
func checkEventsWindow(width time.Duration) error {
	if width >= 0 && width <= schema.EventsWindow && width%time.Hour == 0 {
		return nil
	}
	return fmt.Errorf(`is %s: give whole hours from %s to %s. To choose how long events are kept, use "dunlin table set dunlin.events --retention"`,
		units.FormatDuration(width), units.FormatDuration(schema.WindowMin), units.FormatDuration(schema.EventsWindow))
}

// logEventsWindow states the cluster's width if the setting names a width, and warns if the two differ.
// The node serves all the same: an edit of a shared configuration must not stop every node.
func logEventsWindow(log *slog.Logger, v *schema.View, setting time.Duration) {
	events := v.Builtin(schema.EventsTable)
	if events == nil || setting == 0 {
		return
	}
	width := events.Window.Duration()
	if width != setting {
		log.Warn("events.window differs from the cluster's width, and is ignored: to change the width, restore a backup into a new cluster",
			"setting", units.FormatDuration(setting), "cluster", units.FormatDuration(width))
		return
	}
	longest := ((schema.WindowsMax - 1) * width).Truncate(24 * time.Hour)
	log.Info("time windows of dunlin.events", "width", units.FormatDuration(width), "longest_retention", units.FormatDuration(longest))
}
