package rows

import (
	"cmp"
	"errors"
	"fmt"
	"strconv"
	"time"
	"unicode/utf8"

	"github.com/google/uuid"

	"github.com/dunlindb/dunlin/coordinator"
	"github.com/dunlindb/dunlin/event"
	"github.com/dunlindb/dunlin/internal/input/timeparse"
	"github.com/dunlindb/dunlin/internal/input/units"
	"github.com/dunlindb/dunlin/internal/model/record"
	"github.com/dunlindb/dunlin/internal/model/schema"
)

// Limits bound what events may be.
type Limits struct {
	EventBytes int           // the JSON of one event
	KeyBytes   int           // a stream's name, a key
	MaxFuture  time.Duration // how far ahead an event's time may lie
	// Node, if set, is the coordinator of the events. While that node distrusts its clock, a time
	// beyond MaxFuture is not held against the event.
	Node Coordinator
}

var errDistrustedClock = errors.New("it cannot check the event's time, because it distrusts its clock: use another node, and run dunlin doctor")

// TooLargeError is a part of a request that has more bytes than are accepted.
type TooLargeError struct {
	Field string
	Limit int
}

func (e *TooLargeError) Error() string {
	return "the " + e.Field + " is larger than " + strconv.Itoa(e.Limit) + " bytes"
}

// TimeError marks the error of an event whose time cannot be read, or cannot be right.
type TimeError struct{ Err error }

func (e *TimeError) Error() string { return e.Err.Error() }

// Unwrap is what is wrong with the time.
func (e *TimeError) Unwrap() error { return e.Err }

// Identify checks what an event says of itself and returns its id, made if the
// event brings none. now is the present time.
func (l *Limits) Identify(ev *event.Event, now time.Time, ids *event.IDs) (event.ID, error) {
	id := ev.ID
	switch {
	case ev.Data == nil:
		return id, &event.FieldError{Field: "data", Reason: "is missing: it can be any JSON value"}
	case !l.typeFits(ev.Type):
		return id, &TooLargeError{Field: "event", Limit: l.EventBytes}
	case ev.HasKey && ev.HasID:
		return id, &event.FieldError{Field: "key", Reason: "cannot be combined with id: send only one of them"}
	case ev.HasKey && !ev.HasTime:
		return id, &event.FieldError{Field: "key", Reason: "requires a time: the id is derived from both"}
	case ev.HasKey && ev.InRepeatedHour:
		return id, &event.FieldError{Field: "time", Reason: timeparse.ErrKeyInRepeatedHour.Error()}
	case ev.HasKey && len(ev.Key) == 0:
		return id, &event.FieldError{Field: "key", Reason: "is empty"}
	case len(ev.Key) > l.KeyBytes:
		return id, &TooLargeError{Field: "key", Limit: l.KeyBytes}
	case ev.HasSeq && !ev.HasKey:
		return id, &event.FieldError{Field: "seq", Reason: "requires a key: the id is derived from both"}
	case ev.HasID && ev.HasTime && !ev.Time.Equal(id.Time()):
		return id, &event.FieldError{Field: "time", Reason: "does not match the time in the id: omit one of them"}
	case ev.HasSeq:
		id = event.KeySeqID(ev.Time, ev.Key, ev.Seq)
	case ev.HasKey:
		id = event.KeyID(ev.Time, ev.Key)
	case ev.HasTime && !ev.HasID:
		id = ids.Next(ev.Time)
	case !ev.HasID:
		id = ids.Next(now)
	}
	return id, l.checkAhead(id, now)
}

func (l *Limits) checkAhead(id event.ID, now time.Time) error {
	ahead := id.Time().Sub(now)
	if ahead <= l.MaxFuture {
		return nil
	}
	// A node that starts alone after a week keeps last week's time until a peer confirms the new one.
	// Clients drop an event that is called invalid, but repeat one that the node cannot take.
	if l.Node != nil && l.Node.Clock() == 0 {
		return &coordinator.SkewedError{Err: errDistrustedClock}
	}
	return &TimeError{&event.FieldError{Field: "time", Reason: fmt.Sprintf("is %s in the future: the limit is %s (events.max_future)",
		units.FormatDuration(ahead.Round(time.Millisecond)), units.FormatDuration(l.MaxFuture))}}
}

