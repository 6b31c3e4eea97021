package document

import "time"

// Backup is a finished backup of the whole cluster.
//
// It needs no feature level: nothing depends on it, and a release that does not know the field
// preserves it (see keep).
type Backup struct {
	ID          string    `json:"id"`
	Destination string    `json:"destination"`
	Endpoint    string    `json:"endpoint,omitempty"`
	Finished    time.Time `json:"finished"` // by the clock of the node that it was reported to
	// DamageFound is when this backup or an earlier one last left a damaged file unrepaired. Later
	// backups carry it on, since they check other files.
	DamageFound time.Time `json:"damage_found,omitzero"`
}

// RecordBackup makes b the last backup. The last report wins, and not the latest time, so that a
// time from a wrong clock lasts only until the next backup. A repeated report changes nothing.
func (d Document) RecordBackup(b Backup) (Document, error) {
	if last := d.LastBackup; last != nil && last.ID == b.ID && last.Destination == b.Destination {
		return d, ErrUnchanged
	}
	if last := d.LastBackup; last != nil && b.DamageFound.IsZero() {
		b.DamageFound = last.DamageFound
	}
	d.LastBackup = &b
	return d, nil
}
