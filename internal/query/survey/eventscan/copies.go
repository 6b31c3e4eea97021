package eventscan

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"slices"
	"strings"
	"time"

	"github.com/dunlindb/dunlin/client/groupsync"
	"github.com/dunlindb/dunlin/event"
	"github.com/dunlindb/dunlin/internal/format/words"
	"github.com/dunlindb/dunlin/internal/model/record"
	"github.com/dunlindb/dunlin/storage"
)

// refusedStream is rows.RefusedStream.
const refusedStream = "dunlin/refused"

// nestingMax is more than the hops of any letter that a worker writes.
const nestingMax = 8

// Origin names one stream, or those with a prefix.
type Origin struct {
	Stream string `json:"stream,omitempty"`
	Prefix string `json:"prefix,omitempty"`
}

func (o Origin) has(stream string) bool {
	if o.Prefix != "" {
		return strings.HasPrefix(stream, o.Prefix)
	}
	return o.Stream != "" && stream == o.Stream
}

// Copy says of which event a dead letter or a refused record is a copy.
type Copy struct {
	Stream string `json:"stream"`
	ID     string `json:"id,omitempty"` // a refused record has none
	// DataID is the event beside a dead letter that has the data which has not fitted into the letter.
	DataID string `json:"data_id,omitempty"`
	// Undecided says that only this data can tell whether the query matches. Type is then the event's.
	Undecided bool   `json:"undecided,omitempty"`
	Type      string `json:"type,omitempty"`
}

// Size is about the length of the JSON. The receiver may be nil.
func (c *Copy) Size() int {
	if c == nil {
		return 0
	}
	const names = 50
	return len(c.Stream) + len(c.ID) + len(c.DataID) + len(c.Type) + names
}

// Fate is what the erasure of a stream does with a copy of one of that stream's events.
type Fate uint8

// The fates.
const (
	Spared Fate = iota
	Erased
	// FollowsEvent spares the copy only if its event exists, which was then written after the erasure.
	FollowsEvent
)

// surelyLater is how long after an erasure both an event's time and its dead letter must lie, to show that the
// event was written later. A letter lacks the event's timestamp, and a producer's clock may be ahead.
const surelyLater = time.Hour

// Fate judges a copy by its own timestamp, and by that of the erasure.
func (c *Copy) Fate(written, erasure int64) Fate {
	switch {
	case written <= erasure:
		return Erased
	case c.ID == "": // a later refusal is a later write
		return Spared
	}
	// A later letter may still be of an erased event, which a worker had read before. But it may also be all
	// that retention has left of a later event.
	later := time.UnixMicro(erasure).Add(surelyLater)
	id, err := event.ParseID(c.ID)
	if err == nil && id.Time().After(later) && time.UnixMicro(written).After(later) {
		return Spared
	}
	return FollowsEvent
}

// Matches judges a copy that is Undecided.
func (c *Copy) Matches(ctx context.Context, encoded string, from, to time.Time, data []byte) (bool, error) {
	q, err := newQuery(ctx, encoded, from, to)
	if err != nil {
		return false, err
	}
	id, _ := event.ParseID(c.ID) // the scan has checked it
	return q.surelyMatches(c.Stream, id, content{typ: []byte(c.Type), data: data}), ctx.Err()
}

// surelyMatches leaves out a match that would have made the erasure refuse its query.
func (q *query) surelyMatches(stream string, id event.ID, c content) bool {
	name := []byte(stream)
	return q.wants(name) && q.matches(name, id, c) && q.failure(name, c) == ""
}

// NewCopies returns a scanner for the dead letters and refused records of the events of an origin, or else of
// a query's matches. It reads all streams, because no list has the dead-letter streams of dropped groups.
func NewCopies(ctx context.Context, store Searcher, origin Origin, encoded string, from, to time.Time) (*Scanner, error) {
	target := &copies{origin: origin, erases: origin.has}
	if encoded != "" {
		var err error
		if target.query, err = newQuery(ctx, encoded, from, to); err != nil {
			return nil, err
		}
	}
	return &Scanner{store: store, target: target}, nil
}

// CopyOf says of which event in an erased stream an event is a dead letter or a refused record, or returns nil.
func CopyOf(erases func(stream string) bool, stream string, id event.ID, typ, data []byte) *Copy {
	c := copies{erases: erases}
	return c.copyOf(stream, id, content{typ: typ, data: data}, 0)
}

// IsCopyOfMatch reports whether a scanner of NewCopies would find an event for a query.
func IsCopyOfMatch(ctx context.Context, encoded string, from, to time.Time, stream string, id event.ID, typ, data []byte) (bool, error) {
	q, err := newQuery(ctx, encoded, from, to)
	if err != nil {
		return false, err
	}
	c := copies{erases: Origin{}.has, query: q}
	return c.copyOf(stream, id, content{typ: typ, data: data}, 0) != nil, ctx.Err()
}

