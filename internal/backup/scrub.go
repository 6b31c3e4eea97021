package backup

import (
	"context"
	"errors"
	"hash/crc32"
	"slices"

	"github.com/dunlindb/dunlin/internal/backup/objstore"
)

// A directory does not check its own bytes, so each backup scrubs one share of it.
//
// A file's share follows from its name, and a backup's share from the last finished backup. So seven
// finished backups read every file, whenever they run, and whatever is added or pruned between them.
const scrubShares = 7

func shareOf(name string) int { return 1 + int(crc32.ChecksumIEEE([]byte(name))%scrubShares) }

// nextShare returns the share that a new backup of some tables scrubs. Backups of other tables take their
// own turns, because they read other chunks.
func nextShare(all []Summary, only []string) int {
	last := 0
	for _, b := range slices.Backward(all) {
		switch {
		case b.scrubbed == 0:
		case slices.Equal(b.Only, only):
			return b.scrubbed%scrubShares + 1
		case last == 0: // for the case that each backup of these tables is pruned before the next
			last = b.scrubbed
		}
	}
	return last%scrubShares + 1
}

// Scrubbed is what Scrub has done.
type Scrubbed struct {
	Bytes int64 `json:"checked_bytes"`
	// Repaired are the packs that were damaged, and are intact again.
	Repaired []string `json:"repaired,omitempty"`
	// Unrepaired has a line for each file that stays damaged. Only earlier backups need those bytes.
	Unrepaired []string `json:"unrepaired,omitempty"`
}

// Scrub reads this backup's share of the earlier backups and extracts, and repairs the damaged chunks. Reuse
// refuses those that stay damaged. In a store that checks its own bytes, it reads nothing.
//
// It must come before Reuse. No erasure takes a step while this backup is unfinished, so a repair cannot
// bring back a pack that an erasure has deleted. report may be nil.
func (w *Writer) Scrub(ctx context.Context, rebuild Rebuilder, report func(Progress)) (Scrubbed, error) {
	store, ok := w.repo.store.(objstore.Patcher)
	if !ok {
		return Scrubbed{}, nil
	}
	s := &scrub{repo: w.repo, only: w.header.Only, share: nextShare(w.earlier, w.header.Only), seen: map[string]spans{}}
	// The newest backup's segments are the most like the source's. A chunk counts for the first that names it.
	var finished, resumed []*Summary
	for i, b := range slices.Backward(w.earlier) {
		switch {
		case b.State != Unfinished:
			finished = append(finished, &w.earlier[i])
		case slices.Contains(w.header.BuildsOn, b.ID):
			resumed = append(resumed, &w.earlier[i])
		}
	}
	backups := slices.Concat(finished, resumed)
	for i, b := range backups {
		if report != nil {
			report(Progress{Step: "checking earlier backups", Done: int64(i), Total: int64(len(backups)), Bytes: s.result.Bytes})
		}
		if err := s.check(ctx, b); err != nil {
			return Scrubbed{}, err
		}
	}
	r := &repair{repo: w.repo, store: store, rebuild: rebuild, partial: s.partial, result: &s.result, lost: w.lost}
	if err := r.run(ctx, s.suspects); err != nil {
		return Scrubbed{}, err
	}
	w.scrubbed = s.share
	return s.result, nil
}

// scrub is the part of Writer.Scrub that only reads.
type scrub struct {
	repo  *Repository
	only  []string // the tables to check; empty: all
	share int

	seen     map[string]spans // of each pack: backups share most chunks, which are read once
	suspects []suspect
	partial  bool // some backup has a table that is not checked
	result   Scrubbed
}

// suspect is a chunk that could not be read, with the place at which a backup names it.
type suspect struct {
	Chunk
	segment *Segment
	// backup and table are zero if only an unfinished backup names the chunk.
	backup string
	table  *Table
}

// check reads the due chunks of one backup.
func (s *scrub) check(ctx context.Context, b *Summary) error {
	// The origin stays the same when an erasure or a prune writes the backup anew.
	isDue := shareOf(b.origin()) == s.share
	if b.State.Unreadable() {
		if isDue && (len(s.only) == 0 || slices.Equal(b.Only, s.only)) {
			s.result.Unrepaired = append(s.result.Unrepaired, b.Damage)
		}
		return nil
	}
	if b.Extract != nil && !isDue { // it shares no chunk, so its index can wait too
		return nil
	}
	files, tables, err := s.contents(ctx, b)
	if err != nil {
		return err
	}
	for _, f := range files {
		segments, err := s.repo.readIndex(ctx, f)
		switch {
		case err == nil:
			err = s.read(ctx, s.dueChunks(b, segments, tables))
		case isDue && b.State != Unfinished:
			err = s.noteIndex(ctx, b.ID, err)
		default:
			err = ctx.Err()
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// contents returns the index files to read of a backup, and the tables to check by their lineages.
func (s *scrub) contents(ctx context.Context, b *Summary) ([]File, map[string]*Table, error) {
	if b.State == Unfinished {
		files, err := s.repo.indexFiles(ctx, b)
		return files, nil, err
	}
	m, err := s.repo.Manifest(ctx, b.ID)
	if errors.Is(err, objstore.ErrNotExist) { // it was pruned
		return nil, nil, nil
	}
	if err != nil {
		return nil, nil, err
	}
	tables, needed := map[string]*Table{}, make([]bool, len(m.Index))
	for i := range m.Tables {
		t := &m.Tables[i]
		if len(s.only) > 0 && !slices.Contains(s.only, t.Name()) {
			s.partial = true
			continue
		}
		tables[t.Lineage] = t
		for _, number := range t.Index {
			needed[number] = true
		}
	}
	var files []File
	for number, f := range m.Index {
		if needed[number] {
			files = append(files, f)
		}
	}
	return files, tables, nil
}

func (s *scrub) noteIndex(ctx context.Context, id string, cause error) error {
	gone, err := s.repo.isDeleted(ctx, id)
	if err == nil && !gone {
		s.result.Unrepaired = append(s.result.Unrepaired, cause.Error())
	}
	return err
}

// dueChunks returns the chunks of an index file that are in the share, and were not returned before.
func (s *scrub) dueChunks(b *Summary, segments []Segment, tables map[string]*Table) (due []suspect) {
	for _, segment := range segments {
		at := suspect{segment: &segment, table: tables[segment.Lineage]}
		switch {
		case at.table != nil:
			at.backup = b.ID
		case b.State != Unfinished:
			continue
		}
		for _, c := range segment.Chunks {
			isDue := b.Extract != nil || shareOf(c.Pack) == s.share
			if !isDue || isDropped(c.Pack) || s.seen[c.Pack].contains(c.Offset, c.Offset+c.Length) {
				continue
			}
			s.seen[c.Pack] = s.seen[c.Pack].add(c.Offset, c.Offset+c.Length)
			at.Chunk = c
			due = append(due, at)
		}
	}
	return due
}

// read takes any failure for damage. A bad sector would otherwise stop this backup and all later ones.
func (s *scrub) read(ctx context.Context, chunks []suspect) error {
	failed := make([]bool, len(chunks))
	err := inParallel(ctx, len(chunks), readers, func(ctx context.Context, i int) error {
		_, err := s.repo.ReadChunk(ctx, chunks[i].Chunk)
		failed[i] = err != nil
		return ctx.Err()
	})
	for i, c := range chunks {
		s.result.Bytes += c.Length
		if failed[i] {
			s.suspects = append(s.suspects, c)
		}
	}
	return err
}
