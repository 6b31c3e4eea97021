package runs

import (
	"math"
	"sync/atomic"

	"github.com/dunlindb/dunlin/internal/process/conc"
)

// The packs and synopses of blocks are keys of Pebble, which batches write to a run that is still open.
// Such a run goes through these states:
//
//	open     batches add blocks; an openRun has its sums, and the spans of its packs
//	ended    it waits for its last writer, and then for its close: see open_close.go
//	closed   it is a run like any other, and merges may take it
//
// Until its close the run is the output of a job without inputs, so no other job takes it. Reads and
// edits treat it as any run. After a crash it lacks a summary, and a job copies it.

const (
	// unnumbered is the ordinal of all synopses until the close, since a block may come between any two
	// others. It is not 0, which would say that no pack precedes.
	unnumbered = 1

	// endedMax limits the runs that wait for their close, and so the memory of their spans.
	endedMax = 4
	// blockOverhead is about what a block takes beside its keys, pack and synopsis: in a memtable, and
	// among the spans.
	blockOverhead = 2*rowOverhead + 88
)

// OpenRuns gives batches the run to add blocks to, and closes the runs that take no more.
type OpenRuns struct {
	*sourceList
	cfg    *Config
	env    *Env
	gens   *generations
	jobs   *scheduler
	wake   wakeups
	closer chan struct{} // has one slot, which is held during a close

	batches atomic.Uint64 // with blocks, that have been applied

	// mu guards the fields below.
	present *openRun   // that takes blocks, or nil
	ended   []*openRun // that are not closed yet, oldest first
}

// openRun is what a run has in memory until its close. sourceList.mu guards it.
type openRun struct {
	job     *job
	index   *blockIndex
	leaves  map[leafKey]*openLeaf
	size    int64         // about what its blocks take in a memtable
	arrival uint64        // no block has arrived after this mark
	edited  bool          // see takeEdited
	drained chan struct{} // closed once the run has ended, and has no writers
}

// openLeaf is the blocks that an open run has in a leaf.
type openLeaf struct {
	sum     Sum
	void    bool // sum is false for good, since rows were removed or a batch has failed
	writing int  // blocks that readers may see, and that sum lacks
}

// reserve gives a block its span, and returns its leaf; nil if the span overlaps another.
func (r *openRun) reserve(block *Block) *openLeaf {
	if !r.index.add(block) {
		return nil
	}
	key := leafKeyOf(block.First)
	leaf := r.leaves[key]
	if leaf == nil {
		leaf = &openLeaf{sum: emptySum()}
		r.leaves[key] = leaf
	}
	r.size += int64(len(block.First)+len(block.Last)+len(block.pack)+len(block.synopsis)) + blockOverhead
	return leaf
}

// forget voids the sums of the leaves that a span reaches into.
func (r *openRun) forget(span Span) {
	r.edited = true
	leaves := span.leafKeys()
	if leaves.isKey() && len(leaves.Lower) == len(leafKey{}) { // a purge has many such spans
		if leaf := r.leaves[leafKey(leaves.Lower)]; leaf != nil {
			leaf.void = true
		}
		return
	}
	for key, leaf := range r.leaves {
		leaf.void = leaf.void || leaves.has(string(key[:]))
	}
}

// acquire returns the present run, which is not closed before release; nil if too many wait for their
// close. mu is held.
func (o *OpenRuns) acquire() *openRun {
	if o.present == nil {
		if len(o.ended) >= endedMax {
			return nil
		}
		o.present = o.begin()
	}
	o.present.job.output.writers++
	return o.present
}

// begin lists a new open run. mu is held.
func (o *OpenRuns) begin() *openRun {
	r := &openRun{job: o.jobs.newJob(), index: new(blockIndex), leaves: map[leafKey]*openLeaf{}, drained: make(chan struct{})}
	src := o.create(run)
	r.job.output, src.job = src, r.job
	src.arrival.Store(math.MaxUint64) // rows go on arriving, and no mark may rule them out
	src.open.Store(r)
	src.index.Store(r.index)
	conc.Signal(o.wake.closer) // which must watch for the store to be idle
	return r
}

func (o *OpenRuns) release(r *openRun) {
	o.mu.Lock()
	defer o.mu.Unlock()
	src := r.job.output
	src.writers--
	switch {
	case r != o.present && src.writers == 0:
		close(r.drained)
	case r == o.present && o.cfg.fills(r):
		o.end()
	}
}

// fills reports whether an open run is full. Rows that compress very well must not make it larger than a
// sealed run, since a crash has it hashed again. mu is held.
func (c Config) fills(r *openRun) bool {
	return r.size >= c.OpenRun || r.job.output.size >= max(c.sealSize(), packedWeight*c.OpenRun)
}

// end has the present run closed, if there is one. Batches that have blocks for it still add theirs, and
// all others begin a new run. mu is held.
func (o *OpenRuns) end() {
	r := o.present
	if r == nil {
		return
	}
	o.present, o.ended = nil, append(o.ended, r)
	if r.job.output.writers == 0 {
		close(r.drained)
	}
	conc.Signal(o.wake.closer)
}

// End keeps the blocks of later batches out of the run that is open now, and has that run closed.
// It does not wait.
func (o *OpenRuns) End() {
	o.mu.Lock()
	defer o.mu.Unlock()
	o.end()
}
