package backup

import (
	"cmp"
	"context"
	"crypto/sha256"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/dunlindb/dunlin/internal/backup/expiry"
	"github.com/dunlindb/dunlin/internal/backup/objstore"
)

const (
	// packBytes is the size at which a pack is stored. It is also what an interruption loses.
	packBytes = 16 << 20
	// indexBytes is the size, before compression, at which an index file is stored.
	indexBytes = 1 << 20
)

// Writer writes one backup. After an error only Abandon may be called. It is not safe for
// concurrent use.
type Writer struct {
	repo    *Repository
	header  Header
	sources []source
	used    packUse    // by the sources
	sizes   *packSizes // of their packs
	follows *Summary   // see lastRecorded
	// expiries are those of all earlier backups. A rule may be gone by now, and its deletes stay.
	expiries  expiry.Records
	ttlsKnown bool            // expiries has the TTLs of all sources
	coldPacks map[string]bool // that Reuse has refused

	earlier  []Summary      // the location's backups when this one began
	scrubbed int            // see Contents.ScrubbedShare
	lost     map[Chunk]bool // that Scrub could not repair

	pack      []byte // not stored yet
	packCount int    // stored
	lines     []byte // of the index, not stored yet
	index     []File
	lineages  map[string]*lineage
	ends      map[string]int64 // how far the index reaches into each pack
	stored    int64
}

// lineage sums up the segments of a table.
type lineage struct {
	lastKey     string
	rows, bytes int64
	index       []int
}

func (r *Repository) newWriter(ctx context.Context, h Header, all []Summary) (*Writer, error) {
	w := &Writer{repo: r, header: h, used: packUse{}, sizes: r.newPackSizes(), lineages: map[string]*lineage{}, ends: map[string]int64{}}
	w.follows = lastRecorded(all)
	w.coldPacks = map[string]bool{}
	w.earlier, w.lost = all, map[Chunk]bool{}
	w.ttlsKnown = true
	for _, b := range slices.Backward(all) {
		if b.State == Finished {
			w.expiries.Add(b.expiries...)
		}
		if !slices.Contains(h.BuildsOn, b.ID) {
			continue
		}
		w.ttlsKnown = w.ttlsKnown && b.recordsTTLs
		s, err := r.readSource(ctx, &b, w.used)
		if err != nil {
			return nil, err
		}
		w.sources = append(w.sources, s)
	}
	return w, nil
}

// Header is what the backup's started file says.
func (w *Writer) Header() Header { return w.header }

// Expiries returns what earlier backups have recorded in Table.Expiries, and their rules. complete is false
// if the backup may reuse chunks whose TTLs nobody has recorded.
func (w *Writer) Expiries() (_ expiry.Records, complete bool) {
	return slices.Clone(w.expiries), w.ttlsKnown
}

// IsFirst reports whether the location had no backup when this one began.
func (w *Writer) IsFirst() bool {
	return !slices.ContainsFunc(w.earlier, func(b Summary) bool { return b.ID != w.header.ID })
}

// ColdPacks is the number of earlier packs that Reuse has refused for their storage class.
func (w *Writer) ColdPacks() int { return len(w.coldPacks) }

// Store adds a chunk to the current pack, and does not refer to data afterwards. The chunk is
// part of the backup once a segment names it.
func (w *Writer) Store(ctx context.Context, data []byte, rows int64) (Chunk, error) {
	if len(w.pack) > 0 && len(w.pack)+len(data) > packBytes {
		if err := w.Flush(ctx); err != nil {
			return Chunk{}, err
		}
	}
	c := Chunk{Pack: w.fileName(packsFolder, w.packCount), Offset: int64(len(w.pack)), Length: int64(len(data)), Rows: rows, SHA256: sha256.Sum256(data)}
	w.pack = append(w.pack, data...)
	return c, nil
}

// Reuse returns where this backup has a chunk of a previous segment. That is usually where it
// was. A chunk in a pack that is mostly garbage is copied, so that prune, which deletes only
// whole packs, can free it. If ok is false, the chunk's rows must be read from the source again.
//
// retires says that the chunk's table drops its old windows. The pack then empties by itself, and copies
// would cost as much as the new rows: only the last eighth is worth one.
func (w *Writer) Reuse(ctx context.Context, c Chunk, retires bool) (_ Chunk, ok bool, err error) {
	size, err := w.sizes.size(ctx, c.Pack)
	if err != nil || size < c.Offset+c.Length || w.lost[c] {
		return Chunk{}, false, err
	}
	warm, err := w.sizes.staysWarm(ctx, c.Pack)
	if err != nil {
		return Chunk{}, false, err
	}
	if !warm {
		w.coldPacks[c.Pack] = true
		return Chunk{}, false, nil
	}
	share := int64(2)
	if retires {
		share = 8
	}
	if share*w.used[c.Pack] >= size {
		return c, true, nil
	}
	if _, isTiered := w.repo.store.(objstore.Tiered); isTiered {
		return Chunk{}, false, nil // the cluster has the same rows, and charges nothing for a read
	}
	data, err := w.repo.ReadChunk(ctx, c)
	if err != nil {
		return Chunk{}, false, ctx.Err() // a bad sector must not stop every later backup
	}
	c, err = w.Store(ctx, data, c.Rows)
	return c, err == nil, err
}

