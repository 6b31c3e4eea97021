package runs

import (
	"bytes"
	"cmp"
	"context"

	"github.com/cockroachdb/pebble/v2"

	"github.com/dunlindb/dunlin/internal/replication/bulk"
	"github.com/dunlindb/dunlin/record"
)

// piece is consecutive rows of a job's inputs, ready to be installed.
type piece struct {
	job   *job
	table *tableWriter
	bulk  *pebble.Batch // rows that have grown too large for a pack, as ordinary keys
	rows  tally         // in the table
	sums  pieceSums
	end   []byte // the logical key before which it has all rows

	key, value []byte // of a pack
	leafEnd    []byte // the logical key at which the open pack must end
}

// build reads the piece from an iterator, which it closes.
func (p *piece) build(ctx context.Context, it *Iter) error {
	err := p.fill(ctx, it)
	p.job.culprit = it.culprit
	if err = cmp.Or(err, it.Close()); err != nil {
		return err
	}
	if err := p.endPack(); err != nil {
		return err
	}
	return p.table.close()
}

func (p *piece) fill(ctx context.Context, it *Iter) error {
	w := &p.job.writer
	w.Reset()
	for ok := it.First(); ok; ok = it.NextPrefix() {
		key := it.Key()
		suffix, ok := suffixOf(key)
		if w.Len() > 0 && (w.Full(p.job.store.cfg.Level) || bytes.Compare(key, p.leafEnd) >= 0) {
			if err := cmp.Or(p.endPack(), ctx.Err()); err != nil {
				return err
			}
		}
		if p.full() {
			p.end = bytes.Clone(key)
			return nil
		}
		if w.Len() == 0 {
			p.leafEnd = appendPacksEnd(p.leafEnd[:0], key)
		}
		value, err := it.ValueAndErr()
		if err != nil {
			return err
		}
		if !ok || len(value) > bulk.Threshold {
			err = cmp.Or(p.bulk.Merge(key, value, nil), p.sumIterated(it, nil))
		} else {
			p.rows.add(key, suffix, value, record.Latest(value))
			err = cmp.Or(w.Add(key, value), p.job.filters.add(key), p.sumIterated(it, value))
		}
		if err != nil {
			return err
		}
	}
	p.end = []byte(reserved)
	return it.Error()
}

func (p *piece) full() bool {
	if !p.bulk.Empty() {
		return true
	}
	return p.rows.rows > 0 && p.job.writer.Len() == 0 && (p.rows.raw >= p.job.pieceSize || p.rows.packed >= pieceFileMax)
}

func (p *piece) endPack() error {
	w := &p.job.writer
	if w.Len() == 0 {
		return nil
	}
	p.key = append(append(p.key[:0], p.job.output.prefix...), w.LastKey()...)
	p.value = w.Finish(p.value[:0], p.job.store.cfg.Level)
	p.rows.packed += int64(len(p.value))
	return cmp.Or(p.sumPack(p.value), p.table.set(p.key, p.value))
}

// discard frees what is left of the piece, installed or not.
func (p *piece) discard() {
	p.table.discard()
	p.sums.inputs.close()
	_ = p.bulk.Close() // closing only returns it to its pool
}
