package life

import (
	"encoding/binary"
	"errors"
	"path"
	"slices"
	"strconv"
	"strings"

	"github.com/dunlindb/dunlin/internal/test/sim/disk"
	"github.com/dunlindb/dunlin/storage"
)

// The end of a log is where damage looks most like a crash:
//
//	the node was   it may                                it must not
//	stopped        refuse to start                       start without a write or a catalog version
//	killed         refuse to start, or lose the writes   bring a deleted row back, or give a new
//	               of that log                           table the rows of one that it has forgotten
//
// If the operator accepts the log that a node has refused, the node may lose its copy of that log's
// writes. The other replicas have the rest, so no deleted row may return and no quorum write be lost.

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
		if ends := chunkEnds(f); len(ends) > 0 {
			end := ends[len(ends)-1]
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

// chunkEnds returns the offset after each chunk of a log. A recycled file goes on with an older log.
func chunkEnds(f disk.File) (ends []int) {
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
			ends = append(ends, min(at, len(f.Content)))
		case rest < logSyncedHeaderSize: // padding
			at += rest
		default:
			return ends
		}
	}
	return ends
}

// acceptLogsOrReplace deals with a node that has exited after damage.
func (w *world) acceptLogsOrReplace(m *machine, exit error) {
	refusal, namesFlag := errors.AsType[*storage.DamagedLogsError](exit)
	if namesFlag && w.canJudgeAcceptance(m) && w.extra.IntN(3) > 0 {
		w.acceptLogs(m, refusal.Logs)
		return
	}
	w.replace(m)
}

// canJudgeAcceptance reports whether each row of a machine has a healthy replica elsewhere, and the node
// has room to start. Without such a replica deleted rows may return, and the model cannot tell which.
func (w *world) canJudgeAcceptance(m *machine) bool {
	if slices.ContainsFunc(m.vital, func(flip vitalFlip) bool { return flip.listsCommits }) {
		return false // the model does not know the rows of those commits either
	}
	onlyDamaged := w.damagedMachines() == 1<<m.index
	return w.settings.Replicas > 1 && onlyDamaged && w.moving == 0 && !w.filling
}

// acceptLogs starts a refused node with --accept-damaged-log. Those logs then excuse no further exit.
func (w *world) acceptLogs(m *machine, logs []string) {
	w.note("machine %d: the operator accepts %s", m.index, logs)
	w.happened("accepted log")
	for _, name := range logs {
		isNamed := func(flip vitalFlip) bool { return flip.path == path.Join(dataDir, name) }
		i := slices.IndexFunc(m.vital, isNamed)
		if i < 0 {
			w.violate(BrokenPromise, "machine %d refuses to start for damage in %s, in which no bit has flipped", m.index, name)
			return
		}
		if excuse := m.vital[i].accepted; excuse != nil {
			excuse()
		}
		m.vital = slices.DeleteFunc(m.vital, isNamed)
	}
	w.kill(m)
	m.mu.Lock()
	m.acceptedLogs = logs
	m.mu.Unlock()
	w.start(m)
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
		w.violate(WrongData, "machine %d was stopped cleanly with catalog version %d, and has started with version %d", m.index, known, found)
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
		if w.succeeded(got) && len(got.rows) > 0 {
			w.violate(WrongData, "a new table is not empty, so it has the rows of another: %s: %.200q", got, got.rows)
		}
	}
}
