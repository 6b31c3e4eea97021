package storage

import (
	"github.com/dunlindb/dunlin/record"
	"github.com/dunlindb/dunlin/storage/internal/recent"
)

// journalShare is the size of the journal of recent keys, as a divisor of a memtable's. A tail that
// is too far behind for the journal walks the memtables. By then the keys of its new rows alone would
// fill an eighth of one, so the walk costs a limited multiple of what these rows cost.
const journalShare = 8

// listRecent gives the journal those of a batch's rows that it wants. They are sorted by key, and
// newest is the greatest of their times.
func (e *Engine) listRecent(rows []entry, newest int64) {
	e.newest.raise(newest) // first, as recent.New demands
	table := e.recent.Table()
	if table == 0 {
		return
	}
	count, size := 0, 0
	for _, r := range rows {
		if isRowOf(table, r.key) {
			count++
			size += len(r.key)
		}
	}
	if count == 0 {
		return
	}
	keys := recent.NewBatch(count, size)
	for _, r := range rows {
		if isRowOf(table, r.key) {
			keys.Add(r.key, record.Latest(r.value))
		}
	}
	e.recent.Add(table, keys)
}

// isRowOf reports whether a key is that of a table's row, and not of a partition header or of Paxos state.
func isRowOf(table uint32, key []byte) bool {
	id, _ := record.KeyTable(key)
	space, _ := record.KeySpace(key)
	return id == table && space != record.SpaceHeads && space != record.SpacePaxos
}
