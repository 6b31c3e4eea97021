package plan

import (
	"bytes"
	"fmt"
	"math"
	"slices"

	"github.com/dunlindb/dunlin/coordinator"
	"github.com/dunlindb/dunlin/internal/model/bulk"
	"github.com/dunlindb/dunlin/internal/model/record"
	"github.com/dunlindb/dunlin/internal/model/schema"
	"github.com/dunlindb/dunlin/internal/model/types"
	"github.com/dunlindb/dunlin/ring/token"
)

// Position is where a page ended: all that the next one needs to know.
type Position struct {
	Partition []byte // empty: at the beginning
	Suffix    []byte // after this row; empty: after all of the partition
	Given     int    // rows of the result so far
	Taken     int    // those of them that are of this partition
}

// The bounds of a result.
const (
	pageBytes    = 4 << 20  // a page ends here, with fewer rows than were asked for
	unpagedBytes = 32 << 20 // where no pages were asked for, more is refused
)

// Page is one page of a SELECT on its way. Its fields say what is to be read. That is handed to
// Add, in order, until there is no more or the page is Done.
type Page struct {
	Partitions  [][]byte      // from that of the position on; none if the statement scans
	First, Last token.Token   // inclusive
	Spans       []record.Span // nil: whole partitions
	Reverse     bool

	s                         *Select
	run                       *Run
	filter                    []schema.Condition
	excluded                  []schema.Condition // of NOT IN, as INs that must not hold; replicas never see them
	size, limit, perPartition int

	at         Position // of the last row that was used
	row, first source   // at hand, and the first of the group
	group      [][]byte // what its rows share
	open       bool     // there is a group
	counted    int64    // rows that replicas have counted

	values      [][]byte
	block       []byte   // that values are copied to
	order       [][]byte // of each row, if they are to be sorted
	borrows     bool     // a bulk value was not copied
	rows, bytes int
	done, more  bool
}

// Order says in which order and in which units the statement returns rows. A Position means the
// same to all statements of a table that agree in it.
func (s *Select) Order() string {
	return fmt.Sprint(s.reverse, s.distinct, s.grouped, len(s.group))
}

// Page begins a page of so many rows; 0 is all.
func (s *Select) Page(r *Run, size int, from Position) (_ *Page, err error) {
	defer catch(&err)
	r.made = 0
	p := &Page{
		s: s, run: r, at: from, size: size, Reverse: s.reverse,
		limit: limitOf(r, s.limit), perPartition: limitOf(r, s.perPartition),
	}
	p.at.Partition, p.at.Suffix = slices.Clone(from.Partition), slices.Clone(from.Suffix)
	if p.First, p.Last = s.where.tokenRange(r); !s.Scans() {
		p.choosePartitions()
	}
	if s.where.prefix != nil || s.where.bounds != nil {
		p.Spans = s.where.spans(r, &s.Table.Shape)
		p.done = p.Spans == nil
	}
	p.done = p.done || p.First > p.Last || p.at.Given >= p.limit
	for _, rel := range s.indexedKeys() {
		p.filter = append(p.filter, rel.conditions(r)...)
	}
	for _, rel := range s.where.filter {
		if rel.op == notIn {
			p.excluded = append(p.excluded, schema.Condition{Column: rel.columns[0].ID, Op: schema.In, Values: rel.choices(r)})
		} else {
			p.filter = append(p.filter, rel.conditions(r)...)
		}
	}
	if len(from.Partition) > 0 && (s.total() || p.order != nil) { // part of the rows would give a wrong result
		refuse("Invalid value for the paging state: this statement's result has only one page: send it without a paging state")
	}
	if p.asks() > askedBytes {
		refuse("The values of the WHERE clause exceed the limit of %d KiB: split its IN lists, or filter by shorter values", askedBytes>>10)
	}
	if s.distinct {
		p.perPartition = 1
	}
	return p, nil
}

