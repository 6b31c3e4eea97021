package plan

import (
	"fmt"
	"slices"

	"github.com/dunlindb/dunlin/internal/frontend/cql/parse"
	"github.com/dunlindb/dunlin/internal/frontend/cql/system"
	"github.com/dunlindb/dunlin/internal/frontend/cql/wire"
	"github.com/dunlindb/dunlin/internal/model/schema"
	"github.com/dunlindb/dunlin/internal/model/types"
)

// Select is the plan of a SELECT.
type Select struct {
	Table   *schema.TableView
	Columns []wire.Column // of the result
	// Shifts says that an ALTER may change the result's columns.
	Shifts bool
	// Warnings are about what will hurt when the table grows.
	Warnings []string

	where               *where
	outputs             []term
	needs               []uint16 // the columns with cells that it looks at
	limit, perPartition term
	composite           bool
	distinct, reverse   bool
	sortBy              int // so many clustering columns order the rows of several partitions

	aggregates []aggregate
	grouped    bool   // by GROUP BY
	group      []term // what the rows of a group share besides their partition
	counts     bool   // count(*) and nothing else
}

func (a *analysis) query(p *parse.Select) *Select {
	a.open(p.Table)
	s := &Select{Table: a.table, composite: len(a.partition) > 1, distinct: p.Distinct, grouped: p.GroupBy != nil}
	a.selectors(s, p)
	s.where = a.where(p.Where)
	if p.Selectors != nil && !p.Distinct && a.uses(schema.Static) && !a.uses(schema.Clustering, schema.Regular) && s.where.restricts(schema.Clustering) {
		refuse("Cannot restrict clustering columns when selecting only static columns")
	}
	a.checkFilter(s, p.AllowFiltering)
	if p.Distinct {
		a.checkDistinct(s, p)
	}
	a.groupBy(s, p.GroupBy)
	a.orderBy(s, p.OrderBy)
	if p.PerPartitionLimit != nil && s.total() {
		refuse("PER PARTITION LIMIT is not allowed with aggregate queries.")
	}
	s.perPartition = a.term(p.PerPartitionLimit, receiver{"[per_partition_limit]", types.Int})
	s.limit = a.term(p.Limit, receiver{"[limit]", types.Int})
	for _, r := range s.where.filter {
		a.used = append(a.used, r.columns...)
	}
	s.needs = []uint16{}
	for _, c := range slices.DeleteFunc(a.used, (*schema.Column).IsKey) {
		s.needs = append(s.needs, c.ID)
	}
	slices.Sort(s.needs)
	s.needs = slices.Compact(s.needs)
	if s.Scans() && !system.IsKeyspace(s.Table.Keyspace) {
		s.warn()
	}
	return s
}

// uses reports whether selectors look at a column of one of some roles.
func (a *analysis) uses(roles ...schema.Role) bool {
	return slices.ContainsFunc(a.used, func(c *schema.Column) bool { return slices.Contains(roles, c.Role) })
}

// Scans reports whether the statement names no partitions.
func (s *Select) Scans() bool { return s.where.partition == nil }

// total reports whether all rows make one.
func (s *Select) total() bool { return s.aggregates != nil && !s.grouped }

func (s *Select) warn() {
	switch {
	case s.where.tokens != nil: // who splits the ring knows
	case s.indexesServe(s.where.filter), s.indexedKeys() != nil:
	case s.where.all != nil:
		s.Warnings = []string{fmt.Sprintf("This query filters all of %s, and gets slower as the table grows: restrict the partition key", s.Table.FullName())}
	case s.aggregates != nil:
		s.Warnings = []string{"Aggregation query used without partition key"}
	}
}

const selectorsMax = 4 * schema.ColumnsMax

func (a *analysis) selectors(s *Select, p *parse.Select) {
	add := func(name string, t term) {
		s.outputs, s.Columns = append(s.outputs, t), append(s.Columns, a.describe(name, t.typ))
		s.Shifts = s.Shifts || t.typ.Has(types.KindUDT)
	}
	if len(p.Selectors) > selectorsMax {
		refuse("%d columns are selected, at most %d are accepted", len(p.Selectors), selectorsMax)
	}
	if s.Shifts = p.Selectors == nil; s.Shifts {
		for _, c := range a.table.Ordered() {
			add(c.Name, a.selected(c))
		}
	}
	a.selecting = true
	for _, selector := range p.Selectors {
		t := a.term(selector.Expr, receiver{name: "[selection]"})
		if cast, ok := selector.Expr.(*parse.Cast); ok && isColumn(cast.Expr) && a.base(cast.Expr).Type.Equal(t.typ) {
			selector.Expr = cast.Expr // a cast that does nothing is not named
		}
		add(selector.Name(), t)
		call, _ := selector.Expr.(*parse.Call)
		s.counts = call != nil && call.Star && len(p.Selectors) == 1 && !p.Distinct && !p.JSON && !s.grouped
	}
	a.selecting, s.aggregates = false, a.aggregates
	if gone := a.table.Dropped; len(gone) > 0 { // a later column may have the name of one, and another type
		s.Shifts = s.Shifts || slices.ContainsFunc(a.used, func(c *schema.Column) bool { return c.ID > gone[0] })
	}
	if p.JSON {
		s.outputs, s.Columns = []term{asJSON(s.Columns, s.outputs)}, []wire.Column{a.describe("[json]", types.Text)}
	}
}

