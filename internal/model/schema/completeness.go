package schema

import "time"

// Completeness says since when dunlin.events has all its events, apart from those that were deleted
// on purpose. An archive of backups depends on it (ADR 92).
//
// The table's retention cutoff cannot say that: the cutoff moves back with a longer period, a restore
// zeroes it, and TRUNCATE keeps it. The zero value is that of a table that has lost nothing.
type Completeness struct {
	// Since is the later of Cutoff and the time of the last loss. Nothing lowers it.
	Since time.Time `json:"since,omitzero"`
	// Cutoff is the highest retention cutoff so far.
	Cutoff time.Time `json:"cutoff,omitzero"`
	// LostIn is the last catalog version that has truncated or replaced the table, or given up some of
	// its rows. Unlike Since, it shows a loss between two backups whatever the clocks say.
	LostIn Version `json:"lost_in,omitzero"`
	// ReopenedIn is the last catalog version that has moved the cutoff back.
	ReopenedIn Version `json:"reopened_in,omitzero"`
}

// FloorTime is the time before which retention has dropped the table's rows; zero if it has dropped none.
func (t *Table) FloorTime() time.Time {
	if t.Floor == 0 {
		return time.Time{}
	}
	shape := t.Shape()
	return shape.WindowStart(t.Floor)
}
