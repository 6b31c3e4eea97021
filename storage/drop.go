package storage

import "github.com/dunlindb/dunlin/internal/model/record"

// tableSpan is all keys of a table.
func tableSpan(table uint32) Span {
	return Span{Lower: record.AppendSpacePrefix(nil, table, 0), Upper: record.AppendSpacePrefix(nil, table+1, 0)}
}

// DeleteTable removes all keys of a table that nobody writes to any more.
func (b *Batch) DeleteTable(table uint32) {
	all := tableSpan(table)
	b.DeleteRange(all.Lower, all.Upper)
	b.windows.replace(table, func([]uint32) []uint32 { return nil })
}

// reclaimMin is how much of a table has to be in files for Reclaim to flush.
const reclaimMin = 1 << 20

// Reclaim gives back at once the files that hold only a table that DeleteTable has removed:
// Pebble drops them when the deletion is in a file too. The reclaimer frees the rest in its turn.
func (e *Engine) Reclaim(table uint32) error {
	if !e.gate.enter() {
		return ErrClosed
	}
	defer e.gate.leave()
	size, err := diskUsage(e.rows, e.runs, tableSpan(table))
	if err == nil && size >= reclaimMin {
		_, err = e.rows.AsyncFlush()
	}
	return corrupted("storage: reclaim space", err)
}
