package copyguard

import (
	"crypto/ed25519"
	"encoding/base64"
	"encoding/binary"
	"errors"
	"slices"

	"github.com/google/uuid"

	"github.com/dunlindb/dunlin/ring"
)

// Step is a point in the life of a node. Numbers rise by one, across starts. A directory and its
// copy can reach the same number, but never in the same start.
type Step struct {
	Start  uuid.UUID `json:"start"`
	Number uint64    `json:"number"`
}

// Mark is a step with the node's signature. Whoever shows it to the node proves that the step was
// taken: a damaged or lying peer cannot make one up.
type Mark struct {
	Step
	Signature []byte `json:"signature"`
}

func (s Step) signedText() []byte {
	text := append([]byte("dunlin admission step\x00"), s.Start[:]...)
	return binary.BigEndian.AppendUint64(text, s.Number)
}

func (m Mark) signedBy(key ring.Key) bool {
	return ed25519.Verify(key[:], m.signedText(), m.Signature)
}

// history holds the last step of each recent start, oldest first. Each start took the steps
// after those of the start before it.
type history []Step

// historyMax limits the starts that are kept, so that a history fits in a hello. A peer that has
// missed more starts than this cannot judge the history; the other peers and the fence still can.
const historyMax = 24

// head is the latest step; zero if there is none.
func (h history) head() Step {
	if len(h) == 0 {
		return Step{}
	}
	return h[len(h)-1]
}

// advanced returns the history after one more step by a start.
func (h history) advanced(start uuid.UUID) history {
	next := Step{Start: start, Number: h.head().Number + 1}
	if h.head().Start == start {
		h = h[:len(h)-1]
	}
	h = h[max(0, len(h)+1-historyMax):]
	return append(slices.Clone(h), next)
}

// relation says how a history relates to a step that a peer has seen.
type relation int

const (
	// contains: the step is part of the history, or too old to tell.
	contains relation = iota
	// forked: the step was taken by a start that the history does not know. This is symmetric:
	// the original sees it too, if a peer has admitted its copy.
	forked
	// behind: a start of the history went on for longer than the history knows. Only a copy that
	// was made during that start can be in this state.
	behind
)

func (h history) relationTo(seen Step) relation {
	i := slices.IndexFunc(h, func(s Step) bool { return s.Start == seen.Start })
	switch {
	case seen.Number == 0:
		return contains
	case i >= 0 && seen.Number > h[i].Number:
		return behind
	case i >= 0:
		return contains
	case len(h) == historyMax && seen.Number < h[0].Number:
		return contains
	}
	return forked
}

// lineage is what a node shows of its past: its history, and the signature of the head.
type lineage struct {
	history   history
	signature [ed25519.SignatureSize]byte
}

func sign(h history, key ed25519.PrivateKey) lineage {
	l := lineage{history: h}
	copy(l.signature[:], ed25519.Sign(key, h.head().signedText()))
	return l
}

func (l lineage) mark() Mark { return Mark{Step: l.history.head(), Signature: l.signature[:]} }

const stepBytes = len(uuid.UUID{}) + 8

// encode writes signature | (start | number)*, in base64. The result is never empty.
func (l lineage) encode() string {
	b := l.signature[:]
	for _, s := range l.history {
		b = append(b, s.Start[:]...)
		b = binary.BigEndian.AppendUint64(b, s.Number)
	}
	return base64.RawStdEncoding.EncodeToString(b)
}

var errLineage = errors.New("the node's start history cannot be read")

func decodeLineage(text string) (lineage, error) {
	var l lineage
	b, err := base64.RawStdEncoding.DecodeString(text)
	if err != nil || len(b) < len(l.signature) {
		return l, errLineage
	}
	b = b[copy(l.signature[:], b):]
	if len(b)%stepBytes != 0 || len(b) > historyMax*stepBytes {
		return l, errLineage
	}
	for raw := range slices.Chunk(b, stepBytes) {
		l.history = append(l.history, Step{Start: uuid.UUID(raw[:16]), Number: binary.BigEndian.Uint64(raw[16:])})
	}
	return l, nil
}
