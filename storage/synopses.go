package storage

import (
	"bytes"
	"encoding/binary"
	"errors"
	"fmt"

	"github.com/dunlindb/dunlin/internal/format/backfill"
)

// keyEventTables has the last argument of KeepSynopses in the meta store. Jobs begin with the engine,
// before the caller has read its schema.
const keyEventTables = "storage/event-tables"

// KeepSynopses is ExtendRuns for format 6, in which the sealed packs of some tables of events
// have synopses for searches. Each call replaces the tables of the last. It raises the directory's
// format for good, since release 0.4 would delete a pack and leave its synopsis.
func (e *Engine) KeepSynopses(eventTables []uint32) error {
	encoded := []byte{}
	for _, table := range eventTables {
		encoded = binary.BigEndian.AppendUint32(encoded, table)
	}
	stored, _, err := e.metadata.Get(keyEventTables)
	if err != nil || e.runs.KeepsSynopses() && bytes.Equal(stored, encoded) {
		return err
	}
	format := uint64(formatSynopses)
	if e.runs.LogsRows() {
		format = formatVersion
	}
	err = e.metadata.SetAll(map[string][]byte{keyFormat: binary.AppendUvarint(nil, format), keyEventTables: encoded})
	if err != nil {
		return err
	}
	e.runs.KeepSynopses(eventTables)
	return nil
}

// resumeSynopses repeats the last KeepSynopses of an earlier process.
func (e *Engine) resumeSynopses() error {
	encoded, _, err := e.metadata.Get(keyEventTables)
	if err != nil {
		return fmt.Errorf("storage: read the tables that have synopses: %w", err)
	}
	var tables []uint32
	for ; len(encoded) >= 4; encoded = encoded[4:] {
		tables = append(tables, binary.BigEndian.Uint32(encoded))
	}
	e.runs.KeepSynopses(tables)
	return nil
}

// BackfillSynopses reports the sealed events that lack synopses. With a positive rate, in bytes a
// second, the engine also rewrites their runs for the next minute. The call does not wait for that.
func (e *Engine) BackfillSynopses(rate int64) (m backfill.Member, err error) {
	if !e.gate.enter() {
		return m, ErrClosed
	}
	defer e.gate.leave()
	if !e.runs.KeepsSynopses() {
		return m, errors.New("the node has not reached feature level 7 yet; try again in a few seconds")
	}
	if rate > 0 {
		e.runs.Backfill(rate)
	}
	left := e.runs.Undescribed()
	m.Runs, m.Bytes = left.Runs, left.Bytes
	switch {
	case left.Runs == 0:
	case e.Disk.check() != nil || left.Cramped > 0 && left.Cramped+left.Held == left.Runs:
		m.Blocked = "the disk has too little free space for a copy; free some space"
	case left.Failure != nil:
		m.Blocked = fmt.Sprintf("new runs cannot be written: %v; check the disk and the node's limits", left.Failure)
	case left.Held == left.Runs:
		m.Blocked = `the runs are damaged, or a new replica is copying them; see "dunlin doctor"`
	}
	return m, nil
}
