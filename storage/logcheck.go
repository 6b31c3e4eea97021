package storage

import (
	"cmp"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"

	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/dunlindb/dunlin/storage/internal/logfile"
	"github.com/dunlindb/dunlin/storage/internal/rebuild"
	"github.com/dunlindb/dunlin/storage/internal/stopmark"
)

// damagedLogs returns the logs of the store in dir from which recovery would leave out synced records,
// oldest first. It returns none for any state that a crash or a power loss can leave.
//
// The check must precede pebble.Open, which deletes the logs that it has replayed.
func damagedLogs(fs FS, dir string) (damaged []stopmark.Damage, err error) {
	if mark := stopmark.Read(fs, dir); mark.Valid() {
		return mark.Damaged(fs, dir, stopmark.Log)
	}
	names, err := liveLogs(fs, dir)
	if err != nil {
		return nil, err
	}
	for i, name := range names {
		log, err := logfile.Read(fs, filepath.Join(dir, name))
		if err != nil {
			return nil, err
		}
		if at, found := syncedDamage(log, i == len(names)-1); found {
			damaged = append(damaged, stopmark.Damage{File: name, Text: fmt.Sprintf("%s has a damaged record at byte %d, which was synced", name, at)})
		}
	}
	return damaged, nil
}

// syncedDamage finds an invalid chunk that was synced. Pebble closes and syncs a log before it creates
// the next, so only the newest log can be torn.
func syncedDamage(log logfile.Log, newest bool) (at int, found bool) {
	if newest {
		hole, at := log.Hole()
		return at, hole == logfile.Proven
	}
	end := log.End()
	return end.Offset(), !end.Closed()
}

// checkLogs returns ErrCorrupt if the store in dir has a damaged log.
func checkLogs(fs FS, dir string) error { return firstDamage(damagedLogs(fs, dir)) }

// newestLogHasHole is checkLogs for a reader of a stopped node's directory. A reader has no anti-entropy
// to bring writes back, and its warning stops no node. So it also reports a hole that is only likely.
func newestLogHasHole(dir string) (bool, error) {
	switch err := checkLogs(vfs.Default, dir); {
	case errors.Is(err, ErrCorrupt):
		return true, nil
	case err != nil:
		return false, err
	}
	names, err := listLogs(vfs.Default, dir)
	if err != nil || len(names) == 0 {
		return false, err
	}
	log, err := logfile.Read(vfs.Default, filepath.Join(dir, names[len(names)-1]))
	hole, _ := log.Hole()
	return hole != logfile.NoHole, err
}

// liveLogs is listLogs without the logs that are flushed, and only wait to be recycled or deleted.
func liveLogs(fs FS, dir string) ([]string, error) {
	names, err := listLogs(fs, dir)
	if err != nil {
		return nil, err
	}
	// A start has just read the manifest. A rescue does without it, and then takes all logs for live.
	_, manifest, _ := readManifest(fs, dir)
	first := rebuild.ReadManifest(manifest.records()).FirstLog
	return slices.DeleteFunc(names, func(name string) bool { return logfile.Number(name) < first }), nil
}

// listLogs returns the names of a store's logs, oldest first.
func listLogs(fs FS, dir string) ([]string, error) {
	names, err := fs.List(dir)
	if errors.Is(err, os.ErrNotExist) {
		return nil, nil // pebble.Open creates the store, or reports that it is missing
	}
	names = slices.DeleteFunc(names, func(name string) bool { return logfile.Number(name) == 0 })
	slices.SortFunc(names, func(a, b string) int { return cmp.Compare(logfile.Number(a), logfile.Number(b)) })
	return names, err
}
