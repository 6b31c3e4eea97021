package storage

import (
	"bytes"
	"cmp"
	"context"
	"errors"

	"github.com/dunlindb/dunlin/internal/model/record"
	"github.com/dunlindb/dunlin/ring/token"
)

// Lookup gives visit the row and the record.Head.ShadowAt of each key, all of one moment, until visit
// returns false. The fragment is empty if there is no row, or if its window is below floor. No key
// may be near a gap (Gaps.RangesWithin). The errors are those of Slice.
func (e *Engine) Lookup(ctx context.Context, keys [][]byte, floor uint32, visit func(fragment []byte, shadow int64) (more bool)) (err error) {
	rows, heads, err := e.rowsAndHeads()
	defer func() { err = failedSearch(cmp.Or(err, closeCursors(rows, heads)), rows) }()
	if err != nil {
		return err
	}
	shadows := shadows{heads: heads}
	for _, key := range keys {
		k, err := record.ParseKey(key)
		if err != nil {
			return errors.New("storage: a lookup has a malformed key") // which is no damage of this store
		}
		var fragment []byte
		if rows.Find(key) && k.Window >= floor {
			fragment, err = rows.Value()
		}
		if err := cmp.Or(err, rows.Err(), ctx.Err()); err != nil {
			return err
		}
		partition := record.PartitionOf(key, k.Suffix)
		if !bytes.Equal(partition, shadows.partition) {
			shadows.begin(k.Table, append(bytes.Clone(partition), 0))
		}
		shadow, err := shadows.at(partition, k.Suffix)
		if err != nil || !visit(fragment, shadow) {
			return err
		}
	}
	return nil
}

// rowsAndHeads makes two cursors of one moment, which have no keys until they get bounds.
func (e *Engine) rowsAndHeads() (rows, heads *Cursor, err error) {
	if rows, err = e.Cursor(nil, []byte{0}); err != nil {
		return nil, nil, err
	}
	heads, err = rows.Clone(nil, []byte{0})
	return rows, heads, err
}

// closeCursors closes those that are not nil.
func closeCursors(cursors ...*Cursor) (err error) {
	for _, c := range cursors {
		if c != nil {
			err = cmp.Or(err, c.Close())
		}
	}
	return err
}

// shadows reads the headers of ascending partitions. Most partitions have none, and cost no seek.
type shadows struct {
	heads *Cursor
	table uint32
	upper []byte

	partition []byte // of head, as in keys; empty: none since begin
	head      record.Head
	valid     bool // the cursor stands at the first header from that partition on
	key       []byte
}

// begin turns to the partitions before upper, which is a key without its prefix; nil is open.
func (s *shadows) begin(table uint32, upper []byte) {
	s.table, s.upper, s.partition = table, upper, s.partition[:0]
}

// at returns the record.Head.ShadowAt of a row.
func (s *shadows) at(partition, suffix []byte) (int64, error) {
	if !bytes.Equal(partition, s.partition) {
		if err := s.load(partition); err != nil {
			return 0, err
		}
	}
	return s.head.ShadowAt(suffix), nil
}

func (s *shadows) load(partition []byte) error {
	s.key = record.AppendHeadOf(s.key[:0], s.table, partition)
	begins := len(s.partition) == 0
	if begins {
		upper := record.AppendSpacePrefix(nil, s.table, record.SpaceHeads+1)
		if s.upper != nil {
			upper = record.AppendHeadOf(upper[:0], s.table, s.upper)
		}
		s.heads.SetBounds(s.key, upper)
	}
	s.partition, s.head = append(s.partition[:0], partition...), record.Head{}
	if begins || s.valid && bytes.Compare(s.heads.Key(), s.key) < 0 {
		if s.valid = s.heads.Seek(s.key); !s.valid {
			return s.heads.Err()
		}
	}
	if !s.valid || !bytes.Equal(s.heads.Key(), s.key) {
		return nil
	}
	fragment, err := s.heads.Value()
	if err != nil || len(fragment) == 0 {
		return err
	}
	return undecodable("partition header", record.DecodeHead(fragment, &s.head))
}

// searchError adds to an error the token at which it was met.
type searchError struct {
	error
	at token.Token
}

func (e *searchError) Unwrap() error { return e.error }

func failedSearch(err error, rows *Cursor) error {
	if err == nil || rows == nil {
		return err
	}
	at, _ := record.KeyToken(rows.at)
	return &searchError{err, at}
}

// SearchFailedAt returns the token near which a Search or a Lookup has failed.
func SearchFailedAt(err error) token.Token {
	if failed, ok := errors.AsType[*searchError](err); ok {
		return failed.at
	}
	return token.Min
}
