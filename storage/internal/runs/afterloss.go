package runs

import (
	"slices"

	"github.com/cockroachdb/pebble/v2"
	"github.com/cockroachdb/pebble/v2/batchrepr"
)

// WithoutRewrites returns what may be applied of a well-formed batch from a log that has lost an earlier batch.
//
// An edit replaces a pack by a shorter one, which may have another key. Suppose that the lost batch replaced
// pack A by B, and this one replaces B by C. Then the run would have both A and C, which overlap. Or suppose
// that this batch deletes a span which B's rows precede. It would delete all of A, whose key may lie in that span.
// So a batch that depends on the keys of packs loses all its changes to runs. The rows that it removed from them stay.
// The same goes for pointer blocks.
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
		case kind != pebble.InternalKeyKindLogData && (InRun(key) || isPointerBlock(key)):
			rewrites = rewrites || dependsOnPackKeys(kind, Logical(key))
			header.Count--
		default:
			kept = append(kept, rest[:len(rest)-len(entries)]...)
		}
	}
}

// dependsOnPackKeys reports whether a change to a run is right only if all earlier rewrites were applied.
// A deletion that begins at the start of a leaf covers all rows of each pack whose key it covers.
func dependsOnPackKeys(kind pebble.InternalKeyKind, key []byte) bool {
	if kind == pebble.InternalKeyKindRangeDelete {
		return string(key) < reserved && splitsLeaf(key)
	}
	return kind == pebble.InternalKeyKindSet
}
