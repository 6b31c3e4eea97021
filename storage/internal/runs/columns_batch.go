package runs

import (
	"bytes"
	"encoding/binary"
	"errors"
	"slices"

	"github.com/dunlindb/dunlin/internal/format/columns"
	"github.com/dunlindb/dunlin/storage/internal/runs/pack"
)

// The reasons for which batch.open yields no columns.
var (
	// errStale is no damage of rows, so it must put no range into quarantine. It ends a search only if the
	// visitor has already used the synopsis, and that takes a bug in the job that has written the synopsis.
	errStale     = errors.New("a synopsis does not describe its pack, and is ignored from now on; repeat the query")
	errNoPack    = errors.New("a synopsis has no pack")
	errNoColumns = errors.New("the keys of a pack are not those of events")
)

// batch is the pack that a ColumnScan is taking, and those of its rows that are still in question. Once
// only whole and visible rows are left, it is the visitor's columns.Batch.
//
// Each column comes from the synopsis if that has it. The pack is read when a column needs it.
type batch struct {
	scan   *ColumnScan
	cursor *runCursor
	pack   pack.Columns
	opened bool // pack has the cursor's pack
	// needsPacks says that the visitor has asked its last batch for a column that synopses lack.
	needsPacks bool
	// sparesData says that the visitor has had a batch with a synopsis, and has asked none for its data.
	sparesData, askedData bool

	rows   []uint16
	times  timeRange // of ids; has those of rows
	fates  []fate    // by row; valid if marked
	marked bool

	details   details
	irregular []uint16
	nanos     []int64
	ids       [][16]byte
	data      [][]byte
	typeOf    [][]byte
	types     dictionaryBuilder
	has       struct{ nanos, ids, data, types bool }
}

var (
	_ columns.Batch   = (*batch)(nil)
	_ columns.Details = (*batch)(nil)
)

func (b *batch) begin(s *ColumnScan) {
	b.scan, b.needsPacks = s, !s.OnlyRows
	b.sparesData, b.askedData = false, false
}

func (b *batch) release() {
	b.pack.Release()
	b.pack.TakeEffort()
	b.cursor, b.details = nil, details{}
	clear(b.data[:cap(b.data)])
	clear(b.typeOf[:cap(b.typeOf)])
	clear(b.types.Values[:cap(b.types.Values)])
}

func (b *batch) turnTo(c *runCursor) {
	b.cursor, b.opened, b.marked, b.rows = c, false, false, b.rows[:0]
	b.details = details{}
	b.has.nanos, b.has.ids, b.has.data, b.has.types = false, false, false, false
}

// open reads the pack, once.
func (b *batch) open() error {
	if b.opened {
		return nil
	}
	s, c := b.scan, b.cursor
	encoded, err := s.read(c)
	switch {
	case err != nil:
		return err
	case c.described && (encoded == nil || packHash(encoded) != c.reader.PackHash()):
		s.loseSynopses(c)
		return errStale
	case !c.loaded:
		return errNoPack
	case !b.pack.Open(encoded, s.span.first, s.span.last):
		return errNoColumns
	case c.described && b.pack.Header.Rows != c.reader.Rows(): // one number indexes the columns of both
		s.loseSynopses(c)
		return errStale
	}
	b.opened = true
	return nil
}

// size returns the number of the pack's rows. The pack is described or opened.
func (b *batch) size() int {
	if b.opened {
		return b.pack.Header.Rows
	}
	return b.cursor.reader.Rows()
}

// latest returns the greatest record.Latest of the pack's rows. The pack is described or opened.
func (b *batch) latest() int64 {
	if b.opened {
		return b.pack.Header.Latest
	}
	return b.cursor.reader.Latest()
}

// ascending has the numbers of all rows that a pack can have.
var ascending = func() (rows [pack.RowsMax]uint16) {
	for i := range rows {
		rows[i] = uint16(i)
	}
	return rows
}()

func (b *batch) selectRows(first, limit int) { b.rows = append(b.rows[:0], ascending[first:limit]...) }

// mark raises the fate of a row.
func (b *batch) mark(row uint16, f fate) {
	if !b.marked {
		b.fates, b.marked = resize(b.fates, b.size()), true
		clear(b.fates)
	}
	b.fates[row] = max(b.fates[row], f)
}

func resize[T any](s []T, n int) []T { return slices.Grow(s[:0], n)[:n] }

func (b *batch) rawTimes() ([]int64, error) {
	if err := b.open(); err != nil {
		return nil, err
	}
	return b.pack.Times()
}

