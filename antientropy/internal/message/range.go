package message

import (
	"encoding/binary"

	"github.com/dunlindb/dunlin/internal/model/record"
	"github.com/dunlindb/dunlin/internal/model/schema"
	"github.com/dunlindb/dunlin/internal/peer/wire"
	"github.com/dunlindb/dunlin/ring/token"
)

// Subject begins every question about one range: what the asking node takes it for. The
// two sides need not serve by the same catalog version, but must know the same last change
// of the range's replicas.
type Subject struct {
	Placement string // its name
	ID        token.RangeID
	Changed   schema.Version // the last version that changed the range's replicas
	Horizon   int64          // the horizon at which both sides see their rows
	Urgent    bool
	Filling   bool // a gap is being filled where it is asked from: what was dropped may be missing here too
	// Since is an arrival mark of the responding node, which may skip the keys that were not written
	// after it. Zero does not travel, so that nodes without marks can read the message.
	Since uint64
}

// Flags of a subject.
const (
	subjectFilling = 1 << 0
	subjectSince   = 1 << 1
)

func (m *Subject) append(dst []byte) []byte {
	b := binary.AppendUvarint(wire.AppendBytes(dst, []byte(m.Placement)), uint64(m.ID))
	b = binary.AppendUvarint(appendVersion(b, m.Changed), uint64(m.Horizon))
	b = appendFlag(appendFlag(b, m.Urgent), m.Filling)
	if m.Since == 0 {
		return b
	}
	b[len(b)-1] |= subjectSince
	return binary.AppendUvarint(b, m.Since)
}

func (r *reader) subject() Subject {
	m := Subject{Placement: string(r.bytes()), ID: r.id(), Changed: r.version(), Horizon: r.horizon(), Urgent: r.flag()}
	flags := r.Flags(subjectFilling | subjectSince)
	m.Filling = flags&subjectFilling != 0
	if flags&subjectSince != 0 {
		m.Since = r.Uvarint()
		r.Require(m.Since != 0)
	}
	return m
}

// Root is the hash of a range's leaves at one node, as seen at its horizon.
type Root struct {
	ID      token.RangeID
	Changed uint64 // the last version that changed the range's replicas
	Sum     uint64
	Horizon int64
}

// RootsRequest compares roots of many ranges in one placement.
type RootsRequest struct {
	Generation uint64
	Placement  string
	Roots      []Root
}

// Encode returns the message.
func (m *RootsRequest) Encode() []byte {
	b := wire.AppendBytes(binary.AppendUvarint([]byte{messageVersion}, m.Generation), []byte(m.Placement))
	b = binary.AppendUvarint(b, uint64(len(m.Roots)))
	for _, t := range m.Roots {
		b = binary.AppendUvarint(binary.AppendUvarint(b, uint64(t.ID)), t.Changed)
		b = binary.AppendUvarint(binary.BigEndian.AppendUint64(b, t.Sum), uint64(t.Horizon))
	}
	return b
}

// DecodeRootsRequest reads the message; the error is ErrMessage.
func DecodeRootsRequest(b []byte) (m RootsRequest, err error) {
	r := newReader(b)
	m.Generation, m.Placement = r.Uvarint(), string(r.bytes())
	for range r.Count(1 + 1 + 8 + 1) {
		m.Roots = append(m.Roots, Root{r.id(), r.Uvarint(), r.Uint64(), r.horizon()})
	}
	return m, r.end()
}

// Likeness is how a peer's root compares.
type Likeness byte

// How roots compare.
const (
	Alike     Likeness = iota
	Different          // both were hashed
	Unsettled          // the peer has leaves that were written since they were hashed
	Elsewhere          // the peer does not hold it, or is about to take it over
	Stale              // the two do not know the same last change of the range's replicas
	likenesses
)

// EncodeLikenesses returns the answer to a RootsRequest: one for each root.
func EncodeLikenesses(all []Likeness) []byte {
	b := binary.AppendUvarint([]byte{messageVersion}, uint64(len(all)))
	for _, l := range all {
		b = append(b, byte(l))
	}
	return b
}

// DecodeLikenesses reads the message; the error is ErrMessage.
func DecodeLikenesses(b []byte) (all []Likeness, err error) {
	r := newReader(b)
	for range r.Count(1) {
		l := Likeness(r.Uint8())
		r.Require(l < likenesses)
		all = append(all, l)
	}
	return all, r.end()
}

// LeavesRequest asks for a range's leaves, after one.
type LeavesRequest struct {
	Subject
	After *record.Leaf
}

// Encode returns the message.
func (m *LeavesRequest) Encode() []byte {
	b := appendFlag(m.Subject.append([]byte{messageVersion}), m.After != nil)
	if m.After != nil {
		b = m.After.Append(b)
	}
	return b
}

// DecodeLeavesRequest reads the message; the error is ErrMessage.
func DecodeLeavesRequest(b []byte) (m LeavesRequest, err error) {
	r := newReader(b)
	if m.Subject = r.subject(); r.flag() {
		l := r.leaf()
		m.After = &l
	}
	return m, r.end()
}

// LeavesAnswer is leaves in order. Of those that are not clean no content is sent.
// If the peer's horizon is larger than the question's, it has that alone.
type LeavesAnswer struct {
	Horizon int64
	Leaves  []record.LeafState
	More    bool
}

// Encode returns the message.
func (m *LeavesAnswer) Encode() []byte {
	b := appendFlag(binary.AppendUvarint([]byte{messageVersion}, uint64(m.Horizon)), m.More)
	b = binary.AppendUvarint(b, uint64(len(m.Leaves)))
	for i := range m.Leaves {
		l := &m.Leaves[i]
		b = append(l.Leaf.Append(b), stateOf(l))
		if l.Clean {
			b = binary.AppendUvarint(append(b, l.Sum[:]...), l.Keys)
		}
	}
	return b
}

// The states of a leaf in a LeavesAnswer.
const (
	leafDirty = iota
	leafClean
	leafSummed // clean, by the sums of sealed runs
)

func stateOf(l *record.LeafState) byte {
	switch {
	case !l.Clean:
		return leafDirty
	case l.Summed:
		return leafSummed
	}
	return leafClean
}

// DecodeLeavesAnswer reads the message; the error is ErrMessage.
func DecodeLeavesAnswer(b []byte) (m LeavesAnswer, err error) {
	r := newReader(b)
	m.Horizon, m.More = r.horizon(), r.flag()
	for range r.Count(record.LeafSize + 1) {
		l := record.LeafState{Leaf: r.leaf()}
		state := r.Uint8()
		r.Require(state <= leafSummed)
		l.Clean, l.Summed = state != leafDirty, state == leafSummed
		if l.Clean {
			copy(l.Sum[:], r.Take(len(l.Sum)))
			l.Keys = r.Uvarint()
		}
		if n := len(m.Leaves); n > 0 && m.Leaves[n-1].Compare(l.Leaf) >= 0 {
			r.Bad = true
		}
		m.Leaves = append(m.Leaves, l)
	}
	return m, r.end()
}
