package extsort

import "hash/crc32"

// Pile is a temporary file for bytes that need no sorting. Read may be concurrent with any method.
type Pile struct {
	space *Space
	wipes uint64
	file  *file // nil until the first piece
	bytes int64
}

// Piece is where the bytes of one Add are.
type Piece struct {
	Size     int
	offset   int64
	checksum uint32
}

// NewPile returns a pile for bytes that were read after so many wipes. Close must follow.
// Add refuses bytes from before a wipe, since they may be what had to leave the disk.
func (s *Space) NewPile(wipes uint64) *Pile { return &Pile{space: s, wipes: wipes} }

// Bytes returns the size of all pieces.
func (p *Pile) Bytes() int64 { return p.bytes }

// Add writes some bytes, and may change them.
func (p *Pile) Add(b []byte) (at Piece, err error) {
	if p.file == nil {
		if p.file, err = p.space.open(p.wipes, false); err != nil {
			return at, err
		}
	}
	at = Piece{Size: len(b), checksum: crc32.Checksum(b, castagnoli)}
	if at.offset, err = p.file.append(b); err == nil {
		p.bytes += int64(len(b))
	}
	return at, err
}

// Read returns a piece. After Close, as after a wipe, its error is ErrWiped.
func (p *Pile) Read(at Piece) ([]byte, error) { return p.file.read(at) }

// Close frees the file.
func (p *Pile) Close() {
	if p.file != nil {
		p.file.close()
	}
}
