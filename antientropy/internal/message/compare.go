package message

import (
	"encoding/binary"
	"math/bits"

	"github.com/dunlindb/dunlin/internal/model/record"
	"github.com/dunlindb/dunlin/internal/peer/wire"
)

// KeyDigest stands for a key and what is stored of it: the hash of the key, and half of
// the digest.
type KeyDigest struct{ Hash, Sum uint64 }

// DigestOf is that of a key, given its digest.
func DigestOf(key []byte, sum record.Digest) KeyDigest {
	return KeyDigest{Hash: KeyHash(key), Sum: binary.BigEndian.Uint64(sum[8:])}
}

// check is a hash of both: the sum of several tells whether they are the same.
func (k KeyDigest) check() uint64 {
	var b [16]byte
	binary.BigEndian.PutUint64(b[:], k.Hash)
	binary.BigEndian.PutUint64(b[8:], k.Sum)
	return KeyHash(b[:])
}

// Hashes are those of keys.
func Hashes(keys []KeyDigest) (hashes []uint64) {
	for _, k := range keys {
		hashes = append(hashes, k.Hash)
	}
	return hashes
}

// Missing lists those of a that b does not have like that.
func Missing(a, b []KeyDigest) (rest []KeyDigest) {
	if len(a) == 0 {
		return nil
	}
	in := make(map[KeyDigest]struct{}, len(b))
	for _, k := range b {
		in[k] = struct{}{}
	}
	for _, k := range a {
		if _, ok := in[k]; !ok {
			rest = append(rest, k)
		}
	}
	return rest
}

// Total stands for several keys: how many they are, and their sums.
type Total struct{ Count, Hash, Sum, Check uint64 }

// totalOf adds keys up.
func totalOf(keys []KeyDigest) (t Total) {
	for _, k := range keys {
		t.Count, t.Hash, t.Sum, t.Check = t.Count+1, t.Hash+k.Hash, t.Sum+k.Sum, t.Check+k.check()
	}
	return t
}

// lone finds the one key in which a peer's keys, of which only the total is known, differ from
// some here: then what is left of the total without these is that key. known is false if they
// differ in more than one.
func (t Total) lone(here []KeyDigest) (wanted, offered []KeyDigest, known bool) {
	own := totalOf(here)
	left := Total{t.Count - own.Count, t.Hash - own.Hash, t.Sum - own.Sum, t.Check - own.Check}
	switch {
	case left == Total{}:
		return nil, nil, true
	case left.Count == 1: // only the peer has it
		k := KeyDigest{left.Hash, left.Sum}
		return []KeyDigest{k}, nil, k.check() == left.Check
	case left.Count+1 == 0: // only this node has it
		k := KeyDigest{-left.Hash, -left.Sum}
		return nil, []KeyDigest{k}, k.check() == -left.Check
	case left.Count == 0 && left.Hash == 0: // both have it, but not alike
		for _, k := range here {
			if other := (KeyDigest{k.Hash, k.Sum + left.Sum}); other.check()-k.check() == left.Check {
				return []KeyDigest{other}, []KeyDigest{k}, true
			}
		}
	}
	return nil, nil, false
}

// Cut says how keys are cut into runs that are compared as one: each has about 1<<Cut keys.
type Cut uint8

// CutFor is the cut of a question about so many keys: up to 32 runs if the answer has totals,
// and what costs least to find one difference if it lists keys.
func CutFor(keys int, list bool) Cut {
	if list {
		return Cut(bits.Len(uint(keys)/2) / 2)
	}
	return Cut(bits.Len(uint(keys) / 32))
}

// ends reports whether a run ends with a key: that depends on the key alone, so that two
// nodes cut alike where they hold the same.
func (c Cut) ends(k KeyDigest) bool { return k.Hash&(1<<c-1) == 0 }

// Runs cuts keys. It returns the sum of each run, and where it ends.
func (c Cut) Runs(keys []KeyDigest) (sums []uint64, ends []int) {
	sum := uint64(0)
	for i, k := range keys {
		if sum += k.check(); c.ends(k) || i == len(keys)-1 {
			sums, ends, sum = append(sums, sum), append(ends, i+1), 0
		}
	}
	return sums, ends
}

// CompareRequest compares keys of a part. Sums has one for each run of keys of the asking node.
type CompareRequest struct {
	Subject
	Part
	Cut  Cut
	List bool // keys that differ are to be listed
	Sums []uint64
}

// Encode returns the message.
func (m *CompareRequest) Encode() []byte {
	b := append(m.Part.append(m.Subject.append([]byte{messageVersion})), byte(m.Cut))
	return appendUint64s(appendFlag(b, m.List), m.Sums)
}

// DecodeCompareRequest reads the message; the error is ErrMessage.
func DecodeCompareRequest(b []byte) (m CompareRequest, err error) {
	r := newReader(b)
	m.Subject = r.subject()
	m.Part, m.Cut, m.List, m.Sums = r.part(m.Subject.ID), Cut(r.Uint8()), r.flag(), r.uint64s()
	r.Require(m.Cut <= 32)
	return m, r.end()
}

