package plan

import (
	"bytes"
	"maps"
	"slices"

	"github.com/dunlindb/dunlin/coordinator"
	"github.com/dunlindb/dunlin/coordinator/rows"
	"github.com/dunlindb/dunlin/internal/frontend/cql/wire"
	"github.com/dunlindb/dunlin/internal/model/record"
	"github.com/dunlindb/dunlin/internal/model/schema"
	"github.com/dunlindb/dunlin/internal/model/types"
)

// Transaction is a conditional statement or batch with the values of its request. It reads and
// writes one partition.
//
// Bind adds the statements, and Narrow then says what to read. Check and Mutate take those rows.
// They leave the Transaction as it is, since a lost round of Paxos runs them again.
type Transaction struct {
	Batch bool // set before Bind

	table      *schema.TableView
	partition  []byte
	statements []boundWrite
	static     rowCheck
	rows       map[string]*rowCheck // by suffix: all that are compared, or written one by one

	// What a failure shows.
	compared                 []*schema.Column // in the order of the statements
	allColumns               bool             // some statement asks whether a row exists
	namesRows, writesStatics bool
}

// boundWrite has its row's key, which now() or uuid() would make anew for each evaluation.
type boundWrite struct {
	*Write
	values []wire.Value
	suffix []byte
}

// rowCheck is what the statements ask of one row, or of the static columns.
type rowCheck struct {
	exists, notExists bool
	comparisons       []comparison
}

// Bind adds a statement with the values that r has now.
func (t *Transaction) Bind(r *Run, w *Write) (err error) {
	defer catch(&err)
	if !w.timestamp.absent(r) { // of a batch's statement that has no condition of its own
		refuse(customTimestamp)
	}
	w.readJSON(r)
	t.bindPartition(r, w)

	bound := boundWrite{Write: w, values: r.Values}
	row := &t.static
	if w.rows {
		bound.suffix = r.appendSuffix(nil, &w.Table.Shape, product(r, w.where.prefix)[0])
		row = t.row(bound.suffix)
	}
	t.statements = append(t.statements, bound)
	t.namesRows = t.namesRows || w.rows || w.where.restricts(schema.Clustering)
	t.writesStatics = t.writesStatics || w.static != nil && w.ifClause.given()

	if w.ifClause.exists || w.ifClause.notExists {
		row.addExistence(w.ifClause.exists)
		t.allColumns = true
	}
	t.compare(r, row, w.ifClause.regular)
	t.compare(r, &t.static, w.ifClause.static)
	return nil
}

func (t *Transaction) bindPartition(r *Run, w *Write) {
	if t.table == nil {
		t.table = w.Table
	}
	checkSameTable(t.table, w.Table)

	isIn := func(r *relation) bool { return r.op == schema.In }
	what := "deletions"
	if w.Verb == Update {
		what = "updates"
	}
	switch several := slices.ContainsFunc(w.where.partition, isIn); {
	case several && t.Batch:
		refuse("Batch with conditions cannot span multiple partitions (you cannot use IN on the partition key)")
	case several:
		refuse("IN on the partition key is not supported with conditional %s", what)
	}
	partition := w.where.partitions(r)[0]
	switch {
	case t.partition != nil && !bytes.Equal(t.partition, partition):
		refuse("Batch with conditions cannot span multiple partitions")
	case slices.ContainsFunc(w.where.prefix, isIn):
		refuse("IN on the clustering key columns is not supported with conditional %s", what)
	}
	t.partition = partition
}

func (t *Transaction) row(suffix []byte) *rowCheck {
	if t.rows == nil {
		t.rows = map[string]*rowCheck{}
	}
	c := t.rows[string(suffix)]
	if c == nil {
		c = new(rowCheck)
		t.rows[string(suffix)] = c
	}
	return c
}

func (c *rowCheck) addExistence(exists bool) {
	switch {
	case c.comparisons != nil && exists:
		refuse("Cannot mix IF conditions and IF EXISTS for the same row")
	case c.comparisons != nil:
		refuse("Cannot mix IF conditions and IF NOT EXISTS for the same row")
	case c.exists && !exists, c.notExists && exists:
		refuse("Cannot mix IF EXISTS and IF NOT EXISTS conditions for the same row")
	}
	c.exists, c.notExists = exists, !exists
}

