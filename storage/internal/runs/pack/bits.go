package pack

import (
	"encoding/binary"
	"math"
	"math/bits"

	"github.com/dunlindb/dunlin/internal/format/varint"
)

// Numbers are written in an exponential Golomb code of some order k. A number of up to k
// bits is a 1 and then k bits. One of k+q bits is q zeros, a 1, and then its bits but the
// highest, which is known. Bits fill each byte from its lowest.
//
// Unlike packing to a fixed width, an outlier costs only itself; there is one wherever a
// partition begins. Unlike a Huffman code it needs no table, which a hundred numbers would
// not pay for.

// appendCodes appends the order, the length in bytes, and the codes of values.
func appendCodes(dst []byte, values []uint64) []byte {
	order, total := bestOrder(values)
	dst = appendCount(append(dst, byte(order)), (total+7)/8)
	w := bitWriter{out: dst}
	for _, v := range values {
		zeros := uint(bits.Len64(v >> order))
		width := order + max(zeros, 1) - 1
		v &= 1<<width - 1
		if n := zeros + 1 + width; n <= 64 {
			w.put((v<<1|1)<<zeros, n)
			continue
		}
		w.put(0, zeros)
		w.put(1, 1)
		w.put(v, width)
	}
	return w.finish()
}

// bestOrder returns the order with the shortest codes, and their length in bits.
func bestOrder(values []uint64) (order uint, total int) {
	var withLength [65]int
	for _, v := range values {
		withLength[bits.Len64(v)]++
	}
	// At order k every code has k+1 bits, and a number of k+q bits needs 2q-1 more.
	total = math.MaxInt
	longer, excess := 0, 0 // how many numbers have more than k bits, and the sum of their q
	for k := 63; k >= 0; k-- {
		longer += withLength[k+1]
		excess += longer
		if n := len(values)*(k+1) + 2*excess - longer; n <= total {
			order, total = uint(k), n
		}
	}
	return order, total
}

type bitWriter struct {
	out     []byte
	pending uint64
	used    uint // bits of pending; less than 64
}

// put writes v, which has at most n bits, as n bits. n is at most 64.
func (w *bitWriter) put(v uint64, n uint) {
	w.pending |= v << w.used
	w.used += n
	if w.used >= 64 {
		w.out = binary.LittleEndian.AppendUint64(w.out, w.pending)
		w.used -= 64
		w.pending = v >> (n - w.used)
	}
}

func (w *bitWriter) finish() []byte {
	for i := uint(0); i < w.used; i += 8 {
		w.out = append(w.out, byte(w.pending>>i))
	}
	return w.out
}

// readCodes is the inverse of appendCodes. It fills values.
func readCodes(in *varint.Reader, values []uint64) {
	if readFirstCodes(in, values) > 0 {
		in.Fail()
	}
}

// readFirstCodes fills values, passes the remaining codes, and returns how many bytes those have.
func readFirstCodes(in *varint.Reader, values []uint64) (unread int) {
	order := uint(in.Count(63))
	codes := in.Bytes()
	at := uint(0) // in bits
	for i := range values {
		word := peek(codes, at)
		zeros := uint(bits.TrailingZeros64(word))
		width := order + max(zeros, 1) - 1
		if zeros+1+width <= peekBits {
			word >>= (zeros + 1) & 63
		} else {
			zeros = countZeros(codes, at)
			if zeros+order > 64 {
				in.Fail()
				return 0
			}
			width = order + max(zeros, 1) - 1
			word = peek64(codes, at+zeros+1)
		}
		top := uint64(1) << (width & 63)
		values[i] = word&(top-1) | top*uint64(min(zeros, 1))
		at += zeros + 1 + width
	}
	unread = len(codes) - int(at+7)/8
	if unread < 0 {
		in.Fail()
	}
	return unread
}

// peekBits is how many bits peek returns at least.
const peekBits = 57

// peek returns the bits from a position on. Those beyond the end are zeros.
func peek(b []byte, at uint) uint64 {
	if i := at / 8; i+8 <= uint(len(b)) {
		return binary.LittleEndian.Uint64(b[i:]) >> (at % 8)
	}
	var last [8]byte
	copy(last[:], b[min(at/8, uint(len(b))):])
	return binary.LittleEndian.Uint64(last[:]) >> (at % 8)
}

func peek64(b []byte, at uint) uint64 { return peek(b, at)&math.MaxUint32 | peek(b, at+32)<<32 }

// countZeros counts the zeros from a position on, up to 128.
func countZeros(b []byte, at uint) uint {
	zeros := bits.TrailingZeros64(peek64(b, at))
	if zeros == 64 {
		zeros += bits.TrailingZeros64(peek64(b, at+64))
	}
	return uint(zeros)
}
