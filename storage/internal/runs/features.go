package runs

import (
	"slices"
	"sync/atomic"

	"github.com/dunlindb/dunlin/internal/format/synopsis"
	"github.com/dunlindb/dunlin/internal/model/record"
)

// This file says what a store of runs may write, given the format of its directory.
//
// A feature is off until the engine has raised the directory to a format that has it, and then stays on.

// Features is safe for concurrent use. The zero value has none.
type Features struct {
	sealing     atomic.Bool
	extended    atomic.Bool
	logging     atomic.Bool
	eventTables atomic.Pointer[[]uint32] // see KeepSynopses
}

// Seal makes batches write the rows of windowed tables to generations from now on.
func (f *Features) Seal() { f.sealing.Store(true) }

// Sealing reports whether Seal was called.
func (f *Features) Sealing() bool { return f.sealing.Load() }

// Extend is Seal, and also lets new runs have all that directory format 5 adds.
func (f *Features) Extend() {
	f.Seal()
	f.extended.Store(true)
}

// Extended reports whether Extend was called.
func (f *Features) Extended() bool { return f.extended.Load() }

// KeepSynopses is Extend, and also gives synopses to the new packs of some tables of events, in place
// of those of the last call. Only directory format 6 may have synopses.
func (f *Features) KeepSynopses(tables []uint32) {
	f.Extend()
	tables = slices.Clone(tables)
	f.eventTables.Store(&tables)
}

// KeepsSynopses reports whether KeepSynopses was called. Without that no run has a synopsis.
func (f *Features) KeepsSynopses() bool { return f.eventTables.Load() != nil }

// LogRows lets batches write to logged generations from now on. Only directory format 7 may have these.
func (f *Features) LogRows() {
	f.Extend()
	f.logging.Store(true)
}

// LogsRows reports whether LogRows was called.
func (f *Features) LogsRows() bool { return f.logging.Load() }

// SynopsisVersion returns the version that new synopses get; 0: none. Version 2 comes with directory
// format 7, as logged rows do. Release 0.5 would take it for damage, and copy each run.
func (f *Features) SynopsisVersion() synopsis.Version {
	switch {
	case !f.KeepsSynopses():
		return 0
	case f.LogsRows():
		return synopsis.Version2
	}
	return synopsis.Version1
}

// IsEvent reports whether a logical key is of a table whose packs get synopses.
func (f *Features) IsEvent(key []byte) bool {
	tables := f.eventTables.Load()
	table, _ := record.KeyTable(key)
	return tables != nil && slices.Contains(*tables, table)
}