// askedBytes leaves room for keys in a request between nodes, which has 4 MiB.
const askedBytes = 3584 << 10

// asks is how many bytes of restrictions replicas are sent, at most.
func (p *Page) asks() (bytes int) {
	const length = 4
	for _, span := range p.Spans {
		bytes += len(span.Start) + len(span.End) + 2*length
	}
	if p.s.Scans() || p.ByIndex() {
		for _, c := range p.filter {
			bytes += c.Bytes() + length*(len(c.Values)+2)
		}
	}
	return bytes
}

const noLimit = math.MaxInt / 2

func limitOf(r *Run, t term) int {
	if t.absent(r) {
		return noLimit
	}
	value := t.eval(r)
	switch {
	case len(value) == 0:
		refuse("Invalid null value of limit")
	case types.Int64(value) <= 0:
		refuse("LIMIT must be strictly positive")
	}
	return int(types.Int64(value))
}

func (p *Page) choosePartitions() {
	p.Partitions = slices.DeleteFunc(p.s.where.partitions(p.run), func(key []byte) bool { return !p.hasToken(key) })
	if p.s.sortBy > 0 && len(p.Partitions) > 1 && !p.s.total() {
		if p.size > 0 && p.size < p.limit {
			refuse("Cannot page queries with both ORDER BY and a IN restriction on the partition key; " +
				"you must either remove the ORDER BY or the IN and sort client side, or disable paging for this query")
		}
		p.order, p.size, p.perPartition = [][]byte{}, 0, min(p.perPartition, p.limit)
	}
	if len(p.at.Partition) > 0 {
		at := slices.IndexFunc(p.Partitions, p.isAt)
		if at < 0 {
			refuse("Invalid value for the paging state: it belongs to a partition that this statement does not read: start again without it")
		}
		if p.Partitions = p.Partitions[at:]; len(p.at.Suffix) == 0 {
			p.Partitions = p.Partitions[1:]
		}
	}
}

func (p *Page) hasToken(key []byte) bool {
	t := token.Of(key)
	return p.First <= t && t <= p.Last
}

func (p *Page) isAt(partition []byte) bool { return bytes.Equal(partition, p.at.Partition) }

// Done reports that no more rows are needed.
func (p *Page) Done() bool { return p.done }

// full reports whether the page has as many rows as were asked for.
func (p *Page) full() bool { return p.size > 0 && p.rows >= p.size }

// Bytes is about what the page takes in memory.
func (p *Page) Bytes() int { return p.bytes }

// Keeps reports whether the page goes on using what it is handed, after Add has returned.
func (p *Page) Keeps() bool { return p.folds() || p.borrows }

// folds reports whether a row of the result is made of several that are read.
func (p *Page) folds() bool { return p.s.grouped || p.s.total() }

// Sated reports that no more rows of a partition are needed.
func (p *Page) Sated(partition []byte) bool {
	return p.isAt(partition) && p.at.Taken >= p.perPartition && (!p.open || p.s.distinct)
}

// Wants returns how many rows that pass the filter are worth reading, in all and of one
// partition; 0 is any number.
func (p *Page) Wants() (rows, perPartition int) {
	if p.perPartition < noLimit && (!p.folds() || p.s.distinct) {
		perPartition = p.perPartition
	}
	switch left := p.limit - p.at.Given; {
	case p.folds() || p.order != nil:
	case p.size > 0:
		rows = min(left, p.size-p.rows)
	default:
		rows = left
	}
	return rows, perPartition
}

// Filters reports whether some of the rows that are read may not pass.
func (p *Page) Filters() bool { return p.filter != nil || p.excluded != nil }

