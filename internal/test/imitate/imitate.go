// Package imitate makes values that look like the chunks of Pebble's logs and manifests, as a user can.
// It shares no code with the readers that such values must not deceive.
package imitate

import (
	"bytes"
	"encoding/binary"
	"hash/crc32"
	"slices"
)

// Key is the key that Batch writes. No store uses it.
const Key = "\x00\x00\x00\x00a forged key"

// Batch is a well-formed batch that sets Key, with a sequence number above all others.
func Batch() []byte {
	b := binary.LittleEndian.AppendUint64(nil, 1<<40)
	b = binary.LittleEndian.AppendUint32(b, 1)
	const kindSet, valueLength = 1, 0
	return append(append(append(b, kindSet, byte(len(Key))), Key...), valueLength)
}

// Plain is a whole record without a log number. Manifests consist of these, and Pebble accepts them in logs too.
func Plain(payload []byte) []byte { return chunk([]byte{1}, payload) }

// Numbered is a whole record of a store's first log.
func Numbered(number uint64, payload []byte) []byte {
	return chunk(binary.LittleEndian.AppendUint32([]byte{5}, uint32(number)), payload)
}

// Synced is a whole record of a log, which claims that the log is synced up to an offset.
func Synced(number, offset uint64, payload []byte) []byte {
	header := binary.LittleEndian.AppendUint32([]byte{9}, uint32(number))
	return chunk(binary.LittleEndian.AppendUint64(header, offset), payload)
}

// Trailer closes a log.
func Trailer(number uint64) []byte {
	return binary.LittleEndian.AppendUint32([]byte{6: 5}, uint32(number+1))
}

// Damage is a chunk with a wrong checksum, and then chunks that show three syncs, from an offset on.
func Damage(number, offset uint64) []byte {
	b := Synced(number, offset, nil)
	b[0]++
	for i := range uint64(3) {
		b = append(b, Synced(number, offset+i, nil)...)
	}
	return b
}

// Value has size bytes of imitations, for the logs from a number on. A log that replays any of
// them refuses to open, or has Key afterwards.
func Value(number uint64, size int) []byte {
	var b bytes.Buffer
	for ; b.Len() < size; number++ {
		b.Write(slices.Concat(Plain(Batch()), Synced(number, 1<<40, nil), Plain(nil), Numbered(number, nil), Damage(number, 1000)))
	}
	return b.Bytes()[:size]
}

// chunk puts the checksum and the length before the rest of a header.
func chunk(header, payload []byte) []byte {
	rest := slices.Concat(header, payload)
	sum := crc32.Checksum(rest, crc32.MakeTable(crc32.Castagnoli))
	b := binary.LittleEndian.AppendUint32(nil, (sum>>15|sum<<17)+0xa282ead8)
	return append(binary.LittleEndian.AppendUint16(b, uint16(len(payload))), rest...)
}
