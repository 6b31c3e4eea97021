package extsort

import (
	"bytes"
	"encoding/binary"
	"hash/crc32"
	"slices"
)

const (
	// blockBytes is the unit of reading. A larger record has a block of its own.
	blockBytes = 16 << 10
	writeBytes = 256 << 10
	chunkBytes = 64 << 10
	// smallMergeBytes is the memory of a merge for which no run grows.
	smallMergeBytes = 1 << 20
	// recordOverhead is the memory of a Record and of its stored lengths.
	recordOverhead = 56
)

var castagnoli = crc32.MakeTable(crc32.Castagnoli)

// Record is a key with its value.
type Record struct{ Key, Value []byte }

// Sorter orders records by their keys. Records with equal keys come in any order.
// Between a Flush and the next Add or Close, several goroutines may read it. No other use may be concurrent.
// After an error, only Bytes, KeyAt and Close may be called.
type Sorter struct {
	space     *Space
	wipes     uint64 // of the space, when the sorter was made
	revocable bool
	memory    int
	compare   func(a, b []byte) int

	records  []Record // not in the file yet
	unsorted bool
	chunk    []byte // has the bytes of the newest records
	held     int    // memory of the records

	file  *file // nil until the first run
	runs  [][]block
	bytes int64
	merge int // see MergeBytes
}

// block is the index entry of some consecutive records in the file.
type block struct {
	Piece
	first   []byte // key
	records int
}

// NewSorter returns a sorter that holds up to memoryBytes of records in memory, or more if its file
// gets very large: see RunBytes.
func (s *Space) NewSorter(memoryBytes int, compare func(a, b []byte) int) *Sorter {
	return &Sorter{space: s, wipes: s.wipes.Load(), memory: memoryBytes, compare: compare}
}

// NewRevocableSorter is NewSorter for records that only save work. The space closes its file as soon as a
// file that is not revocable needs the room. The sorter's error is then ErrWiped.
func (s *Space) NewRevocableSorter(memoryBytes int, compare func(a, b []byte) int) *Sorter {
	sorter := s.NewSorter(memoryBytes, compare)
	sorter.revocable = true
	return sorter
}

// Bytes returns the size of all keys and values.
func (s *Sorter) Bytes() int64 { return s.bytes }

// MemoryBytes returns the memory of the records that are not in the file.
func (s *Sorter) MemoryBytes() int { return s.held }

// MergeBytes returns the most memory that one After takes for the blocks that wait for their turn.
func (s *Sorter) MergeBytes() int { return s.merge }

// RunBytes returns how much memory the records may take before they go to the file.
//
// Each run adds a block to a merge, so with runs of one size a merge's memory would be a fixed share of the
// file. Runs therefore grow with that memory, and both then grow only with the square root of the file.
func (s *Sorter) RunBytes() int { return max(s.memory, (s.merge-smallMergeBytes)/2) }

// Add copies a record.
func (s *Sorter) Add(key, value []byte) error {
	size := len(key) + len(value)
	var room []byte
	switch {
	case size > chunkBytes/8:
		room = make([]byte, size)
	case size > len(s.chunk):
		s.chunk = make([]byte, chunkBytes)
		fallthrough
	default:
		room, s.chunk = s.chunk[:size:size], s.chunk[size:]
	}
	n := copy(room, key)
	copy(room[n:], value)
	s.records = append(s.records, Record{Key: room[:n:n], Value: room[n:]})
	s.unsorted = true
	s.held += size + recordOverhead
	s.bytes += int64(size)
	if s.held >= s.RunBytes() {
		return s.Flush()
	}
	return s.checkWipes()
}

func (s *Sorter) checkWipes() error {
	if s.space.wipes.Load() != s.wipes {
		return ErrWiped
	}
	return nil
}

func (s *Sorter) sort() {
	if s.unsorted {
		slices.SortFunc(s.records, func(a, b Record) int { return s.compare(a.Key, b.Key) })
		s.unsorted = false
	}
}

// Flush moves the records in memory to the file. The sorter then holds only one key for each block.
func (s *Sorter) Flush() (err error) {
	if err := s.checkWipes(); err != nil || len(s.records) == 0 {
		return err
	}
	if s.file == nil {
		if s.file, err = s.space.open(s.wipes, s.revocable); err != nil {
			return err
		}
	}
	s.sort()
	var run []block
	var out []byte
	largest := 0
	for rest := s.records; len(rest) > 0; {
		from := len(run)
		for out = out[:0]; len(rest) > 0 && len(out) < writeBytes; {
			b := block{Piece: Piece{offset: int64(len(out))}, first: bytes.Clone(rest[0].Key)}
			left := len(rest)
			out, rest = appendBlock(out, rest)
			b.Size, b.records = len(out)-int(b.offset), left-len(rest)
			if b.records > 1 { // a single record is read only when its turn has come
				largest = max(largest, b.Size+b.records*recordOverhead)
			}
			b.checksum = crc32.Checksum(out[b.offset:], castagnoli)
			run = append(run, b)
		}
		offset, err := s.file.append(out)
		if err != nil {
			return err
		}
		for i := from; i < len(run); i++ {
			run[i].offset += offset
		}
	}
	s.runs, s.merge = append(s.runs, run), s.merge+largest
	s.records, s.chunk = nil, nil
	s.held = 0
	return nil
}

// appendBlock appends the first record, and as many more as fit into a block. Each has the lengths of
// its key and its value, and then their bytes.
func appendBlock(dst []byte, records []Record) (_ []byte, rest []Record) {
	start := len(dst)
	for i, r := range records {
		size := 2*binary.MaxVarintLen32 + len(r.Key) + len(r.Value)
		if i > 0 && len(dst)-start+size > blockBytes {
			return dst, records[i:]
		}
		dst = binary.AppendUvarint(dst, uint64(len(r.Key)))
		dst = binary.AppendUvarint(dst, uint64(len(r.Value)))
		dst = append(append(dst, r.Key...), r.Value...)
	}
	return dst, nil
}

// KeyAt returns a key before which about so many bytes of the file lie; nil if the file has too few.
func (s *Sorter) KeyAt(size int64) []byte {
	blocks := slices.Concat(s.runs...)
	slices.SortFunc(blocks, func(a, b block) int { return s.compare(a.first, b.first) })
	for _, b := range blocks {
		if size <= 0 {
			return b.first
		}
		size -= int64(b.Size)
	}
	return nil
}

// Close frees the file. Records that were read stay valid.
func (s *Sorter) Close() {
	if s.file != nil {
		s.file.close()
	}
	s.records, s.runs = nil, nil
	s.chunk, s.held = nil, 0
}
