package runs

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"sort"

	"github.com/cockroachdb/pebble/v2"

	"github.com/dunlindb/dunlin/internal/process/elastic"
	"github.com/dunlindb/dunlin/storage/internal/runs/rowlog"
)

// job copies the merged rows of some sources into a new run, and then drops them.
//
// It goes in pieces. Each is read from a fresh snapshot, written to a file and ingested, so a job
// pins nothing for long, and may end after any piece. Until the inputs are trimmed or dropped,
// installed rows exist twice.
type job struct {
	store  *Store
	inputs []*source
	output *source
	large  bool // see Config.large

	backfills bool  // see backfill.go
	paced     int64 // packed bytes for which a backfill has rested

	interim    bool      // the output will soon be merged, and takes the fast codec
	fastInputs []*source // that may have packs in that codec

	ahead map[*source]*rowlog.ReadAhead // for the logged inputs

	builder   packBuilder
	filters   filterWriter
	sums      jobSums
	copied    storedSynopsis // of the pack that is being copied
	packs     uint64         // that are installed
	pieceSize int64
	pieceMax  int64   // pieceSize while no edits spoil pieces
	installed bool    // the output may have keys
	untrimmed int64   // packed bytes that the inputs have too
	culprit   *source // the input that could not be read

	reached []byte // next, for those who hold sourceList.mu

	// Store.editLock guards the fields below against edits.
	next   []byte // all rows before this logical key are installed
	edited []byte // the least key from next on that was removed since the snapshot; nil: none
}

// pieceShrinkMax limits how far pieces shrink while edits spoil them.
const pieceShrinkMax = 32

// errEdited discards a piece.
var errEdited = errors.New("rows were removed while they were being copied")

func (j *job) merges() bool { return len(j.inputs) > 0 && j.inputs[0].kind == run }

// invalidate notes that rows of a span were removed from an input. Store.editLock is held.
func (j *job) invalidate(span Span) {
	if bytes.Compare(span.Upper, j.next) > 0 && (j.edited == nil || bytes.Compare(span.Lower, j.edited) < 0) {
		j.edited = append([]byte{}, span.Lower...)
	}
}

func (j *job) run(ctx context.Context) error {
	trailer := j.store.tables.New(TrailerSuffix)
	defer trailer.Discard()
	j.filters = filterWriter{table: trailer, prefix: j.output.prefix}

	err := j.copyAll(ctx)
	if stopped := j.store.env.Stopped(); stopped != nil {
		return stopped
	}
	if !j.installed {
		j.store.unlist(j.output)
	} else {
		// If this fails the run is whole all the same, and gets a summary after the next start.
		finishErr := j.finish(trailer)
		err = cmp.Or(err, finishErr)
	}
	if !j.complete() {
		trimErr := j.trim(nil)
		return cmp.Or(err, trimErr)
	}
	for _, in := range j.inputs {
		dropErr := j.store.drop(in)
		err = cmp.Or(err, dropErr)
	}
	return err
}

// isSmallSeal reports whether a full disk permits the job: it writes about a buffer at most, and frees logs.
func (j *job) isSmallSeal() bool { return len(j.inputs) == 1 && j.inputs[0].kind == logged }

// diskFull returns an error while the job must not take more space.
func (j *job) diskFull() error {
	if j.isSmallSeal() {
		return j.store.env.NoRoomToSeal()
	}
	return j.store.env.DiskFull()
}

func (j *job) complete() bool { return string(j.next) == reserved }

func (j *job) copyAll(ctx context.Context) error {
	defer j.prepareLogs()()
	cfg := &j.store.cfg
	for !j.complete() {
		if err := ctx.Err(); err != nil {
			return err
		}
		if err := j.store.env.Stopped(); err != nil {
			return err
		}
		if err := j.diskFull(); err != nil {
			return err
		}
		switch err := j.copyPiece(ctx); {
		case errors.Is(err, errEdited):
			j.pieceSize /= 2
		case err != nil:
			return err
		default:
			j.pieceSize = min(2*j.pieceSize, j.pieceMax)
		}
		if j.untrimmed >= cfg.Trim && !j.complete() {
			if err := j.trimFiles(); err != nil {
				return err
			}
		}
		if err := j.pace(ctx); err != nil || j.endsEarly() {
			return err
		}
	}
	return nil
}

// copyPiece copies the next piece. It lets edits go on meanwhile, and is discarded if one of
// them concerns it. The smallest piece makes them wait instead, so that a job cannot starve.
func (j *job) copyPiece(ctx context.Context) error {
	s := j.store
	if j.pieceSize > s.cfg.Piece/pieceShrinkMax {
		return j.copyWith(ctx, s.jobs.newWorker(), s.Exclusively)
	}
	return s.Exclusively(func() error {
		// This piece does not give way: a committer with a removal may be waiting for it.
		return j.copyWith(ctx, nil, func(f func() error) error { return f() })
	})
}

