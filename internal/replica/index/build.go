package index

import (
	"bytes"
	"context"
	"errors"
	"math"
	"slices"
	"time"

	"github.com/dunlindb/dunlin/internal/model/record"
	"github.com/dunlindb/dunlin/internal/model/schema"
	"github.com/dunlindb/dunlin/storage"
)

// The value under an index's prefix is its state: stateBuilt, or stateBuilding and the first key
// of the table that has not been indexed. Without a state the build has not begun.
var (
	stateBuilding = []byte{0}
	stateBuilt    = []byte{1}
)

// The limits of one step of a build. Bytes are those that are read and written.
const (
	buildRows  = 2000
	buildBytes = 1 << 20
)

// remaining returns the keys of the table that an index has yet to read.
func (s *Store) remaining(x *index) (rest storage.Span, built bool, err error) {
	first, last := record.SpaceHeads, x.table.Shape.Space()
	if x.ofRows() {
		first = last
	} else if x.column.Role == schema.Static {
		last = first
	}
	rest = storage.Span{Lower: record.AppendSpacePrefix(nil, x.table.ID, first), Upper: record.AppendSpacePrefix(nil, x.table.ID, last+1)}
	if s.damaged(x) {
		return rest, false, storage.ErrGap
	}
	state, err := s.env.Engine.Get(x.prefix)
	if err != nil {
		s.env.Quarantine(0, err)
	}
	if next, begun := bytes.CutPrefix(state, stateBuilding); begun {
		rest.Lower = next
	}
	return rest, bytes.Equal(state, stateBuilt), err
}

// Progress returns how far this replica has built an index. It is 1 only when queries use it.
func (s *Store) Progress(t *schema.TableView, x schema.Index) float64 {
	return s.progress(newIndex(t, x))
}

// progress takes all windows for equally large, and partitions for evenly spread over the tokens.
func (s *Store) progress(x *index) float64 {
	rest, built, _ := s.remaining(x)
	if built {
		return 1
	}
	next, err := record.ParseKey(rest.Lower)
	if err != nil || next.Space == record.SpaceHeads && x.column.Role == schema.Partition {
		return 0
	}
	done, windows := 0, 1
	if next.Space == record.SpaceWindows {
		all := s.env.Engine.Windows(x.table.ID)
		done, _ = slices.BinarySearch(all, next.Window)
		windows = max(len(all), 1)
	}
	inWindow := float64(next.Token.Ordinal()) / math.MaxUint64
	return min((float64(done)+inWindow)/float64(windows), 0.99)
}

// buildSome takes the first index a step further that is not waiting at a gap, and reports whether there was one.
func (s *Store) buildSome(ctx context.Context) (bool, error) {
	for i, x := range s.unbuilt {
		built, err := s.build(ctx, x)
		if errors.Is(err, storage.ErrGap) {
			continue
		}
		if built {
			s.unbuilt = slices.Delete(s.unbuilt, i, i+1)
			s.env.Logger.Info("built a secondary index", "table", x.table.FullName(), "column", x.column.Name)
		}
		if len(s.unbuilt) == 0 {
			s.buildingSince.Store(nil)
		} else if err == nil {
			now := time.Now()
			s.buildingSince.CompareAndSwap(nil, &now)
		}
		return true, err
	}
	s.buildingSince.Store(nil)
	return false, nil
}

// build adds the entries of the next rows, in one batch with how far it has come. Rows that are
// written meanwhile get their entries from their committers.
func (s *Store) build(ctx context.Context, x *index) (built bool, err error) {
	rest, built, err := s.remaining(x)
	if built || err != nil {
		return built, err
	}
	readable, clipped := s.env.Gaps().Clip(rest, false)
	if clipped && readable.Empty() {
		return false, storage.ErrGap
	}
	step, err := s.readStep(x, readable)
	if err != nil {
		return false, err
	}
	if step.next == nil && clipped {
		step.next = readable.Upper
	}
	state := stateBuilt
	if step.next != nil {
		state = slices.Concat(stateBuilding, step.next)
	}
	slices.SortFunc(step.entries, bytes.Compare) // a memtable takes them faster
	err = s.commit(ctx, step.bytes+len(state), func(b *storage.Batch) {
		for _, entry := range step.entries {
			b.Insert(entry)
		}
		b.Set(x.prefix, state)
	})
	if err != nil {
		return false, err
	}
	s.metrics.written.Add(float64(len(step.entries)))
	return step.next == nil, nil
}

// buildStep is the entries of some rows.
type buildStep struct {
	entries [][]byte
	bytes   int
	next    []byte // the first key that was not read; nil: the span has no more
}

func (s *Store) readStep(x *index, span storage.Span) (step buildStep, err error) {
	cursor, err := s.env.Engine.Cursor(span.Lower, span.Upper)
	if err != nil {
		return step, err
	}
	var maker entryMaker
	add := func(entry []byte) {
		step.entries = append(step.entries, bytes.Clone(entry))
		step.bytes += len(entry)
	}
	rows := 0
	for ok := cursor.Seek(span.Lower); ok; ok = cursor.Next() {
		if rows == buildRows || step.bytes >= buildBytes {
			step.next = bytes.Clone(cursor.Key())
			break
		}
		var value []byte
		value, err = cursor.Value()
		if err != nil {
			break
		}
		maker.each([]*index{x}, cursor.Key(), value, add)
		step.bytes += len(value)
		rows++
	}
	err = errors.Join(err, cursor.Err(), cursor.Close())
	if damage, ok := errors.AsType[*storage.CorruptError](err); ok {
		t, _ := record.KeyToken(damage.At)
		s.env.Quarantine(t.Range(), err)
	}
	return step, err
}
