package stopmark

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"hash/crc32"
	"io"
	"io/fs"
	"slices"
	"strconv"
	"strings"

	"github.com/cockroachdb/pebble/v2/vfs"
)

// Name is the mark's file in a store's directory. Pebble ignores files whose names it does not know.
const Name = "STOPPED"

var castagnoli = crc32.MakeTable(crc32.Castagnoli)

// Kind is a kind of file that a mark vouches for.
type Kind int

// The kinds of files.
const (
	other Kind = iota
	Log
	Manifest
)

// parseName returns the kind and the number of a file. Pebble numbers all files of a store in one sequence.
func parseName(name string) (Kind, uint64) {
	kind := Log
	digits, found := strings.CutSuffix(name, ".log")
	if !found {
		kind = Manifest
		digits, found = strings.CutPrefix(name, "MANIFEST-")
	}
	number, err := strconv.ParseUint(digits, 10, 64)
	if !found || err != nil {
		return other, 0
	}
	return kind, number
}

// file is what was written to a file. A recycled log is longer: its end is left from an earlier use.
type file struct {
	Name     string `json:"name"`
	Length   int64  `json:"length"`
	Checksum uint32 `json:"crc32c"`
}

// Mark vouches for some files of a store. The zero Mark vouches for none.
type Mark struct{ files []file }

// encode returns a line of JSON, and a line with its checksum.
func (m Mark) encode() []byte {
	list, _ := json.Marshal(m.files) // strings and numbers cannot fail
	return withChecksum(list)
}

func withChecksum(list []byte) []byte {
	return fmt.Appendf(nil, "%s\n%08x\n", list, crc32.Checksum(list, castagnoli))
}

// decode returns the zero Mark for a text that is torn or damaged.
func decode(text []byte) Mark {
	list, _, _ := bytes.Cut(text, []byte("\n"))
	var m Mark
	if !bytes.Equal(text, withChecksum(list)) || json.Unmarshal(list, &m.files) != nil {
		return Mark{}
	}
	return m
}

// outdatedBy reports whether a directory's listing shows that the store was opened after the mark was written.
func (m Mark) outdatedBy(names []string) bool {
	var last uint64
	for _, f := range m.files {
		_, number := parseName(f.Name)
		last = max(last, number)
	}
	return slices.ContainsFunc(names, func(name string) bool {
		_, number := parseName(name)
		return number > last
	})
}

// Read returns the mark of the store in dir, or the zero Mark if the store has no valid one. A mark that
// cannot be read is no error, because the store may be intact.
func Read(disk vfs.FS, dir string) Mark {
	f, err := disk.Open(disk.PathJoin(dir, Name))
	if err != nil {
		return Mark{}
	}
	text, readErr := io.ReadAll(f)
	names, listErr := disk.List(dir)
	m := decode(text)
	if errors.Join(readErr, listErr, f.Close()) != nil || m.outdatedBy(names) {
		return Mark{}
	}
	return m
}

// Valid reports whether the store was stopped cleanly, and has not been opened since.
func (m Mark) Valid() bool { return len(m.files) > 0 }

// Damage is a damaged file of a store.
type Damage struct {
	File string
	Text string // a sentence that names the file
}

// Damaged returns the files of a kind that differ from the mark, oldest first.
func (m Mark) Damaged(disk vfs.FS, dir string, kind Kind) (all []Damage, err error) {
	for _, f := range m.files {
		if k, _ := parseName(f.Name); k != kind {
			continue
		}
		text, err := f.damage(disk, dir)
		if err != nil {
			return nil, err
		}
		if text != "" {
			all = append(all, Damage{f.Name, text})
		}
	}
	return all, nil
}

func (f file) damage(disk vfs.FS, dir string) (string, error) {
	found, err := disk.Open(disk.PathJoin(dir, f.Name))
	if errors.Is(err, fs.ErrNotExist) {
		return f.Name + " is missing, although the node stopped cleanly", nil
	}
	if err != nil {
		return "", err
	}
	sum := crc32.New(castagnoli)
	length, err := io.Copy(sum, io.LimitReader(found, f.Length))
	switch err = errors.Join(err, found.Close()); {
	case err != nil:
		return "", err
	case length < f.Length:
		return fmt.Sprintf("%s has %d bytes, but the node had written %d when it stopped cleanly", f.Name, length, f.Length), nil
	case sum.Sum32() != f.Checksum:
		return f.Name + " differs from what the node had written when it stopped cleanly", nil
	}
	return "", nil
}

// Write stores the mark in the directory of its closed store. A failure leaves at most a torn mark.
func (m Mark) Write(disk vfs.FS, dir string) error {
	f, err := disk.Create(disk.PathJoin(dir, Name), vfs.WriteCategoryUnspecified)
	if err != nil {
		return err
	}
	_, err = f.Write(m.encode())
	if err := errors.Join(err, f.Sync(), f.Close()); err != nil {
		return err
	}
	return SyncDir(disk, dir)
}

// Remove durably removes the mark of the store in dir, if there is one.
func Remove(disk vfs.FS, dir string) error {
	path := disk.PathJoin(dir, Name)
	if _, err := disk.Stat(path); errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	if err := disk.Remove(path); err != nil {
		return err
	}
	return SyncDir(disk, dir)
}

// SyncDir makes the entries of a directory durable.
func SyncDir(disk vfs.FS, dir string) error {
	d, err := disk.OpenDir(dir)
	if err != nil {
		return err
	}
	return errors.Join(d.Sync(), d.Close())
}
