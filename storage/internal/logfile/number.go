package logfile

import (
	"crypto/rand"
	"encoding/binary"
	"fmt"
	"strconv"
	"strings"

	"github.com/cockroachdb/pebble/v2/vfs"
)

// firstSecret is above all numbers that a store reaches by counting. It has thirteen digits, so that
// names sort by their numbers for thousands of starts.
const firstSecret = 1_000_000_000_000

// Number returns the number in the name of a log, and 0 for any other file.
func Number(name string) uint64 {
	digits, isLog := strings.CutSuffix(name, ".log")
	if !isLog {
		return 0
	}
	number, _ := strconv.ParseUint(digits, 10, 64)
	return number
}

// IsSecret reports whether a file was numbered after Renumber, so that no client can guess its number.
func IsSecret(number uint64) bool { return number >= firstSecret }

// Renumber has the next pebble.Open of a directory continue with a random file number. Chunks carry the
// low 32 bits of their log's number, and all of these bits are then random.
//
// Pebble numbers new files above all that it finds, and removes temporary files when it opens a store.
// So an empty temporary file is enough, and every release can open the store afterwards.
func Renumber(fs vfs.FS, dir string) error {
	names, err := fs.List(dir)
	if err != nil {
		return err
	}
	newest := uint64(firstSecret)
	for _, name := range names {
		newest = max(newest, Number(name))
	}
	var random [4]byte
	_, _ = rand.Read(random[:]) // it never fails
	name := fmt.Sprintf("temporary.%d.dbtmp", newest+uint64(binary.BigEndian.Uint32(random[:])))
	file, err := fs.Create(fs.PathJoin(dir, name), vfs.WriteCategoryUnspecified)
	if err != nil {
		return err
	}
	return file.Close()
}
