package storage

import (
	"errors"
	"io/fs"
	"math"
	"os"
	"slices"
	"strconv"
	"strings"
	"syscall"

	"github.com/cockroachdb/pebble/v2"
	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/dunlindb/dunlin/storage/internal/logfile"
	"github.com/dunlindb/dunlin/storage/internal/rebuild"
)

// storeFiles are the files of a store that a rescue reads.
type storeFiles struct {
	manifest     *rebuild.Manifest
	tables, logs []uint64 // their numbers, in order
}

func readStoreFiles(dir string, files []os.DirEntry) (storeFiles, error) {
	_, data, err := readManifest(vfs.Default, dir)
	if errors.Is(err, fs.ErrPermission) {
		return storeFiles{}, err
	}
	// Whatever else keeps the manifest from being read is the damage that a rescue gets past.
	s := storeFiles{manifest: rebuild.ReadManifest(data.records())}
	for _, f := range files {
		digits, isTable := strings.CutSuffix(f.Name(), ".sst")
		if number, err := strconv.ParseUint(digits, 10, 64); isTable && err == nil {
			s.tables = append(s.tables, number)
		}
		if number := logfile.Number(f.Name()); number != 0 {
			s.logs = append(s.logs, number)
		}
	}
	slices.Sort(s.tables)
	slices.Sort(s.logs)
	return s, nil
}

// disagree reports whether the files contradict the manifest. That finds a manifest which is cut at the
// end of a record, in a store without the mark of a clean stop.
//
// A crash too leaves table files that the manifest does not know. But it leaves the log that was being
// flushed into them.
func (s storeFiles) disagree() bool {
	if s.lackTable() {
		return true
	}
	return len(s.manifest.Unknown(s.tables)) > 0 && !slices.Contains(s.logs, s.manifest.FirstLog)
}

// lackTable reports whether the manifest needs a table file that is missing.
func (s storeFiles) lackTable() bool {
	for _, file := range s.manifest.Needs() {
		if _, exists := slices.BinarySearch(s.tables, file); !exists {
			return true
		}
	}
	return false
}

// records returns all records that can be read, also those after a damaged one.
func (m manifestFile) records() (all [][]byte) {
	var record []byte
	next := -1 // where the record goes on; -1 if none has begun
	for at, chunk := range m.chunks() {
		switch {
		case beginsManifestRecord(chunk):
			record = nil
		case at != next:
			continue
		}
		record = append(record, chunk[manifestHeaderSize:]...)
		next = at + len(chunk) // a chunk that does not end its record fills its block
		if chunk[6] == manifestTypeFull || chunk[6] == manifestTypeLast {
			all = append(all, record)
			next = -1
		}
	}
	return all
}

// rebuildStore makes a store of the table files and logs in a directory of links, without trusting its
// manifest. It returns the new directory and the damaged table files. lost says that an older log is damaged.
func (w *Workspace) rebuildStore(links string, files storeFiles, options *pebble.Options) (dir string, damaged []string, lost bool, err error) {
	var names []string
	for _, file := range files.tables {
		names = append(names, rebuild.TableName(file))
	}
	if damaged, err = salvageTables(links, names, options); err != nil {
		return "", nil, false, err
	}
	if dir, err = os.MkdirTemp(w.dir, "rebuilt"); err != nil {
		return "", nil, false, temporaryError(err)
	}
	options = options.Clone()
	options.ErrorIfNotExists = false
	options.FormatMajorVersion = formatMajorVersion
	options.L0StopWritesThreshold = math.MaxInt32 // nothing compacts the flushes of the logs
	var lostLog bool                              // not the result: an abandoned operation goes on
	err = w.write(func() error {
		if err := files.manifest.Store(links, dir, files.tables, options); err != nil {
			return err
		}
		db, err := pebble.Open(dir, options)
		if err != nil {
			return err
		}
		lostLog, err = files.replayLogs(db, links, options)
		return errors.Join(err, db.Flush(), db.Close())
	})
	if err != nil {
		return "", nil, false, rebuildError(err)
	}
	return dir, damaged, lostLog, nil
}

// replayLogs reports whether a log before the newest is damaged. Only the newest can be torn by a crash.
func (s storeFiles) replayLogs(db *pebble.DB, dir string, options *pebble.Options) (lost bool, err error) {
	// Logs that are kept for their rows have gaps between them, and too few keys for LogsToReplay to see those.
	flushed, err := flushedLog(db)
	if err != nil {
		return false, err
	}
	first, _ := slices.BinarySearch(s.logs, max(s.manifest.FirstLog, flushed+1))
	isRowStore := options.Merger != nil // no other store has a merger
	logs, err := rebuild.Files{Dir: dir, Tables: s.tables, Logs: s.logs[first:], Ingests: isRowStore}.LogsToReplay(options)
	if err != nil {
		return false, err
	}
	for i, number := range logs {
		whole, err := rebuild.Replay(db, dir, number)
		if err != nil {
			return false, err
		}
		if !whole && i < len(logs)-1 {
			lost = true
		}
	}
	return lost, nil
}

func rebuildError(err error) error {
	if errors.Is(err, syscall.ENOSPC) {
		return temporaryError(err)
	}
	return corrupted("storage: read the table files without their manifest", err)
}
