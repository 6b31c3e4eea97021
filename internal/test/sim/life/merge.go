package life

import (
	"bytes"
	"maps"
	"net/http"
	"slices"
	"time"

	"github.com/dunlindb/dunlin/client"
)

// deletion is a delete as it was sent. It also covers rows that a merge brings later.
type deletion struct {
	partition string
	covers    func(string, *row) coverage
	tombstone version
}

// merge puts the rows of the table that was truncated to make this one before those written since.
// It replaces what an earlier merge has put there. If the merge is not complete, any row may be missing.
func (t *table) merge(old *table, all reader, complete bool) {
	for name, partition := range old.partitions {
		for key, from := range partition {
			r := t.row(name, key)
			if r.at == (period{}) {
				r.at = from.at
				r.id = from.id
			}
			versions := []version{{}}
			for i, v := range from.candidates(all) {
				v.promise = promise{}
				v.harmed = 0
				v.merged = true
				if i == 0 && complete {
					v.promise = promise{acknowledged: true, copies: all.replicas}
				}
				versions = append(versions, v)
			}
			if r.at.from.Before(t.highestRuleCutoff) {
				versions = append(versions, version{merged: true})
			}
			if t.window > 0 && r.at.from.Before(t.highestCutoff) {
				versions = append(versions, version{cutOff: true, merged: true})
			}
			r.versions = append(versions, t.sinceTruncate(name, key, r)...)
		}
	}
}

// sinceTruncate returns a row's own versions, and the deletes that came before the model knew the row.
func (t *table) sinceTruncate(partition, key string, r *row) []version {
	own := slices.DeleteFunc(slices.Clone(r.versions[1:]), func(v version) bool { return v.merged })
	for _, d := range t.deletions {
		known := func(v version) bool { return v.value == "" && !v.cutOff && v.written.Equal(d.tombstone.written) }
		if d.partition != partition || slices.ContainsFunc(own, known) {
			continue
		}
		switch d.covers(key, r) {
		case inside:
			own = append(own, d.tombstone)
		case perhaps:
			own = append(own, version{written: d.tombstone.written})
		}
	}
	slices.SortStableFunc(own, func(a, b version) int { return a.written.Compare(b.written) })
	return own
}

// merge brings back the rows of a table whose successor is online, perhaps for the second time.
func (w *world) merge() {
	ids := slices.DeleteFunc(slices.Sorted(maps.Keys(w.offline)), func(id uint32) bool { return !w.canMerge(id) })
	if len(ids) == 0 {
		return
	}
	id := oneOf(w.draw, ids...)
	if w.chance(3) {
		w.mergeTable(id, requestPatience)
		return
	}
	// The operator interrupts the command. A merge of few rows takes only some round trips, so each
	// attempt waits a little longer, until the merge has begun.
	const increment = 8 * time.Millisecond
	for patience := 3 * increment; patience <= 12*increment && !w.failed(); patience += increment {
		if interrupted := w.mergeTable(id, patience); !interrupted || w.offline[id].unfinished {
			return
		}
	}
}

func (w *world) canMerge(id uint32) bool {
	old := w.offline[id]
	return old != nil && old.successor == w.tables[old.name]
}

// mergeTable runs a merge, and reports whether the operator has had no response within some time.
func (w *world) mergeTable(id uint32, patience time.Duration) (interrupted bool) {
	old := w.offline[id]
	began := w.now()
	got, done := w.sendMerge(old, id, patience)
	if old.name == eventsTable {
		w.upheavals.undone = w.now()
		w.upheavals.merging = w.upheavals.merging || !done
	}
	full := w.anyDiskFull()
	mayBeGone := old.endangered || w.now().After(old.until)
	refused := old.dropped || old.name == countersTable
	switch {
	case got.status == http.StatusInsufficientStorage && (full || w.filling):
		w.happened("merge without room")
		return false
	case mayBeGone && (got.status == http.StatusNotFound || got.status == http.StatusConflict):
		delete(w.offline, id)
	case refused:
		if w.expect(got, http.StatusConflict) && !bytes.Contains(got.body, []byte("--as "+old.name)) {
			w.violate(BrokenPromise, "a merge is refused without the steps to take: %s", got)
		}
	case w.expect(got, http.StatusOK) && done:
		w.happened("merged table")
	}
	if refused {
		return false
	}
	t := w.table(old.name)
	t.merge(old.table, w.reader(w.settings.Replicas, began), done)
	t.age(w.now())
	switch {
	case done:
		old.unfinished = false
	case w.offline[id] == nil:
		w.requireMerged(old)
	default:
		w.noteUnfinished(old, id, got.request.to)
	}
	return got.status == 0 && w.offline[id] != nil
}

