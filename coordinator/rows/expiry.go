package rows

import (
	"fmt"
	"time"

	"github.com/dunlindb/dunlin/coordinator"
	"github.com/dunlindb/dunlin/event"
	"github.com/dunlindb/dunlin/internal/model/record"
	"github.com/dunlindb/dunlin/internal/model/schema"
)

// TTLMax is the longest time to live, as in Cassandra: 20 years.
const TTLMax = 20 * 365 * 24 * time.Hour

// CheckExpiry refuses an expiry from a caller whose appends to a stream are restricted: see Maker.Restricted.
func CheckExpiry(ev *event.Event, stream []byte, restricted func(stream []byte) bool) error {
	if ev.Expires.IsZero() || !restricted(stream) {
		return nil
	}
	return &event.FieldError{Field: "expires", Reason: "needs the permission --write on the stream, because it deletes the event"}
}

// CheckMayExpire refuses a TTL in a stream that a retention rule keeps forever.
func CheckMayExpire(t *schema.TableView, field string, stream []byte) error {
	if !t.StreamRules.Keep() {
		return nil
	}
	rule, kept := t.StreamRules.Forever(string(stream))
	if !kept {
		return nil
	}
	return &event.FieldError{Field: field, Reason: fmt.Sprintf("would delete an event that the retention rule %q keeps forever: omit it", rule.Pattern())}
}

// AppendUntil is Append for an event that expires at a time, unless that is zero.
//
// An event whose time has passed lives for up to a second. An expired row acts as a tombstone, and one
// with an earlier expiry could be collected on its first replica before the others have it.
func (m *Maker) AppendUntil(w *coordinator.Write, expires time.Time, stream []byte, id event.ID, typ, data []byte) (int, error) {
	if expires.IsZero() {
		return m.Append(w, 0, stream, id, typ, data)
	}
	t, err := Table(w.View(), schema.EventsTable)
	if err != nil {
		return 0, err
	}
	if err := CheckMayExpire(t, "expires", stream); err != nil {
		return 0, err
	}
	keep := expires.Sub(time.Unix(w.TTLStart(t).Seconds(), 0))
	if keep > TTLMax {
		return 0, &event.FieldError{Field: "expires", Reason: "is more than 20 years ahead, the longest TTL: omit it to keep the event"}
	}
	return m.Append(w, max(keep, time.Second), stream, id, typ, data)
}

// ExpiryAt is Expiry for a row that expires at a time, which is rounded up to a second. An expiry
// that was read from a row is therefore stored unchanged.
func ExpiryAt(w *coordinator.Write, t *schema.TableView, expires time.Time) (ttl uint32, at int64, err error) {
	start := w.TTLStart(t)
	keep := expires.Sub(time.Unix(start.Seconds(), 0))
	switch {
	case !expires.After(start.Time()):
		now := start.Time().UTC().Format(time.RFC3339)
		return 0, 0, &event.FieldError{Field: "expires", Reason: "is in the past: it is now " + now + ". Give a later time, or a length of time in ttl"}
	case keep > TTLMax:
		return 0, 0, &event.FieldError{Field: "expires", Reason: "is more than 20 years ahead, the longest TTL: omit it to keep the value"}
	}
	ttl, at = Expiry(w, t, keep)
	return ttl, at, nil
}

// Expires returns when the TTL of an event ends, or the zero time.
func Expires(row *record.Row) time.Time {
	data := row.Cell(schema.EventsData)
	if data == nil || data.TTL == 0 {
		return time.Time{}
	}
	return time.Unix(data.Expiry, 0)
}
