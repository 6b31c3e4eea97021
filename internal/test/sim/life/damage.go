package life

import (
	"cmp"
	"maps"
	"net/http"
	"path"
	"regexp"
	"slices"
	"strings"
	"time"

	"github.com/dunlindb/dunlin/internal/frontend/admin"
	"github.com/dunlindb/dunlin/internal/test/sim/disk"
)

// A flipped bit may cost a machine what was in that one file, and nothing else. The model finds the
// file's values by their markers. Tombstones and counters have none, so any file may hold them.

const rowsDir = dataDir + "/rows"

func isRowFile(f disk.File) bool { return path.Dir(f.Path) == rowsDir && path.Ext(f.Path) == ".sst" }

// ownRecords matches the keys that a node keeps about itself in its row store.
var ownRecords = regexp.MustCompile(`storage/|leaf/|name/|baseline/|stop mark`)

// isVital reports whether docs/troubleshooting.md lets a node exit for damage to a file.
func isVital(f disk.File) bool {
	return !isRowFile(f) || ownRecords.Match(f.Content) || listsCommits(f)
}

// rowFiles returns the table files of a machine's row store.
func (w *world) rowFiles(m *machine) []disk.File {
	return slices.DeleteFunc(w.cluster.Disk(m.index).Files(rowsDir), func(f disk.File) bool { return !isRowFile(f) })
}

// drawFile prefers small files, in which one block is a large part. It goes by their sizes, which vary
// less between the runs of a seed than their numbers.
func (w *world) drawFile(files []disk.File) disk.File {
	// Files of synopses are small and many, and would get most of the flips.
	if others := slices.DeleteFunc(slices.Clone(files), hasOnlySynopses); len(others) > 0 && len(others) < len(files) && w.extra.IntN(3) > 0 {
		files = others
	}
	slices.SortStableFunc(files, func(a, b disk.File) int { return cmp.Compare(len(a.Content), len(b.Content)) })
	return files[min(w.drawBelow(len(files)), w.drawBelow(len(files)))]
}

func (w *world) allMarkers() (markers []string) {
	w.eachVersion(func(v *version) {
		if v.value != "" && !v.unnamed {
			markers = append(markers, v.value)
		}
	})
	return markers
}

// victimOfDamage draws a machine; nil: another may already have lost a copy of its rows.
func (w *world) victimOfDamage() *machine {
	m := w.victim()
	if m == nil || w.moving > 0 || w.damagedMachines()&^(1<<m.index) != 0 {
		return nil
	}
	return m
}

func (w *world) stopOrKill(m *machine) {
	if w.settings.Nodes == 1 {
		w.learnSchema(m) // for startDamaged, also the versions that the node has made by itself
	}
	if w.chance(2) {
		w.stop(m)
	} else {
		w.kill(m)
	}
}

// flipBit damages any file of one machine.
func (w *world) flipBit() {
	m := w.victimOfDamage()
	if m == nil {
		return
	}
	if w.extra.IntN(3) == 0 {
		w.damageLoggedRows(m)
		return
	}
	if files := w.rowFiles(m); w.chance(3) && len(files) > 0 {
		m.hidden = true
		w.damageOrWearOut(m, w.drawFile(files))
		return
	}
	w.stopOrKill(m)
	files := slices.DeleteFunc(w.rowFiles(m), isVital)
	if w.chance(2) || len(files) == 0 {
		files = w.cluster.Disk(m.index).Files(dataDir)
	}
	w.damageOrWearOut(m, w.drawFile(files))
	w.startDamaged(m)
}

// flipBitOnEachReplica damages as many machines as a row has replicas, in files with different values.
// Every value stays readable somewhere.
func (w *world) flipBitOnEachReplica() {
	if w.victim() == nil || w.moving > 0 || w.damagedMachines() != 0 || w.fragileMachine() != nil {
		return
	}
	members := w.members()[:w.settings.Replicas]
	for _, m := range members {
		w.stop(m)
	}
	markers := w.allMarkers()
	shared := map[string]bool{}
	for i, m := range members {
		var files []disk.File
		for _, f := range w.rowFiles(m) {
			held := markersIn(markers, f)
			last := i == len(members)-1
			if len(held) > 0 && !isVital(f) && !(last && overlap(held, shared)) {
				files = append(files, f)
			}
		}
		if len(files) == 0 {
			break
		}
		held := w.damage(m, w.drawFile(files))
		if i > 0 {
			maps.DeleteFunc(held, func(marker string, _ bool) bool { return !shared[marker] })
		}
		shared = held
	}
	w.start(members...)
	w.awaitStart(members...)
}

func overlap(a, b map[string]bool) bool {
	for marker := range a {
		if b[marker] {
			return true
		}
	}
	return false
}

