package message

import (
	"github.com/dunlindb/dunlin/internal/model/record"
	"github.com/dunlindb/dunlin/internal/peer/wire"
)

// FragmentMax is the largest fragment that a RowsAnswer has. A larger one is its first row, is
// empty there, and has to be asked for piece by piece.
const FragmentMax = 7 << 20

// PieceRequest asks for a record.Piece of one key. In the RowsAnswer, Rows is that fragment (none if
// the key is gone), and Through is where the next piece begins.
type PieceRequest struct {
	Subject
	Key, From []byte
}

// Part is a narrow one that ends with the key.
func (m *PieceRequest) Part() Part {
	leaf, _ := record.LeafOf(m.Key)
	return Part{Leaf: leaf, After: m.Key[:len(m.Key)-1], Through: m.Key}
}

// Encode returns the message.
func (m *PieceRequest) Encode() []byte {
	return wire.AppendBytes(wire.AppendBytes(m.Subject.append([]byte{messageVersion}), m.Key), m.From)
}

// DecodePieceRequest reads the message; the error is ErrMessage.
func DecodePieceRequest(b []byte) (m PieceRequest, err error) {
	r := newReader(b)
	m = PieceRequest{r.subject(), r.bytes(), r.bytes()}
	k, err := record.ParseKey(m.Key)
	r.Require(err == nil && k.Token.Range() == m.ID)
	return m, r.end()
}