// Add adds a segment, whose chunks have come from Store or Reuse. Within a lineage keys must ascend.
func (w *Writer) Add(ctx context.Context, s Segment) error {
	l := w.lineages[s.Lineage]
	if l == nil {
		l = &lineage{}
		w.lineages[s.Lineage] = l
	} else if s.Key <= l.lastKey {
		return fmt.Errorf("backup: segment %q of %s was added after %q", s.Key, s.Lineage, l.lastKey)
	}
	line, err := json.Marshal(s)
	if err != nil {
		return err
	}
	w.lines = append(append(w.lines, line...), '\n')
	l.lastKey = s.Key
	if len(l.index) == 0 || l.index[len(l.index)-1] != len(w.index) {
		l.index = append(l.index, len(w.index))
	}
	for _, c := range s.Chunks {
		l.rows += c.Rows
		l.bytes += c.Length
		w.ends[c.Pack] = max(w.ends[c.Pack], c.Offset+c.Length)
	}
	if len(w.lines) < indexBytes {
		return nil
	}
	return w.Flush(ctx)
}

// Flush stores the current pack, and then the segments that were added. The next backup can
// build on them, even if this one never finishes.
func (w *Writer) Flush(ctx context.Context) error {
	if len(w.pack) > 0 {
		if err := w.put(ctx, w.fileName(packsFolder, w.packCount), w.pack); err != nil {
			return err
		}
		w.pack = w.pack[:0]
		w.packCount++
	}
	if len(w.lines) == 0 {
		return nil
	}
	encoder, _ := indexCodec()
	data := encoder.EncodeAll(w.lines, nil)
	f := File{Name: w.fileName(indexFolder, len(w.index)), Size: int64(len(data)), SHA256: sha256.Sum256(data)}
	if err := w.put(ctx, f.Name, data); err != nil {
		return err
	}
	w.lines = w.lines[:0]
	w.index = append(w.index, f)
	return nil
}

func (w *Writer) put(ctx context.Context, name string, data []byte) error {
	if err := w.repo.store.Put(ctx, name, data); err != nil {
		return err
	}
	w.stored += int64(len(data))
	return nil
}

func (w *Writer) fileName(folder string, before int) string {
	return fmt.Sprintf("%s/%s/%06d", w.header.ID, folder, before+1)
}

// Abandon gives the backup up. It stays as an unfinished one only if it has stored something.
func (w *Writer) Abandon(ctx context.Context) {
	if w.stored == 0 {
		w.repo.withdraw(ctx, w.header.ID)
	}
}

// Commit finishes the backup. Of each table it needs the Definition and the Lineage; one
// without segments is empty. Segments of other lineages are not part of the backup.
func (w *Writer) Commit(ctx context.Context, contents Contents) (*Manifest, error) {
	if err := w.Flush(ctx); err != nil {
		return nil, err
	}
	if contents.Finished.Sub(w.header.Started) > runLimit {
		return nil, fmt.Errorf("the backup took more than %d days, and a prune may have deleted parts of it: back up fewer tables at a time with --table", runLimit/(24*time.Hour))
	}
	if err := w.checkFiles(ctx); err != nil {
		return nil, fmt.Errorf("files were changed during the backup, run it again: %w", err)
	}
	m := &Manifest{Header: w.header, Contents: contents, StoredBytes: w.stored, Index: w.index}
	m.Finished = m.Finished.UTC()
	m.ScrubbedShare = cmp.Or(w.scrubbed, m.ScrubbedShare) // a replacement keeps that of its original
	m.Tables = slices.Clone(m.Tables)
	for i := range m.Tables {
		t := &m.Tables[i]
		l := cmp.Or(w.lineages[t.Lineage], &lineage{})
		t.Rows, t.Bytes, t.Index = l.rows, l.bytes, l.index
	}
	if m.Extract != nil {
		m.noteBorrowed(w.ends)
	}
	m.noteRewind(w.follows)
	return m, w.repo.putSealed(ctx, m.ID+"/"+manifestFile, m)
}

// checkFiles makes sure that the backup's packs are there, and that no erasure has abandoned the backup.
// A copy of another backup answers only for its own packs: it has the damage that the original has.
func (w *Writer) checkFiles(ctx context.Context) error {
	entries, err := listTwice(ctx, w.repo.store, w.header.ID)
	if err != nil {
		return err
	}
	if !hasEntry(entries, startedFile) {
		return errors.New(`another command has given the backup up. If that was "dunlin event erase --abandon-unfinished", repeat it too, because this backup may have stored its matches`)
	}
	ends := maps.Clone(w.ends)
	if isCopy := w.header.origin() != w.header.ID; isCopy {
		maps.DeleteFunc(ends, func(pack string, _ int64) bool { return folderOf(pack) != w.header.ID || isDropped(pack) })
	}
	return w.repo.checkPacks(ctx, ends)
}
