package runs

import (
	"bytes"
	"cmp"
	"context"

	"github.com/cockroachdb/pebble/v2"

	"github.com/dunlindb/dunlin/internal/model/bulk"
	"github.com/dunlindb/dunlin/internal/process/elastic"
)

// piece is consecutive rows of a job's inputs, ready to be installed.
type piece struct {
	job      *job
	worker   *elastic.Worker
	table    *tableWriter
	synopses *tableWriter  // of the table's packs
	bulk     *pebble.Batch // rows that have grown too large for a pack, as ordinary keys
	rows     tally         // in the table
	sums     pieceSums
	end      []byte // the logical key before which it has all rows

	ordinal       uint64 // of the next pack: how many the output has before it
	synopsisBytes int64

	audit  audit
	copied int64 // rows in packs that were copied

	key     []byte // of a pack
	rebound []byte // a synopsis that is copied
	leafEnd []byte // the logical key at which the open pack must end
}

func (j *job) newPiece(worker *elastic.Worker) *piece {
	s := j.store
	return &piece{job: j, worker: worker, table: s.tables.New(pieceSuffix), synopses: j.newSynopsisTable(), bulk: s.db.NewBatch(), ordinal: j.packs}
}

// build reads the piece from the job's inputs. No snapshot is held during the file's sync.
func (p *piece) build(ctx context.Context, in *inputReader) error {
	if err := in.open(); err != nil {
		return err
	}
	err := p.fill(ctx, in)
	if err == nil {
		err = p.endPack(p.job.builder.writer.Len())
	}
	if err == nil {
		err = p.checkCount(in.iter)
	}
	p.job.culprit = in.iter.culprit
	p.sums.inputs.close()
	if err = cmp.Or(err, in.iter.Close()); err != nil {
		return err
	}
	return p.close()
}

// close completes the piece's files.
func (p *piece) close() error { return cmp.Or(p.table.Close(), p.synopses.Close()) }

func (p *piece) fill(ctx context.Context, in *inputReader) error {
	w := &p.job.builder.writer
	w.Reset()
	for ok := in.iter.First(); ok; ok = in.iter.NextPrefix() {
		if in.outdated() {
			p.sums.inputs.close() // beginSum opens another iterator
			if err := in.renew(); err != nil {
				return err
			}
		}
		p.worker.Did(1)
		key := in.iter.Key()
		if err := p.endPack(p.due(key)); err != nil {
			return err
		}
		if p.full() {
			p.end = bytes.Clone(key)
			return nil
		}
		if w.Len() == 0 {
			p.leafEnd = appendPacksEnd(p.leafEnd[:0], key)
		}
		if err := cmp.Or(p.take(in.iter), ctx.Err()); err != nil {
			return err
		}
	}
	p.end = []byte(reserved)
	return in.iter.Error()
}

// take takes the row at an iterator, and perhaps the rest of its pack. See merge.go.
func (p *piece) take(it *Iter) error {
	switch c := it.sole(); {
	case c == nil:
		return p.add(it)
	case p.mayCopy(it, c):
		return p.copyPack(it, c)
	default:
		return p.pass(it, c)
	}
}

// add builds the row at an iterator from its fragments.
func (p *piece) add(it *Iter) error {
	key := it.Key()
	value, err := it.ValueAndErr()
	if err != nil {
		return err
	}
	p.audit.fragments += int64(it.count(0))
	suffix, ok := suffixOf(key)
	if !ok || len(value) > bulk.Threshold {
		if err := p.bulk.Merge(key, value, nil); err != nil {
			return err
		}
		return p.sumIterated(it, nil)
	}
	p.audit.fragments-- // its pack counts the row
	if err := p.job.builder.writer.Add(key, value); err != nil {
		return err
	}
	p.rows.add(key, suffix, value, p.job.builder.writer.LastLatest())
	if err := p.job.filters.add(key); err != nil {
		return err
	}
	return p.sumIterated(it, value)
}

// due returns how many rows of the open pack must be written before a key is added.
func (p *piece) due(key []byte) int {
	w := &p.job.builder.writer
	rows := w.Due(key, p.job.level())
	if rows > 0 && p.reachedSize() || bytes.Compare(key, p.leafEnd) >= 0 {
		return w.Len()
	}
	return rows
}

func (p *piece) reachedSize() bool {
	return p.rows.raw >= p.job.pieceSize || p.rows.packed >= pieceFileMax
}

func (p *piece) full() bool {
	if !p.bulk.Empty() {
		return true
	}
	return p.rows.rows > 0 && p.job.builder.writer.Len() == 0 && p.reachedSize()
}

// endPack writes the first rows of the open pack.
func (p *piece) endPack(rows int) error {
	if rows == 0 {
		return nil
	}
	written, err := p.job.builder.finish(rows, p.job.level())
	fast := p.job.builder.writer.Fast()
	if err == nil && !(fast && p.job.interim) {
		err = p.describePack(written)
	}
	if err != nil {
		return err
	}
	return p.writePack(lastKey(written), written.Encoded(), fast)
}

// writePack writes a pack, given the logical key of its last row.
func (p *piece) writePack(last, encoded []byte, fast bool) error {
	if err := p.audit.wrote(last, encoded); err != nil {
		return err
	}
	if err := p.sumPack(encoded); err != nil {
		return err
	}
	p.worker.DidBlock()
	if p.job.isSmallSeal() { // it may have less room than a piece, and nobody knows how well its rows compress
		if err := p.job.diskFull(); err != nil {
			return err
		}
	}
	return p.appendPack(last, encoded, fast && p.job.interim)
}

// appendPack adds a pack to the table, after its synopsis if it gets one. interim says that the pack
// is to be packed again.
func (p *piece) appendPack(last, encoded []byte, interim bool) error {
	p.ordinal++
	p.rows.packed += int64(len(encoded))
	if interim {
		p.rows.fast += int64(len(encoded))
	}
	p.key = append(append(p.key[:0], p.job.output.prefix...), last...)
	return p.table.Set(p.key, encoded)
}

// discard frees what is left of the piece, installed or not.
func (p *piece) discard() {
	p.table.Discard()
	p.synopses.Discard()
	p.sums.inputs.close()
	_ = p.bulk.Close() // closing only returns it to its pool
}
