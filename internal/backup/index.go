package backup

import (
	"bytes"
	"context"
	"crypto/sha256"
	"encoding/json"
	"errors"
	"fmt"
	"iter"
	"regexp"
	"sync"

	"github.com/klauspost/compress/zstd"

	"github.com/dunlindb/dunlin/internal/backup/objstore"
	"github.com/dunlindb/dunlin/internal/backup/rowchunk"
)

// An index file is one zstd frame of NDJSON, a segment on each line. Writers keep it small, so
// that it can be read whole.

var indexCodec = sync.OnceValues(func() (*zstd.Encoder, *zstd.Decoder) {
	encoder, encoderErr := zstd.NewWriter(nil, zstd.WithEncoderConcurrency(1), zstd.WithWindowSize(1<<20), zstd.WithLowerEncoderMem(true))
	decoder, decoderErr := zstd.NewReader(nil, zstd.WithDecoderConcurrency(2), zstd.WithDecoderMaxMemory(1<<30))
	if err := errors.Join(encoderErr, decoderErr); err != nil {
		panic("backup: invalid zstd options: " + err.Error())
	}
	return encoder, decoder
})

// numbered matches the names of packs and index files, and not those of temporary files.
var numbered = regexp.MustCompile(`^\d{6,}$`)

// packPattern keeps an index from naming files outside the repository.
var packPattern = regexp.MustCompile(`^[0-9A-Za-z-]+/packs/\d{6,}$`)

func decodeIndex(name string, data []byte) ([]Segment, error) {
	_, decoder := indexCodec()
	lines, err := decoder.DecodeAll(data, nil)
	if err != nil {
		return nil, &DamageError{name, err.Error()}
	}
	var segments []Segment
	for line := range bytes.Lines(lines) {
		var s Segment
		if err := json.Unmarshal(line, &s); err != nil {
			return nil, &DamageError{name, err.Error()}
		}
		for _, c := range s.Chunks {
			if !packPattern.MatchString(c.Pack) || c.Offset < 0 || c.Length <= 0 || c.Length > 2*rowchunk.MaxBytes {
				return nil, &DamageError{name, fmt.Sprintf("it names an impossible chunk in %q", c.Pack)}
			}
		}
		segments = append(segments, s)
	}
	return segments, nil
}

// readIndex reads an index file. Those of an unfinished backup have no SHA-256, and are
// checked by zstd's checksum alone.
func (r *Repository) readIndex(ctx context.Context, f File) ([]Segment, error) {
	return readTwice(func() ([]Segment, error) {
		data, err := r.store.Get(ctx, f.Name)
		if err != nil {
			return nil, asDamage(f.Name, err)
		}
		if f.SHA256 != (Sum{}) && f.SHA256 != sha256.Sum256(data) {
			return nil, &DamageError{f.Name, "its checksum does not match"}
		}
		return decodeIndex(f.Name, data)
	})
}

// indexFiles returns the index files of a backup, also of one without a readable manifest.
func (r *Repository) indexFiles(ctx context.Context, b *Summary) ([]File, error) {
	if b.State.Readable() {
		m, err := r.Manifest(ctx, b.ID)
		if err != nil {
			return nil, err
		}
		return m.Index, nil
	}
	folder := b.ID + "/" + indexFolder
	entries, err := listTwice(ctx, r.store, folder)
	var files []File
	for _, e := range entries {
		if numbered.MatchString(e.Name) {
			files = append(files, File{Name: folder + "/" + e.Name, Size: e.Size})
		}
	}
	return files, err
}

// Chunks yields where the chunks of a table are, always in the same order. It ends with an
// error unless they have as many rows as the manifest says.
func (r *Repository) Chunks(ctx context.Context, m *Manifest, t *Table) iter.Seq2[Chunk, error] {
	return func(yield func(Chunk, error) bool) {
		for s, err := range r.segments(ctx, m, t) {
			if err != nil {
				yield(Chunk{}, err)
				return
			}
			for _, c := range s.Chunks {
				if !yield(c, nil) {
					return
				}
			}
		}
	}
}