// sendMerge sends the steps of a merge, each to any node, and returns the last response. Now and
// then the operator gives up between two.
func (w *world) sendMerge(old *offlineTable, id uint32, patience time.Duration) (got *response, done bool) {
	options := client.MergeOptions{ID: id}
	for {
		r := adminRequest(w.connectedNode(), http.MethodPost, "/v1/tables/"+old.name+"/merge", options)
		r.patience = patience
		got = w.send(r)
		var step client.Merged
		if got.status != http.StatusOK || !w.decode(got, got.body, &step) {
			return got, false
		}
		if step.Next == "" {
			old.until = step.Until
			return got, true
		}
		old.unfinished = true
		if w.chance(4) {
			return got, false
		}
		options.After = step.Next
	}
}

// noteUnfinished finds out whether a merge that has not succeeded has begun. Its first act is to
// extend the undo window. The listing's Merging proves nothing here: the unfinished merge of an older
// copy sets it too, and the table is free again once the operator has forgotten that copy.
func (w *world) noteUnfinished(old *offlineTable, id uint32, through *machine) {
	tables, _ := w.listOffline(through)
	for _, listed := range tables {
		if listed.ID == id && !old.unfinished && listed.Until.After(old.until) {
			old.unfinished = true
			w.exposed = true
			w.happened("unfinished merge")
		}
	}
}

// requireMerged is for an offline table that is gone, though the operator has not asked for that. If
// its merge had begun, neither a full disk nor the end of the undo excuses the loss of a row. So
// the merge must have finished, after its client had left.
func (w *world) requireMerged(old *offlineTable) {
	if !old.unfinished || w.damagedMachines() != 0 { // the model cannot tell which merged rows the damage has met
		return
	}
	w.note("the offline copy of %s is gone, so its merge must have finished", old.name)
	old.successor.merge(old.table, w.reader(w.settings.Replicas, w.now()), true)
}

// watchMerges looks whether the tables of unfinished merges are still kept, and returns the offline tables.
func (w *world) watchMerges() (tables []client.OfflineTable, ok bool) {
	if tables, ok = w.listOffline(w.connectedNode()); !ok {
		return nil, false
	}
	for id, old := range w.offline {
		if old.unfinished && !slices.ContainsFunc(tables, func(t client.OfflineTable) bool { return t.ID == id }) {
			w.requireMerged(old)
			delete(w.offline, id)
		}
	}
	return tables, true
}

// unfinishedMerges finishes or forgets the merges that hold their tables, as the doctor advises.
func (w *world) unfinishedMerges() string {
	tables, ok := w.watchMerges()
	// The oldest comes first. Its merge also holds the newer copies, whatever becomes of their own merges.
	slices.SortFunc(tables, func(a, b client.OfflineTable) int { return a.Since.Compare(b.Since) })
	for _, t := range tables {
		switch {
		case !t.Merging:
			continue
		case w.canMerge(t.ID):
			w.mergeTable(t.ID, requestPatience)
		default:
			delete(w.offline, t.ID)
			w.forgetTable(t.Table, t.ID)
		}
		return "a merge is unfinished: " + mustJSON(t)
	}
	return pendingUnless(ok, "no list of offline tables")
}
