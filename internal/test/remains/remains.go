// Package remains searches a node's files for what should be gone, as a person who holds the disk would.
//
// It checks erasures, so it must not share their assumptions. It imports no code of Dunlin or Pebble,
// and reads no manifest, index or list of windows. It takes every byte of every file, and decompresses
// whatever looks compressed. So it also reads files that are unfinished, unused or partly excised, and
// the old tails of recycled logs.
//
// A marker must be a value, of more than eight bytes: tables store keys without their common prefixes,
// and packs store short values as numbers.
package remains

import (
	"bytes"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
)

// Form is how a file stores some bytes.
type Form string

// The forms.
const (
	Plain      Form = "plain"
	LogRecord  Form = "log record"       // it may continue in the next block of the log
	TableBlock Form = "compressed block" // of a table file
	S2Pack     Form = "S2 pack"          // the text of a pack, in a table file or a log
	ZstdPack   Form = "zstd pack"
)

// Text is bytes that a file holds in one form.
type Text struct {
	Form  Form
	Bytes []byte
}

// Decode returns a file's content, and all that can be decoded from it. It fails for an intact block
// that it cannot decompress, since a search would otherwise overlook that block.
func Decode(path string, content []byte) ([]Text, error) {
	texts := []Text{{Plain, content}}
	packed := content // where packs may be
	if name := filepath.Base(path); strings.HasSuffix(name, ".log") || strings.HasPrefix(name, "MANIFEST") {
		packed = joinLogBlocks(content)
		texts = append(texts, Text{LogRecord, packed})
	} else {
		blocks, err := decompressBlocks(content)
		if err != nil {
			return nil, fmt.Errorf("remains: %s: %w", path, err)
		}
		texts = append(texts, Text{TableBlock, blocks})
		packed = append(bytes.Clone(content), blocks...)
	}
	return append(texts, carvePacks(packed)...), nil
}

// Find is a marker in a file.
type Find struct {
	Path   string
	Form   Form // the first of Decode's in which the file has the marker
	Marker string
}

// Search returns a Find for each marker that a file holds.
func Search(path string, content []byte, markers ...string) (finds []Find, err error) {
	texts, err := Decode(path, content)
	for _, marker := range markers {
		for _, text := range texts {
			if bytes.Contains(text.Bytes, []byte(marker)) {
				finds = append(finds, Find{path, text.Form, marker})
				break
			}
		}
	}
	return finds, err
}

// SearchDir is Search for all files below a directory, in which a node may be running.
func SearchDir(dir string, markers ...string) (finds []Find, err error) {
	err = filepath.WalkDir(dir, func(path string, entry fs.DirEntry, err error) error {
		if err != nil || !entry.Type().IsRegular() {
			return err
		}
		content, err := os.ReadFile(path)
		if errors.Is(err, fs.ErrNotExist) {
			return nil // the node has removed it since the listing
		}
		if err != nil {
			return err
		}
		more, err := Search(path, content, markers...)
		finds = append(finds, more...)
		return err
	})
	return finds, err
}