// Narrow has replicas leave out of a scan what the page would.
func (p *Page) Narrow(scan *coordinator.ScanRequest) {
	scan.Table, scan.First, scan.Last, scan.Spans, scan.Columns = p.s.Table, p.First, p.Last, p.Spans, p.s.needs
	if slices.ContainsFunc(p.filter, func(c schema.Condition) bool { return hasMedia(p.s.Table, c.Column) }) {
		return
	}
	scan.Filter = p.filter
	if p.excluded == nil { // else replicas would count rows that do not pass
		scan.Count = p.s.counts
		scan.MaxRows, scan.PerPartition = p.Wants()
	}
	if !p.s.Scans() {
		p.narrowToPartition(scan)
	}
}

// Count adds rows that replicas have counted.
func (p *Page) Count(rows int64) { p.counted += rows }

// Hurry ends the page as soon as it has a row: drivers take an empty page for the last.
// A first page is not hurried: who expects fewer rows than a page has never asks for a second.
func (p *Page) Hurry() {
	if later := p.at.Given > p.rows; later && p.size > 0 && !p.s.total() {
		if p.size = 1; p.rows > 0 && !p.open && !p.done {
			p.done, p.more = true, true
		}
	}
}

// Add takes rows of a partition. Without rows it stands for a partition that has only static values,
// of which a scan brings no more than are needed: maybe none.
func (p *Page) Add(key []byte, static *record.Row, rows []coordinator.Row) (err error) {
	defer catch(&err)
	p.row = source{table: p.s.Table, composite: p.s.composite, key: key, static: static}
	if len(rows) == 0 && !p.s.where.restricts(schema.Clustering, schema.Regular) {
		p.row.cells = new(record.Row)
		p.offer()
	}
	for i := range rows {
		p.row.suffix, p.row.cells, p.row.clustering = rows[i].Suffix, &rows[i].Row, nil
		p.offer()
	}
	return nil
}

// offer decides what becomes of the row at hand.
func (p *Page) offer() {
	if p.done || p.Sated(p.row.key) || !p.passes() {
		return
	}
	if p.run.row, p.run.made = &p.row, 0; p.continues() {
		p.advance()
		p.aggregate()
		return
	}
	switch p.close(); {
	case p.done || p.Sated(p.row.key):
		return
	case p.size > 0 && p.bytes >= pageBytes:
		p.done, p.more = true, true
		return
	}
	p.advance()
	p.rows, p.at.Given = p.rows+1, p.at.Given+1
	if p.at.Taken++; p.folds() {
		p.begin()
		p.aggregate()
	} else {
		p.emit(&p.row)
	}
}

func (p *Page) passes() bool {
	for _, condition := range p.filter {
		if holds, _ := p.test(condition); !holds {
			return false
		}
	}
	for _, condition := range p.excluded {
		if holds, null := p.test(condition); holds || null {
			return false
		}
	}
	return true
}

// test tries a condition on the row at hand. Null meets neither it nor its negation.
func (p *Page) test(condition schema.Condition) (holds, null bool) {
	c := p.s.Table.Column(condition.Column)
	value := p.row.value(c)
	if len(condition.Values) > 1 { // choices has sorted them
		condition = condition.Narrow(value, p.run.comparing(c.Type))
	}
	p.run.work(len(value) + condition.Bytes())
	return condition.Holds(c.Type, value), value == nil
}

// advance moves the position to the row at hand.
func (p *Page) advance() {
	if !p.isAt(p.row.key) {
		p.at.Partition, p.at.Taken = append(p.at.Partition[:0], p.row.key...), 0
		if p.open {
			p.at.Taken = 1 // the one row of a total is of all partitions
		}
	}
	p.at.Suffix = append(p.at.Suffix[:0], p.row.suffix...)
}

// continues reports whether the row at hand belongs to the open group.
func (p *Page) continues() bool {
	return p.open && (p.s.total() || p.isAt(p.row.key) && slices.EqualFunc(p.group, evalAll(p.run, p.s.group), bytes.Equal))
}

// begin opens a group with the row at hand.
func (p *Page) begin() {
	r := p.run
	r.row, r.aggregates = &p.row, r.aggregates[:0]
	p.open, p.first, p.group = true, p.row, evalAll(r, p.s.group)
	for _, a := range p.s.aggregates {
		r.aggregates = append(r.aggregates, a.function.Aggregate())
	}
}

