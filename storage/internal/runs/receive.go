package runs

import (
	"bytes"
	"errors"
	"fmt"
	"math"

	"github.com/cockroachdb/pebble/v2"

	"github.com/dunlindb/dunlin/internal/model/bulk"
	"github.com/dunlindb/dunlin/storage/internal/runs/pack"
)

// ErrBadPack is a pack from another store that no job can have written.
var ErrBadPack = errors.New("storage: a received pack is malformed")

// receivedSizeMax limits what decoding a received pack allocates. A job ends a pack with the row
// that fills it, and that row is no bulk row.
const receivedSizeMax = 2 * bulk.Threshold

// FirstKey returns the logical key of a pack's first row, unchecked. The error is ErrBadPack.
func FirstKey(encoded []byte) ([]byte, error) {
	header, err := pack.ReadHeader(encoded)
	if err != nil {
		return nil, fmt.Errorf("%w: %w", ErrBadPack, err)
	}
	return header.First, nil
}

// Reception writes a new run from the packs of other stores, as they are. It is a job without inputs:
// packs go into pieces, and filters, sums, synopses and the summary are made from their rows.
//
// It belongs to one goroutine, and Close must follow. After an error other than ErrBadPack, only
// Close may. Unlike a job, it does not notice removals: the caller must not install a piece with
// rows of a span that was removed since they were read.
type Reception struct {
	job     *job
	trailer *tableWriter
	piece   *piece

	last []byte // the logical key of the last row
	pack pack.Pack
}

// Receive begins a run, which no job takes before Close.
func (s *Store) Receive() *Reception {
	s.mu.Lock()
	j := &job{store: s, output: s.create(run), pieceSize: receivedPieces * s.cfg.Piece}
	j.output.job = j
	s.mu.Unlock()
	r := &Reception{job: j, trailer: s.tables.New(TrailerSuffix)}
	j.filters = filterWriter{table: r.trailer, prefix: j.output.prefix}
	r.piece = j.newPiece(nil)
	return r
}

// receivedPieces is how many pieces of a job make a received one. Nothing is stored twice meanwhile,
// and no removal spoils a piece, so only the number of files matters.
const receivedPieces = 16

// Add checks a pack, and appends it to the open piece. It must lie after the last one. see gets each
// row, and may refuse it. After ErrBadPack nothing was added, though see may have got some rows.
func (r *Reception) Add(encoded []byte, see func(key, suffix, value []byte) error) (rows int, err error) {
	if err := r.job.store.env.Stopped(); err != nil {
		return 0, err
	}
	if err := r.job.store.env.DiskFull(); err != nil {
		return 0, err
	}
	if err := r.check(encoded, see); err != nil {
		return 0, fmt.Errorf("%w: %w", ErrBadPack, err)
	}
	p := r.piece
	if err := p.coverPack(&r.pack, nil); err != nil {
		return 0, err
	}
	r.last = append(r.last[:0], lastKey(&r.pack)...)
	if err := r.derive(); err != nil {
		return 0, err
	}
	return r.pack.Len(), p.appendPack(r.last, encoded, r.pack.Fast())
}

// check decodes a pack, and tests it.
func (r *Reception) check(encoded []byte, see func(key, suffix, value []byte) error) error {
	return walkPack(&r.pack, encoded, func(key, suffix, value []byte) error {
		if bytes.Compare(key, r.last) <= 0 {
			return errors.New("its keys are out of order")
		}
		return see(key, suffix, value)
	})
}

// derive adds the pack to the sum of its leaf, and writes its synopsis.
func (r *Reception) derive() error {
	var want derivation
	if !r.pack.Fast() {
		want = r.piece.derivationFor(&r.pack)
	}
	leaf := r.piece.sumOf(r.last)
	if leaf != nil {
		want.sum = &leaf.sum
	}
	encoded, ok := r.job.builder.derive(&r.pack, want)
	if !ok && leaf != nil {
		leaf.void = true // reads report the row
	}
	return r.piece.writeSynopsis(r.last, encoded)
}

// Full reports whether the open piece should be installed.
func (r *Reception) Full() bool { return r.piece.full() }

// Last returns the logical key of the last row that was added. It is valid until the next Add.
func (r *Reception) Last() []byte { return r.last }

// Newest returns the greatest record.Latest of the open piece.
func (r *Reception) Newest() (newest int64) {
	for i := range r.piece.rows.windows {
		newest = max(newest, r.piece.rows.windows[i].newest)
	}
	return newest
}

// Windows returns the prefix of the keys of each window of the open piece.
func (r *Reception) Windows() (prefixes [][]byte) {
	for i := range r.piece.rows.windows {
		prefixes = append(prefixes, r.piece.rows.windows[i].window[:])
	}
	return prefixes
}

// Prepare completes the files of the open piece, so that Install is quick. No Add may come in between.
func (r *Reception) Prepare() error { return r.piece.close() }

// Install makes the open piece durable and visible, after all that was written to the log before.
func (r *Reception) Install() error {
	s, output := r.job.store, r.job.output
	if err := s.env.Stopped(); err != nil {
		return err
	}
	if err := r.Prepare(); err != nil {
		return err
	}
	if err := s.db.LogData(nil, pebble.Sync); err != nil {
		return err
	}
	// The rows arrive during the call. A mark that is taken meanwhile must not rule them out.
	output.arrival.Store(math.MaxUint64)
	defer func() { output.arrival.Store(s.env.Arrival()) }()
	r.piece.end = append(bytes.Clone(r.last), 0)
	if err := s.Exclusively(func() error { return r.job.install(r.piece) }); err != nil {
		return err
	}
	r.piece.discard()
	r.piece = r.job.newPiece(nil)
	return nil
}

// Close ends the run with the pieces that were installed. After an error the run lacks its summary,
// as after a crash.
func (r *Reception) Close() error {
	s, output := r.job.store, r.job.output
	defer r.trailer.Discard()
	r.piece.discard()
	if !r.job.installed {
		s.unlist(output)
		return nil
	}
	if err := s.env.Stopped(); err != nil {
		return err
	}
	defer s.jobs.received(output)
	return r.job.finish(r.trailer)
}
