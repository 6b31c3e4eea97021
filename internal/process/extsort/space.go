package extsort

import (
	"errors"
	"hash/crc32"
	"io"
	"math"
	"os"
	"sync"
	"sync/atomic"
)

// The errors of a Space.
var (
	ErrNoSpace = errors.New("the space for temporary files is used up")
	ErrWiped   = errors.New("the temporary files were wiped")
)

// File is an empty temporary file without a name. Its Write may change the bytes, as that of Pebble's files may.
type File interface {
	io.Writer
	io.ReaderAt
	io.Closer
}

// Space is the disk space that some sorters share. It is safe for concurrent use.
type Space struct {
	create func() (File, error)
	limit  int64
	room   func() int64

	used      atomic.Int64
	revocable atomic.Int64 // the part of used that is in revocable files

	mu     sync.Mutex // guards files, opened, and changes of wipes
	opened uint64
	files  map[*file]struct{}
	wipes  atomic.Uint64
}

// NewSpace returns a space of at most limit bytes. room reports how many more bytes the disk can spare.
// The files take at most half of that, since others write to the disk too.
func NewSpace(create func() (File, error), limit int64, room func() int64) *Space {
	return &Space{create: create, limit: limit, room: room, files: map[*file]struct{}{}}
}

// TempSpace returns a space in the system's directory for temporary files, which only that directory limits.
func TempSpace() *Space {
	return NewSpace(createTemp, math.MaxInt64, func() int64 { return math.MaxInt64 })
}

func createTemp() (File, error) {
	f, err := os.CreateTemp("", "dunlin-sort-")
	if err != nil {
		return nil, err
	}
	if os.Remove(f.Name()) != nil { // Windows removes no open file
		return namedFile{f}, nil
	}
	return f, nil
}

type namedFile struct{ *os.File }

// Close removes the file too.
func (f namedFile) Close() error { return errors.Join(f.File.Close(), os.Remove(f.Name())) }

// Used returns the size of all files.
func (s *Space) Used() int64 { return s.used.Load() }

// Free returns how many more bytes the files may take, once the revocable ones have given way.
func (s *Space) Free() int64 { return s.freeAfter(s.revocable.Load()) }

// Unused returns how many more bytes the files may take beside all present ones.
func (s *Space) Unused() int64 { return s.freeAfter(0) }

func (s *Space) freeAfter(freed int64) int64 {
	used := max(s.used.Load()-freed, 0)
	// The room is what the files have left.
	return max(min(s.limit-used, (s.room()-used)/2+freed/2), 0)
}

// makeRoom closes revocable files until some bytes are unused, and reports whether they are.
func (s *Space) makeRoom(bytes int64) bool {
	for s.Unused() < bytes {
		f := s.oldestRevocable()
		if f == nil {
			return s.Unused() >= bytes // the last one may have been closed just now
		}
		f.close()
	}
	return true
}

// oldestRevocable returns nil if there is none. The oldest file is the likeliest to be abandoned.
func (s *Space) oldestRevocable() (oldest *file) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for f := range s.files {
		if f.revocable && (oldest == nil || f.number < oldest.number) {
			oldest = f
		}
	}
	return oldest
}

// Wipe closes all files. From then on, each sorter that was made before the call returns ErrWiped.
func (s *Space) Wipe() {
	for f := range s.takeFiles() {
		f.close()
	}
}

// takeFiles counts a wipe, and returns the files that it has to close.
func (s *Space) takeFiles() map[*file]struct{} {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.wipes.Add(1)
	files := s.files
	s.files = map[*file]struct{}{}
	return files
}

// Wipes returns how often Wipe was called.
func (s *Space) Wipes() uint64 { return s.wipes.Load() }

// open makes a file for a sorter that has begun after so many wipes.
func (s *Space) open(wipes uint64, revocable bool) (*file, error) {
	created, err := s.create()
	if err != nil {
		return nil, err
	}
	f := &file{space: s, open: created, revocable: revocable}
	s.mu.Lock()
	s.opened++
	f.number = s.opened
	s.files[f] = struct{}{}
	s.mu.Unlock()
	if s.wipes.Load() != wipes {
		f.close()
		return nil, ErrWiped
	}
	return f, nil
}

// file is a File that counts toward its space.
type file struct {
	space     *Space
	revocable bool
	number    uint64 // in the order of opening

	mu   sync.Mutex // held during I/O, for which only the file's other users, a wipe and a revocation can wait
	open File       // nil: closed
	size int64
}

// append returns the offset of the bytes.
func (f *file) append(b []byte) (offset int64, err error) {
	if !f.findRoom(int64(len(b))) {
		return 0, ErrNoSpace
	}
	f.mu.Lock()
	defer f.mu.Unlock()
	if f.open == nil {
		return 0, ErrWiped
	}
	offset = f.size
	n, err := f.open.Write(b)
	f.size += int64(n)
	f.count(int64(n))
	return offset, err
}

// findRoom reports whether the file may grow. A revocable file displaces no other.
func (f *file) findRoom(bytes int64) bool {
	if f.revocable {
		return f.space.Unused() >= bytes
	}
	return f.space.makeRoom(bytes)
}

// count adds to the space's totals.
func (f *file) count(bytes int64) {
	f.space.used.Add(bytes)
	if f.revocable {
		f.space.revocable.Add(bytes)
	}
}

// read returns a piece, whose checksum it has verified.
func (f *file) read(at Piece) ([]byte, error) {
	data := make([]byte, at.Size)
	if err := f.readAt(data, at.offset); err != nil {
		return nil, err
	}
	if crc32.Checksum(data, castagnoli) != at.checksum {
		return nil, errDamaged
	}
	return data, nil
}

func (f *file) readAt(b []byte, offset int64) error {
	f.mu.Lock()
	defer f.mu.Unlock()
	if f.open == nil {
		return ErrWiped
	}
	if n, err := f.open.ReadAt(b, offset); n < len(b) {
		return err
	}
	return nil
}

func (f *file) close() {
	f.closeFile()
	f.space.mu.Lock()
	defer f.space.mu.Unlock()
	delete(f.space.files, f)
}

func (f *file) closeFile() {
	f.mu.Lock()
	defer f.mu.Unlock()
	if f.open != nil {
		_ = f.open.Close() // nothing in it is needed any more
		f.open = nil
		f.count(-f.size)
	}
}
