package runs

import "github.com/dunlindb/dunlin/internal/process/conc"

// A search walks each unsealed row, where it would skip most sealed ones by their synopses. With large
// memtables gigabytes wait for a seal, so more memory would make searches slower. But a small seal
// makes a small run, which must be merged once or twice more, and a store that nobody searches should
// not pay for that. So the searches decide: once they have cost about what those merges will, the
// generations are sealed early.

// searchesPerSeal is how many times searches walk the unsealed rows before these are sealed early.
const searchesPerSeal = 4

// A scattered row in the logs costs a search as much as this many more rows: with a system call of its own,
// and with its share of a read-ahead. So the first or the second search of such rows has them sealed.
const (
	rowsPerCall  = 4
	rowsPerFetch = 1
)

// NoteSearch says that the iterator has served a search, and is about to be closed.
func (it *Iter) NoteSearch() { it.store.jobs.noteSearched(it.walked) }

// noteSearched counts the unsealed rows that a search has walked, and asks for an early seal if one is due.
func (s *scheduler) noteSearched(rows int) {
	if rows == 0 || s.cfg.EarlyBytes == 0 {
		return
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	var waiting []*source
	var unsealed volume
	for _, src := range s.list() {
		if src.kind != run && src.job == nil && !src.early {
			waiting = append(waiting, src)
			unsealed.add(src.volume)
		}
	}
	if unsealed.raw < s.cfg.EarlyBytes {
		s.searched = 0 // so few rows are no reason for a small run
		return
	}
	s.searched += int64(rows)
	if s.searched < searchesPerSeal*unsealed.rows {
		return
	}
	for _, g := range waiting {
		g.early = true
	}
	s.searched = 0
	s.gens.closeKeyed()
	s.gens.closeLogged()
	conc.Signal(s.wake.worker)
}
