package document

import (
	"slices"
	"time"

	"github.com/dunlindb/dunlin/client"
	"github.com/dunlindb/dunlin/internal/model/schema"
	"github.com/dunlindb/dunlin/ring"
)

// completenessLevel is that of release 0.6. The stored catalogs of earlier releases have no record.
const completenessLevel schema.FeatureLevel = 8

// Completeness returns the record of dunlin.events, or nil below the feature level that keeps one.
func (d *Document) Completeness() *schema.Completeness {
	if d.FeatureLevel() < completenessLevel {
		return nil
	}
	return new(d.Events)
}

// TrackCompleteness records in the next version what that version takes from dunlin.events. It compares
// the two documents, so no kind of change can forget the record.
func (d *Document) TrackCompleteness(next *Document, now time.Time) {
	before, after := d.eventsTable(), next.eventsTable()
	if next.Completeness() == nil || before == nil || after == nil {
		return
	}
	record := &next.Events
	record.Cutoff = latest(record.Cutoff, before.FloorTime(), after.FloorTime())
	record.Since = latest(record.Since, record.Cutoff)
	if after.FloorTime().Before(before.FloorTime()) {
		record.ReopenedIn = next.Version
	}
	// Every recovery counts: the lost majority may have raised the cutoff, unknown to the survivors.
	recovered := next.Generation != d.Generation
	reported := record.LostIn != d.Events.LostIn // by RecordLostRows, which does not know the version of a batch
	if after.ID != before.ID || recovered || reported || d.givesUpEvents(next) {
		record.LostIn = next.Version
		record.Since = latest(record.Since, now.UTC())
	}
}

// RecordLostRows is the change for rows that a node gives up, which no other change shows.
func (d Document) RecordLostRows() (Document, error) {
	d.Events.LostIn = d.Version.Next()
	return d, nil
}

// givesUpEvents reports whether next declares members dead that may have the only copies of an
// acknowledged event. In doubt it reports true, which costs an archive only space.
func (d *Document) givesUpEvents(next *Document) bool {
	dead := next.deadMembers()
	if len(dead) == 0 || slices.Equal(dead, d.deadMembers()) {
		return false
	}
	whole, err := d.Losses(dead...)
	if err != nil || slices.ContainsFunc(whole, func(l client.Loss) bool { return l.Keyspace == schema.BuiltinKeyspace }) {
		return true
	}
	quorums, _, err := d.QuorumLosses(dead...)
	return err != nil || slices.ContainsFunc(quorums, func(l client.QuorumLoss) bool { return l.Keyspace == schema.BuiltinKeyspace })
}

func (d *Document) deadMembers() (ids []ring.NodeID) {
	for _, m := range d.Layout.Members {
		if m.State == ring.Dead {
			ids = append(ids, m.ID)
		}
	}
	return ids
}

func (d *Document) eventsTable() *schema.Table {
	return d.Schema.TableNamed(schema.BuiltinKeyspace, "events")
}

func latest(times ...time.Time) time.Time { return slices.MaxFunc(times, time.Time.Compare) }