func (p *Page) aggregate() {
	for i, a := range p.s.aggregates {
		value := a.argument.eval(p.run)
		p.run.spend(len(value))
		checkCall(a.function, p.run.aggregates[i].Add(value))
	}
}

// close makes a row of the open group. What is no aggregate is of its first row.
func (p *Page) close() {
	if p.open {
		p.open = false
		p.emit(&p.first)
	}
}

func (p *Page) emit(row *source) {
	p.run.row, p.run.made = row, 0
	for i := range p.s.outputs {
		p.values = append(p.values, p.keep(p.s.outputs[i].eval(p.run)))
	}
	if p.bytes > unpagedBytes && p.size == 0 && p.rows > 1 { // a page ends by itself, and one row is limited
		refuse("The result has more than %d MiB: use paging, or add a LIMIT", unpagedBytes>>20)
	}
	if p.order == nil {
		p.done = p.at.Given >= p.limit || p.full()
	} else if shape := &p.s.Table.Shape; len(row.suffix) == 0 {
		p.order = append(p.order, nil)
	} else {
		p.order = append(p.order, p.keep(p.run.spanOf(shape, must(shape.DecodeSuffix(row.suffix))[:p.s.sortBy]).Start))
	}
}

// keep copies a value, so that the page holds on to nothing else that was read. A bulk value
// is most of what was read with it, and is borrowed.
func (p *Page) keep(value []byte) []byte {
	const least, most = 256, 64 << 10
	p.run.spend(len(value))
	if p.bytes += sliceSize + len(value); value == nil {
		return nil
	}
	if len(value) > bulk.Threshold {
		p.borrows = true
		return value
	}
	if cap(p.block)-len(p.block) <= len(value) {
		p.block = make([]byte, 0, max(least, len(value), min(p.bytes, most)))
	}
	p.block = append(p.block, value...)
	return p.block[len(p.block)-len(value):]
}

// End returns the values, row after row, where they end, and whether more may follow.
func (p *Page) End() (values [][]byte, at Position, more bool, err error) {
	defer catch(&err)
	if p.s.total() && !p.open { // of no rows
		p.row = source{table: p.s.Table, virtual: make([][]byte, len(p.s.Table.Columns)), static: new(record.Row), cells: new(record.Row)}
		p.begin()
	}
	if p.close(); p.counted > 0 {
		p.values[0] = types.FromInt64(types.Bigint, p.counted)
	}
	if p.order != nil {
		p.sort()
	}
	if p.Sated(p.at.Partition) {
		p.at.Suffix = nil
	}
	return p.values, p.at, p.more || p.full() && !p.exhausted(), nil
}

// exhausted reports whether the position alone shows that no row can follow. As in Cassandra, any
// other full page has a paging state, even if the next is empty: programs count on that.
func (p *Page) exhausted() bool {
	if p.s.total() || p.at.Given >= p.limit {
		return true
	}
	n := len(p.Partitions)
	return n > 0 && p.isAt(p.Partitions[n-1]) && len(p.at.Suffix) == 0
}

// sort brings the rows of several partitions in the order of their clustering columns.
func (p *Page) sort() {
	rows, places := slices.Collect(slices.Chunk(p.values, len(p.s.outputs))), make([]int, len(p.order))
	for i := range places {
		places[i] = i
	}
	slices.SortStableFunc(places, func(a, b int) int { return p.compare(p.order[a], p.order[b]) })
	p.values = nil
	for _, i := range places[:min(len(places), p.limit)] {
		p.values = append(p.values, rows[i]...)
	}
}

// compare orders suffixes as they are read.
func (p *Page) compare(a, b []byte) int {
	if p.Reverse {
		a, b = b, a
	}
	return bytes.Compare(a, b)
}
