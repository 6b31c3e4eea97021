package plan

import (
	"github.com/dunlindb/dunlin/coordinator/rows"
	"github.com/dunlindb/dunlin/internal/model/record"
	"github.com/dunlindb/dunlin/internal/model/schema"
	"github.com/dunlindb/dunlin/internal/model/types"
)

// Fragment is what a statement says of one row, or of the head of one partition.
type Fragment struct {
	Partition []byte
	Head      *record.Head // nil: it is of a row
	Suffix    []byte
	Row       record.Row
}

// Store is where a Write goes.
type Store interface {
	// Put takes a fragment, which it may change but not keep.
	Put(w *Write, f *Fragment) error
	// Get returns the visible cells of a row, or the static ones.
	Get(w *Write, partition, suffix []byte, static bool) (*record.Row, error)
	// Tick returns a time that is later than all before.
	Tick() (int64, error)
}

// Timestamp returns that of USING TIMESTAMP, if one is given.
func (w *Write) Timestamp(r *Run) (timestamp int64, given bool, err error) {
	if w.timestamp.absent(r) {
		return 0, false, nil
	}
	defer catch(&err)
	r.made = 0
	value := w.timestamp.eval(r)
	switch {
	case w.StampedHere:
		refuse("USING TIMESTAMP is not accepted for %s: its keyspace uses server-side timestamps", w.Table.FullName())
	case len(value) == 0:
		refuse("Invalid null value of timestamp")
	}
	return types.Int64(value), true, nil
}

func (w *Write) timeToLive(r *Run) uint32 {
	if w.ttl.absent(r) {
		return w.Table.DefaultTTL
	}
	value := w.ttl.eval(r)
	if len(value) == 0 {
		return 0
	}
	ttl := types.Int64(value)
	switch {
	case ttl < 0:
		refuse("A TTL must be greater or equal to 0, but was %d", ttl)
	case ttl > schema.TTLMax:
		refuse("ttl is too large. requested (%d) maximum (%d)", ttl, schema.TTLMax)
	}
	return uint32(ttl)
}

// Mutate hands the statement's fragments to a store. After an error, none of them may be written.
func (w *Write) Mutate(r *Run, timestamp int64, to Store) (err error) {
	defer catch(&err)
	e := w.newEdit(r, timestamp, to)
	if !w.single {
		e.mutateAll()
		return nil
	}
	r.partition = r.appendKey(r.partition[:0], r.only(w.where.partition))
	e.mutateHead(r.partition)
	if w.rows && !isStaticRow(w, r) {
		r.suffix = r.appendSuffix(r.suffix[:0], &w.Table.Shape, r.only(w.where.prefix))
		e.mutateRow(r.partition, r.suffix)
	}
	return nil
}

func (w *Write) newEdit(r *Run, timestamp int64, to Store) *edit {
	w.readJSON(r)
	e := &r.edit
	*e = edit{Run: r, write: w, store: to, timestamp: timestamp, ttl: w.timeToLive(r), cells: e.cells}
	if e.ttl > 0 {
		e.expiry = r.Now - r.Lead + int64(e.ttl)
	}
	return e
}

// readJSON begins a statement: the terms of an INSERT JSON take their values from its fields.
func (w *Write) readJSON(r *Run) {
	r.made = 0
	if w.json.eval != nil {
		text := w.json.eval(r)
		r.work(len(text))
		r.fields = fieldsOfJSON(text, w.Table)
	}
}

// only is product for relations that leave no choice, without its allocations.
func (r *Run) only(relations []*relation) [][]byte {
	r.parts = r.parts[:0]
	for _, rel := range relations {
		r.parts = append(r.parts, notNull(rel.values[0].eval(r), rel.columns[0]))
	}
	return r.parts
}

// edit is a Write at work: operations add their cells to it.
type edit struct {
	*Run
	write             *Write
	store             Store
	timestamp, expiry int64
	ttl               uint32
	cells             []record.Cell
	stored            *record.Row    // of the fragment at hand, once it was asked for
	snapshot          *snapshotStore // the store, if the write is part of a Transaction
}

