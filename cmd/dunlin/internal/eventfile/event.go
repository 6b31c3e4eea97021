package eventfile

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"strconv"
	"time"
	"unicode/utf8"

	"github.com/dunlindb/dunlin/event"
	"github.com/dunlindb/dunlin/internal/input/loosejson"
	"github.com/dunlindb/dunlin/internal/input/textfile"
)

// plainEvent makes an event of a line of text.
func (s *Source) plainEvent(record loosejson.Record) ([]byte, error) {
	_, stored, err := s.plainText(record)
	if err != nil {
		return nil, err
	}
	return s.textEvent(event.AppendString(nil, stored), time.Time{}), nil
}

// plainText returns a line as it stands, blank or indented, in UTF-8. Its time and id come from text,
// in which U+FFFD replaces invalid bytes. stored has those bytes as escapes.
func (s *Source) plainText(record loosejson.Record) (text, stored []byte, err error) {
	if record.Line == 1 {
		advice := wrapperAdvice(record.Text)
		s.count(func(c *Counts) { c.Wrapper = advice })
	}
	if record.Long {
		return nil, nil, tooLong(record)
	}
	text = bytes.TrimPrefix(record.Text, []byte(textfile.BOM)) // of a file that was appended
	text = bytes.TrimSuffix(text, []byte("\r"))
	// PowerShell's >> appends UTF-16 to a file in any encoding.
	if zeros := bytes.Count(text, []byte{0}); s.o.Encoding == nil && 3*zeros > len(text) {
		return nil, nil, errors.New("is UTF-16 or binary data, unlike the beginning of the input: load such lines apart, with --encoding utf-16le or utf-16be. --encoding utf-8 stores them as they are")
	}
	if valid, changed := loosejson.ReplaceInvalid(text); changed {
		s.countRepair()
		return valid, loosejson.EscapeInvalid(text), nil
	}
	return text, text, s.checkDecoded(text)
}

func tooLong(record loosejson.Record) error {
	return fmt.Errorf("the event has %d bytes, which is above the maximum event size", record.Size)
}

// textEvent encodes the event of a line. A zero time stands for the present.
func (s *Source) textEvent(data []byte, at time.Time) []byte {
	ev := event.Event{HasID: s.o.NewID != nil, Data: data}
	switch {
	case !ev.HasID:
		ev.Time, ev.HasTime = at, !at.IsZero()
	case at.IsZero():
		ev.ID = s.o.NewID(time.Now())
	default:
		ev.ID = s.o.NewID(at)
	}
	return s.encode(&ev)
}

// checkDecoded refuses a record of which the decoder has replaced bytes.
func (s *Source) checkDecoded(text []byte) error {
	if s.text.HasLost(text) {
		return errors.New("has bytes that are invalid in its encoding: give the right --encoding, or utf-8, which keeps every byte")
	}
	return nil
}

// errExpired is an event whose TTL has ended. It is left out, as a read would leave it out.
var errExpired = errors.New("the event has expired")

// jsonEvent reads an event, and gives it an id unless it has one or a key. written is the record that text was made from.
func (s *Source) jsonEvent(text, written []byte) ([]byte, error) {
	var ev event.Event
	mended, err := s.scan(text, &ev)
	if err != nil {
		return nil, err
	}
	if ev.HasTime && s.Counts().FirstTime.IsZero() {
		written, _ := field(text, "time") // it has been scanned
		s.noteTime(string(written), ev.Time)
	}
	if !ev.Expires.IsZero() && !ev.Expires.After(time.Now()) {
		return nil, errExpired
	}
	if err := s.checkDecoded(text); err != nil {
		return nil, err
	}
	ev.Data = s.compact(ev.Data)
	keyed := ev.Data
	if !utf8.Valid(mended) {
		if err := s.keepBytes(mended, &ev); err != nil {
			return nil, err
		}
	}
	if err := s.identify(&ev, written, keyed); err != nil {
		return nil, err
	}
	if ev.InRepeatedHour {
		s.countRepeatedHour()
	}
	if mended != nil {
		s.countRepair()
	}
	return s.encode(&ev), nil
}

func (s *Source) compact(data []byte) []byte {
	if s.o.Format != JSON && bytes.IndexByte(data, '\n') < 0 {
		return data
	}
	var compact bytes.Buffer
	if json.Compact(&compact, data) != nil { // there is none, as the node will say
		return data
	}
	return compact.Bytes()
}

// keepBytes puts the invalid bytes of a record back into its event's type and data, as escapes.
func (s *Source) keepBytes(mended []byte, ev *event.Event) error {
	found := make([][]byte, 2)
	err := event.Pick(loosejson.EscapeInvalidJSON(mended), []string{"data", "type"}, found)
	ev.Data = s.compact(found[0])
	if err == nil && ev.HasType {
		ev.Type, err = event.Plain(found[1])
	}
	return err
}

