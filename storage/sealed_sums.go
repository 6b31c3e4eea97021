package storage

import (
	"errors"
	"slices"

	"github.com/dunlindb/dunlin/internal/model/record"
	"github.com/dunlindb/dunlin/storage/internal/runs"
)

// LeafSum is the content of a leaf by the sums that sealed runs store, and by its unsealed rows.
//
// It counts fragments as they are stored, with their tombstones and expired cells, and a row once for
// each run that has some of it. So it may differ from a Walker's content of the same rows. But a leaf
// with an equal LeafSum, or with an equal content by a Walker, has the same rows.
type LeafSum struct {
	record.LeafContent

	// The fields below are also set if the content is not known.
	Busy       bool // the content may be known soon, when a seal or merge has passed the leaf
	Runs       int  // whose sums were looked up
	Read       int  // rows and partition headers
	ReadSealed int  // the rows among them that were not waiting to be sealed
	ReadBytes  int

	columns uint64 // record.Canon's
}

// MayHave reports whether the leaf may have cells of any of some columns.
func (s *LeafSum) MayHave(columns record.Columns) bool {
	return slices.ContainsFunc(columns, func(id uint16) bool { return s.columns&record.ColumnBit(id) != 0 })
}

// IsSealing reports whether writes have ended, and the last seals still have rows of a leaf. SumLeaf is
// cheaper after those seals.
func (s *SealedRuns) IsSealing(l record.Leaf) bool {
	return l.Space == record.SpaceWindows && s.runs.IsSealing(l)
}

// AwaitsSeal reports whether a leaf may have recent rows that a seal will hash anyway.
func (s *SealedRuns) AwaitsSeal(l record.Leaf) bool {
	return l.Space == record.SpaceWindows && s.runs.AwaitsSeal(l)
}

// SumLeaf returns the content of a leaf of a window at one moment after the call, without reading the
// rows of runs that have its sum. known is false if a partition or range tombstone may hide a row, if
// damage is in the way, or if more than budget bytes of other rows than recent ones have no sum.
//
// The caller must check that the leaf and its partition headers have no gap.
func (s *SealedRuns) SumLeaf(l record.Leaf, budget int) (sum LeafSum, known bool, err error) {
	if !s.gate.enter() {
		return sum, false, ErrClosed
	}
	defer s.gate.leave()
	all, effort, err := s.runs.SumLeaf(l, budget)
	sum = LeafSum{Busy: errors.Is(err, runs.ErrInJob), Runs: effort.Runs, Read: effort.Rows, ReadSealed: effort.SealedRows, ReadBytes: effort.Bytes}
	if sum.Busy || errors.Is(err, runs.ErrMustRead) {
		return sum, false, nil
	}
	if err != nil {
		return sum, false, corrupted("storage: add up the sums of a leaf", err)
	}
	sum.LeafContent, sum.columns = all.LeafContent, all.Columns
	sum.Summed = true
	return sum, true, nil
}
