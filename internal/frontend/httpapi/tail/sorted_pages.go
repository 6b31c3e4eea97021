package tail

import (
	"bytes"
	"encoding/binary"
	"fmt"
	"iter"

	"github.com/dunlindb/dunlin/coordinator"
	"github.com/dunlindb/dunlin/coordinator/rows"
	"github.com/dunlindb/dunlin/event"
	"github.com/dunlindb/dunlin/internal/model/schema"
	"github.com/dunlindb/dunlin/internal/peer/wire"
	"github.com/dunlindb/dunlin/internal/process/extsort"
	"github.com/dunlindb/dunlin/internal/process/hlc"
	"github.com/dunlindb/dunlin/ring/token"
)

// entry is one write of an event.
type entry struct {
	stream, kind, data []byte
	id                 event.ID
	expiry             int64         // see line
	place, previous    hlc.Timestamp // see line
}

func entryOf(t *schema.TableView, c *coordinator.Changed) (e entry, err error) {
	row := &c.Row.Row
	e = entry{stream: c.Partition, kind: rows.Cell(row, schema.EventsType), data: rows.Cell(row, schema.EventsData), place: c.Place}
	e.expiry = max(rows.Expires(row).Unix(), 0)
	e.id, err = rows.EventID(t, c.Row.Suffix)
	return e, err
}

// append appends the entry as a sorter's value. The key ends with the stream.
func (e *entry) append(dst []byte) []byte {
	dst = append(dst, e.id[:]...)
	dst = binary.BigEndian.AppendUint64(dst, uint64(e.place))
	dst = binary.AppendUvarint(dst, uint64(e.previous))
	dst = binary.AppendUvarint(dst, uint64(e.expiry))
	return append(wire.AppendBytes(dst, e.kind), e.data...)
}

// decodeEntry is the inverse of append. The sorter has checked the record's bytes.
func decodeEntry(r extsort.Record, streamAt int) (e entry) {
	d := wire.Decoder{B: r.Value}
	e.stream, e.id = r.Key[streamAt:], event.ID(d.Take(len(e.id)))
	e.place = hlc.Timestamp(d.Uint64())
	e.previous = hlc.Timestamp(d.Uvarint())
	e.expiry = int64(d.Uvarint())
	e.kind = d.Bytes()
	e.data = d.Rest()
	return e
}

// pages yields the events of a complete sorting that follow a sort key. It yields at least one batch,
// and the final one is marked as last. Once the sorter is flushed, several goroutines may call it.
func (s *sorting) pages(after []byte) iter.Seq2[*batch, error] {
	return func(yield func(*batch, error) bool) {
		covered := s.extent.Load()
		p := s.newPage(covered.to)
		for r, err := range s.sorter.After(after) {
			if err != nil {
				yield(nil, fmt.Errorf("%w: %w", errSorting, err))
				return
			}
			if covered.excludes(r.Key) {
				break
			}
			e := decodeEntry(r, p.streamAt)
			if len(p.text) >= s.t.cfg.PageBytes {
				p.endBefore(&e)
				if !yield(p.batch, nil) {
					return
				}
				p = s.newPage(covered.to)
			}
			p.add(&e, r.Key)
		}
		yield(p.batch, p.endAt(covered))
	}
}

// sortedPage builds one batch of a sorting.
type sortedPage struct {
	*batch
	idAt, streamAt int // in a sort key
	streams        map[string]*pageStream
	lastKey        []byte // by id
}

type pageStream struct {
	name    string
	id      token.RangeID
	lastKey []byte // by id
}

// lineGrowth is about by how much an event's line is longer than its record.
const lineGrowth = 64

func (s *sorting) newPage(mark hlc.Timestamp) *sortedPage {
	all := s.sorter.Bytes() + int64(s.records)*lineGrowth
	size := min(all, int64(s.t.cfg.PageBytes)*17/16)
	b := &batch{order: s.order, table: s.table, mark: mark, epoch: s.epoch}
	b.text, b.lines = make([]byte, 0, size), make([]line, 0, int64(s.records)*size/max(all, 1))
	p := &sortedPage{batch: b, streams: map[string]*pageStream{}}
	if s.order == byIngest {
		p.idAt = len(ingestKey(nil, 0))
	}
	p.streamAt = p.idAt + s.suffixBytes()
	return p
}

func (p *sortedPage) add(e *entry, key []byte) {
	stream := p.streams[string(e.stream)]
	if stream == nil {
		stream = &pageStream{name: string(e.stream), id: token.Of(e.stream).Range()}
		p.streams[stream.name] = stream
	}
	key = key[p.idAt:]
	p.backdated = p.backdated || bytes.Compare(key, stream.lastKey) < 0
	p.unsorted = p.unsorted || bytes.Compare(key, p.lastKey) < 0
	stream.lastKey, p.lastKey = key, key
	p.push(e, stream.name, stream.id)
}

// endBefore ends a full page. A reader may want none of its events, and must still make progress. But
// its cursor must tell nothing of another's event, except a time.
func (p *sortedPage) endBefore(next *entry) {
	if p.order == byIngest {
		p.end.at = next.place - 1
	} else if at := next.id.Time(); at.After(p.lines[len(p.lines)-1].eventID.Time()) {
		p.end.half = halfAt(p.table, p.mark, event.FirstID(at), "")
	}
}

// endAt ends the last page.
func (p *sortedPage) endAt(covered *extent) error {
	p.last = true
	if p.order == byIngest || covered.until == nil {
		p.end.at = p.mark
		return nil
	}
	id, err := rows.EventID(p.table, covered.until)
	if err == nil {
		p.end.half = halfAt(p.table, p.mark, id, "")
	}
	return err
}
