package storage

import (
	"encoding/binary"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path"
	"path/filepath"
	"slices"

	"github.com/cockroachdb/pebble/v2"
	"github.com/cockroachdb/pebble/v2/vfs"
)

// lockFile is Pebble's lock in each store.
const lockFile = "LOCK"

// ErrNoDataDir says that a directory is not the data directory of a node.
var ErrNoDataDir = errors.New("it is not a data directory: it has no subdirectory " + metaDir)

// RowReader reads a store of rows.
type RowReader struct{ engine *Engine }

// Cursor is Engine.Cursor.
func (r RowReader) Cursor(lower, upper []byte) (*Cursor, error) { return r.engine.Cursor(lower, upper) }

// DamageAround is Engine.DamageAround.
func (r RowReader) DamageAround(key []byte) (s Span, found bool, err error) {
	return r.engine.DamageAround(key)
}

// Size estimates the bytes that a span takes on disk; 0 if the estimate meets damage.
func (r RowReader) Size(s Span) int64 {
	size, _ := diskUsage(r.engine.rows, r.engine.runs, s)
	return int64(size)
}

// Stopped is the data directory of a stopped node, or a snapshot of a running node's. It shows
// what the node would find at its next start, and refuses writes.
type Stopped struct {
	RowReader
	// Format is the directory's format version: an older one, or that of this release.
	Format uint64
	// LostRows and LostHints say that a log is damaged: the store lacks what that log had after the damage.
	LostRows, LostHints bool
	// LostMeta says that Rescue met a damaged log or table file of the meta store. The catalog may be an earlier one.
	LostMeta bool
	// LostFiles says that Rescue met a manifest that is damaged, or lists missing files. The store shows the
	// table files that are there, and may show keys that had been removed from them.
	LostFiles bool

	salvaged    []string
	damagedLogs []string
	// lostTable says that a table file of rows is missing or damaged, and that no manifest tells its bounds.
	lostTable bool
}

// DamagedLogs names the logs that Rescue has read only up to their damage, or in which it has missed rows.
// A start with these as Env.AcceptDamagedLogs also keeps the records after the damage. The list is empty if
// other damage prevents such a start.
func (s *Stopped) DamagedLogs() []string {
	if s.LostFiles || s.LostMeta {
		return nil
	}
	return slices.Compact(slices.Sorted(slices.Values(s.damagedLogs)))
}

func (s *Stopped) noteDamagedLog(store, file string) {
	s.damagedLogs = append(s.damagedLogs, path.Join(store, file))
}

// Salvaged names the damaged files of which Rescue shows only the readable blocks or rows.
func (s *Stopped) Salvaged() []string { return s.salvaged }

// Meta returns the meta store.
func (s *Stopped) Meta() *Meta { return s.engine.Meta() }

// Hints returns the hint store.
func (s *Stopped) Hints() *Hints { return s.engine.Hints() }

// Open opens a data directory, and keeps a node from starting in it until the workspace is closed.
// It refuses the damage that a start refuses. The errors are ErrNoDataDir, ErrInUse, *FormatError, *PartialError, ErrCorrupt, and others.
func (w *Workspace) Open(dir string) (*Stopped, error) { return w.open(dir, false) }

// Rescue is Open for a directory that may be damaged. It reads all table files
// first, and leaves out the blocks that cannot be read, with any tombstones and newer versions in
// them. It reads a damaged log up to the damage, and does without a damaged manifest. The workspace
// needs room for a copy of each damaged file, and without a manifest of all table files that overlap.
func (w *Workspace) Rescue(dir string) (*Stopped, error) { return w.open(dir, true) }

