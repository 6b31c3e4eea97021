package replica

import (
	"bytes"
	"context"
	"errors"
	"fmt"

	"github.com/dunlindb/dunlin/internal/model/record"
	"github.com/dunlindb/dunlin/ring/token"
	"github.com/dunlindb/dunlin/storage"
)

// These limit what is read between two batches of a committer. Each purge of sealed rows rewrites a
// pack of every run, so it takes enough small rows to fill several packs.
const (
	purgeAtOnce       = 64
	purgeSealedAtOnce = 2048
	purgeBytes        = 1 << 20
)

// Purger drops tombstones, and the data that they hide or that has expired. Its methods are safe for concurrent use.
type Purger struct {
	engine   *storage.Engine
	views    *views
	shardIDs *shardIDs
	metrics  *metrics
}

// PurgeRows drops what may go of rows of one range, in key order, as they are now:
// each is read again where nothing else can write it. The error may be
// storage.ErrCorrupt.
func (p *Purger) PurgeRows(ctx context.Context, id token.RangeID, keys [][]byte, form record.PurgeForm) (all record.Purged, err error) {
	if form.Deleted > 0 { // the rows are in a gap, and not known to be deleted
		p.shardIDs.forget(id)
	}
	for len(keys) > 0 {
		some := keys[:ofFirstLeaf(keys)]
		read := len(some)
		var done record.Purged
		c := p.engine.CommitterOf(id)
		err := p.engine.Rewrite(ctx, c, func(b *storage.Batch) (err error) {
			if v := p.views.committers[c].view; v == nil || retired(v, some[0]) {
				return nil // the window is about to go, or has gone
			}
			read, err = p.purgeKeys(b, some, nil, form, &done)
			return err
		})
		if err != nil {
			return all, fmt.Errorf("replica: purge rows of range %d: %w", id, err)
		}
		keys = keys[read:]
		p.count(done)
		all.Keys, all.Bytes = all.Keys+done.Keys, all.Bytes+done.Bytes
	}
	return all, nil
}

// PurgeHead drops what may go of a partition's head, if it is still what it was when
// the rows that it hides were dropped.
func (p *Purger) PurgeHead(ctx context.Context, id token.RangeID, key, was []byte, form record.PurgeForm) (done record.Purged, err error) {
	if len(was) == 0 {
		return done, nil
	}
	err = p.engine.Rewrite(ctx, p.engine.CommitterOf(id), func(b *storage.Batch) error {
		_, err := p.purgeKeys(b, [][]byte{key}, was, form, &done)
		return err
	})
	if err != nil {
		return record.Purged{}, fmt.Errorf("replica: purge a head of range %d: %w", id, err)
	}
	p.count(done)
	return done, nil
}

// ofFirstLeaf counts the first keys that one purger reads: they are of one leaf.
func ofFirstLeaf(keys [][]byte) int {
	leaf, _ := record.LeafOf(keys[0])
	n, limit := 1, purgeAtOnce
	if leaf.Space == record.SpaceWindows {
		limit = purgeSealedAtOnce
	}
	for ; n < min(len(keys), limit); n++ {
		if l, _ := record.LeafOf(keys[n]); l != leaf {
			break
		}
	}
	return n
}

func (p *Purger) count(done record.Purged) {
	p.metrics.purgedKeys.Add(float64(done.Keys))
	p.metrics.purgedBytes.Add(float64(done.Bytes))
}

// purgeKeys replaces keys of one leaf by what is left of them; with was, only those that
// are still that. It returns how many of the keys it has read, which is at least one.
func (p *Purger) purgeKeys(b *storage.Batch, keys [][]byte, was []byte, form record.PurgeForm, done *record.Purged) (read int, err error) {
	leaf, ok := record.LeafOf(keys[0])
	if !ok {
		return 0, storage.ErrCorrupt
	}
	w := storage.NewWalker(p.engine)
	if err := w.Begin(storage.WalkRequest{Leaf: leaf, PurgeForm: form}); err != nil {
		return 0, err
	}
	for size := 0; read < len(keys) && size < purgeBytes && err == nil; read++ {
		if w.Find(keys[read]) && (was == nil || bytes.Equal(w.Fragment(), was)) {
			size += len(w.Fragment())
			err = purgeKey(b, w, done)
		}
	}
	return read, errors.Join(err, w.End())
}

// purgeKey replaces the key at hand by what is left of it.
func purgeKey(b *storage.Batch, w *storage.Walker, done *record.Purged) error {
	left, less, err := w.Purged()
	switch {
	case err != nil || !less:
		return err
	case len(left) == 0:
		b.DeleteAt(w)
		done.Bytes += len(w.Key())
	default:
		b.Set(w.Key(), left)
	}
	done.Keys++
	// What is left may be longer: timestamps are written relative to a part that may go.
	done.Bytes += max(0, len(w.Fragment())-len(left))
	return nil
}
