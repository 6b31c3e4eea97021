package record

import (
	"bytes"
	"cmp"
	"slices"
)

// Merger merges the encoded operands of one key, in any order. It is reused:
// Reset, Add each operand, Finish. The zero value is ready for Reset.
//
// Its time is linear in the size of the operands, and its memory follows the size of the
// result, not the number of operands. Both matter because Pebble merges inside flushes
// and log recovery, where a slow merge stops the writes to every table.
//
// An operand is merged at once only if that costs about as much as reading it. Otherwise
// its cells are collected, and sorted into the result at a checkpoint. Checkpoints are
// spaced in proportion to the result, so their total cost is linear too. A row with very many
// cells is kept encoded: see largeCells.
type Merger struct {
	space Space
	count int // operands added

	merged   Head   // the result without the loose cells; a row is kept in Static
	decoded  bool   // some operand is part of merged
	loose    []Cell // collected since the last checkpoint, in no order
	unsorted bool   // merged.Static waits for a checkpoint
	incoming Head   // the operand at hand
	sorter   sorter
	runs     runs // more of the result, encoded
	large    int  // in the place of largeCells, for tests

	// Decoded cells and ranges alias copies of their operands. A block of copies is never
	// moved: a full one is left to those aliases, and a new one begins.
	block      []byte
	spare      []byte // the block before the last compaction
	retired    int    // capacity of the full blocks
	held       int    // bytes of operands in all blocks
	checkpoint int    // the value of held at which the next one is due

	poisoned    bool
	undecodable [][]byte
}

const (
	// foldBytes is the least distance between checkpoints, and the size to which blocks grow.
	foldBytes = 16 << 10
	// fewCells is the size of a row that any operand is merged into at once.
	fewCells = 16
)

// Reset starts over with the operands of a key in space.
func (m *Merger) Reset(space Space) {
	if m.retired > 0 {
		m.dropAliases()
	}
	m.space = space
	m.count = 0
	m.block = m.block[:0]
	m.held = 0
	m.checkpoint = foldBytes
	m.poisoned = false
	m.undecodable = nil
	m.runs = nil
	m.forget()
}

// forget empties the result.
func (m *Merger) forget() {
	m.merged = Head{Ranges: m.merged.Ranges[:0], Static: Row{Cells: m.merged.Static.Cells[:0]}}
	m.loose = m.loose[:0]
	m.decoded = false
	m.unsorted = false
}

// dropAliases lets the garbage collector have the full blocks.
func (m *Merger) dropAliases() {
	for _, h := range []*Head{&m.merged, &m.incoming} {
		clear(h.Ranges[:cap(h.Ranges)])
		clear(h.Static.Cells[:cap(h.Static.Cells)])
	}
	clear(m.loose[:cap(m.loose)])
	m.retired = 0
}

// Add takes one operand, and does not refer to it afterwards.
func (m *Merger) Add(operand []byte) {
	m.count++
	if m.count == 1 { // most keys have no other, and are never decoded
		m.hold(operand)
		return
	}
	if m.count == 2 {
		m.absorb(m.block)
	}
	m.absorb(m.hold(operand))
	if m.held >= m.checkpoint {
		m.fold()
	}
}

// Only returns the operand if there is just one, which then is the result; else nil. It is
// valid until Reset.
func (m *Merger) Only() []byte {
	if m.count != 1 {
		return nil
	}
	return m.block
}

// Finish appends the merge of all operands to dst. A single operand passes
// through untouched. An operand that cannot be decoded makes the result poison.
func (m *Merger) Finish(dst []byte) []byte {
	if m.count == 1 {
		return append(dst, m.block...)
	}
	m.settle()
	if !m.poisoned {
		return m.appendResult(dst)
	}
	operands := slices.Clone(m.undecodable)
	if m.decoded || len(m.runs) > 0 {
		operands = append(operands, m.appendResult(nil))
	}
	return appendPoison(dst, operands)
}

// appendResult appends the merge of all operands that could be decoded.
func (m *Merger) appendResult(dst []byte) []byte {
	if len(m.runs) == 0 {
		return m.encode(dst)
	}
	all := m.runs
	if m.decoded {
		all = append(slices.Clip(all), m.encode(nil))
	}
	return append(dst, all.merged()...)
}

// keepsEncoded reports whether a row of so many cells belongs among the runs.
func (m *Merger) keepsEncoded(cells int) bool {
	return m.space != SpaceHeads && cells >= cmp.Or(m.large, largeCells)
}

// Retained is about the memory that the merger keeps between uses, in bytes.
func (m *Merger) Retained() int {
	const cellSize, rangeSize, sortKeySize = 72, 64, 16
	cells := cap(m.merged.Static.Cells) + cap(m.incoming.Static.Cells) + cap(m.loose)
	ranges := cap(m.merged.Ranges) + cap(m.incoming.Ranges)
	keys := cap(m.sorter.keys) + cap(m.sorter.spare)
	size := cap(m.block) + cap(m.spare) + m.retired
	for _, run := range m.runs {
		size += cap(run)
	}
	return size + cells*cellSize + ranges*rangeSize + keys*sortKeySize
}

// hold returns a copy of an operand that stays valid until the next compaction.
func (m *Merger) hold(operand []byte) []byte {
	if len(operand) > cap(m.block)-len(m.block) {
		if len(m.block) > 0 {
			m.retire()
		}
		m.block = make([]byte, 0, max(len(operand), min(2*(m.held+len(operand)), foldBytes)))
	}
	m.held += len(operand)
	m.block = append(m.block, operand...)
	return m.block[len(m.block)-len(operand):]
}

