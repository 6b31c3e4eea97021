package synopsis

import (
	"encoding/binary"
	"math/bits"
)

// trigramSet collects the distinct trigrams of a pack, whose number then decides the filter's size.
type trigramSet struct {
	// seen has a 1 for each sequence of three codes, noCharacter included. A byte for each, and no
	// test for word characters, make add a loop of plain stores without branches.
	seen [1 << 16]uint8
	size int // of the data

	// These are the results of collect.
	hex        [exactHexSize]byte // a bit for each trigram
	hexCount   int
	otherCount int
	other      [noCharacter][noCharacter]uint64 // a bit for each third character
}

func (s *trigramSet) reset() {
	if s.size > 0 {
		clear(s.seen[:])
	}
	s.size = 0
}

func (s *trigramSet) add(data []byte) {
	s.size += len(data)
	seen, codes := &s.seen, &characterCodes
	// last is the code of the previous byte, and pair has the codes of the previous two.
	last, pair := uint32(noCharacter), uint32(noCharacter*radix+noCharacter)
	step := func(b byte) {
		code := uint32(codes[b])
		seen[uint16(pair*radix+code)] = 1
		last, pair = code, last*radix+code
	}
	i := 0
	for ; i+8 <= len(data); i += 8 {
		some := data[i : i+8 : i+8]
		step(some[0])
		step(some[1])
		step(some[2])
		step(some[3])
		step(some[4])
		step(some[5])
		step(some[6])
		step(some[7])
	}
	for _, b := range data[i:] {
		step(b)
	}
}

// thirds returns a bit for each word character that follows the characters a and b.
func (s *trigramSet) thirds(a, b uint8) uint64 {
	// The product gathers the lowest bits of eight bytes in its highest byte.
	const gather = 0x0102040810204080
	row := s.seen[(int(a)*radix+int(b))*radix:][:radix]
	set := binary.LittleEndian.Uint64(row) * gather >> 56
	set |= binary.LittleEndian.Uint64(row[8:]) * gather >> 56 << 8
	set |= binary.LittleEndian.Uint64(row[16:]) * gather >> 56 << 16
	set |= binary.LittleEndian.Uint64(row[24:]) * gather >> 56 << 24
	set |= binary.LittleEndian.Uint64(row[32:]) * gather >> 56 << 32
	return set & (1<<noCharacter - 1)
}

// collect finds the trigrams in s.seen.
func (s *trigramSet) collect() {
	s.hexCount, s.otherCount = 0, 0
	for a := range uint8(noCharacter) {
		for b := range uint8(noCharacter) {
			set := s.thirds(a, b)
			if a|b < hexDigits {
				binary.LittleEndian.PutUint16(s.hex[trigramOf(a, b, 0)/8:], uint16(set))
				s.hexCount += bits.OnesCount16(uint16(set))
				set &^= 1<<hexDigits - 1
			}
			s.other[a][b] = set
			s.otherCount += bits.OnesCount64(set)
		}
	}
}

// hexSize returns the bytes of the bitmap for n trigrams of hexadecimal digits. A few such trigrams
// come from numbers, and get 4 bits each. Many come from ids. The second term then keeps about 63 %
// of the bits set, so that an id of 16 digits is a false hit in 1 of 600 packs.
func hexSize(n int) int {
	size := max(min(4*n, 768), n+n*n/6000)
	return (min(size, hexTrigrams) + 7) / 8
}

// otherSize returns the bytes of the bitmap for n other trigrams. Each gets 10/3 bits, for 20 % false
// hits. Random text such as base64 has too many for that, so the size of the data sets a limit.
func otherSize(n, dataSize int) int { return min((5*n+11)/12, 64+dataSize/24) }

func (s *trigramSet) appendFilter(dst []byte, salt uint64) []byte {
	s.collect()
	f := filter{salt: salt}
	dst, f.hex = appendBitmap(dst, hexSize(s.hexCount))
	if s.hexCount > 0 {
		for i, b := range &s.hex {
			*f.hexByte(i) |= b
		}
	}
	size := otherSize(s.otherCount, s.size)
	if isSaturated(s.otherCount, size) {
		return append(dst, 1, 0xff) // one byte, which excludes nothing
	}
	dst, f.other = appendBitmap(dst, size)
	for a := range uint8(noCharacter) {
		for b := range uint8(noCharacter) {
			for set := s.other[a][b]; set != 0; set &= set - 1 {
				first, second := f.otherBits(trigramOf(a, b, uint8(bits.TrailingZeros64(set))))
				setBit(f.other, first)
				setBit(f.other, second)
			}
		}
	}
	return dst
}

// isSaturated reports whether n other trigrams would set 95 % of a bitmap of so many bytes. Nine of ten
// absent trigrams would then be false hits, and filling the bitmap is most of the cost of a synopsis.
// The bitmap of hexadecimal digits stays useful in such text.
func isSaturated(n, size int) bool { return size > 0 && 2*n >= 3*8*size }

func appendBitmap(dst []byte, size int) (_, bitmap []byte) {
	dst = binary.AppendUvarint(dst, uint64(size))
	bitmap = extend(&dst, size)
	clear(bitmap)
	return dst, bitmap
}
