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
	decoder, decoderErr := zstd.NewReader(nil, zstd.WithDecoderConcurrency(1), zstd.WithDecoderMaxMemory(1<<30))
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
	if b.State == Finished {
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

func (r *Repository) segments(ctx context.Context, m *Manifest, t *Table) iter.Seq2[Segment, error] {
	return func(yield func(Segment, error) bool) {
		var rows int64
		for _, i := range t.Index {
			segments, err := r.readIndex(ctx, m.Index[i])
			if err != nil {
				yield(Segment{}, err)
				return
			}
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
		if rows != t.Rows {
			yield(Segment{}, &DamageError{m.ID + "/" + indexFolder, fmt.Sprintf("it lists %d rows of %s, and the manifest %d", rows, t.Name(), t.Rows)})
		}
	}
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
		return &DamageError{name, "it is missing"}
	case errors.Is(err, objstore.ErrShort):
		return &DamageError{name, "it is cut off"}
	}
	return err
}

// PrunedError says that a backup was deleted while it was being read.
type PrunedError struct{ ID string }

func (e *PrunedError) Error() string {
	return fmt.Sprintf(`the backup %s was pruned while it was being read: pause "dunlin backup prune", and choose another backup with --backup`, e.ID)
}

// ExplainPruned turns an error of reading a backup into a *PrunedError if that is its cause. Prune
// deletes a manifest before the files that it names, so a missing file is damage only while the
// manifest is there.
func (r *Repository) ExplainPruned(ctx context.Context, m *Manifest, err error) error {
	if !isDamage(err) {
		return err
	}
	if _, gone := r.store.Get(ctx, m.ID+"/"+manifestFile); errors.Is(gone, objstore.ErrNotExist) {
		return &PrunedError{m.ID}
	}
	return err
}

func isDamage(err error) bool { return errors.As(err, new(*DamageError)) }

// packSizes remembers which packs exist. It lists the packs of a backup when one is first asked for.
type packSizes struct {
	store    objstore.Store
	sizes    map[string]int64 // by the pack's full name
	listings map[string]int   // how often each folder was listed
}

// size returns the size of a pack, or -1 if two listings lack it.
func (p *packSizes) size(ctx context.Context, pack string) (int64, error) {
	folder, _ := splitName(pack)
	for {
		if size, exists := p.sizes[pack]; exists {
			return size, nil
		}
		if p.listings[folder] == 2 {
			return -1, nil
		}
		entries, err := p.store.List(ctx, folder)
		if err != nil {
			return 0, err
		}
		p.listings[folder]++
		for _, e := range entries {
			p.sizes[folder+"/"+e.Name] = e.Size
		}
	}
}

// check returns a *DamageError unless a pack exists and reaches to end.
func (p *packSizes) check(ctx context.Context, pack string, end int64) error {
	size, err := p.size(ctx, pack)
	switch {
	case err != nil:
		return err
	case size < 0:
		return &DamageError{pack, "it is missing"}
	case size < end:
		return &DamageError{pack, "it is cut off"}
	}
	return nil
}

func (r *Repository) newPackSizes() *packSizes {
	return &packSizes{store: r.store, sizes: map[string]int64{}, listings: map[string]int{}}
}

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
