package datadir

import (
	"bytes"
	"context"
	"errors"
	"fmt"

	"github.com/dunlindb/dunlin/internal/backup/segment"
	"github.com/dunlindb/dunlin/internal/model/record"
	"github.com/dunlindb/dunlin/internal/model/schema"
	"github.com/dunlindb/dunlin/ring/token"
	"github.com/dunlindb/dunlin/storage"
)

// Scan calls yield with each visible row of a valid span of a table, in key order, until it returns
// false. Its arguments are valid only during the call.
func (s *Source) Scan(ctx context.Context, tableID uint32, span segment.Span, yield func(segment.Key, *record.Row) bool) error {
	t := s.table(tableID)
	if t == nil {
		return fmt.Errorf("table %d is not among the selected ones", tableID)
	}
	span.After = bytes.Clone(span.After)
	for {
		readable := t.readable()
		if err := s.checkCoverage(t, readable); err != nil {
			return err
		}
		m := &merge{table: t, span: span, now: s.opts.Now.Unix(), yield: yield}
		m.convert = s.newest.store.Format == format1 && t.ID == schema.KVTable
		err := m.open(s, readable)
		if err == nil {
			err = m.run(ctx)
		}
		m.close()

		// What was yielded before a failure is a merge of whole replicas. The rest is read again,
		// without the damaged one.
		var failure *readError
		if !errors.As(err, &failure) {
			return err
		}
		if err := s.avoidDamage(t, failure); err != nil {
			return err
		}
		span = m.span
	}
}

// merge is one pass over a span, with a fixed choice of replicas.
type merge struct {
	table   *table
	span    segment.Span // what is left of it
	now     int64
	convert bool // the rows are values of format 1
	yield   func(segment.Key, *record.Row) bool

	streams []*stream
	equal   []*stream // those at the smallest position

	partition []byte      // at hand, as in a position
	header    record.Head // of that partition; it aliases copies
	row       record.Row  // it aliases the cursors
	other     record.Row
	key       segment.Key
}

func (m *merge) open(s *Source, readable []token.Set) error {
	first, last := m.span.Tokens()
	within := token.Between(first.Range(), last.Range())
	if err := m.addStream(-1, s.pending.RowReader, within); err != nil {
		return err
	}
	for i, d := range s.dirs {
		if err := m.addStream(i, d.store.RowReader, readable[i].And(within)); err != nil {
			return err
		}
	}
	return nil
}

func (m *merge) addStream(dir int, store storage.RowReader, ranges token.Set) error {
	if ranges.Empty() {
		return nil
	}
	keys := tableSpan(m.table.ID)
	cursor, err := store.Cursor(keys.Lower, keys.Upper)
	if err != nil {
		return err
	}
	s := &stream{dir: dir, ranges: ranges, skipped: m.table.passedOver(), cursor: cursor}
	m.streams = append(m.streams, s)
	headers, rows := startOf(m.span.After)
	return s.failed(s.start(m.table, headers, rows))
}

// startOf returns where headers and rows are read from, for a span that begins after a key. The
// header of a partition is needed again for the rest of its rows.
func startOf(after segment.Key) (headers, rows []byte) {
	at, _ := after.Parse()
	if at.Partition == nil {
		start := record.AppendTokenPrefix(nil, at.Token)
		return start, start
	}
	partition := record.AppendPartition(nil, at.Token, at.Partition)
	if at.Suffix == nil {
		next := record.After(partition)
		return next, next
	}
	return partition, append(bytes.Clone(partition), at.Suffix...)
}

func (m *merge) close() {
	for _, s := range m.streams {
		_ = s.cursor.Close() // it repeats the error of a read, which has been handled
	}
}

func (m *merge) run(ctx context.Context) error {
	const keysPerCheck = 256
	for n := 0; ; n++ {
		if n%keysPerCheck == 0 && ctx.Err() != nil {
			return ctx.Err()
		}
		at := m.next()
		if at == nil {
			m.endPartition()
			return nil
		}
		if !bytes.Equal(at.partition, m.partition) {
			if !m.endPartition() {
				return nil
			}
			m.partition = append(m.partition[:0], at.partition...)
			m.header = record.Head{}
		}
		more, err := m.take(at)
		if err != nil || !more {
			return err
		}
		for _, s := range m.equal {
			if err := s.advance(); err != nil {
				return s.failed(err)
			}
		}
	}
}

// next finds the smallest position and the streams that are at it; nil at the end.
func (m *merge) next() (smallest *position) {
	for _, s := range m.streams {
		at := s.peek()
		if at == nil {
			continue
		}
		order := -1
		if smallest != nil {
			order = at.compare(smallest)
		}
		if order < 0 {
			smallest = at
			m.equal = m.equal[:0]
		}
		if order <= 0 {
			m.equal = append(m.equal, s)
		}
	}
	return smallest
}

// take merges the fragments at a position, and reports whether the scan goes on.
func (m *merge) take(at *position) (more bool, err error) {
	tok, partition := record.SplitPartition(at.partition)
	m.key = segment.AppendRowKey(m.key[:0], tok, partition, at.suffix)
	if !m.span.Includes(m.key) {
		return false, nil
	}
	var first []byte
	for i, s := range m.equal {
		fragment, err := s.fragment()
		switch {
		case err != nil:
		case i > 0 && bytes.Equal(fragment, first): // as replicas mostly are
		case at.header:
			err = m.mergeHeader(fragment)
		case i == 0:
			err = record.DecodeRow(fragment, &m.row)
		default:
			err = m.mergeRow(fragment)
		}
		if err != nil {
			return false, s.failed(err)
		}
		if i == 0 {
			first = fragment
		}
	}
	if at.header {
		return true, nil
	}
	m.table.Dropped.Strip(&m.row)
	if !m.row.Visible(m.header.ShadowAt(at.suffix), m.now) {
		return true, nil
	}
	if m.convert {
		convertValue1(&m.row)
	}
	return m.emit(&m.row), nil
}

func (m *merge) mergeHeader(fragment []byte) error {
	var h record.Head
	if err := record.DecodeHead(bytes.Clone(fragment), &h); err != nil {
		return err
	}
	record.MergeHead(&m.header, &h)
	return nil
}

func (m *merge) mergeRow(fragment []byte) error {
	if err := record.DecodeRow(fragment, &m.other); err != nil {
		return err
	}
	record.MergeRow(&m.row, &m.other)
	return nil
}

// endPartition yields the static row of the partition at hand, and reports whether the scan goes on.
func (m *merge) endPartition() bool {
	if m.header.Static.IsZero() {
		return true
	}
	m.table.Dropped.Strip(&m.header.Static)
	static := m.header.StaticAt(m.now)
	if static.IsZero() {
		return true
	}
	tok, partition := record.SplitPartition(m.partition)
	m.key = segment.AppendEndKey(m.key[:0], tok, partition)
	return m.span.Includes(m.key) && m.emit(&static)
}

// emit yields a row with the key at hand, unless that is where the span begins.
func (m *merge) emit(row *record.Row) bool {
	if bytes.Compare(m.key, m.span.After) <= 0 {
		return true
	}
	m.span.After = append(m.span.After[:0], m.key...)
	return m.yield(m.key, row)
}
