package storage

import (
	"encoding/binary"
	"errors"
	"fmt"
	"math"
	"time"

	"github.com/dunlindb/dunlin/internal/model/record"
	"github.com/dunlindb/dunlin/storage/internal/runs"
)

// ErrBadPack is a pack from another store that fails the checks of a Reception.
var ErrBadPack = runs.ErrBadPack

// Offer lists the sealed runs whose packs another store may copy, the largest first. It holds
// them as Hold does.
func (s *SealedRuns) Offer(hold time.Duration) []uint32 { return s.runs.Offer(hold) }

// Hold keeps sealed runs out of merges for a time.
func (s *SealedRuns) Hold(ids []uint32, d time.Duration) { s.runs.Hold(ids, d) }

// PackPage is consecutive packs of a sealed run, as they are stored.
type PackPage struct {
	Packs      [][]byte
	Next       []byte // where the next page begins; nil: the run is over, or gone
	Unfinished bool   // the run is still being written, and the page is empty
}

// ReadPacks reads about so many bytes of a run's packs, from a key on, in the leaves that wants
// chooses just before each is read. It leaves out damaged packs, and those that a partition or range
// tombstone may shadow.
func (s *SealedRuns) ReadPacks(run uint32, from []byte, size int, wants func(record.Leaf) bool) (PackPage, error) {
	if !s.gate.enter() {
		return PackPage{}, ErrClosed
	}
	defer s.gate.leave()
	page, err := s.runs.ReadPacks(runs.PackRequest{Run: run, From: from, Bytes: size, Wants: wants})
	if err != nil {
		return PackPage{}, fmt.Errorf("storage: read packs: %w", err)
	}
	return PackPage(page), nil
}

// FirstKeyOfPack returns the key that a pack claims to begin with. The error is ErrBadPack.
func FirstKeyOfPack(pack []byte) ([]byte, error) { return runs.FirstKey(pack) }

// Reception writes one sealed run from the packs of other stores, piece by piece. Its rows pass no
// committer, so the caller does for them what the items of committers do for other rows.
//
// It belongs to one goroutine, and Close must follow. After an error other than ErrBadPack, only
// Close may.
type Reception struct {
	into *SealedRuns
	run  *runs.Reception
}

// Receive begins a Reception. It must follow Format.KeepSynopses.
func (s *SealedRuns) Receive() (*Reception, error) {
	if !s.runs.Extended() {
		return nil, errors.New("storage: the directory's format is too old to receive packs")
	}
	if !s.gate.enter() {
		return nil, ErrClosed
	}
	return &Reception{into: s, run: s.runs.Receive()}, nil
}

// CanReceive reports whether another run may begin. Writes are refused if merges fall too far behind,
// and received runs must not cause that.
func (s *SealedRuns) CanReceive() bool { return s.disk.check() == nil && !s.runs.Stats().Crowded }

// Add checks a pack that lies after the last one, and adds it to the open piece. see gets each row,
// and may refuse the pack. After ErrBadPack nothing was added. A full disk yields a *DiskFullError.
func (r *Reception) Add(pack []byte, see func(key, suffix, fragment []byte) error) (rows int, err error) {
	return r.run.Add(pack, see)
}

// Full reports whether the open piece should be installed.
func (r *Reception) Full() bool { return r.run.Full() }

// Last returns the key of the last row that was added. It is valid until the next Add.
func (r *Reception) Last() []byte { return r.run.Last() }

// Prepare does the slow part of Install. No Add may come in between.
func (r *Reception) Prepare() error { return r.run.Prepare() }

// Install makes the rows of the open piece visible and durable, after all batches that were applied
// before. No span of the piece may have been removed since its packs were read, or be removed meanwhile.
func (r *Reception) Install() error {
	if err := r.into.noteReceived(r.run.Newest()); err != nil {
		return err
	}
	for _, window := range r.run.Windows() {
		r.into.windows.note(window)
	}
	if err := r.run.Install(); err != nil {
		return fmt.Errorf("storage: install received packs: %w", err)
	}
	return nil
}

// Close ends the run with the pieces that were installed.
func (r *Reception) Close() error {
	defer r.into.gate.leave()
	if err := r.run.Close(); err != nil {
		return fmt.Errorf("storage: finish a received run: %w", err)
	}
	return nil
}

// noteReceived is noteNewest for received rows. Tombstone GC may move such a row to a generation,
// whose files a tail must then not skip. Calls do not overlap, as a Reception's caller ensures.
func (s *SealedRuns) noteReceived(newest int64) error {
	s.newest.raise(newest)
	if newest < time.Now().UnixMicro()-newestAhead { // the next start begins at its clock
		return nil
	}
	const key = newestPrefix + "received"
	if stored, err := storedBound(s.meta, key); err != nil || stored >= newest {
		return err
	}
	bound := min(newest, math.MaxInt64-newestAhead) + newestAhead
	return s.meta.Set(key, binary.BigEndian.AppendUint64(nil, uint64(bound)))
}
