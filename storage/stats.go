package storage

import (
	"slices"

	"github.com/cockroachdb/pebble/v2"

	"github.com/dunlindb/dunlin/internal/model/record"
	"github.com/dunlindb/dunlin/storage/internal/runs"
)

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
func (e *Engine) Stats(tables []uint32) (Stats, error) {
	s := Stats{Tables: map[uint32]TableStats{}}
	if !e.gate.enter() {
		return s, ErrClosed
	}
	defer e.gate.leave()
	s.Bytes = e.Disk.storedBytes(e.rows.Metrics()) + e.meta.Metrics().DiskSpaceUsage()
	for _, id := range tables {
		windows := len(e.windows.of(id))
		n, err := e.tableBytes(id, windows > 0)
		if err != nil {
			return Stats{}, corrupted("storage: stats", err)
		}
		unflushed := e.unflushed.of(id, e.flushed.Load()) + e.runs.BufferedBytes(record.AppendSpacePrefix(nil, id, record.SpaceWindows))
		s.Tables[id] = TableStats{Bytes: n, Unflushed: unflushed, Windows: windows}
	}
	return s, nil
}

// tableBytes estimates the bytes of a table in table files. Only one with windows is looked for in each run.
func (e *Engine) tableBytes(table uint32, windowed bool) (uint64, error) {
	all := tableSpan(table)
	if windowed {
		return e.diskUsage(all)
	}
	return e.rows.EstimateDiskUsage(all.Lower, all.Upper)
}

// RowsEstimate estimates the number of keys in the row store: entries of the
// table files, plus what was written since the last flush. Partition heads and
// fragments that are not merged yet count too.
func (e *Engine) RowsEstimate() (uint64, error) {
	if !e.gate.enter() {
		return 0, ErrClosed
	}
	defer e.gate.leave()
	s, err := e.survey()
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
func (e *Engine) RowsOf(q *SliceRequest) (rows uint64, err error) {
	if !e.gate.enter() {
		return 0, ErrClosed
	}
	defer e.gate.leave()
	files, err := e.survey()
	if err != nil {
		return 0, corrupted("storage: estimate a partition", err)
	}
	for _, w := range e.windowsOf(q, record.Span{Start: q.Start, End: q.End}) {
		lower := q.Shape.AppendPartitionPrefix(nil, w, q.Token, q.Partition)
		upper := append(slices.Clone(lower), partitionEnd)
		for _, part := range e.parts(Span{Lower: lower, Upper: upper}) {
			n, err := e.rowsIn(part, files)
			if err != nil {
				return 0, corrupted("storage: estimate a partition", err)
			}
			rows += n
		}
	}
	return rows, nil
}

func (e *Engine) rowsIn(part runs.Part, files *survey) (rows uint64, err error) {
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
func (e *Engine) Sample(table uint32) (bytes map[string]uint64, err error) {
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

// Pressure is how far the row store is behind with its work.
type Pressure struct {
	Sublevels int    // of level 0; writes stop at 40
	Debt      uint64 // bytes that compactions have to move
	Memtables int64  // writes stop at 4
}

// Pressure measures the row store; it costs about 30 µs. It is nothing after Close.
func (e *Engine) Pressure() Pressure {
	if !e.gate.enter() {
		return Pressure{}
	}
	defer e.gate.leave()
	m := e.rows.Metrics()
	return Pressure{
		Sublevels: int(m.Levels[0].Sublevels), Debt: m.Compact.EstimatedDebt, Memtables: m.MemTable.Count,
	}
}
