package replica

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/dunlindb/dunlin/internal/model/record"
	"github.com/dunlindb/dunlin/internal/process/hlc"
	"github.com/dunlindb/dunlin/internal/replica/directory"
	"github.com/dunlindb/dunlin/internal/replica/names"
	"github.com/dunlindb/dunlin/ring/token"
	"github.com/dunlindb/dunlin/storage"
)

// StoredNames lists the first partitions of a windowed table whose names have a prefix and follow
// after. Unlike List, it includes those of which nothing is visible, and the ranges that this node
// no longer holds. It fails if it may miss one.
func (e *Eraser) StoredNames(ctx context.Context, table uint32, prefix, after []byte, most int) ([][]byte, error) {
	found, err := e.directory.Names(table, prefix, after, most)
	if err != nil {
		return nil, fmt.Errorf("replica: list stored names: %w", err)
	}
	// The index knows only partitions with rows. A tombstone or a proposal may be all there is.
	for _, space := range []record.Space{record.SpaceHeads, record.SpacePaxos} {
		err := e.eachPartition(ctx, table, space, func(name []byte) {
			if !bytes.HasPrefix(name, prefix) || bytes.Compare(name, after) <= 0 {
				return
			}
			found = append(found, bytes.Clone(name))
			if len(found) > 2*most {
				found = firstNames(found, most)
			}
		})
		if err != nil {
			return nil, fmt.Errorf("replica: list stored names: %w", err)
		}
	}
	return firstNames(found, most), nil
}

// NamesSpan is where the index has the names with a prefix.
func (e *Eraser) NamesSpan(table uint32, prefix []byte) storage.Span {
	lower, upper := names.Bounds(table, prefix, nil)
	return storage.Span{Lower: lower, Upper: upper}
}

func firstNames(all [][]byte, most int) [][]byte {
	slices.SortFunc(all, bytes.Compare)
	all = slices.CompactFunc(all, bytes.Equal)
	return all[:min(len(all), most)]
}

// eachPartition visits the names in a space that has one key for each partition, in token order.
func (e *Eraser) eachPartition(ctx context.Context, table uint32, space record.Space, visit func(name []byte)) error {
	span := storage.Span{Lower: record.AppendSpacePrefix(nil, table, space), Upper: record.AppendSpacePrefix(nil, table, space+1)}
	if _, met := e.quarantine.Before(span, false); met {
		return storage.ErrGap
	}
	cursor, err := e.engine.Cursor(span.Lower, span.Upper)
	if err != nil {
		return err
	}
	for ok := cursor.Seek(span.Lower); ok && ctx.Err() == nil; ok = cursor.Next() {
		var k record.Key
		if k, err = record.ParseKey(cursor.Key()); err != nil {
			break
		}
		visit(k.Partition)
	}
	return errors.Join(err, ctx.Err(), cursor.Err(), cursor.Close())
}

// Undeleted reports whether a partition of a windowed table has rows that were written up to a
// time, and no tombstone of that time or later.
func (e *Eraser) Undeleted(ctx context.Context, table uint32, partition []byte, until hlc.Timestamp) (undeleted bool, err error) {
	v := e.views.adopted.Load()
	if v == nil || v.Table(table) == nil {
		return false, fmt.Errorf("replica: there is no table %d", table)
	}
	shape, tok := &v.Table(table).Shape, token.Of(partition)
	// The head is read first: tombstone GC drops a tombstone after the rows that it hides.
	head, err := e.storedHead(shape.AppendHeadKey(nil, tok, partition))
	if err != nil || head.Deletion.Timestamp >= int64(until) {
		return false, err
	}
	for _, w := range e.engine.Windows(table) {
		rows := directory.Partition(shape.AppendPartitionPrefix(nil, w, tok, partition))
		undeleted, err = e.leftIn(ctx, rows, int64(until))
		if undeleted || err != nil {
			break
		}
	}
	return undeleted, err
}

// storedHead returns the zero Head if there is none.
func (e *Eraser) storedHead(key []byte) (head record.Head, err error) {
	cursor, err := e.engine.Cursor(key, append(slices.Clip(key), 0))
	if err != nil {
		return head, err
	}
	if cursor.Seek(key) {
		var fragment []byte
		if fragment, err = cursor.Value(); err == nil {
			err = record.DecodeHead(bytes.Clone(fragment), &head)
		}
	}
	return head, errors.Join(err, cursor.Err(), cursor.Close())
}
