package life

import (
	"errors"
	"fmt"
	"slices"
	"strconv"

	"github.com/dunlindb/dunlin/internal/frontend/cql/wire"
)

const (
	counterBits = 62
	counted     = "counted" // the value of an increment in the model
)

func (w *world) increment() { w.incrementCounter(w.drawPartition()) }

func (w *world) incrementCounter(partition string) {
	t := w.tables[countersTable]
	bit := len(t.partitions[partition])
	if bit == counterBits {
		return
	}
	text := fmt.Sprintf("UPDATE %s SET v = v + %d WHERE k = %s", t.name, int64(1)<<bit, quote(partition))
	got := w.execute(statement{text: text, level: w.drawLevel(), partition: keyOf(t.name, partition)})
	p := w.promiseOf(got, t)
	if t.hasTimedOutDeletion(partition) {
		p = promise{}
	}
	w.addIncrement(t.row(partition, strconv.Itoa(bit)), p)
}

func (w *world) addIncrement(r *row, p promise) {
	v := w.version(counted, p)
	v.unnamed = true
	r.versions = append(r.versions, v)
}

// hasTimedOutDeletion reports whether a deletion of a counter may still reach a replica, and
// then delete what that replica has added meanwhile.
func (t *table) hasTimedOutDeletion(partition string) bool {
	return slices.ContainsFunc(t.deletions, func(d deletion) bool { return d.partition == partition && !d.tombstone.acknowledged })
}

// resetCounter deletes a counter, and increments it at once.
func (w *world) resetCounter() {
	t, partition := w.tables[countersTable], w.drawPartition()
	text := fmt.Sprintf("DELETE %sFROM %s WHERE k = %s", oneOf(w.draw, "", "v "), t.name, quote(partition))
	got := w.execute(statement{text: text, level: w.drawLevel(), partition: keyOf(t.name, partition), needsAll: true})
	refusal, _ := errors.AsType[*wire.Error](got.err)
	switch {
	case w.succeeded(got):
		w.deleteCounter(t, partition, promise{acknowledged: true, copies: w.settings.Replicas})
	case refusal == nil || refusal.Code == wire.CodeWriteTimeout: // any other error says that nothing was done
		w.deleteCounter(t, partition, promise{})
	}
	w.incrementCounter(partition)
}

// deleteCounter records a deletion. An increment that has timed out may still be applied after it.
func (w *world) deleteCounter(t *table, partition string, p promise) {
	t.delete(partition, everyRow, w.version("", p))
	for _, r := range t.partitions[partition] {
		if v := r.find(counted); v != nil && !v.acknowledged {
			w.addIncrement(r, promise{})
		}
	}
}
