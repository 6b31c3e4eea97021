package tail

import (
	"bytes"
	"slices"

	"github.com/dunlindb/dunlin/client"
	"github.com/dunlindb/dunlin/coordinator"
	"github.com/dunlindb/dunlin/coordinator/rows"
	"github.com/dunlindb/dunlin/event"
	"github.com/dunlindb/dunlin/internal/model/schema"
	"github.com/dunlindb/dunlin/internal/process/hlc"
	"github.com/dunlindb/dunlin/internal/query"
	"github.com/dunlindb/dunlin/ring"
	"github.com/dunlindb/dunlin/ring/token"
)

// batch is the events of one page of a slice, in the order of their keys. It has nothing to do with
// Request.Batch.
type batch struct {
	// mark is where the slice ends. A later page can have a lower one.
	mark  hlc.Timestamp
	epoch epoch  // when the read began
	text  []byte // the events as lines
	keys  []byte // their keys, one after another
	lines []line
	// stored has, by line, the data that differs from the line's: a line has no line breaks.
	stored      map[int][]byte
	storedBytes int

	// The other fields are set in a follower's log only.
	number      uint64        // in the log
	first, last bool          // the batch begins its slice, or ends it
	after       hlc.Timestamp // where the slice begins
	ranges      token.Set     // that have not stalled on this page or an earlier one of the slice
}

// line is an event.
type line struct {
	end, keyEnd  int // in text and in keys
	id           token.RangeID
	place        hlc.Timestamp
	stream, kind string // those of neighbours share memory
	eventID      event.ID
	dataBytes    int // at the end of the text, before "}\n"
}

// lineBytes is what a line takes beside its text and its key.
const lineBytes = 88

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
	return query.Event{ID: l.eventID, Stream: []byte(l.stream), Type: []byte(l.kind), Data: data}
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
	last := line{}
	for i := range changed {
		c := &changed[i]
		id, err := rows.EventID(t, c.Row.Suffix)
		if err != nil {
			return err
		}
		kind, data := rows.Cell(&c.Row.Row, schema.EventsType), rows.Cell(&c.Row.Row, schema.EventsData)
		b.text = event.AppendExpiringLine(b.text, c.Partition, id, rows.Expires(&c.Row.Row), kind, data)
		if !bytes.Equal(dataOf(b.text, len(data)), data) {
			b.keepStored(data)
		}
		b.keys = append(b.keys, c.Key...)
		l := line{
			end: len(b.text), keyEnd: len(b.keys), place: c.Place, eventID: id, dataBytes: len(data),
			stream: last.stream, kind: last.kind, id: last.id,
		}
		if string(c.Partition) != last.stream || i == 0 {
			l.stream, l.id = string(c.Partition), token.Of(c.Partition).Range()
		}
		if string(kind) != last.kind {
			l.kind = string(kind)
		}
		b.lines = append(b.lines, l)
		last = l
	}
	return nil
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