func (w *Workspace) open(dir string, salvage bool) (*Stopped, error) {
	dir, err := filepath.Abs(dir)
	if err != nil {
		return nil, err
	}
	if _, err := os.Stat(filepath.Join(dir, metaDir)); errors.Is(err, fs.ErrNotExist) {
		return nil, ErrNoDataDir
	}
	unlock, err := lockShared(filepath.Join(dir, metaDir, lockFile))
	if err != nil {
		return nil, err
	}
	w.closers = append(w.closers, unlock)

	e := w.newEngine(dir)
	s := &Stopped{RowReader: RowReader{e}}
	if err := w.openMeta(s, salvage); err != nil {
		return nil, err
	}
	if e.hints, s.LostHints, err = w.openStore(s, hintsDir, nil, salvage); err != nil {
		return nil, err
	}
	if e.rows, s.LostRows, err = w.openStore(s, rowsDir, e.merger(), salvage); err != nil {
		return nil, err
	}
	e.metadata.rows = e.rows
	if err := e.openRunsToRead(len(s.Salvaged()) > 0 || s.LostFiles); err != nil {
		return nil, err
	}
	if err := s.checkLoggedRows(salvage); err != nil {
		return nil, err
	}
	if !salvage {
		if err := e.metadata.loadCheckpoint(); err != nil {
			return nil, fmt.Errorf("storage: %w", err)
		}
	}
	intact := len(s.Salvaged()) == 0 && !s.LostFiles // else the store's own keys may be among the lost ones
	if !s.LostRows && intact {
		if s.LostRows, err = s.lacksSyncedBatch(); err != nil {
			return nil, err
		}
	}
	if salvage && (s.LostRows || s.LostHints || s.LostMeta) {
		intact = false // a young store has its id only in its log
	}
	return s, e.dir.checkStoreIDs(e.stores(), intact)
}

// checkLoggedRows notes the rows that the logs have lost. A rescue also leaves out those that cannot be read.
func (s *Stopped) checkLoggedRows(salvage bool) error {
	store := s.engine.runs
	lost := store.LostLogs()
	switch {
	case !salvage && len(lost) > 0:
		return s.engine.dir.openError(rowsDir, lostRowsError(lost[0]))
	case !salvage:
		return nil
	}
	s.LostRows = s.LostRows || len(lost) > 0
	for _, file := range lost {
		s.noteDamagedLog(rowsDir, file)
	}
	if err := s.findLostBuffers(); err != nil {
		return corrupted("storage: find unsealed rows in the logs", err)
	}
	damaged, err := store.SkipDamagedRows()
	for _, name := range damaged {
		s.salvaged = append(s.salvaged, filepath.Join(rowsDir, name))
	}
	return corrupted("storage: read unsealed rows", err)
}

// findLostBuffers saves the rows of a buffer whose commits were listed only in a table file that is lost.
func (s *Stopped) findLostBuffers() error {
	if !s.lostTable {
		return nil
	}
	// Each eviction notes the last log of its buffer, so a later buffer has commits in that log or after it.
	flushed, err := flushedLog(s.engine.rows)
	if err != nil {
		return err
	}
	return s.engine.runs.FindLostBuffers(flushed)
}

// openMeta opens the meta store, and reads the format.
func (w *Workspace) openMeta(s *Stopped, salvage bool) (err error) {
	e := s.engine
	if e.meta, s.LostMeta, err = w.openStore(s, metaDir, nil, salvage); err != nil {
		return err
	}
	e.metadata.db = e.meta
	// An earlier state of the meta store would pass for the present one, with its catalog and horizons.
	if s.LostMeta && !salvage {
		return fmt.Errorf("storage: the log of the store %s: %w", metaDir, ErrCorrupt)
	}
	s.LostMeta = s.LostMeta || len(s.Salvaged()) > 0
	s.Format, err = e.storedFormat()
	if s.LostMeta && errors.As(err, new(*PartialError)) {
		return fmt.Errorf("storage: the store %s has lost its format version: %w", metaDir, ErrCorrupt)
	}
	return err
}

