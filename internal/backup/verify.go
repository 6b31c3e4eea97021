package backup

import (
	"context"
	"errors"
	"fmt"
	"math"
	"slices"
	"sync"

	"golang.org/x/sync/errgroup"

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
}

// readers is how many chunks Verify reads at once, to hide the latency of S3.
const readers = 4

// Verify checks the manifests and index files of finished backups, and that their packs exist.
// Damage is a result, not an error. With Read it runs goroutines, which end before it returns.
func (r *Repository) Verify(ctx context.Context, o VerifyOptions) ([]Verified, error) {
	all, err := r.toVerify(ctx, o.ID)
	if err != nil {
		return nil, err
	}
	v := &verifier{repo: r, options: o, sizes: r.newPackSizes(), intact: map[string]spans{}}
	for _, b := range all {
		v.progress.Total += b.Bytes
	}
	var results []Verified
	for _, b := range all {
		v.damage = nil
		if err := v.backup(ctx, &b); err != nil {
			return nil, err
		}
		if len(v.damage) > 0 && r.pruned(ctx, &b) {
			continue
		}
		result := Verified{ID: b.ID, Rows: b.Rows}
		for _, d := range v.damage {
			result.Damage = append(result.Damage, d.Error())
		}
		results = append(results, result)
	}
	return results, nil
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

// pruned reports whether a backup was deleted while it was being verified.
func (r *Repository) pruned(ctx context.Context, b *Summary) bool {
	now, err := r.summarize(ctx, b.ID)
	return err == nil && now.State == leftover
}

type verifier struct {
	repo    *Repository
	options VerifyOptions
	sizes   *packSizes

	mu       sync.Mutex       // guards the fields below
	intact   map[string]spans // of each pack: backups share most chunks, which are read once
	damage   []*DamageError   // of the current backup
	progress Progress
}

// note records damage, once for each file, and returns other errors.
func (v *verifier) note(err error) error {
	var damage *DamageError
	if !errors.As(err, &damage) {
		return err
	}
	v.mu.Lock()
	defer v.mu.Unlock()
	if !slices.ContainsFunc(v.damage, func(d *DamageError) bool { return d.File == damage.File }) {
		v.damage = append(v.damage, damage)
	}
	return nil
}

func (v *verifier) backup(ctx context.Context, b *Summary) error {
	_, err := v.repo.header(ctx, b.ID)
	if err := v.note(err); err != nil && !errors.Is(err, objstore.ErrNotExist) {
		return err
	}
	m, err := v.repo.Manifest(ctx, b.ID)
	if err != nil {
		return v.note(asDamage(b.ID+"/"+manifestFile, err))
	}
	for i := range m.Tables {
		if err := v.table(ctx, m, &m.Tables[i]); err != nil {
			return err
		}
	}
	return nil
}

func (v *verifier) table(ctx context.Context, m *Manifest, t *Table) error {
	reads, readCtx := errgroup.WithContext(ctx)
	reads.SetLimit(readers)
	for c, err := range v.repo.Chunks(readCtx, m, t) {
		if err == nil {
			err = v.sizes.check(readCtx, c.Pack, c.Offset+c.Length)
		}
		switch {
		case err != nil:
			reads.Go(func() error { return v.note(err) })
		case v.options.Read && !v.isIntact(c):
			reads.Go(func() error { return v.note(v.read(readCtx, t, c)) })
		default:
			v.passed(t, c, false)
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
