package record

import (
	"bytes"
	"encoding/binary"
	"errors"
	"slices"
)

// ErrPoison means that a merge met an operand that this version cannot decode;
// the bytes keep what every operand said.
var ErrPoison = errors.New("record: poisoned by an operand of an unknown encoding")

// poisonVersion is the first byte of poison; their number and the operands follow,
// sorted, unique, each with its length.
const poisonVersion = 0xff

// IsPoison reports whether a merged value keeps operands that could not be merged.
func IsPoison(b []byte) bool { return len(b) > 0 && b[0] == poisonVersion }

// appendPoison appends the poison that keeps some operands, which it reorders.
func appendPoison(dst []byte, operands [][]byte) []byte {
	operands = sortedSet(operands)
	dst = binary.AppendUvarint(append(dst, poisonVersion), uint64(len(operands)))
	for _, operand := range operands {
		dst = appendBytes(dst, operand)
	}
	return dst
}

func sortedSet(operands [][]byte) [][]byte {
	slices.SortFunc(operands, bytes.Compare)
	return slices.CompactFunc(operands, bytes.Equal)
}

// unpackPoison returns the operands of well-formed poison; anything else is one operand.
func unpackPoison(operand []byte) [][]byte {
	whole := [][]byte{operand}
	if !IsPoison(operand) {
		return whole
	}
	n, b, err := takeUvarint(operand[1:])
	if err != nil || n > uint64(len(b)) {
		return whole
	}
	inner := make([][]byte, n)
	for i := range inner {
		if inner[i], b, err = takeBytes(b); err != nil {
			return whole
		}
	}
	if len(b) > 0 {
		return whole
	}
	return inner
}