func (e *edit) mutateAll() {
	w := e.write
	partitions, clusterings := w.where.partitions(e.Run), product(e.Run, w.where.prefix)
	checkChoices(len(partitions) * len(clusterings))
	if len(clusterings) == 0 {
		return
	}
	for _, partition := range partitions {
		if e.mutateHead(partition); w.rows {
			for i, values := range clusterings {
				if i > 0 && w.Counters { // as in Cassandra, a static counter is incremented with each row
					e.mutateHead(partition)
				}
				e.mutateRow(partition, e.appendSuffix(nil, &w.Table.Shape, values))
			}
		}
	}
}

func (e *edit) deletion() record.Deletion {
	return record.Deletion{Timestamp: e.timestamp, Seconds: e.Now}
}

// rangeDeletion is that of a range or a partition. As in Cassandra, it spares what the same
// conditional batch writes, so that one can replace a partition. It still covers all that was
// stored: the timestamp is above those, and a deletion wins a tie.
func (e *edit) rangeDeletion() record.Deletion {
	d := e.deletion()
	if e.snapshot != nil {
		d.Timestamp--
	}
	return d
}

func (e *edit) mutateHead(partition []byte) {
	w := e.write
	if w.static == nil && w.rows {
		return
	}
	head := new(record.Head)
	e.fragment = Fragment{Partition: partition, Head: head}
	switch {
	case w.static != nil:
		head.Static.Cells = e.apply(w.static)
	case w.where.restricts(schema.Clustering):
		for _, s := range w.where.spans(e.Run, &w.Table.Shape) {
			head.Ranges = append(head.Ranges, record.RangeTombstone{Start: s.Start, End: s.End, Deletion: e.rangeDeletion()})
		}
	default:
		head.Deletion = e.rangeDeletion()
	}
	if !head.IsZero() {
		check(e.store.Put(w, &e.fragment))
	}
}

func (e *edit) mutateRow(partition, suffix []byte) {
	w, f := e.write, &e.fragment
	*f = Fragment{Partition: partition, Suffix: suffix}
	switch f.Row.Cells = e.apply(w.regular); {
	case w.Verb == Insert:
		f.Row.Liveness = record.Live(e.timestamp, e.ttl, e.expiry)
	case w.regular == nil && w.static == nil: // else the row is named only for a condition
		f.Row.Deletion = e.deletion()
	}
	if !f.Row.IsZero() {
		check(e.store.Put(w, f))
	}
}

func (e *edit) apply(operations []operation) []record.Cell {
	e.cells, e.stored = e.cells[:0], nil
	for _, op := range operations {
		op(e)
	}
	return e.cells
}

// cellSize is about what a cell takes in memory.
const cellSize = 80

// put adds a cell, or its tombstone if the value is null.
func (e *edit) put(c *schema.Column, path, value []byte) {
	e.spend(cellSize + len(path))
	cell := record.Cell{Column: c.ID, Path: path, Timestamp: e.timestamp, TTL: e.ttl, Expiry: e.expiry, Value: value}
	if value == nil {
		cell.Tombstone, cell.TTL, cell.Expiry = true, 0, e.Now
	} else if hasMedia(e.write.Table, c.ID) {
		cell.Value = rows.EncodeValue("", value)
	}
	e.cells = append(e.cells, cell)
}

// elements returns the cells of a list as the statement's earlier operations have left it. These
// merge with the stored cells by the usual rules, so one with an older timestamp changes nothing.
func (e *edit) elements(c *schema.Column) []record.Cell {
	if f := &e.fragment; e.stored == nil {
		e.stored = must(e.store.Get(e.write, f.Partition, f.Suffix, f.Head != nil))
	}
	var list record.Row
	e.work(len(e.cells))
	for _, cell := range e.cells {
		if cell.Column == c.ID {
			list.Cells = append(list.Cells, cell)
		}
	}
	if list.Cells == nil {
		return e.stored.CellsOf(c.ID)
	}
	list.Cells = append(list.Cells, e.stored.CellsOf(c.ID)...)
	encoded := list.Append(nil) // sorts and merges them
	e.work(len(encoded))
	check(record.DecodeRow(encoded, &list))
	list.Visible(record.NoShadow, e.Now-e.Lead)
	return list.Cells
}
