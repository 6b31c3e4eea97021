package hinted

import (
	"cmp"
	"fmt"

	"github.com/dunlindb/dunlin/internal/process/hlc"
	"github.com/dunlindb/dunlin/storage"
)

// EachCounted calls f with the accept time and the entries of each hint in a stopped node's store
// that counted toward a write, until f fails. It skips a hint that cannot be decoded, and ends at
// a damaged block. The error is storage.ErrCorrupt in both cases.
func EachCounted(store *storage.Hints, f func(born hlc.Timestamp, entries []byte) error) error {
	var failed, undecodable error
	err := store.Scan([]byte{byte(Counted)}, []byte{byte(Counted) + 1}, func(_, value []byte) bool {
		h, err := decodeHint(value)
		if err != nil {
			undecodable = fmt.Errorf("%w: %w", storage.ErrCorrupt, err)
			return true
		}
		failed = f(h.Born, h.Entries)
		return failed == nil
	})
	return cmp.Or(failed, err, undecodable)
}

// Stored reports whether a store has any hint. It is for a node that runs no Handoff, and so neither
// replays nor drops the hints of an earlier start.
func Stored(store *storage.Hints) (found bool, err error) {
	err = store.Scan([]byte{byte(Plain)}, []byte{byte(Counted) + 1}, func(_, _ []byte) bool {
		found = true
		return false
	})
	return found, err
}
