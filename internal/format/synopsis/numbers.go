package synopsis

import (
	"encoding/binary"
	"math"
	"math/bits"
	"slices"

	"github.com/dunlindb/dunlin/internal/format/varint"
)

// A column of numbers has four uvarints: the least number, the greatest minus the least, the bits of a
// step, and the bits of a count of repeats. An entry follows for each run of equal numbers: its step
// and then its repeats, which fill each byte from its lowest bit.
//
// A step leads upward from the previous number, or at first from the least, and wraps around after
// the greatest. Times ascend within a stream, and begin anew with the next stream, so all their steps
// are small. For example, 10 13 13 19 11 has the steps 0 3 6 2, and the repeats 0 1 0 0.
//
// Fixed widths cost a bit or two more than the codes of a pack, and decode several times as fast.

const (
	maxStepBits   = 32
	maxRepeatBits = 16
)

// numbersBuilder collects a column of numbers.
type numbersBuilder struct {
	numbers []uint32
}

func (b *numbersBuilder) reset()       { b.numbers = b.numbers[:0] }
func (b *numbersBuilder) add(n uint32) { b.numbers = append(b.numbers, n) }

// stepTo returns the step between two numbers of a column that spans so many.
func stepTo(n, previous uint32, span uint64) uint64 {
	if n < previous {
		return span - uint64(previous-n)
	}
	return uint64(n - previous)
}

// widths returns the bits of an entry. If runs are too short to pay for their counts, a count has
// no bits, and each row has an entry.
func (b *numbersBuilder) widths(least uint32, span uint64) (stepBits, repeatBits int) {
	previous := b.numbers[0]
	steps := uint64(previous - least)
	runs, repeats, mostRepeats := 1, uint(0), uint(0)
	for _, n := range b.numbers[1:] {
		if n == previous {
			repeats++
			mostRepeats = max(mostRepeats, repeats)
			continue
		}
		steps |= stepTo(n, previous, span)
		runs++
		previous, repeats = n, 0
	}
	stepBits, repeatBits = bits.Len64(steps), bits.Len(mostRepeats)
	if runs*(stepBits+repeatBits) >= len(b.numbers)*stepBits {
		return stepBits, 0
	}
	return stepBits, repeatBits
}

// append appends the column, which has at least one number.
func (b *numbersBuilder) append(dst []byte) []byte {
	least := slices.Min(b.numbers)
	span := uint64(slices.Max(b.numbers)-least) + 1
	stepBits, repeatBits := b.widths(least, span)
	dst = binary.AppendUvarint(dst, uint64(least))
	dst = binary.AppendUvarint(dst, span-1)
	dst = append(dst, byte(stepBits), byte(repeatBits))

	var pending uint64
	used, previous := 0, least
	for rest := b.numbers; len(rest) > 0; {
		run := 1
		for repeatBits > 0 && run < len(rest) && rest[run] == rest[0] {
			run++
		}
		pending |= (stepTo(rest[0], previous, span) | uint64(run-1)<<stepBits) << used
		for used += stepBits + repeatBits; used >= 8; used -= 8 {
			dst = append(dst, byte(pending))
			pending >>= 8
		}
		previous, rest = rest[0], rest[run:]
	}
	if used > 0 {
		dst = append(dst, byte(pending))
	}
	return dst
}

// decodeNumbers fills dst with the numbers of a column, each multiplied by a unit. It returns false
// if the column is malformed.
func decodeNumbers(dst []int64, column []byte, unit int64) bool {
	in := varint.NewReader(column)
	least := in.UpTo(math.MaxUint32)
	span := in.UpTo(math.MaxUint32-least) + 1
	stepBits, repeatBits := uint(in.UpTo(maxStepBits)), uint(in.UpTo(maxRepeatBits))
	if in.Failed() {
		return false
	}
	entries := in.Rest()
	stepMask, repeatMask := uint64(1)<<stepBits-1, uint64(1)<<repeatBits-1
	var offset uint64 // from the least number
	var bit uint
	for row := 0; row < len(dst); bit += stepBits + repeatBits {
		entry := bitsAt(entries, bit)
		offset += entry & stepMask
		offset = min(offset, offset-span) // wraps around without a branch, which lengths would mispredict
		end := row + 1 + int(entry>>(stepBits&63)&repeatMask)
		if offset >= span || end > len(dst) {
			return false
		}
		for n := int64(least+offset) * unit; row < end; row++ {
			dst[row] = n
		}
	}
	return int(bit+7)/8 == len(entries)
}

// bitsAt returns the bits from a position on: 64 from the start of a byte, and else at least 57.
// Those beyond the end are zeros.
func bitsAt(packed []byte, bit uint) (word uint64) {
	packed = packed[min(bit/8, uint(len(packed))):]
	if len(packed) >= 8 {
		return binary.LittleEndian.Uint64(packed) >> (bit % 8)
	}
	for i, b := range packed {
		word |= uint64(b) << (8 * i)
	}
	return word >> (bit % 8)
}