// openStore opens a store through a temporary directory of links to its files. lost says that a log
// is damaged.
//
// Opened read-only in place, a store would keep its unflushed log in memory: up to 64 MiB for each
// directory. So it is first opened for writing among the links. That flushes the log into new files
// beside them, and whatever Pebble deletes is only a link.
func (w *Workspace) openStore(s *Stopped, name string, merger *pebble.Merger, salvage bool) (db *pebble.DB, lost bool, err error) {
	e := s.engine
	source := filepath.Join(e.cfg.Dir, name)
	files, err := os.ReadDir(source)
	if errors.Is(err, fs.ErrNotExist) {
		return nil, false, &PartialError{Dir: e.cfg.Dir, Reason: "the store " + name + " is missing"}
	}
	if err != nil {
		return nil, false, err
	}
	stored, err := readStoreFiles(source, files)
	if err != nil {
		return nil, false, err
	}
	err = checkManifest(vfs.Default, source)
	rebuilding := salvage && (errors.Is(err, ErrCorrupt) || stored.disagree())
	if err != nil && !rebuilding {
		return nil, false, e.dir.openError(name, err)
	}
	if err := s.checkLiveLogs(name, salvage); err != nil {
		return nil, false, e.dir.openError(name, err)
	}
	hole, err := newestLogHasHole(source)
	if err != nil {
		return nil, false, err
	}
	dir, err := linkFiles(w.dir, source, files)
	if err != nil {
		return nil, false, temporaryError(err)
	}
	options := w.options(merger)
	options.ErrorIfNotExists = true
	options.DisableAutomaticCompactions = true
	options.DisableConsistencyCheck = salvage // a damaged file, or its copy, has another size
	var damaged []string
	if rebuilding {
		s.LostFiles = true
		dir, damaged, lost, err = w.rebuildStore(dir, stored, options)
		if name == rowsDir {
			s.lostTable = stored.lackTable() || len(damaged) > 0
		}
	} else {
		damaged, err = w.recoverStore(dir, options, salvage)
	}
	if err != nil {
		return nil, false, e.dir.openError(name, err)
	}
	for _, file := range damaged {
		s.salvaged = append(s.salvaged, filepath.Join(name, file))
	}
	options.ReadOnly = true
	if db, err = pebble.Open(dir, options); err != nil {
		return nil, false, e.dir.openError(name, err)
	}
	return db, hole || lost, nil
}

// checkLiveLogs refuses the damaged logs of a store, since these may have had tombstones that other replicas
// have collected since. A rescue notes them instead.
func (s *Stopped) checkLiveLogs(store string, salvage bool) error {
	damaged, err := damagedLogs(vfs.Default, filepath.Join(s.engine.cfg.Dir, store))
	if !salvage {
		return firstDamage(damaged, err)
	}
	for _, log := range damaged { // newestLogHasHole meets the same error
		s.noteDamagedLog(store, log.File)
	}
	return nil
}

// recoverStore has Pebble flush the logs in a directory of links, each up to its first invalid chunk. With
// salvage it replaces the damaged table files, which it returns.
func (w *Workspace) recoverStore(links string, options *pebble.Options, salvage bool) (damaged []string, err error) {
	var tables []string
	err = w.write(func() error {
		db, err := pebble.Open(links, options)
		if err != nil {
			return err
		}
		tables, err = liveTables(db)
		return errors.Join(err, db.Close())
	})
	if err == nil && salvage {
		damaged, err = salvageTables(links, tables, options)
	}
	return damaged, err
}

// linkFiles makes a directory in parent with symbolic links to files of source.
func linkFiles(parent, source string, files []os.DirEntry) (dir string, err error) {
	if dir, err = os.MkdirTemp(parent, filepath.Base(source)); err != nil {
		return "", err
	}
	for _, f := range files {
		if f.Name() == lockFile { // locking it would truncate it
			continue
		}
		if err := os.Symlink(filepath.Join(source, f.Name()), filepath.Join(dir, f.Name())); err != nil {
			return "", err
		}
	}
	return dir, nil
}

// storedFormat reads the format version, and refuses one that is newer than this release.
func (e *Engine) storedFormat() (uint64, error) {
	value, _, err := e.metadata.Get(keyFormat)
	if err != nil {
		return 0, err
	}
	found, n := binary.Uvarint(value)
	switch {
	case n <= 0:
		return 0, &PartialError{Dir: e.cfg.Dir, Reason: "its format version is missing"}
	case found > formatVersion:
		return 0, &FormatError{Dir: e.cfg.Dir, Found: found, Known: formatVersion}
	}
	return found, nil
}
