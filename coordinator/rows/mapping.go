package rows

import (
	"bytes"
	"crypto/sha256"
	"encoding/binary"
	"fmt"
	"strconv"

	"github.com/dunlindb/dunlin/event"
	"github.com/dunlindb/dunlin/internal/input/loosejson"
	"github.com/dunlindb/dunlin/internal/input/timeparse"
)

// Fields names the fields of foreign JSON that tell what Dunlin needs to know of an event.
// Each may be a path, as event.Pick reads it, or empty.
type Fields struct {
	Stream     string // of all events, or of those whose field has none
	StreamFrom string
	Time       string
	Type       string
	Key        []string // what together tells one event from all others

	Times timeparse.Parser // reads the field Time
}

// KeyFieldsMax is how many fields a key may have.
const KeyFieldsMax = event.PickMax - 3

// Mapping reads any JSON object as an event: the whole of it is its data. It belongs to
// one goroutine.
type Mapping struct {
	fields Fields
	names  []string // those that are looked for: of the key, then the others
	found  [][]byte
	joined []byte
	key    [sha256.Size]byte

	spelled []byte // a field of the key, in the one spelling
}

// NewMapping makes one.
func NewMapping(f Fields) *Mapping {
	m := &Mapping{fields: f, names: append([]string(nil), f.Key...)}
	for _, name := range []string{f.StreamFrom, f.Time, f.Type} {
		if name != "" {
			m.names = append(m.names, name)
		}
	}
	m.found = make([][]byte, len(m.names))
	return m
}

// Notes is what the sender of an event that is stored should hear.
type Notes struct {
	MayDouble   bool // it is stored again when it is sent again, though a key was asked for
	Repaired    bool // a value was changed, see loosejson.Repair
	TimeMissing bool // it lacks the field that was named for the time
	TypeMissing bool // it lacks the field that was named for the type
}

// Read reads an event, which aliases text and the mapping until the next one.
func (m *Mapping) Read(text []byte, ev *event.Event) (Notes, error) {
	var notes Notes
	*ev = event.Event{Data: text}
	var repaired []byte
	hasInvalidBytes := false
	if err := event.Pick(text, m.names, m.found); err != nil {
		repaired, notes.Repaired = loosejson.Repair(nil, text)
		ev.Data, hasInvalidBytes = loosejson.ReplaceInvalid(repaired)
		if !notes.Repaired || event.Pick(ev.Data, m.names, m.found) != nil {
			return Notes{}, err // its offset is in the text that was sent
		}
	}
	if err := m.readFields(ev); err != nil {
		return Notes{}, err
	}
	notes.TimeMissing = m.fields.Time != "" && !ev.HasTime
	notes.TypeMissing = m.fields.Type != "" && len(ev.Type) == 0
	notes.MayDouble = len(m.fields.Key) > 0 && !m.identify(ev, text, notes.Repaired)
	if hasInvalidBytes {
		m.KeepBytes(repaired, ev)
	}
	return notes, nil
}

// KeepBytes takes an event that was read from loosejson.ReplaceInvalid(text), and puts the invalid bytes
// back into its data and type, as escapes. Its stream and key stay.
func (m *Mapping) KeepBytes(text []byte, ev *event.Event) {
	ev.Data = loosejson.EscapeInvalidJSON(text)
	if len(ev.Type) == 0 || event.Pick(ev.Data, m.names, m.found) != nil {
		return
	}
	if typ, err := event.Plain(m.found[len(m.found)-1]); err == nil {
		ev.Type = typ
	}
}

// readFields sets the stream, the time and the type from what was found.
func (m *Mapping) readFields(ev *event.Event) (err error) {
	rest := m.found[len(m.fields.Key):]
	next := func(name string) (value []byte) {
		if name == "" {
			return nil
		}
		value, rest = rest[0], rest[1:]
		if string(value) == "null" {
			return nil
		}
		return value
	}
	if err := m.stream(ev, next(m.fields.StreamFrom)); err != nil {
		return err
	}
	if at := next(m.fields.Time); at != nil {
		if err := m.setTime(ev, at); err != nil {
			return &TimeError{err}
		}
	}
	if typ := next(m.fields.Type); typ != nil {
		ev.Type, err = scalar(m.fields.Type, typ)
	}
	return err
}

func (m *Mapping) stream(ev *event.Event, value []byte) error {
	ev.HasStream = true
	if value == nil {
		ev.Stream = []byte(m.fields.Stream)
		if len(ev.Stream) == 0 {
			return &event.FieldError{Field: m.fields.StreamFrom, Reason: "is missing: it names the stream; set ?stream= as the default for events without it"}
		}
		return nil
	}
	var err error
	ev.Stream, err = scalar(m.fields.StreamFrom, value)
	return err
}

func (m *Mapping) setTime(ev *event.Event, value []byte) error {
	field := m.fields.Time
	text, err := scalar(field, value)
	if err != nil {
		return err
	}
	if ev.Time, ev.InRepeatedHour, err = m.fields.Times.Read(string(text)); err != nil {
		return &event.FieldError{Field: field, Reason: err.Error()}
	}
	ev.HasTime = true
	return nil
}

// scalar is the text of a string, number or boolean.
func scalar(field string, value []byte) ([]byte, error) {
	if value[0] == '{' || value[0] == '[' {
		return nil, &event.FieldError{Field: field, Reason: "must be a string or a number"}
	}
	text, err := event.Plain(value)
	if err != nil {
		return nil, &event.FieldError{Field: field, Reason: fmt.Sprintf("is invalid: %v", err)}
	}
	return text, nil
}

// identify makes the event's key. If the last field is a whole number, such as an offset,
// events of one instant are in its order. An event that lacks a field, or a time, has no
// key: it could be taken for another one.
func (m *Mapping) identify(ev *event.Event, sent []byte, repaired bool) bool {
	if !ev.HasTime {
		return false
	}
	m.joined = m.joined[:0]
	var last []byte
	for _, last = range m.found[:len(m.fields.Key)] {
		if last == nil || string(last) == "null" {
			return false
		}
		value := m.spell(last)
		m.joined = append(binary.AppendUvarint(m.joined, uint64(len(value))), value...)
	}
	if repaired && bytes.Contains(m.joined, []byte("\uFFFD")) {
		m.joined = append(m.joined, sent...) // keys that differ only in bad bytes are not equal
	}
	if text, err := event.Plain(last); err == nil {
		n, err := strconv.ParseUint(string(text), 10, 64)
		ev.Seq, ev.HasSeq = uint32(n), err == nil
	}
	m.key = sha256.Sum256(m.joined)
	ev.Key, ev.HasKey = m.key[:], true
	return true
}

// spell returns a string with only the escapes that JSON demands, so that "\u0026" and "&" are one
// key. It stays JSON text because stored ids were made from that, and must be made again.
func (m *Mapping) spell(value []byte) []byte {
	if value[0] != '"' || bytes.IndexByte(value, '\\') < 0 {
		return value
	}
	text, err := event.Plain(value)
	if err != nil { // half of a surrogate pair
		return value
	}
	m.spelled = event.AppendString(m.spelled[:0], text)
	return m.spelled
}
