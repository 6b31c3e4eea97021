package backup

import (
	"slices"
	"time"

	"github.com/dunlindb/dunlin/internal/backup/coverage"
)

// Continuity shows the losses of events that a comparison of two schema.Completeness records would miss.
type Continuity struct {
	// Unconfirmed says that no majority has confirmed the record, which may therefore lack a loss or a cutoff.
	Unconfirmed bool `json:"unconfirmed,omitempty"`
	// LostMeanwhile says that the record's last loss came while the table was read. The backup may then
	// have events that a later backup with the same record lacks.
	LostMeanwhile bool `json:"lost_meanwhile,omitempty"`

	// A cluster that starts from older copies of all its disks has lost events, and its catalog does not
	// know that. But the catalog has also forgotten the reports of backups.
	LastReport time.Time `json:"last_report,omitzero"` // in the catalog, when the backup began
	Reported   bool      `json:"reported,omitempty"`   // the backup was to be reported too
	// RewoundAt is the start of the last backup that has found such a catalog. Commit sets it.
	RewoundAt time.Time `json:"rewound_at,omitzero"`
}

// amend adds the losses to the record of the backup that has read the events.
func (c Continuity) amend(record *coverage.Record, origin string) {
	if !c.RewoundAt.IsZero() {
		record.LostIn += ", rewound at " + c.RewoundAt.Format(time.RFC3339Nano)
		record.Since = max(record.Since, coverage.At(c.RewoundAt))
	}
	if c.LostMeanwhile {
		record.LostIn += ", during " + origin
	}
}

// lastRecorded returns the newest backup that has a reliable record of the events, or nil.
func lastRecorded(all []Summary) *Summary {
	for _, b := range slices.Backward(all) {
		if b.events != nil && b.events.Trusted && b.events.Record != nil {
			return &b
		}
	}
	return nil
}

// noteRewind compares a new manifest with the result of lastRecorded.
func (m *Manifest) noteRewind(previous *Summary) {
	events := m.describeEvents()
	if previous == nil || events == nil || events.Record == nil {
		return
	}
	before, now := previous.continuity, &m.Table(EventsTable).Continuity
	now.RewoundAt = before.RewoundAt
	forgotten := now.LastReport.Before(before.LastReport) || (before.Reported && now.LastReport.Equal(before.LastReport))
	lowered := events.Record.Cutoff < previous.events.Record.Cutoff
	if !events.Trusted || (!forgotten && !lowered) {
		return
	}
	now.RewoundAt = m.Started
	m.Warnings = append(slices.Clip(m.Warnings), "the cluster did not remember the backup "+previous.origin()+
		", as after a start from older copies of its disks: an archive keeps the events of both backups")
}
