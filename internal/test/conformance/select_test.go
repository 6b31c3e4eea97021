package conformance

import (
	"cmp"
	"flag"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"testing/synctest"

	"github.com/cockroachdb/datadriven"

	"github.com/dunlindb/dunlin/internal/frontend/cql/wire"
	"github.com/dunlindb/dunlin/internal/model/types"
	"github.com/dunlindb/dunlin/ring/token"
)

var selects = flag.Int("selects", 75, "random SELECTs for each table")

// TestSelectAgainstAModel holds random statements against filtering and sorting in memory,
// with each order of two clustering columns. Each also runs prepared and in small pages.
func TestSelectAgainstAModel(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newCluster(t, 2)
		conn, err := c.conn(endpoint{1, wire.V5})
		c.check(err)
		s := script{t: t, d: &datadriven.TestData{}, conn: conn, level: wire.All}
		for i, order := range [][2]int{{1, 1}, {1, -1}, {-1, 1}, {-1, -1}} {
			m := model{Rand: rand.New(rand.NewPCG(1, uint64(i))), table: fmt.Sprint("t", i), order: order}
			s.level = wire.All
			for _, text := range m.fill() {
				if out := s.query(text); strings.Contains(out, "error") {
					t.Fatalf("%s: %s", text, out)
				}
			}
			for range *selects {
				s.level = []wire.Consistency{wire.One, wire.All}[m.IntN(2)]
				text, want := m.query()
				out, _, _ := strings.Cut(s.query(text), "warning:")
				if _, got, _ := strings.Cut(out, "\n"); got != want || strings.Contains(out, "error") || t.Failed() {
					t.Fatalf("%s gives\n%swant\n%s", text, out, want)
				}
			}
		}
	})
}

// The columns of a model: partition key, two clustering columns, a static and a regular one.
const (
	colK = iota
	colA
	colB
	colS
	colV
	colNames = "kabsv"
	null     = -1
)

type modelRow [len(colNames)]int

type model struct {
	*rand.Rand
	table string
	order [2]int // of a and b: 1 ascends, -1 descends
	all   []modelRow

	// Of the statement that is being made.
	relations []string
	rows      []modelRow
}

func listed(values []int, between string) string {
	return strings.NewReplacer("[", "", "]", "", " ", between, "-1", "null").Replace(fmt.Sprint(values))
}

func (r modelRow) token() int { return int(token.Of(types.FromInt64(types.Int, int64(r[colK])))) }

func (m *model) ordering(turn int) string {
	words := map[int]string{1: "ASC", -1: "DESC"}
	return fmt.Sprintf("a %s, b %s", words[turn*m.order[0]], words[turn*m.order[1]])
}

// fill writes all rows and deletes some: of every third partition all, which leaves its static value.
func (m *model) fill() []string {
	texts := []string{fmt.Sprintf("CREATE TABLE %s (k int, a int, b int, s int STATIC, v int, PRIMARY KEY (k, a, b)) WITH CLUSTERING ORDER BY (%s)", m.table, m.ordering(1))}
	for k := range 7 {
		static, before := m.IntN(4)-1, len(m.all)
		for i := range 9 {
			row := modelRow{k, i / 3, i % 3, static, m.IntN(4) - 1}
			texts = append(texts, fmt.Sprintf("INSERT INTO %s (k, a, b, s, v) VALUES (%s)", m.table, listed(row[:], ",")))
			if k%3 == 0 || m.IntN(4) == 0 {
				texts = append(texts, fmt.Sprintf("DELETE FROM %s WHERE k = %d AND a = %d AND b = %d", m.table, k, row[colA], row[colB]))
			} else {
				m.all = append(m.all, row)
			}
		}
		if len(m.all) == before && static != null {
			m.all = append(m.all, modelRow{k, null, null, static, null})
		}
	}
	return texts
}

func (m *model) keep(relation string, holds func(modelRow) bool) {
	m.relations = append(m.relations, relation)
	m.rows = slices.DeleteFunc(m.rows, func(r modelRow) bool { return !holds(r) })
}

// operators returns those of none, one or two relations that go together.
func (m *model) operators() []string {
	lower, upper := []string{">", ">="}[m.IntN(2)], []string{"<", "<="}[m.IntN(2)]
	return [][]string{nil, nil, nil, {"="}, {"IN"}, {"IN"}, {lower}, {upper}, {lower, upper}}[m.IntN(9)]
}

func meets(op string, order int) bool {
	return op == "IN" && order == 0 || strings.ContainsRune(op, rune("<=>"[order+1]))
}

// restrict adds relations on a column, or with a width of 2 on (a, b).
func (m *model) restrict(column, width int, ops []string) {
	left, form := colNames[column:column+1], "%s"
	if width == 2 {
		left, form = "(a, b)", "(%s)"
	}
	for _, op := range ops {
		choices, right, texts := make([][]int, 1), "%s", []string(nil)
		if op == "IN" {
			choices, right = make([][]int, m.IntN(7)), "(%s)"
		}
		for i := range choices {
			if choices[i] = []int{m.IntN(3), m.IntN(4)}[:width]; column == colK {
				choices[i][0] = m.IntN(8)
			}
			texts = append(texts, fmt.Sprintf(form, listed(choices[i], ",")))
		}
		m.keep(fmt.Sprintf("%s %s "+right, left, op, strings.Join(texts, ",")), func(r modelRow) bool {
			return r[column] != null && slices.ContainsFunc(choices, func(c []int) bool { return meets(op, slices.Compare(r[column:column+width], c)) })
		})
	}
}

