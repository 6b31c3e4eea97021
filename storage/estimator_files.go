package storage

import (
	"slices"
	"time"

	"github.com/cockroachdb/pebble/v2"

	"github.com/dunlindb/dunlin/storage/internal/runs"
)

// A store of more than summaryFilesMin files reuses a summary for summaryLife for each file. Making a
// summary takes about a thousandth of that time.
const (
	summaryFilesMin = 500
	summaryLife     = 250 * time.Microsecond
)

// fileSummary is what the estimates of rows know of the table files. It is immutable.
type fileSummary struct {
	unpacked listing // the files of ordinary keys and of keyed generations
	rows     uint64  // RowsEstimate
	until    time.Time
}

// files returns a recent summary.
func (e *Estimator) files() (*fileSummary, error) {
	now := time.Now()
	if s := e.lastFiles.Load(); s != nil && now.Before(s.until) {
		return s, nil
	}
	levels, err := e.rows.SSTables()
	if err != nil {
		return nil, err
	}
	files := listing(levels).count()
	s := &fileSummary{until: now.Add(time.Duration(files) * summaryLife)}
	for _, level := range levels {
		level = slices.DeleteFunc(level, func(f pebble.SSTableInfo) bool {
			return runs.InRun(f.Smallest.UserKey) || runs.InLogged(f.Smallest.UserKey)
		})
		s.unpacked = append(s.unpacked, slices.Clone(level))
	}
	packed, _ := e.runs.Packed()
	s.rows = e.unflushed.written.Load() - e.unflushed.flushed.Load() + estimateEntries(s.unpacked...) + packed + e.runs.LoggedRows()
	if files > summaryFilesMin {
		e.lastFiles.Store(s)
	}
	return s, nil
}

// rowsIn estimates the entries in some bytes of the files of a span.
func (s *fileSummary) rowsIn(span Span, bytes uint64) uint64 {
	files := s.unpacked.meeting(span)
	var size uint64
	for i := range files {
		size += files[i].Size
	}
	return uint64(float64(estimateEntries(files)) * float64(bytes) / float64(max(1, size)))
}
