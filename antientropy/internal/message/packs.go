package message

import (
	"bytes"
	"encoding/binary"
	"fmt"
	"maps"
	"math"
	"slices"

	"github.com/dunlindb/dunlin/internal/model/schema"
	"github.com/dunlindb/dunlin/internal/peer/wire"
	"github.com/dunlindb/dunlin/ring/token"
)

// RunsRequest asks a source to keep sealed runs out of merges for a while. Without any, it asks for
// a list of all runs, which are then kept. The response is that list.
type RunsRequest struct {
	Change schema.Version // the generation, and the number of the topology change
	Runs   []uint32
}

// Encode returns the message.
func (m *RunsRequest) Encode() []byte {
	return appendRuns(appendVersion([]byte{messageVersion}, m.Change), m.Runs)
}

// DecodeRunsRequest reads the message; the error is ErrMessage.
func DecodeRunsRequest(b []byte) (m RunsRequest, err error) {
	r := newReader(b)
	m = RunsRequest{Change: r.version(), Runs: r.runs()}
	return m, r.end()
}

// EncodeRuns returns the response to a RunsRequest.
func EncodeRuns(runs []uint32) []byte { return appendRuns([]byte{messageVersion}, runs) }

// DecodeRuns reads the message; the error is ErrMessage.
func DecodeRuns(b []byte) (runs []uint32, err error) {
	r := newReader(b)
	runs = r.runs()
	return runs, r.end()
}

func appendRuns(dst []byte, runs []uint32) []byte {
	dst = binary.AppendUvarint(dst, uint64(len(runs)))
	for _, id := range runs {
		dst = binary.BigEndian.AppendUint32(dst, id)
	}
	return dst
}

func (r *reader) runs() (runs []uint32) {
	for range r.Count(4) {
		runs = append(runs, r.Uint32())
	}
	return runs
}

// PacksRequest asks for the next packs of a sealed run.
type PacksRequest struct {
	Change schema.Version       // as in RunsRequest
	Ranges map[string]token.Set // that are wanted, by the name of a placement
	Run    uint32
	From   []byte // packs that end before this key are skipped
	// Bytes is the size of the page that is wanted; 0 leaves it to the source, and is not encoded.
	Bytes int
}

// Encode returns the message.
func (m *PacksRequest) Encode() []byte {
	b := binary.AppendUvarint(appendVersion([]byte{messageVersion}, m.Change), uint64(len(m.Ranges)))
	for _, placement := range slices.Sorted(maps.Keys(m.Ranges)) {
		b = wire.AppendBytes(b, []byte(placement))
		for _, word := range m.Ranges[placement] {
			b = binary.BigEndian.AppendUint64(b, word)
		}
	}
	b = wire.AppendBytes(binary.AppendUvarint(b, uint64(m.Run)), m.From)
	if m.Bytes > 0 {
		b = binary.AppendUvarint(b, uint64(m.Bytes))
	}
	return b
}

// DecodePacksRequest reads the message; the error is ErrMessage.
func DecodePacksRequest(b []byte) (m PacksRequest, err error) {
	r := newReader(b)
	m = PacksRequest{Change: r.version(), Ranges: map[string]token.Set{}}
	for range r.Count(1 + token.Ranges/8) {
		placement := string(r.bytes())
		var ranges token.Set
		for i := range ranges {
			ranges[i] = r.Uint64()
		}
		m.Ranges[placement] = ranges
	}
	m.Run, m.From = uint32(r.UpTo(math.MaxUint32)), r.bytes()
	if len(r.B) > 0 {
		m.Bytes = int(r.UpTo(math.MaxInt32))
		r.Bad = r.Bad || m.Bytes == 0
	}
	return m, r.end()
}

// PacksAnswer has packs in key order, as the source stores them.
type PacksAnswer struct {
	Packs      [][]byte
	Next       []byte // From of the next request; nil: there are no more
	Unfinished bool   // the run is still being written: the request is to be repeated later
}

// Encode returns the message, with a CRC-32C of the rest. A pack has no checksum of its own.
func (m *PacksAnswer) Encode() []byte {
	size := 32 + len(m.Next)
	for _, p := range m.Packs {
		size += wire.BytesSize(p)
	}
	b := appendFlag(wire.AppendBytes(make([]byte, 5, size), m.Next), m.Unfinished)
	b = binary.AppendUvarint(b, uint64(len(m.Packs)))
	for _, p := range m.Packs {
		b = wire.AppendBytes(b, p)
	}
	b[0] = messageVersion
	binary.BigEndian.PutUint32(b[1:], checksum(b[5:]))
	return b
}

// DecodePacksAnswer reads the response to a request from a key on; the error is ErrMessage.
func DecodePacksAnswer(b, from []byte) (m PacksAnswer, err error) {
	r := newReader(b)
	if sum := r.Take(4); r.Bad || binary.BigEndian.Uint32(sum) != checksum(r.B) {
		return m, fmt.Errorf("%w: %d bytes were corrupted in transit", ErrMessage, len(b))
	}
	m.Next, m.Unfinished = r.bytes(), r.flag()
	for range r.Count(1) {
		m.Packs = append(m.Packs, r.Bytes())
	}
	if m.Next != nil && bytes.Compare(m.Next, from) <= 0 {
		return m, fmt.Errorf("%w: it makes no progress", ErrMessage)
	}
	return m, r.end()
}
