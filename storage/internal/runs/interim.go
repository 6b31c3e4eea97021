package runs

import (
	"slices"
	"time"

	"github.com/dunlindb/dunlin/storage/internal/runs/pack"
)

// While a store is being written, a small run is soon merged again. Such an interim run takes the
// fast codec, which saves a third of a job's CPU, and costs half as much space again. When the writes
// stop, so do the merges: the store then settles, by packing those runs once more.

// fastShare is the share of a store's packed bytes that may stay in the fast codec, as a divisor.
const fastShare = 20

// chooseLevel decides how a new job packs. sourceList.mu is held.
func (j *job) chooseLevel(now time.Time) {
	s := j.store
	output := candidate{size: sizeOf(j.inputs), packed: packedOf(j.inputs)}
	writing := !s.gens.idle(now)
	// Only an extended summary says that a run has such packs.
	j.interim = s.Extended() && writing && s.cfg.class(output.size) < s.cfg.Merges && !s.cfg.final(output)
	for _, in := range j.inputs {
		if in.volume.fast > 0 || in.unsummarized {
			j.fastInputs = append(j.fastInputs, in)
		}
	}
}

func (j *job) level() pack.Level {
	if j.interim {
		return j.store.cfg.Interim
	}
	return j.store.cfg.Level
}

// mayBeFast reports whether a child's pack may be in the fast codec. A dense pack never is.
func (j *job) mayBeFast(c *child) bool {
	return !c.pack.Dense() && slices.Contains(j.fastInputs, c.source)
}

// fast estimates the bytes that a run has in the fast codec now. sourceList.mu is held.
func (s *source) fast() int64 {
	if s.volume.fast == 0 {
		return 0
	}
	return int64(float64(s.packed()) * float64(s.volume.fast) / float64(s.volume.packed))
}

// settlesAt is when the store settles, unless it is written. A restart is no pause. mu is held.
func (s *scheduler) settlesAt() time.Time {
	if s.gens.written.After(s.opened) {
		return s.gens.written.Add(s.cfg.SettleAfter)
	}
	return s.opened.Add(s.cfg.SettleAfter)
}

// planSettling returns the jobs that pack runs again, if the fast codec has too large a share.
// They merge the runs of one size class.
func (c Config) planSettling(all []candidate) (jobs [][]int) {
	var fast, packed int64
	var runs, classes []int
	for i, s := range all {
		fast += s.fast
		packed += s.packed
		if s.fast > s.packed/fastShare {
			runs = append(runs, i)
			classes = append(classes, c.class(s.size))
		}
	}
	if fast <= packed/fastShare {
		return nil
	}
	slices.Sort(classes)
	for _, class := range slices.Compact(classes) {
		jobs = append(jobs, group(c.ofClass(all, runs, class), c.MergeFanIn, true)...)
	}
	return jobs
}
