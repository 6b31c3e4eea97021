package tail

import (
	"bytes"
	"slices"
	"time"

	"github.com/dunlindb/dunlin/client"
	"github.com/dunlindb/dunlin/coordinator"
	"github.com/dunlindb/dunlin/event"
	"github.com/dunlindb/dunlin/internal/model/schema"
	"github.com/dunlindb/dunlin/internal/process/hlc"
	"github.com/dunlindb/dunlin/internal/query"
	"github.com/dunlindb/dunlin/internal/query/recheck"
	"github.com/dunlindb/dunlin/ring"
	"github.com/dunlindb/dunlin/ring/token"
)

// batch is the events of one page of a slice. It has nothing to do with Request.Batch.
type batch struct {
	order order
	// mark is where the slice ends. A later page can have a lower one.
	mark  hlc.Timestamp
	epoch epoch             // when the read began
	table *schema.TableView // likewise
	text  []byte            // the events as lines
	keys  []byte            // their keys, one after another, if the order is byKey
	lines []line
	// stored has, by line, the data that differs from the line's: a line has no line breaks.
	stored      map[int][]byte
	storedBytes int
	last        bool // the batch ends its slice, or its sorting

	// These are set in a sorted batch only.
	end       position // after all its events
	unsorted  bool     // its events are not in the order byID
	backdated bool     // nor are those of some stream

	// The other fields are set in a follower's log only.
	number  uint64        // in the log
	first   bool          // the batch begins its slice
	after   hlc.Timestamp // where the slice begins
	ranges  token.Set     // that have not stalled on this page or an earlier one of the slice
	stalled token.Set     // in a sorted slice, those that have
	origin  recheck.Origin
	took    time.Duration // to read its slice, if that is sorted
	wipes   uint64        // of the temporary files by then
	filed   *filed        // if set, the events are in a file, and not here
}

// line is an event.
type line struct {
	end, keyEnd  int // in text and in keys
	id           token.RangeID
	place        hlc.Timestamp
	previous     hlc.Timestamp // the place of the slice's previous line of this event; 0: none
	stream, kind string        // those of neighbours share memory
	eventID      event.ID
	expiry       int64 // the Unix second at which its TTL ends, or 0
	dataBytes    int   // at the end of the text, before "}\n"
}

// lineBytes is what a line takes beside its text and its key.
const lineBytes = 104

func (b *batch) size() int64 {
	return int64(cap(b.text) + cap(b.keys) + lineBytes*cap(b.lines) + b.storedBytes + 512)
}

// line returns the text of line i.
func (b *batch) line(i int) []byte {
	from := 0
	if i > 0 {
		from = b.lines[i-1].end
	}
	return b.text[from:b.lines[i].end]
}

// event returns line i as it is stored. Its data aliases the batch.
func (b *batch) event(i int) query.Event {
	l := &b.lines[i]
	data, differs := b.stored[i]
	if !differs {
		data = dataOf(b.text[:l.end], l.dataBytes)
	}
	return query.Event{ID: l.eventID, Stream: []byte(l.stream), Type: []byte(l.kind), Data: data, Expiry: l.expiry}
}

// dataOf returns the data of the line that ends a text.
func dataOf(text []byte, dataBytes int) []byte {
	end := len(text) - len("}\n")
	return text[end-dataBytes : end : end]
}

// keepStored keeps the data of the next line.
func (b *batch) keepStored(data []byte) {
	if b.stored == nil {
		b.stored = map[int][]byte{}
	}
	b.stored[len(b.lines)] = bytes.Clone(data)
	b.storedBytes += len(data) + lineBytes
}

// key returns a copy of the key of line i, so that a cursor does not keep the batch in memory.
func (b *batch) key(i int) []byte {
	from := 0
	if i > 0 {
		from = b.lines[i-1].keyEnd
	}
	return slices.Clone(b.keys[from:b.lines[i].keyEnd])
}

// add adds the rows of a page.
func (b *batch) add(t *schema.TableView, changed []coordinator.Changed) error {
	size, keyBytes := 0, 0
	for i := range changed {
		keyBytes += len(changed[i].Key)
		size += len(changed[i].Partition) + 128
		for _, c := range changed[i].Row.Row.Cells {
			size += len(c.Value)
		}
	}
	b.text, b.lines = make([]byte, 0, size), make([]line, 0, len(changed))
	b.keys = make([]byte, 0, keyBytes)
	var stream string
	var id token.RangeID
	for i := range changed {
		e, err := entryOf(t, &changed[i])
		if err != nil {
			return err
		}
		if string(e.stream) != stream || i == 0 {
			stream, id = string(e.stream), token.Of(e.stream).Range()
		}
		b.keys = append(b.keys, changed[i].Key...)
		b.push(&e, stream, id)
	}
	return nil
}

// push adds a line, whose stream the caller has as a string.
func (b *batch) push(e *entry, stream string, id token.RangeID) {
	b.text = event.AppendExpiringLine(b.text, e.stream, e.id, query.Expires(e.expiry), e.kind, e.data)
	if !bytes.Equal(dataOf(b.text, len(e.data)), e.data) {
		b.keepStored(e.data)
	}
	l := line{
		end: len(b.text), keyEnd: len(b.keys), place: e.place, previous: e.previous, eventID: e.id, dataBytes: len(e.data),
		stream: stream, id: id, expiry: e.expiry,
	}
	if n := len(b.lines); n > 0 && b.lines[n-1].kind == string(e.kind) {
		l.kind = b.lines[n-1].kind
	} else {
		l.kind = string(e.kind)
	}
	b.lines = append(b.lines, l)
}

// standing tells who is missing of which ranges.
type standing map[token.RangeID][]ring.NodeID

func (s standing) ranges() (all token.Set) {
	for id := range s {
		all.Add(id)
	}
	return all
}

// waiting says it to a client that wants some ranges; nil: they are all there.
func (s standing) waiting(ranges token.Set) *client.Standing {
	w := client.Standing{Nodes: []string{}}
	for id, nodes := range s {
		if !ranges.Has(id) {
			continue
		}
		w.Ranges++
		for _, n := range nodes {
			if name := n.String(); !slices.Contains(w.Nodes, name) {
				w.Nodes = append(w.Nodes, name)
			}
		}
	}
	if w.Ranges == 0 {
		return nil
	}
	slices.Sort(w.Nodes)
	return &w
}
