package runs

import (
	"bytes"
	"cmp"
	"slices"

	"github.com/dunlindb/dunlin/internal/model/record"
	"github.com/dunlindb/dunlin/storage/internal/runs/pack"
)

// A job makes the sums of its output. A seal hashes each row. A merge adds up the sums of its inputs,
// and hashes only the rows that it unites, and the leaves for which an input has no sum.

// leafSum is what a job, or one piece of it, has written of a leaf.
type leafSum struct {
	leaf leafKey
	sum  Sum
	void bool // a row could not be hashed, or was removed afterwards

	// added says that sum began as the sum of the inputs. It then holds only if the packs that were
	// written have as many rows and bytes: not before the leaf is complete, and not if rows were
	// removed from an input meanwhile.
	added       bool
	rows, bytes uint64
}

func (l *leafSum) holds() bool {
	return !l.void && (!l.added || l.rows == l.sum.Keys && l.bytes == l.sum.Bytes)
}

// jobSums is the sums of a job's output that are not stored yet.
type jobSums struct {
	// A job that began before the store was extended makes none. These two belong to the job.
	decided, wanted bool

	// pending is in order, and the next piece may continue its last leaf. Store.editLock guards it.
	pending []leafSum
	// last is a copy of that leaf, which belongs to the job.
	last leafSum
}

// pieceSums is what a piece adds to its job's sums, if it is installed.
type pieceSums struct {
	leaves []leafSum // in order
	inputs sumReader
}

// pendingSums is how many sums a job keeps in memory before it stores them in a file.
func (c Config) pendingSums() int { return int(min(c.Generation/512, 1<<14)) }

// sumOf returns the entry for the leaf of a row; nil if the job makes no sums.
func (p *piece) sumOf(key []byte) *leafSum {
	j, all := p.job, p.sums.leaves
	if !j.sums.decided {
		j.sums.decided, j.sums.wanted = true, j.store.Extended()
	}
	if !j.sums.wanted {
		return nil
	}
	leaf := leafKeyOf(key)
	if n := len(all); n > 0 && all[n-1].leaf == leaf {
		return &all[n-1]
	}
	at, found := findSum(all, leaf)
	if !found {
		p.sums.leaves = slices.Insert(all, at, p.beginSum(leaf))
	}
	return &p.sums.leaves[at]
}

func findSum(all []leafSum, leaf leafKey) (at int, found bool) {
	return slices.BinarySearchFunc(all, leaf, func(l leafSum, leaf leafKey) int { return bytes.Compare(l.leaf[:], leaf[:]) })
}

// beginSum needs no snapshot. An input loses a sum only with rows, and then the piece is discarded,
// or the leaf's count of rows is wrong.
func (p *piece) beginSum(leaf leafKey) leafSum {
	j := p.job
	l := leafSum{leaf: leaf, sum: emptySum()}
	if !j.merges() {
		return l
	}
	if leaf == j.sums.last.leaf {
		l.added = j.sums.last.added
		return l
	}
	r := &p.sums.inputs
	if r.store == nil {
		r.store = j.store
		r.iter, r.err = j.store.db.NewIter(nil)
	}
	total := emptySum()
	for _, in := range j.inputs {
		sum, ok := r.read(in, leaf)
		if !ok {
			return l
		}
		total.join(&sum)
	}
	l.sum, l.added = total, true
	return l
}

// sumRow takes each row that a seal adds to a pack. decoded is as for hasher.add.
func (p *piece) sumRow(key, value []byte, decoded *record.Row) {
	if p.job.merges() {
		return
	}
	if l := p.sumOf(key); l != nil && p.job.builder.hasher.add(&l.sum, key, value, decoded) != nil {
		l.void = true // reads report the row
	}
}

func (p *piece) hash(l *leafSum, to *Sum, key, value []byte) {
	if p.job.builder.hasher.add(to, key, value, nil) != nil {
		l.void = true // reads report the row
	}
}

