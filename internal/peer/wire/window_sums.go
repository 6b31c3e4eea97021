package wire

import (
	"encoding/binary"

	"github.com/dunlindb/dunlin/internal/model/record"
)

// WindowSum is what a replica holds in one window of one range. The zero value says that it has no rows there.
type WindowSum struct {
	Sum     record.Digest // as record.LeafContent's
	Unknown bool          // the replica cannot tell without a scan
}

// AppendWindowSum appends window u32 | unknown u8 | sum to the entries of a ScanPart.
func AppendWindowSum(dst []byte, window uint32, s WindowSum) []byte {
	dst = append(binary.BigEndian.AppendUint32(dst, window), flag(s.Unknown, 1))
	return append(dst, s.Sum[:]...)
}

// DecodeWindowSums reads the entries of a part that responds to ScanRequest.SumWindows.
func DecodeWindowSums(entries []byte) (map[uint32]WindowSum, error) {
	sums := map[uint32]WindowSum{}
	d := Decoder{B: entries}
	for len(d.B) > 0 && !d.Bad {
		window := d.Uint32()
		s := WindowSum{Unknown: d.Flags(1) != 0}
		copy(s.Sum[:], d.Take(len(s.Sum)))
		sums[window] = s
	}
	return sums, d.end()
}

// appendWindows appends nothing for an empty list, whose flag is not set.
func appendWindows(dst []byte, windows []uint32) []byte {
	if len(windows) == 0 {
		return dst
	}
	dst = appendNumber(dst, len(windows))
	for _, window := range windows {
		dst = binary.BigEndian.AppendUint32(dst, window)
	}
	return dst
}

// windows reads an ascending list that is not empty.
func (d *Decoder) windows() []uint32 {
	windows := make([]uint32, d.Count(4))
	d.Require(len(windows) > 0)
	for i := range windows {
		windows[i] = d.Uint32()
		d.Require(i == 0 || windows[i-1] < windows[i])
	}
	return windows
}
