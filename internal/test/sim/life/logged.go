package life

import (
	"bytes"
	"encoding/binary"
	"path"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/dunlindb/dunlin/internal/test/sim/disk"
)

// Unsealed rows stay in logs that Pebble has flushed, and table files point to them (ADR 88). Such a log
// is a file of rows like any other: its damage must be noticed and repaired, and stops no start. And a
// damaged file of pointers costs the rows that it points to.

// isPointerKey knows the layout in docs/reference/storage-layouts.md: ff 03, the generation's id, a row's key.
func isPointerKey(key []byte) bool {
	return len(key) > 6 && string(key[:2]) == "\xff\x03" && key[6] != 0xff
}

// listsCommits reports whether a table file says which commits a buffer has: ff 03, the generation's id,
// ff 05 or ff 06, an offset. After a crash, a node refuses to start without those keys.
func listsCommits(f disk.File) (lists bool) {
	if !isRowFile(f) {
		return false
	}
	eachEntry(f, func(key, _ []byte, isSet bool) {
		if isSet && len(key) == 12 && string(key[:2]) == "\xff\x03" && key[6] == 0xff && (key[7] == 5 || key[7] == 6) {
			lists = true
		}
	})
	return lists
}

// logsBehind returns the logs that a table file of a machine points to. If the file cannot be read, that may be any.
func (w *world) logsBehind(m *machine, f disk.File) []disk.File {
	if !isRowFile(f) {
		return nil
	}
	var blocks []byte
	intact := eachEntry(f, func(key, value []byte, _ bool) {
		if isPointerKey(key) {
			blocks = append(blocks, value...)
		}
	})
	if intact && len(blocks) == 0 {
		return nil
	}
	return slices.DeleteFunc(w.cluster.Disk(m.index).Files(rowsDir), func(log disk.File) bool {
		number, err := strconv.ParseUint(strings.TrimSuffix(path.Base(log.Path), ".log"), 10, 64)
		return err != nil || (intact && !bytes.Contains(blocks, binary.BigEndian.AppendUint64(nil, number)))
	})
}

// keptLogs returns the logs that a machine keeps for their rows.
func (w *world) keptLogs(m *machine) (logs []disk.File) {
	for _, f := range w.rowFiles(m) {
		if !eachEntry(f, func(_, _ []byte, _ bool) {}) {
			continue
		}
		for _, log := range w.logsBehind(m, f) {
			if !hasFile(logs, log) {
				logs = append(logs, log)
			}
		}
	}
	return logs
}

func hasFile(files []disk.File, f disk.File) bool {
	return slices.ContainsFunc(files, func(other disk.File) bool { return other.Path == f.Path })
}

// damageLoggedRows writes enough for an eviction, and damages a log of those rows before they are sealed.
func (w *world) damageLoggedRows(m *machine) {
	for try := 0; try < 20 && len(w.keptLogs(m)) == 0; try++ {
		w.appendLines()
	}
	stops := w.chance(2)
	if stops {
		w.stopOrKill(m)
	}
	if logs := w.keptLogs(m); len(logs) > 0 {
		log := logs[w.drawBelow(len(logs))]
		ends := chunkEnds(log)
		m.hidden = m.hidden || !stops
		w.happened("damaged logged rows")
		if at := w.drawBelow(ends[len(ends)-1]); w.chance(3) {
			w.wearOut(m, log, at, oneOf(w.extra, 0, 20*time.Second))
		} else {
			w.damageBit(m, log, 8*at)
		}
	}
	if stops {
		w.startDamaged(m)
	}
}
