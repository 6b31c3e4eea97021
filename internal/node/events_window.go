package node

import (
	"fmt"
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
func (n *Node) logEventsWindow() {
	events := n.View().Builtin(schema.EventsTable)
	if events == nil || n.cfg.EventsWindow == 0 {
		return
	}
	width := events.Window.Duration()
	if width != n.cfg.EventsWindow {
		n.log.Warn("events.window differs from the cluster's width, and is ignored: to change the width, restore a backup into a new cluster",
			"setting", units.FormatDuration(n.cfg.EventsWindow), "cluster", units.FormatDuration(width))
		return
	}
	longest := ((schema.WindowsMax - 1) * width).Truncate(24 * time.Hour)
	n.log.Info("time windows of dunlin.events", "width", units.FormatDuration(width), "longest_retention", units.FormatDuration(longest))
}
