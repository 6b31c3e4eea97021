package runs

import (
	"bytes"
	"encoding/binary"
	"math"
	"math/rand/v2"
	"sync/atomic"

	"github.com/cockroachdb/pebble/v2"

	"github.com/dunlindb/dunlin/internal/model/record"
	"github.com/dunlindb/dunlin/ring/token"
	"github.com/dunlindb/dunlin/storage/internal/runs/pack"
)

// A run's filters divide the tokens of each window among them. A filter's key ends with the
// first bytes of the last token that it speaks for, so a seek finds the one for a token.
const (
	filterTokens    = 2048
	filterTokenSize = 4
)

// filterWriter writes the filters of a run, whose rows it sees in order.
type filterWriter struct {
	table  *tableWriter
	prefix []byte
	last   []byte // window and token of the last row
	tokens []token.Token
}

// add takes the key of a row. Keys that come again, when a piece is redone, are ignored.
func (w *filterWriter) add(key []byte) error {
	at := key[:windowSize+tokenSize]
	if bytes.Compare(at, w.last) <= 0 {
		return nil
	}
	var err error
	switch {
	case len(w.last) == 0:
	case !bytes.HasPrefix(w.last, at[:windowSize]):
		err = w.endWindow()
	case len(w.tokens) >= filterTokens && !bytes.HasPrefix(w.last, at[:windowSize+filterTokenSize]):
		err = w.flush(binary.BigEndian.Uint32(w.last[windowSize:]))
	}
	t, _ := record.KeyToken(key)
	w.tokens = append(w.tokens, t)
	w.last = append(w.last[:0], at...)
	return err
}

// endWindow writes the filter for the remaining tokens of the last row's window.
func (w *filterWriter) endWindow() error {
	if len(w.tokens) == 0 {
		return nil
	}
	return w.flush(math.MaxUint32)
}

func (w *filterWriter) flush(until uint32) error {
	key := binary.BigEndian.AppendUint32(appendFilterKey(nil, w.prefix, w.last[:windowSize]), until)
	filter := pack.AppendFilter(nil, w.tokens)
	w.tokens = w.tokens[:0]
	return w.table.Set(key, filter)
}

func appendFilterKey(dst, prefix, rest []byte) []byte {
	return append(append(append(dst, prefix...), filterTag...), rest...)
}

// runFilter is one of a run's filters.
type runFilter struct {
	encoded []byte // empty: it rules out nothing
	until   uint32 // the first bytes of the last token that it speaks for
}

// noFilter stands for the filters of a run that is still being written, and for those that cannot be read.
var noFilter = runFilter{until: math.MaxUint32}

// findFilter returns a run's filter for a partition, given a key in it. The filter is valid until the
// iterator moves.
func findFilter(iter *pebble.Iterator, s *source, partition []byte, scratch *boundsBuffer) (runFilter, error) {
	scratch.lower = appendFilterKey(scratch.lower[:0], s.prefix, partition[:windowSize+filterTokenSize])
	scratch.upper = record.After(appendFilterKey(scratch.upper[:0], s.prefix, partition[:windowSize]))
	iter.SetBounds(scratch.lower, scratch.upper)
	if !iter.First() {
		return noFilter, iter.Error()
	}
	encoded, err := iter.ValueAndErr()
	if err != nil {
		return noFilter, err
	}
	key := iter.Key()
	return runFilter{encoded: encoded, until: binary.BigEndian.Uint32(key[len(key)-filterTokenSize:])}, nil
}

// lacks reports whether the filter rules out a partition that it speaks for, given a key in that.
func (f runFilter) lacks(partition []byte) bool {
	return len(f.encoded) > 0 && !pack.MayContain(f.encoded, tokenOf(partition))
}

// heldFilter is a copy of the filter that was read last, for a reader that asks for many nearby partitions.
type heldFilter struct {
	runFilter
	from  uint32 // it speaks for the tokens from these first bytes on, and perhaps for earlier ones
	valid bool
}

// lacksIn reports whether a run's filters rule out a partition. All calls are for one run and window.
func (f *heldFilter) lacksIn(it *Iter, src *source, partition []byte) bool {
	if at := binary.BigEndian.Uint32(partition[windowSize:]); !f.valid || at < f.from || at > f.until {
		read, _ := it.filterFor(src, partition)
		f.encoded = append(f.encoded[:0], read.encoded...)
		f.from, f.until = at, read.until
		f.valid = true
	}
	return f.lacks(partition)
}

// filterCredit decides whether reads ask the filters that a run has for a window. A large run has
// rows of nearly every partition that is read, and then its filters cost a block read for nothing.
// Skipping a filter never changes a result. The zero value asks.
type filterCredit struct {
	debt atomic.Int32 // from 0 to filterDebtMax. Concurrent reads may lose an update, which is harmless
}

const (
	// filterSaves is about how many lookups in a filter cost as much as a needless one in the packs.
	filterSaves = 4
	// Reads stop asking once the debt is filterDebtLimit, except for one in filterSample. The debt goes
	// on to filterDebtMax, so that one lucky sample does not start them again.
	filterDebtLimit = 32
	filterDebtMax   = filterDebtLimit + 2*filterSaves
	filterSample    = 32
)

func (f *filterCredit) worthAsking() bool {
	return f.debt.Load() < filterDebtLimit || rand.Uint32N(filterSample) == 0
}

// asked notes whether a filter has ruled out a partition.
func (f *filterCredit) asked(ruledOut bool) {
	old := f.debt.Load()
	debt := min(old+1, filterDebtMax)
	if ruledOut {
		debt = max(old+1-filterSaves, 0)
	}
	if debt != old { // in a steady state all cores only read the word
		f.debt.Store(debt)
	}
}
