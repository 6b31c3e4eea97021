package ingest

import (
	"encoding/binary"

	"github.com/dunlindb/dunlin/event"
	"github.com/dunlindb/dunlin/internal/frontend/httpapi/problem"
	"github.com/dunlindb/dunlin/internal/process/extsort"
)

// spoolMemory is how much a spool gathers before it writes to its file.
const spoolMemory = 32 << 10

// spool keeps records that cannot be written yet: a few in memory, and more in a temporary file.
// The zero value is empty. reset must follow add.
type spool struct {
	buf    []byte
	file   *extsort.Pile // nil until it is needed
	pieces []extsort.Piece
	bytes  int // of all records' data
}

// spooled is a record in a spool.
type spooled struct {
	number    int // of its line
	id        event.ID
	typ, data []byte
}

func (s *spool) isEmpty() bool { return s.bytes == 0 }

// add copies a record, whose data must not be empty.
func (s *spool) add(space *extsort.Space, r spooled) error {
	s.bytes += len(r.data)
	s.buf = binary.AppendUvarint(s.buf, uint64(r.number))
	for _, field := range [...][]byte{r.id[:], r.typ, r.data} {
		s.buf = binary.AppendUvarint(s.buf, uint64(len(field)))
		s.buf = append(s.buf, field...)
	}
	if len(s.buf) < spoolMemory {
		return nil
	}
	if s.file == nil {
		s.file = space.NewPile(space.Wipes())
	}
	piece, err := s.file.Add(s.buf)
	if err != nil {
		return spoolError(err)
	}
	s.pieces = append(s.pieces, piece)
	s.buf = nil
	return nil
}

// drain passes on all records in their order, up to the first error, and empties the spool.
func (s *spool) drain(take func(spooled) error) error {
	defer s.reset()
	for _, piece := range s.pieces {
		encoded, err := s.file.Read(piece)
		if err != nil {
			return spoolError(err)
		}
		if err := decodeSpooled(encoded, take); err != nil {
			return err
		}
	}
	return decodeSpooled(s.buf, take)
}

// decodeSpooled trusts its input: add has made it, and a file's pieces have checksums.
func decodeSpooled(encoded []byte, take func(spooled) error) error {
	number := func() int {
		n, size := binary.Uvarint(encoded)
		encoded = encoded[size:]
		return int(n)
	}
	field := func() []byte {
		size := number()
		value := encoded[:size:size]
		encoded = encoded[size:]
		return value
	}
	for len(encoded) > 0 {
		r := spooled{number: number(), id: event.ID(field()), typ: field(), data: field()}
		if err := take(r); err != nil {
			return err
		}
	}
	return nil
}

func (s *spool) reset() {
	if s.file != nil {
		s.file.Close()
	}
	*s = spool{}
}

func spoolError(err error) error {
	return &problem.NoRoomError{Detail: "this node cannot hold the request's invalid records until its end: " + err.Error() + "; send the request again"}
}
