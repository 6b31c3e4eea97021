package hinted

import (
	"encoding/binary"
	"errors"

	"github.com/dunlindb/dunlin/internal/peer/wire"
	"github.com/dunlindb/dunlin/internal/process/hlc"
)

// hint is one group that is kept.
type hint struct {
	Created int64 // unix microseconds
	Born    hlc.Timestamp
	Version uint64 // of the catalog that it was placed by
	Count   int    // entries
	Entries []byte
}

// errEncoding says that stored bytes are no hint or summary of a version that is
// known here.
var errEncoding = errors.New("hinted: stored bytes cannot be decoded")

const hintVersion = 1

// appendHint appends version u8 | created i64 | born i64 | catalog version, count
// uvarint | entries.
func appendHint(dst []byte, h *hint) []byte {
	dst = append(dst, hintVersion)
	dst = binary.BigEndian.AppendUint64(dst, uint64(h.Created))
	dst = binary.BigEndian.AppendUint64(dst, uint64(h.Born))
	dst = binary.AppendUvarint(dst, h.Version)
	dst = binary.AppendUvarint(dst, uint64(h.Count))
	return append(dst, h.Entries...)
}

// hintOverhead bounds what the encoding adds to the entries.
const hintOverhead = 1 + 8 + 8 + 2*binary.MaxVarintLen64

// decodeHint is the inverse; entries alias b and are not looked into.
func decodeHint(b []byte) (hint, error) {
	d := wire.Decoder{B: b}
	if d.Uint8() != hintVersion {
		return hint{}, errEncoding
	}
	h := hint{Created: int64(d.Uint64()), Born: hlc.Timestamp(d.Uint64()), Version: d.Uvarint()}
	count := d.Uvarint()
	h.Entries = d.B
	// An entry has at least its two lengths.
	if d.Bad || count == 0 || count > uint64(len(h.Entries)/2) {
		return hint{}, errEncoding
	}
	h.Count = int(count)
	return h, nil
}
