package cql

import (
	"github.com/dunlindb/dunlin/internal/frontend/cql/wire"
	"github.com/dunlindb/dunlin/internal/model/bulk"
)

// Bulk bodies count against Server.bulkRequests instead of Server.requests, so that small requests
// of other connections never wait behind them.

// smallBytes is what a call counts against Server.requests.
func (k *call) smallBytes() int {
	return k.footprint() - bulkBytes(k.body) - bulkBytes(k.expanded)
}

func bulkBytes(body []byte) int {
	if cap(body) > bulk.Threshold {
		return cap(body)
	}
	return 0
}

// holdBulk takes the memory for a bulk body of n bytes. A call waits for that only once, or two
// that each have a part would wait for one another: a compressed body takes enough for the largest
// expansion at once, and shrinkBulk returns the surplus.
func (r *reader) holdBulk(k *call, n int) bool {
	if k.bulk > 0 {
		return true
	}
	if len(k.body) == 0 && r.in.Compressed(k.header) {
		n += r.server.cfg.FrameBytes
	}
	memory := r.server.bulkRequests
	cost := min(int64(n), memory.size)
	r.startGathered()
	deadline := r.arrived
	if !r.impatient { // each of those ahead takes a while
		deadline = deadline.Add(r.session.Timeout / 4 * 3)
	}
	if !r.take(memory.Bound, cost, deadline) {
		return false
	}
	k.bulk = cost
	return true
}

// shrinkBulk drops a compressed bulk body that has been expanded.
func (r *reader) shrinkBulk(k *call) {
	if bulkBytes(k.body) == 0 {
		return
	}
	k.body = nil
	if surplus := k.bulk - int64(bulkBytes(k.expanded)); surplus > 0 {
		k.bulk -= surplus
		r.server.bulkRequests.Give(r.traffic, surplus)
	}
}

func tooBig(length, limit int) *wire.Error {
	return wire.Errorf(wire.CodeInvalid, "Request is too big: length %d exceeds maximum allowed length %d. "+
		"The setting limits.cql_row_bytes limits rows, statements and batches", length, limit)
}
