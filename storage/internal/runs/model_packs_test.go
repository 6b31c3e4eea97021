package runs

import (
	"bytes"
	"maps"
	"sync/atomic"

	"github.com/cockroachdb/pebble/v2"
	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/dunlindb/dunlin/internal/model/record"
)

// foreignRun returns the packs of a run of another store, and their rows. The trial's store has
// other fragments of some of those rows.
func (r *trial) foreignRun() (packs [][]byte, rows model) {
	sender := openStore(r.t, vfs.NewMem(), new(atomic.Uint64))
	defer sender.close()
	sender.Extend()
	rows = model{}
	sender.write(pebble.NoSync, func(b *Batch) {
		for i := range 1 + r.random.IntN(30) {
			key, value := r.key(), r.value()
			if i%4 == 3 {
				key = r.storedKey()
			}
			rows.merge(key, value)
			must(r.t, b.Merge(key, value, record.Latest(value)))
		}
	})
	sender.drain(true)
	request := PackRequest{Run: sender.Offer(0)[0], Bytes: 4 << 10, Wants: func(record.Leaf) bool { return true }}
	for {
		page, err := sender.ReadPacks(request)
		must(r.t, err)
		packs = append(packs, page.Packs...)
		if page.Next == nil {
			return packs, rows
		}
		request.From = page.Next
	}
}

// receive stores a run of another store in several pieces, and may abandon the last piece.
func (r *trial) receive() {
	if !r.store.Extended() {
		return
	}
	packs, uninstalled := r.foreignRun()
	r.store.writing = func() {}
	reception := r.store.Receive()
	complete := r.random.IntN(4) > 0
	for i, encoded := range packs {
		_, err := reception.Add(encoded, func(_, _, _ []byte) error { return nil })
		must(r.t, err)
		if r.random.IntN(5) == 0 || complete && i == len(packs)-1 {
			r.installPiece(reception, uninstalled)
			r.betweenPieces()
		}
	}
	must(r.t, reception.Close())
	if complete && len(uninstalled) > 0 {
		r.t.Fatalf("%d rows of the sender were in no pack", len(uninstalled))
	}
	r.read()
}

// installPiece moves the rows of the open piece from uninstalled to the model. The piece is a step
// of the history, and must make the unsynced batch before it durable.
func (r *trial) installPiece(reception *Reception, uninstalled model) {
	r.batch(true, pebble.NoSync)
	for _, key := range uninstalled.keys(Span{Upper: keySpan(reception.Last()).Upper}) {
		r.now.merge([]byte(key), uninstalled[key])
		r.arrived[key] = r.marks.Load()
		delete(uninstalled, key)
	}
	must(r.t, reception.Install())
	r.history = append(r.history, maps.Clone(r.now))
	r.locked(func() { r.synced = len(r.history) - 1 })
	r.pieces++
}

// betweenPieces uses the store while a received run is incomplete.
func (r *trial) betweenPieces() {
	switch r.random.IntN(4) {
	case 0:
		r.locked(r.noteCrash)
	case 1:
		r.job(false)
		r.store.writing = func() {}
	case 2:
		r.read()
	default:
		r.readRecent()
	}
}

// hasPieceAfter reports whether a received piece follows a batch in the history, and a store has
// exactly the rows of that step. A piece does not change counterKey, so only the rows can tell.
func (r *trial) hasPieceAfter(s *testStore, batch int) bool {
	if batch+1 == len(r.history) || !bytes.Equal(r.history[batch][string(counterKey)], r.history[batch+1][string(counterKey)]) {
		return false
	}
	it, stored := s.iter(IterOptions{}), model{}
	for ok := it.First(); ok; ok = it.NextPrefix() {
		value, err := it.ValueAndErr()
		must(r.t, err)
		stored[string(it.Key())] = bytes.Clone(value)
	}
	must(r.t, it.Close())
	return maps.EqualFunc(stored, r.history[batch+1], bytes.Equal)
}
