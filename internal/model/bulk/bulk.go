// Package bulk says which writes and rows are too large to share a queue's limit with others.
//
// Queues are limited to a few MiB, and one CQL row may have more. Counted in full, it would never
// fit into a busy queue, and would keep all else out of an idle one. So bulk data is limited where
// it enters a node (CQL frames, the coordinator's admission, frames from peers, anti-entropy), and
// the queues behind those count only a token amount for it.
package bulk

const (
	// Threshold is the size above which something is bulk.
	Threshold = 2 << 20
	// Overhead is allowed on top of a configured row size, for keys, names and encoding.
	Overhead = 64 << 10
	// RowMax is the highest row size that can be configured. Every node accepts that much from its
	// peers, whatever its own setting, so that settings may differ.
	RowMax = 32 << 20
	// MutationMax is the largest mutation that any node sends.
	MutationMax = RowMax + Overhead
	// Timeouts is how many times the usual timeout replicas have for bulk data.
	Timeouts = 5
)

// Cost is what so many bytes count against the limit of a queue.
func Cost(bytes int) int {
	if bytes > Threshold {
		return Threshold / 2
	}
	return bytes
}

// PartCost is Cost for one of the parts that a bulk write was cut into. All parts of the largest
// write together count about as much as it would in one piece.
func PartCost(bytes int) int { return bytes/(RowMax/Cost(RowMax)) + 1 }
