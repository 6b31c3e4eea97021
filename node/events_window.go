package node

import (
	"fmt"
	"time"

	"github.com/dunlindb/dunlin/internal/input/units"
	"github.com/dunlindb/dunlin/schema"
)

// checkEventsWindow validates the setting events.window, in which 0 means that it is not set.
func checkEventsWindow(width time.Duration) error {
	if width >= 0 && width <= schema.EventsWindow && width%time.Hour == 0 {
		return nil
	}
	return fmt.Errorf(`is %s: give whole hours from %s to %s. To choose how long events are kept, use "dunlin table set dunlin.events --retention"`,
		units.FormatDuration(width), units.FormatDuration(schema.WindowMin), units.FormatDuration(schema.EventsWindow))
}