// Stretch is where the two sides differ: the peer has other keys than those of some runs of the
// question, which follow each other, from one up to another (exclusive).
type Stretch struct {
	From, To int
	Total    Total       // of the peer's keys; zero: they are listed
	Keys     []KeyDigest // the list
}

// Differing compares the keys of a stretch with those here: what differs as the peer has it, and
// as it is here. known is false if the total does not tell.
func (s *Stretch) Differing(here []KeyDigest) (wanted, offered []KeyDigest, known bool) {
	if s.Total.Count > 0 {
		return s.Total.lone(here)
	}
	return Missing(s.Keys, here), Missing(here, s.Keys), true
}

// CompareAnswer is how the keys up to and with Through compare, or all that were asked for
// if that is nil. The peer has all runs alike that are in no stretch.
type CompareAnswer struct {
	Through   []byte
	Stretches []Stretch // in order
}

// Encode returns the message.
func (m *CompareAnswer) Encode() []byte {
	b := binary.AppendUvarint(wire.AppendBytes([]byte{messageVersion}, m.Through), uint64(len(m.Stretches)))
	before := 0
	for i := range m.Stretches {
		s := &m.Stretches[i]
		b = binary.AppendUvarint(binary.AppendUvarint(b, uint64(s.From-before)), uint64(s.To-s.From))
		before = s.To
		if b = binary.AppendUvarint(b, s.Total.Count); s.Total.Count > 0 {
			for _, v := range [...]uint64{s.Total.Hash, s.Total.Sum, s.Total.Check} {
				b = binary.BigEndian.AppendUint64(b, v)
			}
			continue
		}
		b = binary.AppendUvarint(b, uint64(len(s.Keys)))
		for _, k := range s.Keys {
			b = binary.BigEndian.AppendUint64(binary.BigEndian.AppendUint64(b, k.Hash), k.Sum)
		}
	}
	return b
}

// DecodeCompareAnswer reads the message; the error is ErrMessage.
func DecodeCompareAnswer(b []byte) (m CompareAnswer, err error) {
	r := newReader(b)
	m.Through = r.bytes()
	before := 0
	for range r.Count(4) {
		s := Stretch{From: before + int(r.UpTo(bodyMax))}
		s.To = s.From + int(r.UpTo(bodyMax))
		before = s.To
		if s.Total.Count = r.Uvarint(); s.Total.Count > 0 {
			s.Total.Hash, s.Total.Sum, s.Total.Check = r.Uint64(), r.Uint64(), r.Uint64()
		} else {
			for range r.Count(16) {
				s.Keys = append(s.Keys, KeyDigest{r.Uint64(), r.Uint64()})
			}
		}
		m.Stretches = append(m.Stretches, s)
	}
	return m, r.end()
}

// Matcher answers a question, given the keys here in order.
type Matcher struct {
	asked     *CompareRequest
	places    map[uint64]int // of the question's runs, by sum
	stretches []Stretch
	next      int         // the run after the last one that both have
	keys      []KeyDigest // since that one
	run       int         // how many of them are of the run at hand
	sum       uint64      // of that
	all, odd  int         // keys, and those in stretches
}

// NewMatcher begins an answer.
func NewMatcher(asked *CompareRequest) *Matcher {
	m := &Matcher{asked: asked, places: make(map[uint64]int, len(asked.Sums))}
	for i, sum := range asked.Sums {
		m.places[sum] = i
	}
	return m
}

// Add takes the next key, and returns how many are in no run that both have.
func (m *Matcher) Add(k KeyDigest) (odd int) {
	m.keys, m.run, m.sum, m.all = append(m.keys, k), m.run+1, m.sum+k.check(), m.all+1
	if m.asked.Cut.ends(k) {
		m.endRun()
	}
	return m.odd + len(m.keys)
}

func (m *Matcher) endRun() {
	if place, ok := m.places[m.sum]; ok && place >= m.next && m.run > 0 {
		m.keys = m.keys[:len(m.keys)-m.run]
		m.endStretch(place)
		m.next = place + 1
	}
	m.run, m.sum = 0, 0
}

// endStretch ends one before a run that both have.
func (m *Matcher) endStretch(to int) {
	if len(m.keys) > 0 || m.next < to {
		m.stretches = append(m.stretches, Stretch{From: m.next, To: to, Keys: m.keys})
		m.odd, m.keys = m.odd+len(m.keys), nil
	}
}

// Stretches ends the keys. They are listed if it was asked for, or if most of them differ:
// a total would not say which.
func (m *Matcher) Stretches() []Stretch {
	m.endRun()
	m.endStretch(len(m.asked.Sums))
	for i := range m.stretches {
		if s := &m.stretches[i]; len(s.Keys) > 1 && !m.asked.List && 2*m.odd <= m.all {
			s.Total, s.Keys = totalOf(s.Keys), nil
		}
	}
	return m.stretches
}