// damage flips any bit of a file, and returns the file's markers.
func (w *world) damage(m *machine, f disk.File) map[string]bool {
	return w.damageBit(m, f, w.drawBelow(8*len(f.Content)))
}

// damageBit flips a bit of a file, tells the model what that may cost, and returns the file's markers.
func (w *world) damageBit(m *machine, f disk.File, bit int) map[string]bool {
	if w.cluster.Disk(m.index).FlipBit(f.Path, bit) != nil {
		return nil // the node has just removed the file
	}
	w.note("machine %d: a bit flips in byte %d of %d of %s", m.index, bit/8, len(f.Content), f.Path)
	w.happened("flipped bit")
	return w.excuseDamage(m, f)
}

// excuseDamage tells the model what damage to a file may cost, and returns the file's markers.
func (w *world) excuseDamage(m *machine, f disk.File) map[string]bool {
	held := markersIn(w.allMarkers(), append(w.logsBehind(m, f), f)...)
	kept := isStoreLog(f) && hasFile(w.keptLogs(m), f)
	w.note("%s has %d values", f.Path, len(held))
	first := !m.damaged
	m.damaged = true
	m.wasDamaged = true
	m.troubles.flipped = append(m.troubles.flipped, f.Path)
	m.troubles.scrub = scrubWatch{since: time.Now()}
	flip := vitalFlip{path: f.Path, listsCommits: listsCommits(f)}
	harm := func() { w.harm(m, held, strings.HasSuffix(f.Path, ".log") && !kept) }
	if kept { // it may also have had rows of a buffer, for which a start after a crash refuses it
		flip.accepted = func() { w.harm(m, held, true) }
	}
	switch {
	case hasOnlySynopses(f): // they are derived from packs, so their loss excuses no missing value
		w.happened("flipped bit in synopses")
		held = nil
	case m.stoppedCleanly && isStoreLog(f) && !kept: // the node must refuse to start, or have everything
		flip.accepted = harm
	case w.settings.Replicas == 1 && (isRowFile(f) || kept):
		m.doubted = append(m.doubted, harm) // a sole replica drops nothing by itself
	default:
		harm()
	}
	if isVital(f) && !(kept && m.stoppedCleanly) {
		m.vital = append(m.vital, flip)
	}
	if first {
		w.later("watching a damaged node", time.Minute, func() bool {
			w.acceptLoss(m)
			return true
		})
	}
	return held
}

// harm excuses a machine from having some values, and anything that has no marker. After a crash,
// damage can look like a torn log, so the node may respond without those writes until anti-entropy has run.
func (w *world) harm(m *machine, markers map[string]bool, unnoticed bool) {
	replaced := w.replacedBy(markers)
	w.eachVersion(func(v *version) {
		if v.value != "" && !v.unnamed && !markers[v.value] && (unnoticed || !replaced[v.value]) {
			return
		}
		if unnoticed && v.copies > 1 {
			v.copies--
		} else {
			v.harmed |= 1 << m.index
		}
	})
	w.eachRowOfAnyTable((*row).uncoverIgnored)
}

// replacedBy returns the values that some others have overwritten. A table file that has a row's
// newer value may be all that is left of the older ones, so its damage costs those too.
func (w *world) replacedBy(markers map[string]bool) map[string]bool {
	replaced := map[string]bool{}
	w.eachRowOfAnyTable(func(r *row) {
		overwritten := false
		for _, v := range slices.Backward(r.versions) {
			replaced[v.value] = replaced[v.value] || overwritten
			overwritten = overwritten || markers[v.value]
		}
	})
	return replaced
}

// eachRowOfAnyTable includes the tables that are offline.
func (w *world) eachRowOfAnyTable(visit func(*row)) {
	for _, t := range w.tables {
		t.eachRow(visit)
	}
	for _, t := range w.offline {
		t.eachRow(visit)
	}
}

// acceptLoss runs the command that a node asks for when no replica can read some of its rows.
func (w *world) acceptLoss(m *machine) {
	var repair admin.Repair
	if !m.damaged || !m.member || m.down || m.id == "" || !w.fetch(adminRequest(m, http.MethodGet, "/v1/repair", nil), &repair) {
		return
	}
	if !slices.ContainsFunc(repair.Quarantined, func(q admin.Quarantined) bool { return q.Phase == "lost" }) {
		return
	}
	if !w.mayHaveLostRows() {
		w.violate(WrongData, "machine %d reports lost rows, although a replica of each is intact: %s", m.index, mustJSON(repair.Quarantined[0]))
	}
	for _, harm := range m.doubted {
		harm()
	}
	got := w.send(adminRequest(m, http.MethodPost, "/v1/repair/accept-loss", nil))
	if got.status != http.StatusConflict && w.expect(got, http.StatusOK) {
		w.happened("accepted loss")
	}
}
