package life

import (
	"encoding/binary"
	"net/http"
	"path"
	"slices"
	"strconv"
	"strings"

	"github.com/dunlindb/dunlin/internal/test/sim/disk"
)

// The end of a log is where damage looks most like a crash:
//
//	the node was   it may                                it must not
//	stopped        refuse to start                       start without a write or a catalog version
//	killed         refuse to start, or lose the writes   bring a deleted row back, or give a new
//	               of that log                           table the rows of one that it has forgotten

const metaDir = dataDir + "/meta"

// isStoreLog reports the logs of rows and of the catalog. A lost hint costs no replica its row.
func isStoreLog(f disk.File) bool {
	return path.Ext(f.Path) == ".log" && (path.Dir(f.Path) == rowsDir || path.Dir(f.Path) == metaDir)
}

// flipBitAtEndOfLog damages one of the last records that a node has written to a store.
func (w *world) flipBitAtEndOfLog() {
	dir, reach := oneOf(w.draw, rowsDir, metaDir), oneOf(w.draw, 256, 4<<10, logBlockSize, logBlockSize)
	m := w.victimOfDamage()
	if m == nil {
		return
	}
	w.stopOrKill(m)
	logs := slices.DeleteFunc(w.cluster.Disk(m.index).Files(dir), func(f disk.File) bool { return !isStoreLog(f) })
	for _, f := range slices.Backward(logs) { // their numbers have equally many digits
		if end := recordsEnd(f); end > 0 {
			w.damageBit(m, f, 8*end-1-w.drawBelow(8*min(reach, end)))
			w.happened("flipped bit at the end of a log")
			break
		}
	}
	w.startDamaged(m)
}

// Pebble's log is blocks of chunks. A chunk's header is
//
//	checksum u32 | length u16 | type u8 | log number u32 | synced offset u64, from logTypeSynced on
const (
	logBlockSize        = 32 << 10
	logHeaderSize       = 11
	logSyncedHeaderSize = logHeaderSize + 8
	logTypeSynced       = 9
)

// recordsEnd is the offset after the last chunk of a log. A recycled file goes on with an older log.
func recordsEnd(f disk.File) (end int) {
	number, _ := strconv.Atoi(strings.TrimSuffix(path.Base(f.Path), ".log")) // 0 matches no chunk
	for at := 0; at+logHeaderSize <= len(f.Content); {
		header := f.Content[at:]
		rest := logBlockSize - at%logBlockSize
		switch {
		case rest >= logHeaderSize && binary.LittleEndian.Uint32(header[7:]) == uint32(number):
			at += logHeaderSize + int(binary.LittleEndian.Uint16(header[4:]))
			if header[6] >= logTypeSynced {
				at += logSyncedHeaderSize - logHeaderSize
			}
			end = min(at, len(f.Content))
		case rest < logSyncedHeaderSize: // padding
			at += rest
		default:
			return end
		}
	}
	return end
}

// startDamaged starts a node after a bit has flipped. If the only node then has an older catalog,
// no peer can bring it up to date, and the operator starts again from a backup.
func (w *world) startDamaged(m *machine) {
	node, known, stopped := m.id, w.catalog, m.stoppedCleanly
	w.bringBack(m, 0)
	if w.settings.Nodes > 1 || w.failed() || m.id != node || m.catalog >= known {
		return
	}
	w.happened("older catalog")
	found := m.catalog
	w.catalog = found
	w.checkNewTablesAreEmpty()
	if stopped {
		w.violate("machine %d was stopped cleanly with catalog version %d, and has started with version %d", m.index, known, found)
		return
	}
	w.replace(m)
}

// checkNewTablesAreEmpty replaces each table by a new one. It begins with the newest, whose id the
// node is most likely to have forgotten.
func (w *world) checkNewTablesAreEmpty() {
	w.createKeyspace()
	names := allTables()
	slices.SortFunc(names, func(a, b string) int { return w.tables[b].adopted.Compare(w.tables[a].adopted) })
	for _, name := range names {
		if slices.Contains(cqlTables(), name) {
			w.define(definition(name))
		}
		w.define("TRUNCATE " + name)
		got := w.execute(statement{text: "SELECT * FROM " + name + " LIMIT 1", level: w.all()})
		if got.status != http.StatusOK || len(got.rows) > 0 {
			w.violate("a new table is not empty, so it has the rows of another: %s: %.200q", got, got.rows)
		}
	}
}
