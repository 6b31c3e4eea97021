package restore

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"sync/atomic"

	"golang.org/x/sync/errgroup"

	"github.com/dunlindb/dunlin/internal/backup"
	"github.com/dunlindb/dunlin/internal/backup/protocol"
	"github.com/dunlindb/dunlin/internal/backup/rowchunk"
	"github.com/dunlindb/dunlin/internal/model/record"
	"github.com/dunlindb/dunlin/internal/model/schema"
)

// job restores one table.
type job struct {
	*Restore
	source *backup.Table
	shape  record.Shape // with the time windows of the table in the cluster
	id     uint32       // of the table in the cluster
	base   int64        // what has expired by then is left out, in Unix seconds

	erased *erasedRows // set by findErased; nil: no row is left out

	// Set by fill.
	omitted  int64 // rows that are erased
	expected protocol.Checksum
	expired  int64 // rows of which nothing is left
	trimmed  int64 // rows that have lost some cells
	skipped  atomic.Int64
	windows  windowCounts

	oldestWindow *uint32 // set by verify
}

func (r *Restore) newJob(table int, id uint32) *job {
	return &job{Restore: r, source: r.sources[table], shape: r.definition(table).Shape(), id: id, base: r.now()}
}

// definition is that of a backup's table, with the time windows that the cluster gives the table.
func (r *Restore) definition(table int) *schema.Table {
	saved := r.sources[table].Definition
	if width := r.plan.Tables[table].Window; width > 0 {
		return new(protocol.WithWindow(*saved, width))
	}
	return saved
}

// run fills the table and verifies it. If it differs from the backup, all of it is sent once more:
// a resumed restore may rely on rows that a replica has lost since.
func (j *job) run(ctx context.Context, resume bool) error {
	if err := j.findErased(ctx); err != nil {
		return err
	}
	mode := sendAll
	if resume {
		mode = sendMissing
		if err := j.deleteErased(ctx); err != nil {
			return err
		}
	}
	before := j.progress.snapshot()
	err := j.fillAndVerify(ctx, mode)
	if errors.As(err, new(*mismatchError)) {
		j.progress.rewind(before)
		err = j.fillAndVerify(ctx, sendAll)
	}
	return err
}

func (j *job) fillAndVerify(ctx context.Context, mode sendMode) error {
	if err := j.fill(ctx, mode); err != nil {
		return err
	}
	return j.verify(ctx)
}

// fill reads the table's chunks, sums them up, and sends them.
func (j *job) fill(ctx context.Context, mode sendMode) error {
	j.expected = protocol.Checksum{}
	j.omitted = 0
	j.expired = 0
	j.trimmed = 0
	j.skipped.Store(0)
	j.windows = windowCounts{shape: j.shape, rows: map[uint32]int64{}}
	j.progress.step(j.source.Name())

	hasher := protocol.NewHasher(j.source.Definition, j.base)
	workers, ctx := errgroup.WithContext(ctx)
	sender := newSender(j, workers, mode)
	visit := backup.Visitor{Chunk: j.progress.read, Record: func(r *rowchunk.Record) error {
		if r = j.erased.remainder(r); r == nil {
			j.omitted++
			return nil
		}
		live, expired := hasher.Add(&j.expected, r)
		j.windows.add(r)
		switch {
		case expired && live:
			j.trimmed++
		case expired:
			j.expired++
		}
		return sender.add(ctx, r, live)
	}}
	workers.Go(func() error {
		if err := j.repo.ReadRecords(ctx, j.repo.Chunks(ctx, j.manifest, j.source), visit); err != nil {
			return err
		}
		return sender.flush(ctx)
	})
	return workers.Wait()
}

// mismatchError says that a table, as it was read back, is not the backup's.
type mismatchError struct{ found, expected int64 }

func (e *mismatchError) Error() string {
	if e.found != e.expected {
		return fmt.Sprintf("%d rows were read back, and the backup has %d", e.found, e.expected)
	}
	return "the checksum of the rows that were read back differs from the backup's"
}

// verify reads the whole table back, and compares it with what fill has summed up.
func (j *job) verify(ctx context.Context) error {
	j.progress.step("verifying " + j.source.Name())
	var mu sync.Mutex // guards total
	var total protocol.ChecksumResponse
	workers, ctx := errgroup.WithContext(ctx)
	workers.SetLimit(verifiers)
	for _, request := range j.windows.parts() {
		request.Table = j.id
		request.Base = j.base
		workers.Go(func() error {
			for {
				var part protocol.ChecksumResponse
				if err := call(ctx, j.cluster, protocol.ChecksumPath, &request, &part); err != nil {
					return fmt.Errorf("read the rows back: %w", err)
				}
				j.progress.verified(j.source, part.Checksum.Rows())
				mu.Lock()
				addPart(&total, &part)
				mu.Unlock()
				if part.Next == nil {
					return nil
				}
				request.After = *part.Next
			}
		})
	}
	if err := workers.Wait(); err != nil {
		return err
	}
	j.oldestWindow = total.OldestWindow
	if found, expected := j.unexpired(total.Checksum, &total), j.unexpired(j.expected, &total); found != expected {
		return &mismatchError{found: found.Rows(), expected: expected.Rows()}
	}
	return nil
}

func addPart(total, part *protocol.ChecksumResponse) {
	total.Checksum.Add(&part.Checksum)
	total.ReadAt = max(total.ReadAt, part.ReadAt)
	if w := part.OldestWindow; w != nil && (total.OldestWindow == nil || *w < *total.OldestWindow) {
		total.OldestWindow = w
	}
}

// unexpired is the part of a checksum that cannot have expired before a read.
func (j *job) unexpired(sum protocol.Checksum, read *protocol.ChecksumResponse) protocol.Checksum {
	return sum.After(read.ReadAt - j.base + 1)
}
