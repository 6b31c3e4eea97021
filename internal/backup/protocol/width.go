package protocol

import "github.com/dunlindb/dunlin/internal/model/schema"

// WithWindow returns the definition of a backup's table for another width of its time windows. The rows
// need no conversion, because a backup stores their times, and not their windows.
//
// A retention period that does not fit the width becomes longer, and never shorter: 2d become 7d with
// windows of a week, and 365d become unlimited with windows of an hour.
func WithWindow(t schema.Table, width schema.Seconds) schema.Table {
	fit := func(period schema.Seconds) schema.Seconds {
		if period == 0 || period/width >= schema.WindowsMax {
			return 0
		}
		return max(period, width)
	}
	t.Window = width
	t.Retention, t.SuspendedRetention = fit(t.Retention), fit(t.SuspendedRetention)
	t.Floor, t.RefusedBelow = 0, 0 // these count windows of the old width
	return t
}