// CheckRow checks an event that comes as a row of its table.
func (l *Limits) CheckRow(t *schema.TableView, stream, suffix []byte, row *record.Row, now time.Time) error {
	id, err := EventID(t, suffix)
	if err != nil || uuid.UUID(id).Variant() != uuid.RFC4122 {
		return &event.FieldError{Field: "id", Reason: "is not an RFC 4122 timeuuid"}
	}
	data, typ := Cell(row, schema.EventsData), Cell(row, schema.EventsType)
	if len(data)+len(typ) > l.EventBytes || !l.typeFits(typ) {
		return &TooLargeError{Field: "event", Limit: l.EventBytes}
	}
	return cmp.Or(event.CheckData(data), l.CheckName("stream", stream), l.checkAhead(id, now))
}

// Scan reads the JSON of one event, and its time with a parser.
func (l *Limits) Scan(text []byte, ev *event.Event, times *timeparse.Parser) error {
	if len(text) <= l.EventBytes {
		return event.ScanWith(text, ev, times)
	}
	tooLarge := &TooLargeError{Field: "event", Limit: l.EventBytes}
	if len(text) > l.LineBytes() || event.ScanWith(text, ev, times) != nil {
		return tooLarge
	}
	if len(ev.Data) > l.EventBytes { // perhaps only by the escapes that NDJSON has added
		ev.Data = event.UnescapeSeparators(ev.Data)
	}
	if !l.mayBeExported(ev) {
		return tooLarge
	}
	return nil
}

// RefusedStream has what shippers sent that is no event.
const RefusedStream = "dunlin/refused"

const (
	// escapeBytes is the most that one byte takes in a JSON string.
	escapeBytes = len(`\u0000`)
	// refusalBytes is room for what an event of RefusedStream has beside the record that was refused.
	refusalBytes = 64 << 10
)

// LineBytes limits the line of an event that has an id. Each stored event must load from its
// export, whose line adds the stream, the id and the time. A shipper's event also has its type
// twice, since its data is the whole record. The escapes of line separators can triple the data.
func (l *Limits) LineBytes() int {
	return 4*l.EventBytes + escapeBytes*l.KeyBytes + refusalBytes
}

// mayBeExported reports whether an event in a line beyond EventBytes can be from an export.
func (l *Limits) mayBeExported(ev *event.Event) bool {
	dataBytes := l.EventBytes
	if string(ev.Stream) == RefusedStream {
		dataBytes += refusalBytes
	}
	return ev.HasID && len(ev.Data) <= dataBytes && l.typeFits(ev.Type)
}

// typeFits reports whether a type is within EventBytes as an export spells it.
func (l *Limits) typeFits(typ []byte) bool {
	return escapeBytes*len(typ)+len(`""`) <= l.EventBytes || len(event.AppendString(nil, typ)) <= l.EventBytes
}

// CheckName checks a stream's name, a bucket, a key.
func (l *Limits) CheckName(field string, name []byte) error {
	switch {
	case len(name) == 0:
		return &event.FieldError{Field: field, Reason: "is empty"}
	case len(name) > l.KeyBytes:
		return &TooLargeError{Field: field, Limit: l.KeyBytes}
	case !utf8.Valid(name):
		return &event.FieldError{Field: field, Reason: "is not valid UTF-8"}
	}
	return nil
}

// EventSuffix is an event's encoded clustering key.
func EventSuffix(t *schema.TableView, id event.ID) []byte {
	suffix, err := t.Shape.AppendSuffix(nil, id[:])
	if err != nil {
		panic("rows: dunlin.events is not clustered by a timeuuid: " + err.Error())
	}
	return suffix
}

// EventID is the inverse of EventSuffix.
func EventID(t *schema.TableView, suffix []byte) (id event.ID, err error) {
	return id, t.Shape.DecodeOnly(id[:], suffix)
}

// Beyond is the smallest suffix after a given one.
func Beyond(suffix []byte) []byte { return append(suffix[:len(suffix):len(suffix)], 0) }

// AppendEvent appends a row as the JSON of an event.
func AppendEvent(dst []byte, t *schema.TableView, row *coordinator.Row) ([]byte, error) {
	id, err := EventID(t, row.Suffix)
	if err != nil {
		return dst, err
	}
	return event.AppendExpiringJSON(dst, nil, id, Expires(&row.Row), Cell(&row.Row, schema.EventsType), Cell(&row.Row, schema.EventsData)), nil
}

// AppendEventLine appends a row as a line of NDJSON, with its stream unless that is nil.
func AppendEventLine(dst, stream []byte, t *schema.TableView, row *coordinator.Row) ([]byte, error) {
	id, err := EventID(t, row.Suffix)
	if err != nil {
		return dst, err
	}
	return event.AppendExpiringLine(dst, stream, id, Expires(&row.Row), Cell(&row.Row, schema.EventsType), Cell(&row.Row, schema.EventsData)), nil
}