// segments goes on with the next index file after an error, if the caller does.
func (r *Repository) segments(ctx context.Context, m *Manifest, t *Table) iter.Seq2[Segment, error] {
	return func(yield func(Segment, error) bool) {
		var rows int64
		complete := true
		for _, i := range t.Index {
			segments, err := r.readIndex(ctx, m.Index[i])
			if err != nil && !yield(Segment{}, err) {
				return
			}
			complete = complete && err == nil
			for _, s := range segments {
				if s.Lineage != t.Lineage {
					continue
				}
				for _, c := range s.Chunks {
					rows += c.Rows
				}
				if !yield(s, nil) {
					return
				}
			}
		}
		if complete && rows != t.Rows {
			yield(Segment{}, &DamageError{m.ID + "/" + indexFolder, fmt.Sprintf("it lists %d rows of %s, and the manifest %d", rows, t.Name(), t.Rows)})
		}
	}
}

// eachSegment visits the segments of all tables of a finished backup, in the order of its index.
func (r *Repository) eachSegment(ctx context.Context, id string, visit func(*Segment) error) error {
	m, err := r.Manifest(ctx, id)
	if err != nil {
		return asDamage(id+"/"+manifestFile, err)
	}
	lineages := map[string]bool{}
	for i := range m.Tables {
		lineages[m.Tables[i].Lineage] = true
	}
	for _, f := range m.Index {
		segments, err := r.readIndex(ctx, f)
		if err != nil {
			return err
		}
		for i := range segments {
			if !lineages[segments[i].Lineage] {
				continue
			}
			if err := visit(&segments[i]); err != nil {
				return err
			}
		}
	}
	return nil
}

// ReadChunk returns a chunk for rowchunk.Decoder, once its checksum has matched.
func (r *Repository) ReadChunk(ctx context.Context, c Chunk) ([]byte, error) {
	return readTwice(func() ([]byte, error) {
		data, err := r.store.GetRange(ctx, c.Pack, c.Offset, c.Length)
		if err != nil {
			return nil, asDamage(c.Pack, err)
		}
		if sha256.Sum256(data) != c.SHA256 {
			return nil, &DamageError{c.Pack, fmt.Sprintf("the checksum of the chunk at offset %d does not match", c.Offset)}
		}
		return data, nil
	})
}

// asDamage tells a file that is missing or cut off from a store that cannot be reached.
func asDamage(name string, err error) error {
	switch {
	case errors.Is(err, objstore.ErrNotExist):
		return missingError(name)
	case errors.Is(err, objstore.ErrShort):
		return &DamageError{name, "it is cut off"}
	}
	return asCold(name, err)
}

// PrunedError says that a backup was deleted while it was being read.
type PrunedError struct{ ID string }

func (e *PrunedError) Error() string {
	return fmt.Sprintf(`the backup %s was pruned while it was being read: pause "dunlin backup prune" and any erasure, and choose another backup with --backup`, e.ID)
}

// ExplainPruned turns an error of reading a backup into a *PrunedError if that is its cause. Prune
// deletes a manifest before the files that it names, so a missing file is damage only while the
// manifest is there.
func (r *Repository) ExplainPruned(ctx context.Context, m *Manifest, err error) error {
	if !isDamage(err) {
		return err
	}
	switch gone, listErr := r.isDeleted(ctx, m.ID); {
	case listErr != nil:
		return fmt.Errorf("%v, unless a prune has deleted it: %w", err, listErr)
	case gone:
		return &PrunedError{m.ID}
	}
	return err
}

func isDamage(err error) bool { return errors.As(err, new(*DamageError)) }

func chunksOf(segments []Segment) iter.Seq[Chunk] {
	return func(yield func(Chunk) bool) {
		for _, s := range segments {
			for _, c := range s.Chunks {
				if !yield(c) {
					return
				}
			}
		}
	}
}