// where makes that clause, and says whether it names partitions.
func (m *model) where(distinct bool) (text string, named bool) {
	m.relations, m.rows = nil, slices.Clone(m.all)
	ops := m.operators()
	if slices.Contains(ops, "IN") || m.IntN(3) > 0 {
		m.restrict(colK, 1, ops)
		named = slices.Contains(ops, "IN") || slices.Contains(ops, "=")
	} else {
		for _, op := range ops {
			bound := modelRow{m.IntN(8)}.token()
			m.keep(fmt.Sprint("token(k) ", op, bound), func(r modelRow) bool { return meets(op, cmp.Compare(r.token(), bound)) })
		}
	}
	switch n := m.IntN(3); {
	case !distinct && n == 0:
		m.restrict(colA, 2, m.operators())
	case !distinct && n == 1:
		m.restrict(colA, 1, m.operators())
		m.restrict(colB, 1, m.operators())
	}
	for _, column := range []int{colS, colV} {
		if m.IntN(3) == 0 && (!distinct || column == colS) {
			m.restrict(column, 1, m.operators())
		}
	}
	if m.relations == nil {
		return "", false
	}
	return " WHERE " + strings.Join(m.relations, " AND "), named
}

// modelShapes are what can be selected. Rows whose first columns are the same make one of the result.
var modelShapes = []struct {
	selectors, groupBy string
	same               int
	result             func([]modelRow) []int
}{
	{"*", "", 3, func(g []modelRow) []int { return g[0][:] }},
	{"b, s", "", 3, func(g []modelRow) []int { return g[0][colB:colV] }},
	{"v", "", 3, func(g []modelRow) []int { return g[0][colV:] }},
	{"DISTINCT k, s", "", 1, func(g []modelRow) []int { return []int{g[0][colK], g[0][colS]} }},
	{"count(*)", "", 0, func(g []modelRow) []int { return []int{len(g)} }},
	{"count(*), max(v)", "", 0, countAndMax},
	{"count(*), max(v), k, a, b, s, v", " GROUP BY k", 1, func(g []modelRow) []int { return append(countAndMax(g), g[0][:]...) }},
	{"count(*), max(v)", " GROUP BY k, a", 2, countAndMax},
}

func countAndMax(group []modelRow) []int {
	most := null
	for _, r := range group {
		most = max(most, r[colV])
	}
	return []int{len(group), most}
}

// query returns a statement and its rows.
func (m *model) query() (text, want string) {
	shape := modelShapes[m.IntN(len(modelShapes))]
	distinct := strings.HasPrefix(shape.selectors, "DISTINCT")
	text, named := m.where(distinct)
	text = "SELECT " + shape.selectors + " FROM " + m.table + text + shape.groupBy
	turn, ordered := 1, named && !distinct && !slices.ContainsFunc(m.rows, func(r modelRow) bool { return r[colA] == null }) && m.IntN(2) == 0
	if ordered {
		turn = 2*m.IntN(2) - 1
		text += " ORDER BY " + m.ordering(turn)
	}
	clustering := func(x, y modelRow) int {
		return turn * cmp.Or(m.order[0]*(x[colA]-y[colA]), m.order[1]*(x[colB]-y[colB]))
	}
	slices.SortFunc(m.rows, func(x, y modelRow) int {
		if named {
			return cmp.Or(x[colK]-y[colK], clustering(x, y))
		}
		return cmp.Or(cmp.Compare(x.token(), y.token()), clustering(x, y))
	})
	groups := m.groups(shape.same)
	if n := m.IntN(7) - 3; n > 0 && !distinct && shape.same > 0 {
		text += fmt.Sprint(" PER PARTITION LIMIT ", n)
		seen := map[int]int{}
		groups = slices.DeleteFunc(groups, func(g []modelRow) bool { seen[g[0][colK]]++; return seen[g[0][colK]] > n })
	}
	if ordered {
		slices.SortStableFunc(groups, func(x, y []modelRow) int { return clustering(x[0], y[0]) })
	}
	if n := m.IntN(16) - 8; n > 0 {
		text, groups = fmt.Sprint(text, " LIMIT ", n), groups[:min(n, len(groups))]
	}
	for _, g := range groups {
		want += listed(shape.result(g), " | ") + "\n"
	}
	return text + " ALLOW FILTERING", want
}

func (m *model) groups(same int) (groups [][]modelRow) {
	if same == 0 {
		return [][]modelRow{m.rows}
	}
	for i, r := range m.rows {
		if i == 0 || !slices.Equal(r[:same], m.rows[i-1][:same]) {
			groups = append(groups, nil)
		}
		groups[len(groups)-1] = append(groups[len(groups)-1], r)
	}
	return groups
}
