package rows

import (
	"bytes"
	"fmt"
	"time"

	"github.com/dunlindb/dunlin/coordinator"
	"github.com/dunlindb/dunlin/event"
	"github.com/dunlindb/dunlin/internal/model/record"
	"github.com/dunlindb/dunlin/internal/model/schema"
	"github.com/dunlindb/dunlin/ring/token"
)

// StreamPartition is the partition key of a stream. It is the one place that
// decides where a stream's events lie.
func StreamPartition(stream []byte) []byte { return stream }

// Maker makes rows of events and adds them to writes. It belongs to one goroutine
// and allocates nothing once its buffers have grown.
type Maker struct {
	// Restricted makes events that replace no stored event (ADR 100). It is for a caller without the right to
	// overwrite, whose events have no TTL. An id from event.IDs does not need it: see ChoosesID.
	Restricted bool

	partition []byte // of the last event's stream
	token     token.Token
	known     bool

	id                 event.ID
	clustering         [1][]byte // id, for record.Shape.AppendSuffix
	key, suffix, value []byte
	cells              [4]record.Cell
	at                 [8]byte // of a place
	row                record.Row
}

// place sets the partition, whose token is kept while the stream stays the same.
func (m *Maker) place(partition []byte) {
	if m.known && bytes.Equal(m.partition, partition) {
		return
	}
	m.partition = append(m.partition[:0], partition...)
	m.token, m.known = token.Of(m.partition), true
}

// Append adds an event to a write and returns its row number. Every column is
// written, so that an event written again with another one replaces all of it. Its place stays:
// anybody who has read the event can send it again, with its id.
// It expires after keep, unless that is 0.
func (m *Maker) Append(w *coordinator.Write, keep time.Duration, stream []byte, id event.ID, typ, data []byte) (int, error) {
	t, err := Table(w.View(), schema.EventsTable)
	if err != nil {
		return 0, err
	}
	if err := m.rowKey(t, stream, id); err != nil {
		return 0, err
	}
	timestamp := int64(w.Timestamp())
	ttl, expiry := Expiry(w, t, keep)
	live := record.Liveness{Timestamp: timestamp, TTL: ttl, Expiry: expiry}
	cells := append(m.cells[:0], record.PlaceCell(m.at[:], int64(w.Place()), live),
		record.Cell{Column: schema.EventsType, Timestamp: timestamp, TTL: ttl, Expiry: expiry, Value: typ},
		record.Cell{Column: schema.EventsData, Timestamp: timestamp, TTL: ttl, Expiry: expiry, Value: data})
	if m.Restricted && ttl == 0 {
		cells = append(cells, record.RestrictedCell(timestamp))
	}
	m.row = record.Row{Liveness: live, Cells: cells}
	m.value = m.row.Append(m.value[:0])
	clear(cells) // they alias the request
	return w.Add(t, m.token, m.key, m.value)
}

// ChoosesID reports whether an event's id follows from its request, and so may be that of a stored event.
func ChoosesID(ev *event.Event) bool { return ev.HasID || ev.HasKey }

// rowKey makes the storage key of an event.
func (m *Maker) rowKey(t *schema.TableView, stream []byte, id event.ID) error {
	window, err := t.Shape.WindowAt(id.Time())
	if err != nil {
		return &event.FieldError{Field: "time", Reason: "must be between 1970 and 2200"}
	}
	m.place(StreamPartition(stream))
	m.id = id
	m.clustering[0] = m.id[:]
	if m.suffix, err = t.Shape.AppendSuffix(m.suffix[:0], m.clustering[:]...); err != nil {
		return fmt.Errorf("rows: key of event %s: %w", id, err)
	}
	m.key = t.Shape.AppendPartitionPrefix(m.key[:0], window, m.token, m.partition)
	m.key = append(m.key, m.suffix...)
	return nil
}

// DeleteStream adds a partition deletion, or a range tombstone, to a write. A whole stream is
// also deleted from the copies that are kept for undo, so that an undrop does not bring it back.
func (m *Maker) DeleteStream(w *coordinator.Write, stream []byte, before time.Time, some bool) error {
	t, err := Table(w.View(), schema.EventsTable)
	if err != nil {
		return err
	}
	head := record.Head{Deletion: Deletion(w)}
	if some {
		head = record.Head{Ranges: []record.RangeTombstone{{End: EventSuffix(t, event.FirstID(before)), Deletion: Deletion(w)}}}
	}
	partition := StreamPartition(stream)
	tok := token.Of(partition)
	tables := []*schema.TableView{t}
	if !some {
		tables = append(tables, w.View().Copies(t)...)
	}
	for _, t := range tables {
		if _, err := w.Add(t, tok, t.Shape.AppendHeadKey(nil, tok, partition), head.Append(nil)); err != nil {
			return err
		}
	}
	return nil
}

// DeleteEvent adds the deletion of one event to a write.
func (m *Maker) DeleteEvent(w *coordinator.Write, stream []byte, id event.ID) error {
	t, err := Table(w.View(), schema.EventsTable)
	if err != nil {
		return err
	}
	return m.DeleteVersion(w, t, stream, id, int64(w.Timestamp()))
}

// DeleteVersion is DeleteEvent for what was written up to a timestamp, in dunlin.events or in a copy of it.
func (m *Maker) DeleteVersion(w *coordinator.Write, t *schema.TableView, stream []byte, id event.ID, timestamp int64) error {
	if err := m.rowKey(t, stream, id); err != nil {
		return err
	}
	row := record.Row{Deletion: Deletion(w)}
	row.Deletion.Timestamp = timestamp
	_, err := w.Add(t, m.token, m.key, row.Append(m.value[:0]))
	return err
}