func (t *Transaction) compare(r *Run, row *rowCheck, conditions []*condition) {
	for _, c := range conditions {
		if row.exists || row.notExists {
			refuse("Cannot mix IF conditions and IF NOT EXISTS for the same row") // Cassandra's words for both
		}
		row.comparisons = append(row.comparisons, c.bind(r))
		if !slices.Contains(t.compared, c.column) {
			t.compared = append(t.compared, c.column)
		}
	}
}

func (c *rowCheck) given() bool { return c.exists || c.notExists || c.comparisons != nil }

func (c *rowCheck) holds(r *Run, row *source, exists bool) bool {
	if c.exists && !exists || c.notExists && exists {
		return false
	}
	for i := range c.comparisons {
		if !c.comparisons[i].holds(r, row) {
			return false
		}
	}
	return true
}

// onlyStatic reports whether no condition is about a row.
func (t *Transaction) onlyStatic() bool {
	for _, c := range t.rows {
		if c.given() {
			return false
		}
	}
	return true
}

// Narrow says what to read: the static columns, and the rows that are compared or written. The
// latter tell which timestamp the write needs to win.
func (t *Transaction) Narrow(read *coordinator.ReadRequest) {
	read.Table, read.Partition = t.table, t.partition
	switch {
	case len(t.table.Shape.Clustering) == 0:
		return
	case len(t.rows) == 0:
		read.Spans = []record.Span{}
		return
	}
	var spans []record.Span
	for _, suffix := range slices.Sorted(maps.Keys(t.rows)) {
		start := []byte(suffix)
		spans = append(spans, record.Span{Start: start, End: rows.Beyond(start)})
	}
	read.Start, read.End = spans[0].Start, spans[len(spans)-1].End
	if len(spans) > 1 {
		read.Spans = spans
	}
}

// NeedsFirstRow reports whether a failure may show a row that Narrow leaves out. If only static columns
// are compared it shows the partition's first row, as in Cassandra, whichever rows are written.
func (t *Transaction) NeedsFirstRow() bool {
	return len(t.table.Shape.Clustering) > 0 && t.onlyStatic()
}

// FailureNeedsFirstRow is NeedsFirstRow for a failure that has found these static columns. One that
// shows only their values is the same with and without a row, which may lie behind many dead ones.
func (t *Transaction) FailureNeedsFirstRow(static *record.Row) bool {
	return t.NeedsFirstRow() && (t.allColumns || t.Batch || len(t.shownStatic(static).Cells) == 0)
}

// Check compares the visible rows that were read. All conditions see them as they were before any
// of the statements. The result is the client's, and does not alias the rows.
func (t *Transaction) Check(r *Run, static *record.Row, found []coordinator.Row) (applies bool, result *wire.Rows, err error) {
	defer catch(&err)
	if !t.holds(r, static, found) {
		return false, t.failure(r, static, found), nil
	}
	return true, t.verdict(true), nil
}

func (t *Transaction) holds(r *Run, static *record.Row, found []coordinator.Row) bool {
	row := source{table: t.table, static: static}
	if !t.static.holds(r, &row, len(static.Cells) > 0) {
		return false
	}
	for suffix, c := range t.rows {
		var exists bool
		row.cells, exists = findRow(found, []byte(suffix))
		if !c.holds(r, &row, exists) {
			return false
		}
	}
	return true
}

// findRow returns a row without cells if there is none.
func findRow(sorted []coordinator.Row, suffix []byte) (_ *record.Row, exists bool) {
	at, exists := slices.BinarySearchFunc(sorted, suffix, func(row coordinator.Row, suffix []byte) int {
		return bytes.Compare(row.Suffix, suffix)
	})
	if !exists {
		return new(record.Row), false
	}
	return &sorted[at].Row, true
}

