package runs

import (
	"slices"

	"github.com/cockroachdb/pebble/v2"
	"github.com/cockroachdb/pebble/v2/batchrepr"
)

// WithoutRewrites returns what may be applied of a well-formed batch from a log that has lost an earlier batch.
//
// An edit replaces a pack by a shorter one, which may have another key. Suppose that the lost batch replaced
// pack A by B, and this one replaces B by C. Then the run would have both A and C, which overlap. So a batch
// that writes to a run loses all its changes to runs. The rows that it removed from them stay.
func WithoutRewrites(batch []byte) []byte {
	kept := slices.Clone(batch[:batchrepr.HeaderLen])
	header, _ := batchrepr.ReadHeader(batch)
	rewrites := false
	for entries := batchrepr.Read(batch); ; {
		rest := entries
		kind, key, _, more, _ := entries.Next()
		switch {
		case !more && !rewrites:
			return batch
		case !more:
			batchrepr.SetCount(kept, header.Count)
			return kept
		case kind != pebble.InternalKeyKindLogData && InRun(key):
			rewrites = rewrites || kind == pebble.InternalKeyKindSet
			header.Count--
		default:
			kept = append(kept, rest[:len(rest)-len(entries)]...)
		}
	}
}
