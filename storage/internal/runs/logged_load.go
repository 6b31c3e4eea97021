package runs

import (
	"cmp"
	"encoding/binary"
	"errors"
	"io/fs"
	"math"
	"slices"

	"github.com/cockroachdb/pebble/v2"

	"github.com/dunlindb/dunlin/storage/internal/logfile"
	"github.com/dunlindb/dunlin/storage/internal/runs/rowlog"
)

// loadLogged gives a logged generation that was found its logs, or makes its buffer again. describe has run.
func (l *loader) loadLogged(g *source) error {
	g.early = true // as a keyed generation is, so that restarts do not pile up small ones
	encoded, closer, err := l.db.Get(g.key([]byte(evictedTag)))
	switch {
	case err == nil:
		times, logs := decodeEvicted(encoded)
		if err := closer.Close(); err != nil {
			return err
		}
		return l.loadEvicted(g, times, logs)
	case errors.Is(err, pebble.ErrNotFound) && !g.unsummarized, pebble.IsCorruptionError(err):
		return l.loadEvicted(g, nil, nil)
	case !errors.Is(err, pebble.ErrNotFound):
		return err
	}
	block, err := firstKey(l.db, g.rows())
	switch {
	case block != nil, pebble.IsCorruptionError(err): // a rescue has left out its damaged summary
		return l.loadEvicted(g, nil, nil)
	case err != nil:
		return err
	}
	return l.replay(g)
}

// loadEvicted opens a generation's logs. Without times these are unknown, and may be any.
func (l *loader) loadEvicted(g *source, times *rowlog.Times, numbers []uint64) (err error) {
	if times == nil {
		if numbers, err = l.env.Logs.Numbers(0); err != nil {
			return err
		}
	}
	state := &evicted{times: times}
	g.logged.evicted.Store(state)
	for _, number := range numbers {
		log, err := l.env.Logs.OpenLog(number)
		if errors.Is(err, fs.ErrNotExist) {
			l.warnOfMissingLog(number)
			continue // a read of its rows reports damage
		}
		if err != nil {
			return err
		}
		state.logs = append(state.logs, log)
	}
	g.logged.firstLog = firstOf(state.logs)
	g.size = max(g.size, g.volume.raw) // its logs stay whole until it is sealed
	return nil
}

// warnOfMissingLog may give the number away, since it is of an earlier process (ADR 77).
func (l *loader) warnOfMissingLog(number uint64) {
	if l.env.Logger == nil { // the store only reads
		return
	}
	l.env.Logger.Warn("storage: a log with unsealed rows is missing. If you have moved it, stop the node and put it back. "+
		"Otherwise only other replicas can supply its rows", "file", l.env.FS.PathJoin(l.env.Dir, logfile.Name(number)))
}

// replay makes the buffer of a generation that an earlier process has not evicted. The generation stays closed.
func (l *loader) replay(g *source) error {
	r := rowlog.Replay{Generation: g.id, Unlisted: l.env.Salvaged}
	err := l.readCommitKeys(g, &r)
	keysDamaged := pebble.IsCorruptionError(err)
	if keysDamaged {
		r.Unlisted, r.FirstLog = true, 0
	} else if err != nil {
		return err
	}
	if r.Unlisted && len(r.Commits) == 0 { // a rescue has left out all keys, which name the first log
		r.FirstLog = 0
	}
	var rows tally
	buffer, suspect, whole, err := r.Buffer(l.env.Logs, l.env.Charge, func(row rowlog.Row) {
		suffix, _ := suffixOf(row.Key)
		rows.addUnsealed(row.Key, suffix, row.Value, row.Latest)
	})
	if err != nil {
		return err
	}
	if keysDamaged || !whole {
		l.lostLogs = append(l.lostLogs, suspect)
	}
	g.widen(rows.windows)
	g.volume, g.size, g.unsummarized = rows.volume, rows.raw, false
	g.logged.firstLog = r.FirstLog
	l.env.Logs.HoldFrom(r.FirstLog)
	l.moments.advance(func(m *moment) { m.buffers = append(m.buffers, buffered{source: g, buffer: buffer}) })
	return nil
}

// FindLostBuffers replays the generations that have commits in the logs from a number on, but no key. A missing
// table file leaves no other trace of a buffer. It is for a store that only reads, with Env.Salvaged, and must
// precede its first Iter.
func (s *Store) FindLostBuffers(firstLog uint64) error {
	ids, err := rowlog.Generations(s.env.Logs, firstLog)
	if err != nil {
		return err
	}
	for _, id := range ids {
		g := newSource(logged, id)
		if s.sourceOf(g.rows()) != nil {
			continue
		}
		if err := s.loader.describe(g); err != nil {
			return err
		}
		if err := s.loader.replay(g); err != nil {
			return err
		}
		all := append(slices.Clone(s.list()), g)
		slices.SortFunc(all, func(a, b *source) int { return cmp.Compare(a.id, b.id) })
		s.sources.Store(&all)
	}
	return nil
}

// readCommitKeys reads which commits and removals Pebble has recovered of a buffered generation.
func (l *loader) readCommitKeys(g *source, r *rowlog.Replay) error {
	iter, err := l.db.NewIter(&pebble.IterOptions{LowerBound: g.key([]byte(commitTag)), UpperBound: nextPrefix(g.prefix)})
	if err != nil {
		return err
	}
	r.FirstLog = math.MaxUint64 // if there is no commit
	for ok := iter.First(); ok && err == nil; ok = iter.Next() {
		var value []byte
		if value, err = iter.ValueAndErr(); err == nil && !addCommitKey(r, Logical(iter.Key()), value) {
			err = pebble.ErrCorruption
		}
	}
	return cmp.Or(err, iter.Close())
}

// addCommitKey reports whether it could decode a key of a commit or of a removal.
func addCommitKey(r *rowlog.Replay, key, value []byte) (ok bool) {
	if len(key) != len(commitTag)+4 {
		return false
	}
	if string(key[:len(removalTag)]) == removalTag {
		r.Removed, ok = rowlog.AppendRemoved(r.Removed, value)
		return ok
	}
	firstLog, size := binary.Uvarint(value)
	r.FirstLog = firstLog
	r.Commits = append(r.Commits, binary.BigEndian.Uint32(key[len(commitTag):]))
	return size > 0
}

// LostLogs names the logs in which Open has missed rows of a buffered generation. Any leaf may lack rows
// then, or have rows that were removed. The evidence stays until Start.
func (s *Store) LostLogs() (names []string) {
	for _, number := range s.loader.lostLogs {
		names = append(names, logfile.Name(number))
	}
	return slices.Compact(names)
}