// verdict is a result of the column [applied] alone.
func (t *Transaction) verdict(applied bool) *wire.Rows {
	value := []byte{0}
	if applied {
		value[0] = 1
	}
	return &wire.Rows{Columns: []wire.Column{t.describe("[applied]", types.Boolean)}, Values: [][]byte{value}}
}

func (t *Transaction) describe(name string, of *types.Type) wire.Column {
	return wire.Column{Keyspace: t.table.Keyspace, Table: t.table.Name, Name: name, Type: of}
}

// failure shows the rows that conditions are about, whether or not they met them. Programs parse
// this, so it has Cassandra's shape: without any such row there is only [applied].
func (t *Transaction) failure(r *Run, static *record.Row, found []coordinator.Row) *wire.Rows {
	result := t.verdict(false)
	shown := t.shownRows(static, found)
	if len(shown) == 0 {
		return result
	}
	columns := t.shownColumns()
	for _, c := range columns {
		result.Columns = append(result.Columns, t.describe(c.Name, c.Type))
	}
	notApplied := result.Values[0]
	result.Values = make([][]byte, 0, len(shown)*len(result.Columns))
	for i := range shown {
		result.Values = append(result.Values, notApplied)
		for _, c := range columns {
			value := shown[i].value(c)
			r.work(len(value))
			result.Values = append(result.Values, slices.Clone(value))
		}
	}
	return result
}

func (t *Transaction) shownColumns() []*schema.Column {
	switch {
	case t.allColumns:
		return t.table.Ordered()
	case t.Batch:
		return slices.Concat(t.table.ColumnsOf(schema.Partition), t.table.ColumnsOf(schema.Clustering), t.compared)
	}
	return t.compared
}

// shownStatic leaves out the static columns that are not compared, unless a statement with a
// condition writes some.
func (t *Transaction) shownStatic(static *record.Row) *record.Row {
	if t.writesStatics {
		return static
	}
	return &record.Row{Cells: slices.DeleteFunc(slices.Clone(static.Cells), func(cell record.Cell) bool {
		return !slices.ContainsFunc(t.compared, func(c *schema.Column) bool { return c.ID == cell.Column })
	})}
}

// shownRows leaves out the cells that Cassandra would not have read, and shows as null: some static
// columns, and regular ones unless a row is named.
func (t *Transaction) shownRows(static *record.Row, found []coordinator.Row) (shown []source) {
	static = t.shownStatic(static)
	composite := len(t.table.ColumnsOf(schema.Partition)) > 1
	bare := source{table: t.table, composite: composite, key: t.partition, static: static, cells: new(record.Row)}
	onlyStatic := t.onlyStatic()
	if onlyStatic {
		found = found[:min(len(found), 1)]
	}
	for i := range found {
		if c := t.rows[string(found[i].Suffix)]; !onlyStatic && (c == nil || !c.given()) {
			continue
		}
		row := bare
		row.suffix = found[i].Suffix
		if t.namesRows {
			row.cells = &found[i].Row
		}
		shown = append(shown, row)
	}
	if shown == nil && len(static.Cells) > 0 {
		return []source{bare}
	}
	return shown
}

// Mutate hands the fragments of all statements to a store. Lists are taken from the rows that were
// read, not from the store. After an error, none of the fragments may be written.
func (t *Transaction) Mutate(r *Run, timestamp int64, static *record.Row, found []coordinator.Row, to Store) (err error) {
	defer catch(&err)
	snapshot := &snapshotStore{Store: to, static: static, found: found}
	for _, w := range t.statements {
		r.Values = w.values
		e := w.newEdit(r, timestamp, snapshot)
		e.snapshot = snapshot
		e.mutateHead(t.partition)
		if w.rows {
			e.mutateRow(t.partition, w.suffix)
		}
	}
	return nil
}

// snapshotStore is a Store that reads the rows by which a transaction was decided.
type snapshotStore struct {
	Store
	static *record.Row
	found  []coordinator.Row

	listChanges uint32 // see nextListPosition
}

// Get implements Store.
func (s *snapshotStore) Get(_ *Write, _, suffix []byte, static bool) (*record.Row, error) {
	if static {
		return s.static, nil
	}
	row, _ := findRow(s.found, suffix)
	return row, nil
}