func (b *batch) streams() (columns.Dictionary, error) {
	if b.named() {
		return b.details.streams, nil
	}
	if err := b.open(); err != nil {
		return columns.Dictionary{}, err
	}
	return b.pack.Partitions()
}

// Rows implements columns.Batch.
func (b *batch) Rows() []uint16 { return b.rows }

// Bounds implements columns.Batch.
func (b *batch) Bounds() (least, greatest int64) {
	return unixNanos(b.times.least), unixNanos(b.times.greatest)
}

// Times implements columns.Batch.
func (b *batch) Times() ([]int64, error) {
	b.needsPacks = true
	times, err := b.rawTimes()
	if err != nil || b.has.nanos {
		return b.nanos, err
	}
	nanos := resize(b.nanos, len(times))
	for row, time := range times {
		nanos[row] = unixNanos(uint64(time))
	}
	b.nanos, b.has.nanos = nanos, true
	return nanos, nil
}

// IDs implements columns.Batch.
func (b *batch) IDs() ([][16]byte, error) {
	b.needsPacks = true
	times, err := b.rawTimes()
	if err != nil || b.has.ids {
		return b.ids, err
	}
	rests, err := b.pack.Rests()
	if err != nil {
		return nil, err
	}
	b.ids, b.has.ids = resize(b.ids, len(times)), true
	for _, row := range b.rows {
		b.ids[row] = idOf(uint64(times[row]), uint64(rests[row]))
	}
	return b.ids, nil
}

// idOf restores a timeuuid from the halves of its key, in which the time begins with its highest bits,
// and each byte of the rest has its sign flipped.
func idOf(time, rest uint64) (id [16]byte) {
	binary.BigEndian.PutUint64(id[:], time<<32|time>>16&0xffff0000|time>>48)
	binary.BigEndian.PutUint64(id[8:], rest^0x8080808080808080)
	return id
}

// Streams implements columns.Batch.
func (b *batch) Streams() (columns.Dictionary, error) {
	b.needsPacks = b.needsPacks || !b.named()
	return b.streams()
}

// Types implements columns.Batch.
func (b *batch) Types() (_ columns.Dictionary, err error) {
	if c := b.cursor; c.described {
		if types, ok := c.reader.Types(); ok {
			b.scan.cost += cost(b.size()) * codeCost
			return types, nil
		}
	}
	b.needsPacks = true
	if err := b.open(); err != nil || b.has.types {
		return b.types.Dictionary, err
	}
	if b.typeOf, err = b.pack.Cells(b.typeOf, b.rows, TypeColumn); err != nil {
		return columns.Dictionary{}, err
	}
	b.types.build(b.typeOf, b.rows)
	b.has.types = true
	b.scan.cost += cost(len(b.rows)) * 2 * stringCost
	return b.types.Dictionary, nil
}

// Data implements columns.Batch.
func (b *batch) Data() (_ [][]byte, err error) {
	b.needsPacks = true
	b.askedData = b.askedData || b.cursor.described
	if err := b.open(); err != nil || b.has.data {
		return b.data, err
	}
	b.data, err = b.pack.Cells(b.data, b.rows, DataColumn)
	b.has.data = err == nil
	return b.data, err
}

// Field implements columns.Batch.
func (b *batch) Field(label string) (_ columns.Dictionary, ok bool) {
	if !b.cursor.described {
		return columns.Dictionary{}, false
	}
	b.scan.cost += cost(b.size()) * codeCost
	return b.cursor.reader.Field(label)
}

// dictionaryBuilder makes a dictionary of a column of strings.
type dictionaryBuilder struct {
	columns.Dictionary
	further map[string]uint16 // the codes from searchedValues on
}

// searchedValues is how many values are found faster by comparing each than by a hash.
const searchedValues = 12

// build sets the codes of some rows, at least one. The other rows get the first code.
func (d *dictionaryBuilder) build(column [][]byte, rows []uint16) {
	d.Values, d.Codes, d.further = d.Values[:0], resize(d.Codes, len(column)), nil
	clear(d.Codes)
	for _, row := range rows {
		d.Codes[row] = d.codeOf(column[row])
	}
}

func (d *dictionaryBuilder) codeOf(value []byte) uint16 {
	for code, known := range d.Values[:min(len(d.Values), searchedValues)] {
		if bytes.Equal(value, known) {
			return uint16(code)
		}
	}
	if code, ok := d.further[string(value)]; ok {
		return code
	}
	code := uint16(len(d.Values))
	d.Values = append(d.Values, value)
	if code == searchedValues {
		d.further = map[string]uint16{}
	}
	if code >= searchedValues {
		d.further[string(value)] = code
	}
	return code
}
