package archive

import (
	"bufio"
	"encoding/binary"
	"fmt"
	"io"
	"iter"
	"os"
	"slices"

	"github.com/dunlindb/dunlin/event"
)

// spill is a temporary file with sorted runs of matches. The zero value has none.
type spill struct {
	file *os.File
	size int64
	runs []*run
}

// run yields sorted matches.
type run struct {
	left int
	read func() (match, error)
	head match
}

// A match is stored as its id, its rank, three lengths and its expiry, followed by its stream, type and data.
const (
	idBytes     = len(event.ID{})
	expiryAt    = idBytes + 4*4
	headerBytes = expiryAt + 8
)

func spillError(err error) error {
	return fmt.Errorf("cannot sort the matches in a temporary file: %w: search a shorter time, or set TMPDIR to a directory with more space", err)
}

func (s *spill) addRun(matches []match) error {
	if s.file == nil {
		file, err := os.CreateTemp("", "dunlin-matches-")
		if err != nil {
			return spillError(err)
		}
		s.file = file
		_ = os.Remove(file.Name()) // so that a killed process leaves no events; if that fails, close removes the file
	}
	start := s.size
	out := bufio.NewWriterSize(s.file, 256<<10)
	for i := range matches {
		n, _ := out.Write(appendMatch(out.AvailableBuffer(), &matches[i])) // Flush returns the error
		s.size += int64(n)
	}
	if err := out.Flush(); err != nil {
		return spillError(err)
	}
	in := bufio.NewReader(io.NewSectionReader(s.file, start, s.size-start))
	s.runs = append(s.runs, &run{left: len(matches), read: func() (match, error) { return readMatch(in) }})
	return nil
}

func appendMatch(dst []byte, m *match) []byte {
	dst = append(dst, m.ID[:]...)
	for _, n := range [...]int{m.rank, len(m.Stream), len(m.Type), len(m.Data)} {
		dst = binary.BigEndian.AppendUint32(dst, uint32(n))
	}
	dst = binary.BigEndian.AppendUint64(dst, uint64(m.Expiry))
	return append(append(append(dst, m.Stream...), m.Type...), m.Data...)
}

func readMatch(in io.Reader) (m match, err error) {
	var header [headerBytes]byte
	if _, err := io.ReadFull(in, header[:]); err != nil {
		return m, spillError(err)
	}
	number := func(i int) int { return int(binary.BigEndian.Uint32(header[idBytes+4*i:])) }
	m.ID, m.rank = event.ID(header[:idBytes]), number(0)
	m.Expiry = int64(binary.BigEndian.Uint64(header[expiryAt:]))
	for i, field := range [...]*[]byte{&m.Stream, &m.Type, &m.Data} {
		*field = make([]byte, number(i+1))
		if _, err := io.ReadFull(in, *field); err != nil {
			return m, spillError(err)
		}
	}
	return m, nil
}

// merge yields the matches of all runs, and some further sorted ones, in order. It can be used once.
func (s *spill) merge(inMemory []match, compare func(x, y match) int) iter.Seq2[match, error] {
	last := &run{left: len(inMemory)}
	last.read = func() (match, error) { return inMemory[len(inMemory)-last.left], nil }
	var queue []*run // by their heads, the next one last
	advance := func(r *run) (err error) {
		if r.left == 0 {
			return nil
		}
		r.head, err = r.read()
		r.left--
		at, _ := slices.BinarySearchFunc(queue, r, func(x, y *run) int { return compare(y.head, x.head) })
		queue = slices.Insert(queue, at, r)
		return err
	}
	return func(yield func(match, error) bool) {
		for _, r := range append(s.runs, last) {
			if err := advance(r); err != nil {
				yield(match{}, err)
				return
			}
		}
		for len(queue) > 0 {
			r := queue[len(queue)-1]
			queue = queue[:len(queue)-1]
			next := r.head
			err := advance(r)
			if !yield(next, err) || err != nil {
				return
			}
		}
	}
}

func (s *spill) close() {
	if s.file != nil {
		_ = s.file.Close() // nothing in it is needed any more
		_ = os.Remove(s.file.Name())
	}
}