// scan reads an event, with U+FFFD in place of invalid bytes. As in /v1/ingest, such a byte or a NaN does
// not cost the event. If the record has any, mended is the result of loosejson.Repair.
func (s *Source) scan(text []byte, ev *event.Event) (mended []byte, err error) {
	err = event.ScanWith(text, ev, &s.o.Times)
	if err == nil {
		return nil, nil
	}
	mended, repaired := loosejson.Repair(nil, text)
	valid, _ := loosejson.ReplaceInvalid(mended)
	if repaired {
		err = event.ScanWith(valid, ev, &s.o.Times)
	}
	if err != nil {
		return nil, explain(err, valid, s.line)
	}
	// Names that differ in the replaced bytes would become one.
	if bytes.ContainsRune(ev.Stream, utf8.RuneError) || bytes.ContainsRune(ev.Key, utf8.RuneError) {
		return nil, errors.New("its stream or key is not UTF-8: name the file's encoding, such as --encoding windows-1252")
	}
	return mended, nil
}

// explain shows where a record, which begins on a line, stops being JSON. Any other
// fault is err's to tell.
func explain(err error, text []byte, line int) error {
	const shownBytes = 30
	if !bytes.HasPrefix(text, []byte("{")) {
		return fmt.Errorf("%w, not %.*q", err, shownBytes, text)
	}
	syntax, ok := errors.AsType[*json.SyntaxError](json.Unmarshal(text, new(json.RawMessage)))
	if !ok {
		return err
	}
	read := text[:syntax.Offset]
	where := fmt.Sprintf("%q", read[max(len(read)-shownBytes, bytes.LastIndexByte(read, '\n')+1):])
	if below := bytes.Count(read, []byte("\n")); below > 0 {
		where += fmt.Sprintf(" on line %d", line+below)
	}
	return fmt.Errorf("the JSON is wrong at the end of %s: %w", where, syntax)
}

// identify gives an event, whose record is text, its id or key. The key comes from data, which is the
// event's data with U+FFFD in place of invalid bytes.
func (s *Source) identify(ev *event.Event, text, data []byte) error {
	switch {
	case ev.HasID || ev.HasKey:
		return s.claimID(ev)
	case s.o.Key == "" && s.o.NewID == nil:
		return nil
	case s.o.Key == "" && ev.HasTime:
		ev.ID = s.o.NewID(ev.Time)
	case s.o.Key == "":
		ev.ID = s.o.NewID(time.Now())
	case !ev.HasTime:
		return errors.New("has no time: --key needs one, since the id is made from it")
	case s.o.Key == "line":
		ev.ID = lineID(ev.Time, text, s.line, s.onLine)
	default:
		key, ok := field(data, s.o.Key)
		if !ok {
			return fmt.Errorf("its data has no field %q for --key", s.o.Key)
		}
		ev.Key = key
		ev.HasKey = true
		s.noteKeyedRow(ev)
		return s.claimID(ev)
	}
	ev.HasID = true
	ev.HasTime = false // the id has it
	return nil
}

// lineID is the id of a record that is the nth on its line, from 0. Loads that
// are repeated in a later release must make the same ids, so it never changes.
func lineID(at time.Time, text []byte, line, nth int) event.ID {
	if nth > 0 { // equal elements of an array on one line are still several events
		text = fmt.Appendf(bytes.Clone(text), "#%d", nth)
	}
	return event.LineID(at, uint32(line+nth), event.LineHash(text))
}

// field returns a field of an object: a string's text, or any other value as it stands.
func field(object []byte, name string) ([]byte, bool) {
	var fields map[string]json.RawMessage
	var text string
	if json.Unmarshal(object, &fields) != nil || json.Unmarshal(fields[name], &text) != nil {
		return fields[name], fields[name] != nil
	}
	return []byte(text), true
}

// encode writes an event in the plain form that nodes of every release read alike.
// Whether its fields go together is for the node to say.
func (s *Source) encode(ev *event.Event) []byte {
	const fieldBytes = 128
	line := append(make([]byte, 0, len(ev.Data)+fieldBytes), '{')
	if ev.HasStream {
		line = append(event.AppendString(append(line, `"stream":`...), ev.Stream), ',')
	}
	if ev.HasID {
		line = append(ev.ID.AppendText(append(line, `"id":"`...)), `",`...)
	}
	if ev.HasTime {
		line = append(event.AppendTime(append(line, `"time":"`...), ev.Time), `",`...)
	}
	if ev.HasKey {
		line = append(event.AppendString(append(line, `"key":`...), ev.Key), ',')
	}
	if ev.HasSeq {
		line = append(strconv.AppendUint(append(line, `"seq":`...), uint64(ev.Seq), 10), ',')
	}
	if !ev.Expires.IsZero() {
		line = append(event.AppendTime(append(line, `"expires":"`...), ev.Expires), `",`...)
	}
	if kind := s.typeOf(ev); len(kind) > 0 {
		line = append(event.AppendString(append(line, `"type":`...), kind), ',')
	}
	if ev.Data != nil {
		line = append(append(line, `"data":`...), ev.Data...)
	}
	return append(bytes.TrimSuffix(line, []byte(",")), '}')
}

func (s *Source) typeOf(ev *event.Event) []byte {
	if ev.HasType {
		return ev.Type
	}
	return []byte(s.o.Type)
}
