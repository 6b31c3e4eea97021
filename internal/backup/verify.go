package backup

import (
	"context"
	"errors"
	"fmt"
	"math"
	"slices"
	"sync"

	"golang.org/x/sync/errgroup"

	"github.com/dunlindb/dunlin/internal/backup/coverage"
	"github.com/dunlindb/dunlin/internal/backup/objstore"
	"github.com/dunlindb/dunlin/internal/backup/rowchunk"
)

// VerifyOptions say what Verify checks.
type VerifyOptions struct {
	ID     string         // or its start; empty: all backups
	Read   bool           // read and decode every chunk
	Report func(Progress) // may be nil
}

// Verified is the result for one backup.
type Verified struct {
	ID   string `json:"id"`
	Rows int64  `json:"rows"`
	// Damage has a line for each damaged file; empty: the backup is intact.
	Damage []string `json:"damage,omitempty"`
	// Cold are the files in a cold storage class, which cannot be read at once.
	Cold []string `json:"cold,omitempty"`
	// Extract says that the backup is an extract, which is the only copy of its events. Affected are the
	// times of its events that cannot be read.
	Extract  bool         `json:"extract,omitempty"`
	Affected coverage.Set `json:"affected,omitempty"`
	// GivenUp are the times of an extract's damaged chunks that an erasure has dropped on request.
	GivenUp coverage.Set `json:"given_up,omitempty"`
}

// Intact reports whether all files can be read.
func (v *Verified) Intact() bool { return len(v.Damage)+len(v.Cold) == 0 }

// readers is how many chunks Verify reads at once, to hide the latency of S3.
const readers = 4

// Verify checks the manifests and index files of finished backups, and that their packs exist and are not
// cold. Damage is a result, not an error. Its goroutines end before it returns.
func (r *Repository) Verify(ctx context.Context, o VerifyOptions) ([]Verified, error) {
	all, err := r.toVerify(ctx, o.ID)
	if err != nil {
		return nil, err
	}
	run := &verification{repo: r, options: o, intact: map[string]spans{}}
	// Backups share packs, and follow one another so that each is listed and read once. Extracts share none.
	groups := [][]int{nil}
	for i, b := range all {
		run.progress.Total += b.Bytes
		if b.Extract == nil {
			groups[0] = append(groups[0], i)
		} else {
			groups = append(groups, []int{i})
		}
	}
	limit := r.store.Concurrency()
	if o.Read {
		limit = max(limit/(2*readers), 1)
	}
	results := make([]Verified, len(all))
	err = inParallel(ctx, len(groups), limit, func(ctx context.Context, group int) (err error) {
		v := &verifier{verification: run, sizes: r.newPackSizes()}
		for _, i := range groups[group] {
			if results[i], err = v.verify(ctx, &all[i]); err != nil {
				return err
			}
		}
		return nil
	})
	if err != nil {
		return nil, err
	}
	return slices.DeleteFunc(results, func(v Verified) bool { return v.ID == "" }), nil
}

func (r *Repository) toVerify(ctx context.Context, id string) ([]Summary, error) {
	all, err := r.List(ctx)
	if err != nil {
		return nil, err
	}
	if len(all) == 0 {
		return nil, r.NoBackupsError()
	}
	if id != "" {
		b, err := r.pick(all, id)
		if err != nil {
			return nil, err
		}
		all = []Summary{*b}
	}
	all = slices.DeleteFunc(all, func(s Summary) bool { return s.State == Unfinished })
	if len(all) == 0 {
		return nil, fmt.Errorf(`no finished backup to verify in %s: "dunlin backup create" resumes an interrupted one`, r)
	}
	return all, nil
}

// verification is one call of Verify.
type verification struct {
	repo    *Repository
	options VerifyOptions

	mu       sync.Mutex       // guards the fields below, and those of each verifier's current backup
	intact   map[string]spans // of each pack: backups share most chunks, which are read once
	progress Progress
}

// verifier checks backups, one after the other.
type verifier struct {
	*verification
	sizes *packSizes

	current Verified
	noted   map[string]bool // its unreadable files
}

// verify returns the zero value for a backup that was deleted meanwhile.
func (v *verifier) verify(ctx context.Context, b *Summary) (Verified, error) {
	v.current = Verified{ID: b.ID, Rows: b.Rows, Extract: b.Extract != nil}
	v.noted = map[string]bool{}
	if err := v.backup(ctx, b); err != nil || v.current.Intact() {
		return v.current, err
	}
	if b.State.Readable() {
		if gone, err := v.repo.isDeleted(ctx, b.ID); gone || err != nil {
			return Verified{}, err
		}
	}
	return v.current, nil
}

