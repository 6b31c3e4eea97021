package purge

import (
	"encoding/binary"
	"fmt"
	"slices"

	"github.com/dunlindb/dunlin/ring/token"
	"github.com/dunlindb/dunlin/storage"
)

// horizons are what holds for each range, in Unix seconds: the same for all, but for those of
// which something could not be read.
type horizons [token.Ranges]int64

// horizonKey holds them in the meta store.
const horizonKey = "antientropy/horizon"

// raised are the horizons after a new one, for all ranges but some.
func (h *horizons) raised(to int64, except []token.RangeID) *horizons {
	next := *h
	for id := range next {
		if !slices.Contains(except, token.RangeID(id)) {
			next[id] = max(next[id], to)
		}
	}
	return &next
}

func (h *horizons) encode() []byte {
	b := make([]byte, 0, 8*len(h))
	for _, at := range h {
		b = binary.BigEndian.AppendUint64(b, uint64(at))
	}
	return b
}

// loadHorizons reads what was persisted.
func loadHorizons(meta *storage.Meta) (*horizons, error) {
	h := &horizons{}
	b, known, err := meta.Get(horizonKey)
	switch {
	case err != nil:
		return nil, fmt.Errorf("purge: load the horizon: %w", err)
	case !known:
		return h, nil
	case len(b) != 8*len(h):
		return nil, fmt.Errorf("purge: a horizon of %d bytes: %w", len(b), storage.ErrCorrupt)
	}
	for i := range h {
		h[i] = int64(binary.BigEndian.Uint64(b[8*i:]))
	}
	return h, nil
}
