package datadir

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/dunlindb/dunlin/hinted"
	"github.com/dunlindb/dunlin/hinted/batchlog"
	"github.com/dunlindb/dunlin/internal/model/record"
	"github.com/dunlindb/dunlin/internal/process/hlc"
	"github.com/dunlindb/dunlin/internal/quorum"
	"github.com/dunlindb/dunlin/storage"
)

// loadPending sorts the writes that the nodes had promised to deliver: hints that counted toward a
// write, and logged batches. Best-effort hints are not among them. No acknowledgement rests on
// those, and they do not hold back tombstone GC, so they could bring deleted rows back.
func (s *Source) loadPending(ctx context.Context) (err error) {
	if s.pending, err = s.workspace.NewSpool(); err != nil {
		return err
	}
	add := func(born hlc.Timestamp, entries []byte) error {
		if err := ctx.Err(); err != nil {
			return err
		}
		return s.addPending(born, entries)
	}
	for _, d := range s.dirs {
		hints := d.store.Hints()
		errs := []error{hinted.EachCounted(hints, add), batchlog.EachStored(hints, add)}
		if d.store.LostHints {
			errs = append(errs, fmt.Errorf("%w in their log", storage.ErrCorrupt))
		}
		for _, err := range errs {
			if err == nil {
				continue
			}
			if !errors.Is(err, storage.ErrCorrupt) {
				return fmt.Errorf("cannot read the hints of %s: %w", d.path, err)
			}
			problem := fmt.Sprintf("some hints of %s are damaged (%v), so acknowledged writes may be missing", d.path, err)
			switch {
			case s.opts.Rescue:
				s.warnOfRescue("%s", problem)
			case s.opts.Level == quorum.One:
				s.warnf("%s", problem)
			default:
				return fmt.Errorf("%s: accept that with --level one, or with --rescue", problem)
			}
		}
	}
	return s.pending.Flush()
}

// addPending spools the rows of one write that belong to the selected tables.
func (s *Source) addPending(born hlc.Timestamp, entries []byte) error {
	for len(entries) > 0 {
		key, fragment, rest, err := record.NextEntry(entries)
		if err != nil {
			return fmt.Errorf("%w: %w", storage.ErrCorrupt, err)
		}
		entries = rest
		k, err := record.ParseKey(key)
		if err != nil {
			return fmt.Errorf("%w: %w", storage.ErrCorrupt, err)
		}
		t := s.table(k.Table)
		if t == nil || s.delivered(t, k, born) {
			continue
		}
		if err := s.pending.Add(key, fragment); err != nil {
			return err
		}
	}
	return nil
}

// delivered reports whether a replica that is read has a GC horizon beyond a write. A pending write
// holds the horizon back, so this one was delivered after its directory was copied. It may have
// been deleted since, and its tombstone collected.
func (s *Source) delivered(t *table, k record.Key, born hlc.Timestamp) bool {
	r := k.Token.Range()
	for i, d := range s.dirs {
		if t.ranges[i].Has(r) && born.Seconds() < d.horizons[r] {
			return true
		}
	}
	return false
}

// table finds a selected table; nil if there is none.
func (s *Source) table(id uint32) *table {
	i := slices.IndexFunc(s.tables, func(t *table) bool { return t.ID == id })
	if i < 0 {
		return nil
	}
	return s.tables[i]
}
