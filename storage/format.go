package storage

import (
	"bytes"
	"encoding/binary"
	"errors"
	"fmt"

	"github.com/dunlindb/dunlin/storage/internal/runs"
)

// The versions of everything under the directory that is not Pebble's; any other is refused.
const (
	formatUnsealed = 3 // a range has several leaves of a table; new directories begin here
	formatSealed   = 4 // the row store may have generations and runs
	formatExtended = 5 // runs may be extended: they store sums and other facts about their rows
	formatSynopses = 6 // runs may have synopses: see KeepSynopses
	formatVersion  = 7 // generations may be logged: see LogRows
)

// Format raises the version of the data directory. Each version is durable before the runs use it.
// Its calls must not overlap.
type Format struct {
	meta *Meta
	runs *runs.Store
}

// keyEventTables has the last argument of KeepSynopses in the meta store. Jobs begin with the engine,
// before the caller has read its schema.
const keyEventTables = "storage/event-tables"

// KeepSynopses has the rows of windowed tables sealed into extended runs, also after a restart. The packs
// of some tables of events get synopses for searches. Each call replaces the tables of the last. It raises
// the directory's format for good, since release 0.4 would delete a pack and leave its synopsis.
func (f Format) KeepSynopses(eventTables []uint32) error {
	encoded := []byte{}
	for _, table := range eventTables {
		encoded = binary.BigEndian.AppendUint32(encoded, table)
	}
	stored, _, err := f.meta.Get(keyEventTables)
	if err != nil || f.runs.KeepsSynopses() && bytes.Equal(stored, encoded) {
		return err
	}
	format := uint64(formatSynopses)
	if f.runs.LogsRows() {
		format = formatVersion
	}
	err = f.meta.SetAll(map[string][]byte{keyFormat: binary.AppendUvarint(nil, format), keyEventTables: encoded})
	if err != nil {
		return err
	}
	f.runs.KeepSynopses(eventTables)
	return nil
}

// LogRows has the rows of windowed tables stay in the write-ahead log until they are sealed, also after
// a restart. It follows KeepSynopses. It raises the directory's format for good, since release 0.5
// would delete those logs. In that format, new synopses have version 2.
func (f Format) LogRows() error {
	if f.runs.LogsRows() {
		return nil
	}
	if !f.runs.KeepsSynopses() {
		return errors.New("storage: LogRows must follow KeepSynopses")
	}
	if err := f.meta.Set(keyFormat, binary.AppendUvarint(nil, formatVersion)); err != nil {
		return err
	}
	f.runs.LogRows()
	return nil
}

// resumeSynopses repeats the last KeepSynopses of an earlier process.
func (f Format) resumeSynopses() error {
	encoded, _, err := f.meta.Get(keyEventTables)
	if err != nil {
		return fmt.Errorf("storage: read the tables that have synopses: %w", err)
	}
	var tables []uint32
	for ; len(encoded) >= 4; encoded = encoded[4:] {
		tables = append(tables, binary.BigEndian.Uint32(encoded))
	}
	f.runs.KeepSynopses(tables)
	return nil
}

// resume has the runs go on in the version that an earlier process has stored.
func (f Format) resume(version uint64) error {
	switch version {
	case formatSealed:
		f.runs.Seal()
	case formatExtended:
		f.runs.Extend()
	case formatSynopses:
		return f.resumeSynopses()
	case formatVersion:
		f.runs.LogRows()
		return f.resumeSynopses()
	}
	return nil
}
