package replica

import (
	"fmt"
	"slices"

	"github.com/dunlindb/dunlin/internal/model/record"
	"github.com/dunlindb/dunlin/internal/peer/cas"
	"github.com/dunlindb/dunlin/internal/replica/directory"
	"github.com/dunlindb/dunlin/internal/replica/names"
	"github.com/dunlindb/dunlin/ring/token"
	"github.com/dunlindb/dunlin/storage"
)

// footprint is all the keys under which a partition is stored, or ever was.
type footprint struct {
	tokenRange token.RangeID

	head  storage.Span
	rows  []storage.Span // one for each window that the engine lists
	votes storage.Span   // the Paxos state
	name  storage.Span   // the entries in the index of names; empty in a table without windows

	// unlisted is all other windows of the table, whole. The engine lists only the windows that have
	// rows now. Retention takes a window off that list, and so does a restart after deletes or a move
	// have emptied the window. Files may hold such a window's rows and synopses indefinitely, and
	// nothing records which windows these are.
	unlisted []storage.Span
}

func (e *Eraser) footprintOf(table uint32, partition []byte) (footprint, error) {
	v := e.views.adopted.Load()
	if v == nil || v.Table(table) == nil {
		return footprint{}, fmt.Errorf("replica: there is no table %d", table)
	}
	shape, tok := &v.Table(table).Shape, token.Of(partition)
	p := footprint{
		tokenRange: tok.Range(),
		head:       spanOfKey(shape.AppendHeadKey(nil, tok, partition)),
		votes:      spanOfKey(cas.Key(table, tok, partition)),
	}
	windows := []uint32{0}
	if shape.Window > 0 {
		windows = e.engine.Windows(table)
		p.unlisted = otherWindows(table, windows)
		first := names.Entry{Table: table, Name: partition, Window: 1<<32 - 1}
		p.name = storage.Span{Lower: first.Append(nil), Upper: names.AppendBeyond(nil, table, partition)}
	}
	for _, w := range windows {
		p.rows = append(p.rows, directory.Partition(shape.AppendPartitionPrefix(nil, w, tok, partition)))
	}
	return p, nil
}

// all returns the spans that an erasure must wipe.
func (p footprint) all() []storage.Span {
	return slices.DeleteFunc(slices.Concat([]storage.Span{p.head, p.votes, p.name}, p.rows, p.unlisted), storage.Span.Empty)
}

// otherWindows covers the windows of a table before, between and after some ascending windows.
func otherWindows(table uint32, windows []uint32) (spans []storage.Span) {
	lower := record.AppendSpacePrefix(nil, table, record.SpaceWindows)
	for _, w := range windows {
		spans = append(spans, storage.Span{Lower: lower, Upper: record.AppendWindowPrefix(nil, table, w)})
		lower = record.After(record.AppendWindowPrefix(nil, table, w))
	}
	return append(spans, storage.Span{Lower: lower, Upper: record.AppendSpacePrefix(nil, table, record.SpaceWindows+1)})
}

func spanOfKey(key []byte) storage.Span {
	return storage.Span{Lower: key, Upper: append(slices.Clip(key), 0)}
}
