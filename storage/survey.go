package storage

import (
	"slices"
	"time"

	"github.com/cockroachdb/pebble/v2"

	"github.com/dunlindb/dunlin/storage/internal/runs"
)

// A store of more than surveyFilesMin files reuses a survey for surveyLife for each file. Making a
// survey takes about a thousandth of that time.
const (
	surveyFilesMin = 500
	surveyLife     = 250 * time.Microsecond
)

// survey is what the estimates of rows know of the table files. It is immutable.
type survey struct {
	unpacked listing // the files of ordinary keys and of keyed generations
	rows     uint64  // RowsEstimate
	until    time.Time
}

// survey returns a recent survey.
func (e *Engine) survey() (*survey, error) {
	now := time.Now()
	if s := e.lastSurvey.Load(); s != nil && now.Before(s.until) {
		return s, nil
	}
	levels, err := e.rows.SSTables()
	if err != nil {
		return nil, err
	}
	files := listing(levels).count()
	s := &survey{until: now.Add(time.Duration(files) * surveyLife)}
	for _, level := range levels {
		level = slices.DeleteFunc(level, func(f pebble.SSTableInfo) bool {
			return runs.InRun(f.Smallest.UserKey) || runs.InLogged(f.Smallest.UserKey)
		})
		s.unpacked = append(s.unpacked, slices.Clone(level))
	}
	packed, _ := e.runs.Packed()
	s.rows = e.written.Load() - e.flushed.Load() + estimateEntries(s.unpacked...) + packed + e.runs.LoggedRows()
	if files > surveyFilesMin {
		e.lastSurvey.Store(s)
	}
	return s, nil
}

// rowsIn estimates the entries in some bytes of the files of a span.
func (s *survey) rowsIn(span Span, bytes uint64) uint64 {
	files := s.unpacked.meeting(span)
	var size uint64
	for i := range files {
		size += files[i].Size
	}
	return uint64(float64(estimateEntries(files)) * float64(bytes) / float64(max(1, size)))
}
