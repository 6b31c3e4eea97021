package message

import (
	"encoding/binary"

	"github.com/dunlindb/dunlin/internal/model/schema"
	"github.com/dunlindb/dunlin/internal/process/hlc"
	"github.com/dunlindb/dunlin/ring"
	"github.com/dunlindb/dunlin/ring/token"
)

// PurgeState is how far a node is with what the others wait for before they purge. It is a
// question, and the answer to it.
type PurgeState struct {
	Layout schema.Version  // the version that last changed who holds what
	Hints  hlc.Timestamp   // it keeps no hint that was born up to then and that counts, or is for the other node; nor will it
	Fence  hlc.Timestamp   // it refuses what was born up to then
	Equal  hlc.Timestamp   // what was born up to then and ever reached it, all other replicas have
	Unread []token.RangeID // ranges of which Equal says nothing
	Silent ring.NodeID     // a member that it does not hear from; zero: it hears from all
}

// Encode returns the message.
func (m *PurgeState) Encode() []byte {
	b := appendVersion([]byte{messageVersion}, m.Layout)
	for _, ts := range [...]hlc.Timestamp{m.Hints, m.Fence, m.Equal} {
		b = binary.BigEndian.AppendUint64(b, uint64(ts))
	}
	b = binary.AppendUvarint(b, uint64(len(m.Unread)))
	for _, id := range m.Unread {
		b = binary.AppendUvarint(b, uint64(id))
	}
	return append(b, m.Silent[:]...)
}

// DecodePurgeState reads the message; the error is ErrMessage.
func DecodePurgeState(b []byte) (m PurgeState, err error) {
	r := newReader(b)
	m.Layout = r.version()
	for _, ts := range [...]*hlc.Timestamp{&m.Hints, &m.Fence, &m.Equal} {
		*ts = hlc.Timestamp(r.Uint64())
		r.Require(*ts >= 0)
	}
	for range r.Count(1) {
		m.Unread = append(m.Unread, token.RangeID(r.UpTo(token.Ranges-1)))
	}
	copy(m.Silent[:], r.Take(len(m.Silent)))
	return m, r.end()
}
