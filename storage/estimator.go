package storage

import (
	"slices"
	"sync/atomic"

	"github.com/cockroachdb/pebble/v2"

	"github.com/dunlindb/dunlin/internal/model/record"
	"github.com/dunlindb/dunlin/storage/internal/runs"
)

// Estimator estimates rows and bytes from the sizes and statistics of files. It reads no rows.
// It is safe for concurrent use.
type Estimator struct {
	gate       *gate
	fault      *fault
	dir        *dataDir
	stores     []store
	meta, rows *pebble.DB
	runs       *runs.Store
	disk       *Disk
	windows    *Windows
	unflushed  *unflushed

	lastFiles atomic.Pointer[fileSummary]
}

// Stats is what the stores hold.
type Stats struct {
	Bytes  uint64 // on disk, logs included
	Tables map[uint32]TableStats
}

// TableStats estimates one table from the sizes of its files.
type TableStats struct {
	Bytes     uint64 // in table files, and in the logs that these point to
	Unflushed uint64 // bytes in memory and the write-ahead log, uncompressed
	Windows   int
}

// Stats measures the stores; tables are the ids to report on. It costs some
// file look-ups a table and reads no rows.
func (e *Estimator) Stats(tables []uint32) (Stats, error) {
	s := Stats{Tables: map[uint32]TableStats{}}
	if !e.gate.enter() {
		return s, ErrClosed
	}
	defer e.gate.leave()
	s.Bytes = e.disk.storedBytes(e.rows.Metrics()) + e.meta.Metrics().DiskSpaceUsage()
	for _, id := range tables {
		windows := len(e.windows.of(id))
		n, err := e.tableBytes(id, windows > 0)
		if err != nil {
			return Stats{}, corrupted("storage: stats", err)
		}
		unflushed := e.unflushed.of(id) + e.runs.BufferedBytes(record.AppendSpacePrefix(nil, id, record.SpaceWindows))
		s.Tables[id] = TableStats{Bytes: n, Unflushed: unflushed, Windows: windows}
	}
	return s, nil
}

// tableBytes estimates the bytes of a table in table files. Only one with windows is looked for in each run.
func (e *Estimator) tableBytes(table uint32, windowed bool) (uint64, error) {
	all := tableSpan(table)
	if windowed {
		return diskUsage(e.rows, e.runs, all)
	}
	return e.rows.EstimateDiskUsage(all.Lower, all.Upper)
}

// RowsEstimate estimates the number of keys in the row store: entries of the
// table files, plus what was written since the last flush. Partition heads and
// fragments that are not merged yet count too.
func (e *Estimator) RowsEstimate() (uint64, error) {
	if !e.gate.enter() {
		return 0, ErrClosed
	}
	defer e.gate.leave()
	s, err := e.files()
	if err != nil {
		return 0, corrupted("storage: estimate rows", err)
	}
	return s.rows, nil
}

// estimateEntries adds up the entries of table files without opening any. Pebble loads their
// statistics in the background after a start: files that lack them count by their size.
func estimateEntries(levels ...[]pebble.SSTableInfo) uint64 {
	var entries, knownBytes, unknownBytes uint64
	for _, files := range levels {
		for _, f := range files {
			if f.TableStats.NumEntries == 0 {
				unknownBytes += f.Size
				continue
			}
			entries += f.TableStats.NumEntries
			knownBytes += f.Size
		}
	}
	if knownBytes == 0 {
		return 0
	}
	return entries + uint64(float64(entries)*float64(unknownBytes)/float64(knownBytes))
}

// RowsOf estimates how many rows table files have of the partition that a slice is of. What is
// in memory does not count, and fragments that are not merged yet count each.
func (e *Estimator) RowsOf(q *SliceRequest) (rows uint64, err error) {
	if !e.gate.enter() {
		return 0, ErrClosed
	}
	defer e.gate.leave()
	files, err := e.files()
	if err != nil {
		return 0, corrupted("storage: estimate a partition", err)
	}
	for _, w := range e.windows.crossedBy(q, record.Span{Start: q.Start, End: q.End}) {
		lower := q.Shape.AppendPartitionPrefix(nil, w, q.Token, q.Partition)
		upper := append(slices.Clone(lower), partitionEnd)
		for _, part := range e.runs.Parts(runs.Span{Lower: lower, Upper: upper}) {
			n, err := e.rowsIn(part, files)
			if err != nil {
				return 0, corrupted("storage: estimate a partition", err)
			}
			rows += n
		}
	}
	return rows, nil
}

func (e *Estimator) rowsIn(part runs.Part, files *fileSummary) (rows uint64, err error) {
	size, err := e.rows.EstimateDiskUsage(part.Lower, part.Upper)
	switch {
	case err != nil || size == 0:
		return 0, err
	case part.Packed:
		return e.runs.EstimateRows(part)
	}
	return files.rowsIn(Span(part.PhysicalSpan), size), nil
}

// Sample finds partitions of a table at about equal distances of bytes: those with which table files
// begin. Each stands for the bytes of its files.
func (e *Estimator) Sample(table uint32) (bytes map[string]uint64, err error) {
	if !e.gate.enter() {
		return nil, ErrClosed
	}
	defer e.gate.leave()
	levels, err := e.rows.SSTables()
	if err != nil {
		return nil, corrupted("storage: sample a table", err)
	}
	bytes = map[string]uint64{}
	for _, level := range levels {
		for _, t := range level {
			if k, err := record.ParseKey(runs.Logical(t.Smallest.UserKey)); err == nil && k.Table == table && k.Space != record.SpaceHeads && k.Space != record.SpacePaxos {
				bytes[string(k.Partition)] += t.Size
			}
		}
	}
	return bytes, nil
}

// diskUsage estimates the bytes that the keys of a span take in table files, and in the logs that these point to.
func diskUsage(db *pebble.DB, store *runs.Store, s Span) (total uint64, err error) {
	for _, part := range store.Parts(runs.Span(s)) {
		for _, stored := range append(store.Synopses(part.PhysicalSpan), part.PhysicalSpan) {
			size, err := db.EstimateDiskUsage(stored.Lower, stored.Upper)
			if err != nil {
				return 0, err
			}
			total += uint64(float64(size) * part.Weight)
		}
	}
	return total, nil
}