func (a *analysis) checkFilter(s *Select, allowed bool) {
	w := s.where
	if !allowed && !s.indexesSuffice() {
		if !s.hasIndex() {
			a.checkPrefix(w)
		}
		if w.filter != nil || s.Scans() && w.all != nil {
			refuse("Cannot execute this query as it might involve data filtering and thus may have unpredictable performance. " +
				"If you want to execute this query despite the performance unpredictability, use ALLOW FILTERING")
		}
	}
	for _, r := range w.filter {
		switch {
		case r.tuple != nil && r.op == schema.In:
			refuse("Multicolumn IN filters are not supported")
		case r.tuple != nil && r.slice():
			refuse("Multi-column slice restrictions cannot be used for filtering.")
		}
	}
}

func (a *analysis) checkDistinct(s *Select, p *parse.Select) {
	switch {
	case p.PerPartitionLimit != nil:
		refuse("PER PARTITION LIMIT is not allowed with SELECT DISTINCT queries")
	case s.where.restricts(schema.Clustering, schema.Regular):
		refuse("SELECT DISTINCT with WHERE clause only supports restriction by partition key and/or static columns.")
	}
	if p.OrderBy != nil && slices.ContainsFunc(s.where.partition, func(r *relation) bool { return r.op == schema.In }) {
		a.selected(a.column(p.OrderBy[0].Column)) // partitions would be sorted by it
	}
	for _, c := range a.used {
		if c.Role == schema.Clustering || c.Role == schema.Regular {
			refuse("SELECT DISTINCT queries must only request partition key columns and/or static columns (not %s)", c.Name)
		}
	}
	for _, c := range a.partition {
		if s.Scans() && !slices.Contains(a.used, c) {
			refuse("SELECT DISTINCT queries must request all the partition key columns (missing %s)", c.Name)
		}
	}
}

// skipTo returns the columns after one, if those before it are fixed.
func (w *where) skipTo(columns []*schema.Column, c *schema.Column) (rest []*schema.Column, ok bool) {
	at := slices.Index(columns, c)
	if at < 0 || slices.ContainsFunc(columns[:at], func(c *schema.Column) bool { return !w.fixes(c) }) {
		return nil, false
	}
	return columns[at+1:], true
}

func (a *analysis) groupBy(s *Select, by []parse.Expr) {
	rest, ok := slices.Concat(a.partition, a.clustering), false
	for i, e := range by {
		before := len(a.used)
		a.selecting = true
		t := a.term(e, receiver{})
		a.selecting = false
		call, _ := e.(*parse.Call)
		_, plain := e.(*parse.Column)
		switch {
		case len(a.aggregates) > len(s.aggregates):
			refuse("Aggregate functions are not supported within the GROUP BY clause, got: system.%s", a.aggregates[len(s.aggregates)].function.Name)
		case len(a.used) != before+1:
			refuse("GROUP BY functions accept only one clustering column as parameter, got: %s", names(a.used[before:], ","))
		case !plain && a.used[before].Role != schema.Clustering:
			refuse("Group by functions are only supported on clustering columns, got %s", a.used[before].Name)
		case !plain && (call == nil || call.Name != "floor"):
			refuse("Only monotonic functions are supported in the GROUP BY clause. Got: %s", e)
		case !a.used[before].IsKey():
			refuse("Group by is currently only supported on the columns of the PRIMARY KEY, got %s", a.used[before].Name)
		case !plain && i < len(by)-1:
			refuse("Functions are only supported on the last element of the GROUP BY clause")
		case a.used[before].Role == schema.Clustering:
			s.group = append(s.group, t)
		}
		if rest, ok = s.where.skipTo(rest, a.used[before]); !ok {
			refuse("Group by currently only support groups of columns following their declared order in the PRIMARY KEY")
		}
	}
	switch {
	case s.grouped && len(rest) > len(a.clustering):
		refuse("Group by is not supported on only a part of the partition key")
	case s.distinct && s.group != nil:
		refuse("Grouping on clustering columns is not allowed for SELECT DISTINCT queries")
	}
}

func (a *analysis) orderBy(s *Select, by []parse.Ordering) {
	rest, ok := a.clustering, false
	for i, o := range by {
		c := a.column(o.Column)
		switch rest, ok = s.where.skipTo(rest, c); {
		case s.Scans():
			refuse("ORDER BY is only supported when the partition key is restricted by an EQ or an IN.")
		case c.Role != schema.Clustering:
			refuse("Order by is currently only supported on the clustered columns of the PRIMARY KEY, got %s", c.Name)
		case !ok:
			refuse("Order by currently only supports the ordering of columns following their declared order in the PRIMARY KEY")
		case i > 0 && s.reverse != (o.Descending != c.Desc):
			refuse("Unsupported order by relation")
		}
		s.reverse, s.sortBy = o.Descending != c.Desc, c.Position+1
	}
}
