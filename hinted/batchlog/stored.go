package batchlog

import (
	"cmp"
	"fmt"

	"github.com/dunlindb/dunlin/internal/peer/wire"
	"github.com/dunlindb/dunlin/internal/process/hlc"
	"github.com/dunlindb/dunlin/storage"
)

// EachStored calls f with the accept time and the entries of each batch in a stopped node's store,
// until f fails. It skips a batch that cannot be decoded, and ends at a damaged block. The error is
// storage.ErrCorrupt in both cases.
func EachStored(store *storage.Hints, f func(born hlc.Timestamp, entries []byte) error) error {
	var failed, undecodable error
	err := store.Scan([]byte{spaceBatches}, []byte{spaceBatches + 1}, func(_, value []byte) bool {
		g, ok := decodeBatch(value)
		if !ok {
			undecodable = fmt.Errorf("%w: a logged batch cannot be decoded", storage.ErrCorrupt)
			return true
		}
		failed = f(g.Born, g.Entries)
		return failed == nil
	})
	return cmp.Or(failed, err, undecodable)
}

// decodeBatch is the inverse of encodeBatch.
func decodeBatch(value []byte) (g wire.Group, ok bool) {
	if len(value) == 0 || value[0] != version {
		return g, false
	}
	g, err := wire.DecodeGroup(value[1:])
	return g, err == nil
}
