package plan

import (
	"encoding/json"
	"slices"

	"github.com/dunlindb/dunlin/coordinator/rows"
	"github.com/dunlindb/dunlin/internal/frontend/cql/function"
	"github.com/dunlindb/dunlin/internal/frontend/cql/wire"
	"github.com/dunlindb/dunlin/internal/model/record"
	"github.com/dunlindb/dunlin/internal/model/schema"
	"github.com/dunlindb/dunlin/internal/model/types"
)

// Run is what a request brings to a plan. It belongs to one goroutine, and may serve one
// statement after another: then it allocates next to nothing.
type Run struct {
	Values    []wire.Value // one for each marker
	Functions *function.Env
	Now       int64 // Unix seconds, for what expires
	// Lead is by how many seconds TTLs begin and end before Now, which dates tombstones too (ADR 95).
	Lead int64
	// Allow, if set, is asked now and then while much is computed, with about how many bytes
	// that takes beside the page. Its error ends the statement.
	Allow func(bytes int) error
	// InputBytes is the size of the request's text and values. Large input may make more values.
	InputBytes int

	row        *source               // that selectors look at
	aggregates []function.Aggregator // of the group at hand
	fields     map[string]json.RawMessage
	made       int // bytes that were computed for the row at hand
	worked     int // bytes that were looked at since Allow was asked

	edit              edit
	fragment          Fragment
	parts             [][]byte
	partition, suffix []byte
}

// madeMax bounds what is computed for a row: a short expression can double a value many times.
// To that come a few copies of the input, so that every row that was written can be selected.
const (
	madeMax     = 16 << 20
	inputCopies = 3
)

func (r *Run) spend(bytes int) {
	r.made += bytes
	if r.made > r.madeLimit() && r.row != nil { // measured late, since most rows never get here
		r.InputBytes = max(r.InputBytes, r.row.bytes())
	}
	if r.made > r.madeLimit() {
		refuse("The statement produces more than %d MiB of values for one row", r.madeLimit()>>20)
	}
	r.work(bytes)
}

func (r *Run) madeLimit() int { return madeMax + inputCopies*r.InputBytes }

// work counts a step that looks at so many bytes, and reserve one that may make as many.
func (r *Run) work(bytes int)    { r.count(bytes, 0) }
func (r *Run) reserve(bytes int) { r.count(bytes, bytes) }

func (r *Run) count(looked, more int) {
	const step, between = 64, 32 << 10
	if r.worked += step + looked; r.worked >= between && r.Allow != nil {
		r.worked = 0
		check(r.Allow(r.made + more))
	}
}

// comparing is t.Compare, counted: one long decimal may meet a million short ones.
func (r *Run) comparing(t *types.Type) func(a, b []byte) int {
	return func(a, b []byte) int {
		r.work(len(a) + len(b))
		return t.Compare(a, b)
	}
}

// source is a row that was read.
type source struct {
	table         *schema.TableView
	composite     bool
	key, suffix   []byte
	static, cells *record.Row
	virtual       [][]byte // of a system table: its values in the order of the columns

	partition, clustering [][]byte // decoded when first asked for
}

// bytes is the size of the row's cells.
func (s *source) bytes() (n int) {
	for _, row := range [...]*record.Row{s.static, s.cells} {
		for i := 0; row != nil && i < len(row.Cells); i++ {
			n += len(row.Cells[i].Path) + len(row.Cells[i].Value)
		}
	}
	return n
}

func (s *source) value(c *schema.Column) []byte {
	switch {
	case s.virtual != nil:
		return s.virtual[slices.IndexFunc(s.table.Columns, func(o schema.Column) bool { return o.ID == c.ID })]
	case c.Role == schema.Partition && !s.composite:
		return s.key
	case c.Role == schema.Partition:
		if s.partition == nil {
			s.partition = must(record.DecodeCompositeKey(s.key))
		}
		return s.partition[c.Position]
	case c.Role == schema.Clustering && len(s.suffix) == 0:
		return nil // it has only static columns
	case c.Role == schema.Clustering:
		if s.clustering == nil {
			s.clustering = must(s.table.Shape.DecodeSuffix(s.suffix))
		}
		return s.clustering[c.Position]
	case hasMedia(s.table, c.ID) && s.cells.Cell(c.ID) != nil:
		_, data, err := rows.Value(s.cells)
		return must(data, err)
	}
	return s.rowOf(c).Value(c.ID, c.Type)
}

// hasMedia reports the one column whose cells have more than its value: HTTP's Content-Type.
func hasMedia(t *schema.TableView, column uint16) bool {
	return column == schema.KVValue && t.HasContentTypes()
}

func (s *source) rowOf(c *schema.Column) *record.Row {
	if c.Role == schema.Static {
		return s.static
	}
	return s.cells
}
