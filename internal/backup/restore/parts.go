package restore

import (
	"maps"
	"slices"

	"github.com/dunlindb/dunlin/internal/backup/protocol"
	"github.com/dunlindb/dunlin/internal/backup/rowchunk"
	"github.com/dunlindb/dunlin/internal/model/record"
	"github.com/dunlindb/dunlin/ring/token"
)

// A table is read back in parts, which together cover all keys. A scan of several time windows
// seeks in each of them for each partition, which can cost more than writing the rows did. So a
// table with windows is read window by window.

const (
	// verifiers is how many parts are read at once.
	verifiers = 4
	// minPartRows is from how many rows on a window is worth a request of its own.
	minPartRows = 200
	// maxPartRows is from how many rows on a part is shared among the verifiers.
	maxPartRows = 50_000
)

// windowCounts counts the rows of a table in each time window.
type windowCounts struct {
	shape record.Shape
	rows  map[uint32]int64 // a table without windows has only 0
}

func (w *windowCounts) add(r *rowchunk.Record) {
	var window uint32
	if w.shape.Window > 0 && len(r.Clustering) > 0 {
		// A node refuses a row without a window.
		window, _ = w.shape.WindowAt(w.shape.Clustering[0].Type.Instant(r.Clustering[0]))
	}
	w.rows[window]++
}

// parts returns a request for each part, without its table and base.
func (w *windowCounts) parts() (parts []protocol.ChecksumRequest) {
	var first uint32
	var rows int64
	cut := func(last uint32) {
		ranges := token.RangeID(token.Ranges)
		if rows >= maxPartRows {
			ranges /= verifiers
		}
		for id := token.RangeID(0); id < token.Ranges; id += ranges {
			part := protocol.ChecksumRequest{First: id.First(), Last: (id + ranges - 1).Last()}
			if w.shape.Window > 0 {
				part.Windows = &protocol.Windows{First: first, Last: last}
			}
			parts = append(parts, part)
		}
		first = last + 1
		rows = 0
	}
	for _, window := range slices.Sorted(maps.Keys(w.rows)) {
		if rows >= minPartRows {
			cut(window - 1)
		}
		rows += w.rows[window]
	}
	cut(protocol.LastWindow)
	return parts
}