// sumUnited takes each row that a merge makes of several fragments, and those that it writes to no
// pack: merged is nil then.
func (p *piece) sumUnited(key []byte, fragments [][]byte, merged []byte) {
	l := p.sumOf(key)
	if l == nil || !l.added {
		return
	}
	parts := emptySum()
	for _, fragment := range fragments {
		p.hash(l, &parts, key, fragment)
	}
	parts = parts.negated()
	l.sum.join(&parts)
	if merged != nil {
		p.hash(l, &l.sum, key, merged)
	}
}

// sumIterated is sumRow and sumUnited for the row at an iterator. packed is nil if it goes into no pack.
func (p *piece) sumIterated(it *Iter, packed []byte) error {
	if packed != nil {
		p.sumRow(it.Key(), packed, p.job.builder.writer.LastRow())
	}
	if !p.job.merges() || packed != nil && !it.Scattered() || !Sealable(it.Key()) {
		return nil
	}
	var fragments [][]byte
	for _, c := range it.heap {
		if !bytes.Equal(c.key, it.Key()) {
			continue
		}
		fragment, err := it.value(c)
		if err != nil {
			return err
		}
		fragments = append(fragments, fragment)
	}
	p.sumUnited(it.Key(), fragments, packed)
	return nil
}

// sumPack takes each pack that a merge writes, new or copied.
func (p *piece) sumPack(value []byte) error {
	if !p.job.merges() {
		return nil
	}
	h, err := pack.ReadHeader(value)
	if err != nil {
		return undecodable(err)
	}
	switch l := p.sumOf(h.First); {
	case l == nil:
	case l.added:
		l.rows += uint64(h.Rows)
		l.bytes += uint64(h.Size)
	default:
		p.hashPack(l, value)
	}
	return nil
}

func (p *piece) hashPack(l *leafSum, value []byte) {
	rows := packs.Get().(*pack.Pack)
	defer packs.Put(rows)
	if l.void = l.void || rows.Decode(value) != nil; !l.void {
		_, ok := p.job.builder.derive(rows, derivation{sum: &l.sum})
		l.void = !ok
	}
}

// installSums takes over the sums of a piece that was installed. Store.editLock is held.
func (j *job) installSums(p *piece) error {
	s, leaves := &j.sums, p.sums.leaves
	if len(leaves) == 0 {
		return nil
	}
	if n := len(s.pending); n > 0 && s.pending[n-1].leaf == leaves[0].leaf {
		l, more := &s.pending[n-1], &leaves[0]
		l.sum.join(&more.sum)
		l.void = l.void || more.void
		l.rows += more.rows
		l.bytes += more.bytes
		leaves = leaves[1:]
	}
	s.pending = append(s.pending, leaves...)
	complete := len(s.pending) - 1
	s.last = s.pending[complete]
	if complete < j.store.cfg.pendingSums() {
		return nil
	}
	return j.storeSums(complete)
}

// finishSums stores the remaining sums, when no piece will follow.
func (j *job) finishSums() error {
	return j.store.Exclusively(func() error { return j.storeSums(len(j.sums.pending)) })
}

// storeSums stores the first pending sums. Store.editLock is held throughout, since the file would
// bring back a sum that an edit had deleted in between.
func (j *job) storeSums(count int) error {
	table := j.store.tables.New(TrailerSuffix)
	defer table.Discard()
	var value []byte
	var err error
	for i := range j.sums.pending[:count] {
		if l := &j.sums.pending[i]; l.holds() {
			value = l.sum.append(value[:0])
			err = table.Set(j.output.sums(Span{Lower: l.leaf[:]}).Lower, value) // errors are final
		}
	}
	j.sums.pending = slices.Delete(j.sums.pending, 0, count)
	if err = cmp.Or(err, table.Close()); err != nil {
		return err
	}
	return j.store.tables.Ingest(table)
}

// forget voids the pending sums of the leaves that a span reaches into. Store.editLock is held.
func (s *jobSums) forget(span Span) {
	leaves := span.leafKeys()
	var first leafKey
	copy(first[:], leaves.Lower)
	at, _ := findSum(s.pending, first)
	for ; at < len(s.pending) && bytes.Compare(s.pending[at].leaf[:], leaves.Upper) < 0; at++ {
		s.pending[at].void = true
	}
}