// copies is the target of NewCopies.
type copies struct {
	origin Origin // gives the words of a scan
	erases func(stream string) bool
	query  *query // may be nil
}

func (c *copies) request(shape *record.Shape) (*storage.SearchRequest, error) {
	r, err := period{from: event.MinTime, to: event.MaxTime}.request(shape)
	if r == nil || err != nil {
		return nil, err
	}
	// Every dead letter has the first of these fields, and every refused record the second.
	groups := [][]words.Word{{{Text: []byte("attempts")}, {Text: []byte("reason")}}}
	r.WordSet = words.New(append(groups, words.Of(cmp.Or(c.origin.Stream, c.origin.Prefix), false)...))
	return r, nil
}

func (*copies) allStreams() bool { return true }

func (*copies) wants([]byte) bool { return true }

func (c *copies) match(m *Match, stream []byte, stored content, _ bool) bool {
	m.Copy = c.copyOf(string(stream), m.ID, stored, 0)
	return m.Copy != nil
}

// copyOf returns nil unless an event is a copy of one that is looked for.
func (c *copies) copyOf(stream string, id event.ID, stored content, depth int) *Copy {
	isLetter := bytes.HasPrefix(stored.typ, []byte(groupsync.LetterType))
	// The data of a letter is a letter itself if one group has failed on another's.
	mayBeLetter := isLetter || bytes.HasPrefix(stored.typ, []byte(groupsync.DataType))
	switch {
	case depth > nestingMax:
		return nil
	case mayBeLetter:
		return c.inLetter(id, stored.data, depth)
	case stream == refusedStream:
		return c.inRefusal(id, stored.data)
	}
	return nil
}

// shownEvent is an event as a dead letter or a refused record has it.
type shownEvent struct {
	Stream, ID, Time, Type string
	Data                   json.RawMessage
}

func (c *copies) inLetter(letterID event.ID, data []byte, depth int) *Copy {
	var letter struct {
		Group  string
		DataID string `json:"data_id"`
		Event  shownEvent
	}
	if json.Unmarshal(data, &letter) != nil {
		return nil
	}
	failed := &letter.Event
	id, err := event.ParseID(failed.ID)
	if err != nil {
		return nil
	}
	found := &Copy{Stream: failed.Stream, ID: failed.ID}
	// Anybody who may append can write a letter. Its data_id must not let an erasure delete another event.
	key := groupsync.LetterKey(letter.Group, failed.Stream, failed.ID)
	if own := event.KeySeqID(letterID.Time(), []byte(key), 1).String(); own == letter.DataID {
		found.DataID = own
	}
	shown := content{typ: []byte(failed.Type), data: failed.Data}
	switch {
	case c.erases(failed.Stream):
		return found
	case c.query == nil:
	case found.DataID != "" && c.query.wants([]byte(failed.Stream)):
		found.Undecided, found.Type = true, failed.Type
		return found
	case c.query.surelyMatches(failed.Stream, id, shown):
		return found
	}
	inner := c.copyOf(failed.Stream, id, shown, depth+1)
	if inner == nil || inner.Undecided { // an undecided letter has none of the data
		return nil
	}
	inner.DataID = found.DataID
	return inner
}

// inRefusal reads the forms that internal/frontend/httpapi/ingest writes. A record has no id, and often no valid time, so the
// time of its refusal counts too.
func (c *copies) inRefusal(refusalID event.ID, data []byte) *Copy {
	var refusal struct {
		Stream      string
		Event, Text json.RawMessage
	}
	if json.Unmarshal(data, &refusal) != nil {
		return nil
	}
	var shown shownEvent
	_ = json.Unmarshal(refusal.Event, &shown) // a shipper's record may have any fields, of any types
	found := &Copy{Stream: cmp.Or(refusal.Stream, shown.Stream)}
	if c.erases(found.Stream) {
		return found
	}
	if c.query == nil || found.Stream == "" {
		return nil
	}
	ids := []event.ID{refusalID}
	if at, err := event.ParseTime(shown.Time); err == nil && at.After(event.MinTime) && at.Before(event.MaxTime) {
		ids = append(ids, event.FirstID(at))
	}
	sent := content{typ: []byte(shown.Type), data: refusal.Event}
	if refusal.Event == nil {
		sent.data = refusal.Text
	} else if shown.Data != nil && isOnlyAnEvent(refusal.Event) {
		sent.data = shown.Data
	}
	if slices.ContainsFunc(ids, func(id event.ID) bool { return c.query.surelyMatches(found.Stream, id, sent) }) {
		return found
	}
	return nil
}

// isOnlyAnEvent tells the line of an event from a shipper's record, all of which would have become the data.
func isOnlyAnEvent(line []byte) bool {
	var fields struct{ Stream, ID, Time, Key, Seq, Type, Expires, Data json.RawMessage }
	decoder := json.NewDecoder(bytes.NewReader(line))
	decoder.DisallowUnknownFields()
	return decoder.Decode(&fields) == nil
}
