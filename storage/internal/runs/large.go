package runs

import (
	"cmp"
	"slices"
)

// This file decides how large runs and their files become.
//
// A page of a sparse stream takes a pack from each run, so runs must be large in a large store. But
// Config.Merges merges of sealed runs give a size that follows the memory budget. Runs that are
// still small after those go through large merges, which take minutes, and which nothing waits for.

const (
	// packedWeight is about how much log events compress. A merge of rows that compress less writes
	// more for each read that it saves, so their runs are final at the same size on disk.
	packedWeight = 8
	// largeFanInMin is the fewest runs for which a large merge pays.
	largeFanInMin = 4
	// An inherited run is large from Config.Final ÷ inheritedShare on. That is 1.5 GiB, just below the
	// smallest run that is large with a budget of 160 MiB.
	inheritedShare = 32

	// pieceFileMax limits the file of a piece.
	pieceFileMax = 32 << 20
	// piecesMin is how many files a run has at least, unless they would be tiny. A merge frees its
	// inputs file by file, and so needs room for that share of them.
	piecesMin = 16
	// synopsisShare is about the most that synopses add to the bytes of their packs, as a divisor.
	synopsisShare = 6
)

// weight is the size that counts towards Config.Final.
func (s candidate) weight() int64 { return max(s.size, s.packed*packedWeight) }

// final reports whether a run is never merged again, unless it loses rows.
func (c Config) final(s candidate) bool {
	if c.class(s.size) >= c.Merges {
		return s.weight() >= c.Final/largeFanInMin
	}
	// With large memtables, rows that hardly compress fill such a run with one merge.
	return c.Final > 0 && s.packed >= c.Final/largeFanInMin
}

// planLarge returns the large merges that are due among some candidates, given by their indexes.
func (c Config) planLarge(all []candidate, mergeable []int) (jobs [][]int) {
	groups, weights := map[int][]int{}, map[int]int64{}
	for _, i := range mergeable {
		class := c.class(all[i].size)
		if class < c.Merges {
			continue
		}
		groups[class] = append(groups[class], i)
		weights[class] += all[i].weight()
		if len(groups[class]) == cmp.Or(c.LargeFanIn, c.MergeFanIn) || weights[class] >= c.Final {
			jobs = append(jobs, groups[class])
			groups[class], weights[class] = nil, 0
		}
	}
	return jobs
}

// large reports whether a job is a large merge, or the copy of a run that is as large.
// sourceList.mu is held.
//
// Size classes follow the memory budget. After a start with more memory, the final runs of a large
// store may therefore be of a class that is merged again: runs of 5 GiB are final with memtables of
// 8 MiB, and are not with 60 MiB. As ordinary merges, hundreds of such runs would be a backlog, for
// which writes are refused for hours. So an inherited run of gigabytes is large in any class.
func (c Config) large(inputs []*source) bool {
	return slices.ContainsFunc(inputs, func(in *source) bool {
		inheritedLarge := in.inherited && c.Final > 0 && in.size >= c.Final/inheritedShare
		return in.kind == run && (c.class(in.size) >= c.Merges || inheritedLarge)
	})
}

// roomFor is the most disk space that a job takes: what it writes between two trims, a file of each
// input that it has copied in part, and the synopses that the inputs lack, which no trim makes up for.
// mu is held.
func (s *scheduler) roomFor(inputs []*source) int64 {
	room := min(packedOf(inputs), s.cfg.Trim+int64(len(inputs)+1)*pieceFileMax)
	for _, in := range inputs {
		if s.lacksSynopses(in) {
			room += in.packed() / synopsisShare
		}
	}
	return room
}

// pieceFor is the raw size of the pieces of a job with inputs of some raw and packed size.
func (c Config) pieceFor(size, packed int64) int64 {
	pieces := max(cmp.Or(c.Pieces, piecesMin), packed/pieceFileMax)
	return max(c.Piece, size/pieces)
}

// packed estimates the bytes of the packs that a run has now. sourceList.mu is held.
func (s *source) packed() int64 {
	if s.volume.raw == 0 {
		return s.size / assumedRatio
	}
	return int64(float64(s.volume.packed) * float64(s.size) / float64(s.volume.raw))
}

func packedOf(sources []*source) (packed int64) {
	for _, src := range sources {
		packed += src.packed()
	}
	return packed
}