// absorb adds a held operand to the result. Poison is unpacked, so that poisoning obeys
// the laws of merging too.
func (m *Merger) absorb(operand []byte) {
	if m.merge(operand) {
		return
	}
	m.poisoned = true
	for _, inner := range unpackPoison(operand) {
		if !m.merge(inner) {
			m.undecodable = append(m.undecodable, bytes.Clone(inner))
		}
	}
}

// merge adds a held operand to the result; false means that it cannot be decoded.
func (m *Merger) merge(operand []byte) bool {
	if m.space != SpaceHeads && isLarge(operand, cmp.Or(m.large, largeCells)) {
		return m.addRun(operand)
	}
	if m.decode(operand) != nil {
		return false
	}
	if !m.decoded {
		m.merged, m.incoming = m.incoming, m.merged
		m.decoded = true
		return true
	}
	if m.incoming.Deletion.Wins(m.merged.Deletion) {
		m.merged.Deletion = m.incoming.Deletion
	}
	m.merged.Ranges = appendDoubling(m.merged.Ranges, m.incoming.Ranges)

	row, in := &m.merged.Static, &m.incoming.Static
	hasVersions := row.HasVersions() || in.HasVersions() // these merge as wholes, and limit their size
	if hasVersions && m.unsorted {
		whole := Row{Liveness: in.Liveness, Deletion: in.Deletion, Cells: slices.Clone(in.Cells)} // settle reuses in
		m.settle()
		in = &whole
	}
	if hasVersions || len(row.Cells) <= fewCells+2*len(in.Cells) {
		MergeRow(row, in)
		return true
	}
	row.mergeMarkers(in)
	m.loose = appendDoubling(m.loose, in.Cells)
	m.unsorted = true
	return true
}

// addRun is merge for a large row.
func (m *Merger) addRun(operand []byte) bool {
	if eachChunk(operand, func(*Row) bool { return true }) != nil {
		return false
	}
	m.runs = m.runs.push(operand)
	m.retire() // the block is the run's, and must not be reused
	return true
}

// retire leaves the block to what aliases it.
func (m *Merger) retire() {
	m.retired += cap(m.block)
	m.block = nil
}

// appendDoubling is append with less copying: append grows a large slice by a quarter.
func appendDoubling[T any](s, more []T) []T {
	if len(s)+len(more) > cap(s) {
		s = slices.Grow(s, max(len(s), len(more)))
	}
	return append(s, more...)
}

func (m *Merger) decode(operand []byte) error {
	if m.space == SpaceHeads {
		return DecodeHead(operand, &m.incoming)
	}
	m.incoming.Deletion = Deletion{}
	m.incoming.Ranges = m.incoming.Ranges[:0]
	return DecodeRow(operand, &m.incoming.Static)
}

// settle brings the result into canonical form.
func (m *Merger) settle() {
	if !canonical(m.merged.Ranges, m.merged.Deletion) {
		m.merged.Ranges = normalize(m.merged.Ranges, m.merged.Deletion)
	}
	if !m.unsorted {
		return
	}
	sorted := &m.incoming.Static
	*sorted = Row{Cells: m.sorter.appendWinners(sorted.Cells[:0], m.loose)}
	// Every later checkpoint compares these paths in this order. Left in the order of their
	// operands, each would be a cache miss once the row is large.
	for i := range sorted.Cells {
		c := &sorted.Cells[i]
		c.Path = m.hold(c.Path)
	}
	MergeRow(&m.merged.Static, sorted)
	m.loose = m.loose[:0]
	m.unsorted = false
}

// fold is a checkpoint. If much of what is held has been overwritten or deleted, it
// replaces the operands by their merge.
func (m *Merger) fold() {
	m.settle()
	m.undecodable = sortedSet(m.undecodable)
	live := m.merged.sizeBound()
	if m.keepsEncoded(len(m.merged.Static.Cells)) {
		m.runs = m.runs.push(m.encode(nil))
		m.forget()
		live = 0
	}
	if m.held > live+live/2 {
		m.compact()
	}
	for _, operand := range m.undecodable {
		live += len(operand)
	}
	m.checkpoint = m.held + max(foldBytes, live/2)
}

func (m *Merger) compact() {
	compacted := m.spare[:0]
	if m.decoded {
		compacted = m.encode(compacted)
	}
	m.spare = m.block
	m.block = compacted
	m.held = len(compacted)
	m.dropAliases()
	m.forget()
	if len(compacted) > 0 {
		m.absorb(compacted)
	}
}

// encode appends the settled result.
func (m *Merger) encode(dst []byte) []byte {
	if m.held > foldBytes {
		dst = slices.Grow(dst, min(m.held, m.merged.sizeBound()))
	}
	if m.space == SpaceHeads {
		return m.merged.Append(dst)
	}
	return m.merged.Static.Append(dst)
}

// sizeBound is no less than the size of the head's encoding, or of its static row's.
func (h *Head) sizeBound() int {
	size := partBytes * (2 + len(h.Ranges) + len(h.Static.Cells))
	for i := range h.Ranges {
		size += len(h.Ranges[i].Start) + len(h.Ranges[i].End)
	}
	for i := range h.Static.Cells {
		size += len(h.Static.Cells[i].Path) + len(h.Static.Cells[i].Value)
	}
	return size
}
