package directory

import (
	"errors"
	"fmt"
	"slices"

	"github.com/dunlindb/dunlin/internal/model/record"
	"github.com/dunlindb/dunlin/internal/replica/names"
	"github.com/dunlindb/dunlin/storage"
)

// Narrowing gives up beyond these, and leaves whole spans of windows in doubt.
const (
	narrowSeeksMax      = 1 << 20 // in the directory: some seconds
	narrowPartitionsMax = 4096    // each is a span in the stored gap
)

var errTooMany = errors.New("too many partitions")

// Narrow limits the doubt about a damaged run to the partitions and times that it may have had.
//
// A filter cannot list its partitions, and those of the damaged block may be nowhere else. But the
// directory names every partition of a window, so the run's filter is asked about each of them.
func (d *Directory) Narrow(damage *storage.Damage) {
	if !damage.Filtered() || !d.complete.Load() {
		return
	}
	n := narrowing{engine: d.env.Engine, damage: damage}
	for _, window := range damage.Doubted {
		if err := n.add(window); err != nil {
			d.env.Logger.Warn("cannot narrow the damage down to partitions", "error", err)
			return
		}
	}
	if d.complete.Load() {
		damage.Doubted = n.partitions
	}
}

// narrowing collects the partitions that a damaged run may have had.
type narrowing struct {
	engine     *storage.Engine
	damage     *storage.Damage
	seeks      int
	partitions storage.Gaps
}

// add looks at the partitions of a span that lies in one window. It seeks from name to name, so the
// other windows of a name cost nothing.
func (n *narrowing) add(window storage.Span) (err error) {
	// The bound may be only the window's prefix, and a key needs a token and a length after that.
	leaf, ok := record.LeafOf(slices.Concat(window.Lower, make([]byte, 8+2)))
	if !ok {
		return fmt.Errorf("key %x is in no window", window.Lower)
	}
	lower, upper := names.Bounds(leaf.Table, nil, nil)
	cursor, err := n.engine.Cursor(lower, upper)
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, cursor.Close()) }()
	var entry names.Entry
	for ok := cursor.Seek(lower); ok; ok = cursor.Seek(lower) {
		n.seeks++
		if n.seeks > narrowSeeksMax || len(n.partitions) > narrowPartitionsMax {
			return errTooMany
		}
		if err := entry.Parse(cursor.Key()); err != nil {
			return err
		}
		if entry.Window > leaf.Window { // the newest window of a name comes first
			entry.Window = leaf.Window
			lower = entry.Append(nil)
			continue
		}
		if entry.Window == leaf.Window {
			n.addPartition(entry.Rows(), window)
		}
		lower = names.AppendBeyond(nil, entry.Table, entry.Name)
	}
	return cursor.Err()
}

// addPartition takes the prefix of a partition's rows.
func (n *narrowing) addPartition(prefix []byte, window storage.Span) {
	if !window.Meets(Partition(prefix)) {
		return
	}
	rows := n.engine.Repairer.DamagedRows(n.damage, prefix).Both(window)
	if !rows.Empty() {
		n.partitions = append(n.partitions, rows)
	}
}