func (j *job) copyWith(ctx context.Context, worker *elastic.Worker, exclusively func(func() error) error) error {
	s := j.store
	p := j.newPiece(worker)
	defer p.discard()
	if err := p.build(ctx, &inputReader{job: j, exclusively: exclusively}); err != nil {
		return err
	}
	// The snapshot may show writes that are not synced. Through the piece, a part of such a batch
	// would outlive a crash: rows without the marks of their leaves, or a row that has lost its
	// tombstone here while an older fragment is back in another source.
	if err := s.db.LogData(nil, pebble.Sync); err != nil {
		return err
	}
	return exclusively(func() error { return j.install(p) })
}

// install makes a piece part of the output. Store.editLock is held.
func (j *job) install(p *piece) error {
	s := j.store
	if j.edited != nil && bytes.Compare(j.edited, p.end) < 0 {
		s.jobs.count(func(c *Stats) { c.Conflicts++ })
		return errEdited
	}
	if err := p.bulk.Commit(pebble.Sync); err != nil {
		return err
	}
	if p.rows.rows > 0 {
		s.jobs.count(func(c *Stats) {
			j.output.widen(p.rows.windows)
			j.output.volume.add(p.rows.volume)
			j.output.size += p.rows.raw
			j.reached = p.end
			c.wrote(j.merges(), p.rows.volume)
			c.PackedBytes += p.synopsisBytes
			s.copied.Add(p.copied)
		})
		j.installed = true
		if err := s.tables.Ingest(p.table, p.synopses); err != nil {
			return err
		}
	}
	j.next, j.packs = p.end, p.ordinal
	j.untrimmed += p.rows.packed + p.synopsisBytes + int64(p.bulk.Len())
	return j.installSums(p)
}

// finish stores the sums, the filters and the summary. Filters may have partitions of a piece that was
// not installed, but lack none. The summary comes last, since a run without one is copied.
func (j *job) finish(trailer *tableWriter) error {
	if err := j.finishSums(); err != nil {
		return err
	}
	j.store.mu.Lock()
	sum := j.output.summarize()
	j.store.mu.Unlock()
	if err := j.filters.endWindow(); err != nil {
		return err
	}
	if err := trailer.Set(j.output.key([]byte(summaryTag)), sum.encode(j.store.Extended())); err != nil {
		return err
	}
	if err := trailer.Close(); err != nil {
		return err
	}
	return j.store.tables.Ingest(trailer)
}

// trimFiles is trim for a job that goes on. It spares the file of each input that is copied in part.
// Pebble would rewrite the rest of that file, at every trim.
func (j *job) trimFiles() error {
	levels, err := j.store.db.SSTables()
	if err != nil {
		return err
	}
	return j.trim(levels[len(levels)-1]) // pieces overlap nothing, and so are ingested there
}

// installedOf returns the keys of an input that are installed, less those of a file that has later keys.
func (j *job) installedOf(in *source, spared []pebble.SSTableInfo) PhysicalSpan {
	span := in.span(Span{Upper: j.next})
	i := sort.Search(len(spared), func(i int) bool { return bytes.Compare(spared[i].Largest.UserKey, span.Upper) >= 0 })
	if i < len(spared) {
		span = span.intersect(PhysicalSpan{Upper: spared[i].Smallest.UserKey})
	}
	return span
}

// trim deletes from the inputs what is installed, but splits none of some sorted files. It does not
// excise: an excise that cannot read the block at its bound loses the rest of the file. Pebble
// removes the files that a range deletion covers once it is flushed.
func (j *job) trim(spared []pebble.SSTableInfo) error {
	if j.next == nil {
		return nil
	}
	s := j.store
	s.restartReaders() // or one could find the rows neither in the output nor in the inputs
	err := s.Exclusively(func() error {
		e := edit{store: s, batch: s.db.NewBatch()}
		defer e.batch.Close()
		for _, in := range j.inputs {
			span := j.installedOf(in, spared)
			if span.empty() {
				continue
			}
			defer s.Shapes.Drop(&in.shapes) // an erasure would find these rows only in the output
			if err := e.deleteDerived(in, span.logical()); err != nil {
				return err
			}
			if err := deleteSpan(e.batch, span); err != nil {
				return err
			}
		}
		return e.batch.Commit(pebble.NoSync)
	})
	if err != nil {
		return err
	}
	j.untrimmed = 0
	s.jobs.count(func(*Stats) {
		for _, in := range j.inputs {
			in.edited = true
		}
	})
	_, err = s.db.AsyncFlush()
	return err
}