// note records a file that is damaged or cold, once, with the times of the events that this costs. It
// returns other errors.
func (v *verifier) note(err error, times coverage.Set) error {
	file, unreadable := UnreadableFile(err)
	if !unreadable {
		return err
	}
	v.mu.Lock()
	defer v.mu.Unlock()
	v.current.Affected = coverage.Union(slices.Concat(v.current.Affected, times)...)
	switch {
	case v.noted[file]:
	case isCold(err):
		v.current.Cold = append(v.current.Cold, file)
	default:
		v.current.Damage = append(v.current.Damage, err.Error())
	}
	v.noted[file] = true
	return nil
}

func (v *verifier) noteGivenUp(c Chunk, times coverage.Set) {
	v.mu.Lock()
	defer v.mu.Unlock()
	v.current.Rows -= c.Rows
	v.current.GivenUp = coverage.Union(slices.Concat(v.current.GivenUp, times)...)
}

func (v *verifier) backup(ctx context.Context, b *Summary) error {
	var times coverage.Set
	if b.Extract != nil {
		times = b.Extract.Times
	}
	_, err := v.repo.header(ctx, b.ID)
	if err := v.note(err, nil); err != nil && !errors.Is(err, objstore.ErrNotExist) {
		return err
	}
	m, err := v.repo.Manifest(ctx, b.ID)
	if err != nil {
		return v.note(asDamage(b.ID+"/"+manifestFile, err), times)
	}
	for i := range m.Tables {
		if err := v.table(ctx, m, &m.Tables[i], times); err != nil {
			return err
		}
	}
	return nil
}

// table checks the chunks of a table. times are those of an extract.
func (v *verifier) table(ctx context.Context, m *Manifest, t *Table, times coverage.Set) error {
	reads, readCtx := errgroup.WithContext(ctx)
	reads.SetLimit(readers)
	for s, err := range v.repo.segments(readCtx, m, t) {
		if err != nil {
			reads.Go(func() error { return v.note(err, times) })
		}
		var own coverage.Set
		if s.Bounds != nil {
			own = s.Bounds.Times
		}
		for _, c := range s.Chunks {
			if m.Extract != nil && isDropped(c.Pack) {
				v.noteGivenUp(c, own)
				continue
			}
			switch err := v.sizes.check(readCtx, c.Pack, c.Offset+c.Length); {
			case err != nil:
				reads.Go(func() error { return v.note(err, own) })
			case v.options.Read && !v.isIntact(c):
				reads.Go(func() error { return v.note(v.read(readCtx, t, c), own) })
			default:
				v.passed(t, c, false)
			}
		}
		if readCtx.Err() != nil {
			break
		}
	}
	if err := reads.Wait(); err != nil {
		return err
	}
	return ctx.Err()
}

// read does what a restore does with a chunk, short of sending it.
func (v *verifier) read(ctx context.Context, t *Table, c Chunk) error {
	data, err := v.repo.ReadChunk(ctx, c)
	if err != nil {
		return err
	}
	var decoder rowchunk.Decoder
	converter := rowchunk.NewConverter(t.Definition)
	var rows int64
	err = decoder.Reset(data)
	for err == nil && decoder.Next() {
		_, err = converter.ToRow(decoder.Record(), math.MinInt64)
		rows++
	}
	if err == nil {
		err = decoder.Err()
	}
	if err == nil && rows != c.Rows {
		err = fmt.Errorf("it has %d rows, and the index says %d", rows, c.Rows)
	}
	if err != nil {
		return &DamageError{c.Pack, fmt.Sprintf("the chunk at offset %d: %v", c.Offset, err)}
	}
	v.passed(t, c, true)
	return nil
}

func (v *verifier) isIntact(c Chunk) bool {
	v.mu.Lock()
	defer v.mu.Unlock()
	return v.intact[c.Pack].contains(c.Offset, c.Offset+c.Length)
}

func (v *verifier) passed(t *Table, c Chunk, read bool) {
	v.mu.Lock()
	if read {
		v.intact[c.Pack] = v.intact[c.Pack].add(c.Offset, c.Offset+c.Length)
		v.progress.Bytes += c.Length
		v.progress.Rows += c.Rows
	}
	v.progress.Step = t.Name()
	v.progress.Done += c.Length
	progress := v.progress
	v.mu.Unlock()
	if v.options.Report != nil {
		v.options.Report(progress)
	}
}

// spans is a set of bytes, as ranges that do not touch. The chunks of a pack are mostly
// adjacent, so it stays short.
type spans [][2]int64

func (s spans) contains(start, end int64) bool {
	return slices.ContainsFunc(s, func(span [2]int64) bool { return span[0] <= start && end <= span[1] })
}

func (s spans) overlaps(start, end int64) bool {
	return slices.ContainsFunc(s, func(span [2]int64) bool { return span[0] < end && start < span[1] })
}

func (s spans) add(start, end int64) spans {
	var apart spans
	for _, span := range s {
		if span[1] < start || end < span[0] {
			apart = append(apart, span)
			continue
		}
		start = min(start, span[0])
		end = max(end, span[1])
	}
	return append(apart, [2]int64{start, end})
}
