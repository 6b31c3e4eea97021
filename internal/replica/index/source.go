package index

import (
	"bytes"
	"cmp"
	"context"
	"errors"

	"github.com/dunlindb/dunlin/internal/model/record"
	"github.com/dunlindb/dunlin/internal/model/schema"
	"github.com/dunlindb/dunlin/ring/token"
	"github.com/dunlindb/dunlin/storage"
)

// Source is a sieve.Source that reads only the rows or partitions that a lookup names, all at the
// moment of that lookup. What it returns is valid until it moves on from that.
type Source struct {
	ctx     context.Context
	table   *schema.TableView
	lookup  lookup
	ofRows  bool     // positions are rows; else all rows of their partitions are read
	windows []uint32 // in which rows are wanted
	suspect func(entry []byte)
	err     error

	rows, heads *storage.Cursor
	headsBegun  bool
	headsEnded  bool

	entry     entry  // at hand
	partition []byte // at hand, as a position
	head      []byte
	next      []byte       // the first position that has not been read
	unread    []uint32     // windows of the partition, if all its rows are read
	window    storage.Span // the partition's keys in the first of them; empty: it has not been entered
	empty     bool         // nothing of the partition has been found

	key, trimmed []byte // scratch
	decoded      record.Row
}

// fail keeps the first error, and reports whether there has been one.
func (s *Source) fail(err error) bool {
	s.err = cmp.Or(s.err, err)
	return s.err != nil
}

// advance moves to the first entry at or after next.
func (s *Source) advance() bool {
	if s.fail(s.ctx.Err()) {
		return false
	}
	e, ok, err := s.lookup.seek(s.next)
	s.entry = e
	return !s.fail(err) && ok
}

// NextPartition implements sieve.Source.
func (s *Source) NextPartition() bool {
	if s.partition != nil {
		s.next = append(append(s.next[:0], s.partition...), 0xff)
	}
	if !s.advance() {
		return false
	}
	position := s.entry.position()
	s.partition = position[:partitionSize(position)]
	s.unread, s.window = s.windows, storage.Span{}
	s.fail(s.readHead())
	s.empty = len(s.head) == 0
	return s.err == nil
}

// readHead reads the header of the partition at hand. Most partitions have none, so the cursor
// often stands beyond it already.
func (s *Source) readHead() error {
	s.head = s.head[:0]
	s.key = record.AppendHeadOf(s.key[:0], s.table.ID, s.partition)
	if !s.headsBegun || !s.headsEnded && bytes.Compare(s.heads.Key(), s.key) < 0 {
		s.headsBegun, s.headsEnded = true, !s.heads.Seek(s.key)
	}
	if s.headsEnded || !bytes.Equal(s.heads.Key(), s.key) {
		return s.heads.Err()
	}
	value, err := s.heads.Value()
	if err != nil || len(s.table.Dropped) == 0 {
		s.head = append(s.head, value...)
		return err
	}
	var head record.Head
	err = record.DecodeHead(value, &head)
	s.table.Dropped.Strip(&head.Static)
	if err == nil && !head.IsZero() {
		s.head = head.Append(s.head)
	}
	return err
}

// Partition implements sieve.Source.
func (s *Source) Partition() (t token.Token, key, head []byte, windows int) {
	t, key = record.SplitPartition(s.partition)
	if s.ofRows {
		return t, key, s.head, 1
	}
	return t, key, s.head, len(s.windows)
}

// NextRow implements sieve.Source. The fragment is empty if an entry names a row that is not stored.
func (s *Source) NextRow(from []byte) (suffix, fragment []byte, ok bool) {
	if !s.ofRows {
		return s.nextOfAll(from)
	}
	s.key = append(append(s.key[:0], s.partition...), from...)
	if bytes.Compare(s.key, s.next) > 0 {
		s.next = append(s.next[:0], s.key...)
	}
	if !s.advance() {
		return nil, nil, false
	}
	position := s.entry.position()
	suffix, ok = bytes.CutPrefix(position, s.partition)
	if !ok {
		return nil, nil, false
	}
	s.next = append(append(s.next[:0], position...), 0)
	s.key, ok = appendRowKey(s.key[:0], s.table, position)
	if ok && s.rows.Find(s.key) {
		fragment = s.fragment()
	}
	return suffix, fragment, !s.fail(s.rows.Err())
}

// nextOfAll is NextRow where every row of the partition is read.
func (s *Source) nextOfAll(from []byte) (suffix, fragment []byte, ok bool) {
	for len(s.unread) > 0 {
		if s.stepInWindow(from) {
			s.empty = false
			fragment = s.fragment()
			return s.rows.Key()[len(s.window.Lower):], fragment, s.err == nil
		}
		if s.fail(s.rows.Err()) {
			return nil, nil, false
		}
		s.unread, s.window = s.unread[1:], storage.Span{}
	}
	if s.empty {
		s.Miss()
	}
	return nil, nil, false
}

// stepInWindow moves to the next row of the first unread window whose suffix is not before from.
func (s *Source) stepInWindow(from []byte) bool {
	switch {
	case s.window.Empty():
		s.window = partitionSpan(s.table, s.unread[0], s.partition)
		s.rows.SetBounds(s.window.Lower, s.window.Upper)
	case !s.rows.Next():
		return false
	case bytes.Compare(s.rows.Key()[len(s.window.Lower):], from) >= 0:
		return true
	}
	s.key = append(append(s.key[:0], s.window.Lower...), from...)
	return s.rows.Seek(s.key)
}

// fragment is the row at hand, without the cells of dropped columns.
func (s *Source) fragment() []byte {
	value, err := s.rows.Value()
	if s.fail(err) || len(s.table.Dropped) == 0 {
		return value
	}
	if s.fail(record.DecodeRow(value, &s.decoded)) {
		return nil
	}
	s.table.Dropped.Strip(&s.decoded)
	s.trimmed = s.decoded.Append(s.trimmed[:0])
	return s.trimmed
}

// Miss hears that the row or partition at hand is no candidate, so its entry may be stale.
func (s *Source) Miss() {
	if s.suspect != nil {
		s.suspect(s.entry.key)
	}
}

// Close ends the source, and says why it ended early.
func (s *Source) Close() error {
	var closing error
	for _, cursor := range []*storage.Cursor{s.heads, s.rows, s.lookup.cursor} {
		if cursor != nil {
			closing = errors.Join(closing, cursor.Close())
		}
	}
	return cmp.Or(s.err, closing)
}
