package plan

import (
	"math"
	"slices"

	"github.com/dunlindb/dunlin/internal/frontend/cql/parse"
	"github.com/dunlindb/dunlin/internal/model/record"
	"github.com/dunlindb/dunlin/internal/model/schema"
	"github.com/dunlindb/dunlin/internal/model/types"
	"github.com/dunlindb/dunlin/ring/token"
)

// where is a WHERE clause, sorted by what each relation does to a read.
type where struct {
	all []*relation // but those on the token

	tokens    []*relation
	partition []*relation // = or IN on each column of the partition key; nil: not on all
	prefix    []*relation // = or IN on the first clustering columns
	bounds    []*relation // inequalities and NOT IN on the clustering column after those
	filter    []*relation // the rest, which each row is tried against
}

const (
	relationsMax = 2 * schema.ColumnsMax
	choicesMax   = 1 << 16 // keys that the INs of a statement multiply to
)

func checkChoices(n int) {
	if n > choicesMax {
		refuse("The IN restrictions expand to %d keys or more, at most %d are accepted: split the statement", n, choicesMax)
	}
}

func (a *analysis) where(relations []parse.Relation) *where {
	if len(relations) > relationsMax {
		refuse("The WHERE clause has %d relations, at most %d are accepted", len(relations), relationsMax)
	}
	w := &where{}
	for _, p := range relations {
		r, list := a.relation(p), &w.all
		if r.ofToken {
			list = &w.tokens
		}
		for _, earlier := range *list {
			earlier.checkBeside(r)
		}
		*list = append(*list, r)
	}
	a.sort(w)
	return w
}

// sort finds the relations that lead to keys.
func (a *analysis) sort(w *where) {
	if leading, n := w.leading(a.partition); n == len(a.partition) {
		w.partition = leading
	}
	var n int
	w.prefix, n = w.leading(a.clustering)
	for _, r := range w.all {
		switch {
		case slices.Contains(w.partition, r), slices.Contains(w.prefix, r):
		case r.slice() && n < len(a.clustering) && r.columns[0] == a.clustering[n]:
			w.bounds = append(w.bounds, r)
		default:
			w.filter = append(w.filter, r.asFilter())
		}
	}
	if a.plan.PartitionKey == nil {
		a.plan.PartitionKey = markersOf(w.partition)
	}
}

// leading returns the = and IN on the first of some columns, and how many those are.
func (w *where) leading(columns []*schema.Column) (found []*relation, n int) {
	for n < len(columns) {
		r := w.on(columns[n])
		if r == nil || !r.exact() {
			break
		}
		found, n = append(found, r), n+len(r.columns)
	}
	return found, n
}

// on returns the first relation on a column, or nil.
func (w *where) on(c *schema.Column) *relation {
	for _, r := range w.all {
		if slices.Contains(r.columns, c) {
			return r
		}
	}
	return nil
}

// fixes reports whether a column can have one value only.
func (w *where) fixes(c *schema.Column) bool {
	r := w.on(c)
	return r != nil && r.op == schema.Equal
}

// restricts reports whether there is a relation on a column of one of some roles.
func (w *where) restricts(roles ...schema.Role) bool {
	return slices.ContainsFunc(w.all, func(r *relation) bool { return slices.Contains(roles, r.columns[0].Role) })
}

// free returns those of some columns on which there is no relation.
func (w *where) free(columns []*schema.Column) []*schema.Column {
	return slices.DeleteFunc(slices.Clone(columns), func(c *schema.Column) bool { return w.on(c) != nil })
}

func markersOf(key []*relation) (markers []uint16) {
	for _, r := range key {
		last := len(r.values) - 1 // of an IN, any one will do to route by
		if last < 0 || r.values[last].marker == nil {
			return nil
		}
		markers = append(markers, uint16(r.values[last].marker.Index))
	}
	return markers
}

// checkPrefix refuses a relation on a clustering column that those before it do not lead to.
func (a *analysis) checkPrefix(w *where) {
	_, n := w.leading(a.clustering)
	for _, r := range w.filter {
		switch c := r.columns[0]; {
		case c.Role != schema.Clustering:
		case !r.exact() && !r.slice():
			refuse("Clustering columns can only be restricted with CONTAINS with a secondary index or filtering")
		case w.bounds != nil && slices.Index(w.all, r) < slices.Index(w.all, w.bounds[0]):
			refuse(`PRIMARY KEY column "%s" cannot be restricted (preceding column "%s" is restricted by a non-EQ relation)`, c.Name, a.clustering[n].Name)
		case w.bounds != nil:
			refuse(`Clustering column "%s" cannot be restricted (preceding column "%s" is restricted by a non-EQ relation)`, c.Name, a.clustering[n].Name)
		default:
			refuse(`PRIMARY KEY column "%s" cannot be restricted as preceding column "%s" is not restricted`, c.Name, a.clustering[n].Name)
		}
	}
}

// product returns every combination of the choices of some relations, in order.
func product(r *Run, relations []*relation) [][][]byte {
	all := [][][]byte{nil}
	for _, rel := range relations {
		choices := rel.choices(r)
		checkChoices(len(all) * len(choices))
		next := make([][][]byte, 0, len(all)*len(choices))
		for _, begun := range all {
			for _, choice := range choices {
				r.spend(sliceSize * (len(begun) + len(rel.columns)))
				next = append(next, slices.Concat(begun, rel.parts(choice)))
			}
		}
		all = next
	}
	return all
}

const sliceSize = 24

// partitions returns the keys of the partitions that are named, in the order of their values.
func (w *where) partitions(r *Run) (keys [][]byte) {
	for _, parts := range product(r, w.partition) {
		keys = append(keys, r.appendKey(nil, parts))
	}
	return keys
}

// appendKey is appendPartition for a key that is to be read or written.
func (r *Run) appendKey(dst []byte, parts [][]byte) []byte {
	key := appendPartition(dst, parts)
	switch r.spend(len(key)); {
	case len(key) == 0:
		refuse("Key may not be empty")
	case len(key) > record.PartitionMax:
		refuse("Key length of %d is longer than maximum of %d", len(key), record.PartitionMax)
	}
	return key
}

func appendPartition(dst []byte, parts [][]byte) []byte {
	if len(parts) == 1 {
		return append(dst, parts[0]...)
	}
	return record.AppendCompositeKey(dst, parts...)
}

func (r *Run) appendSuffix(dst []byte, shape *record.Shape, values [][]byte) []byte {
	size := 0
	for _, v := range values {
		size += len(v)
	}
	if r.spend(size); size > record.PartitionMax {
		refuse("Key length of %d is longer than maximum of %d", size, record.PartitionMax)
	}
	return valid(shape.AppendSuffix(dst, values...))
}

// tokenRange returns the first and the last token that may be read; the first is larger if there is none.
func (w *where) tokenRange(r *Run) (first, last token.Token) {
	first, last = math.MinInt64, math.MaxInt64
	for _, rel := range w.tokens {
		value := rel.values[0].eval(r)
		if len(value) == 0 {
			refuse("Invalid null token value")
		}
		switch t := token.Token(types.Int64(value)); {
		case rel.upper() && t == math.MinInt64: // the ring ends where it begins
		case rel.op == schema.Greater && t == math.MaxInt64:
			return 1, 0
		case rel.op == schema.Greater:
			first = t + 1
		case rel.op == schema.GreaterOrEqual:
			first = t
		case rel.op == schema.Less:
			last = t - 1
		case rel.op == schema.LessOrEqual:
			last = t
		default:
			first, last = t, t
		}
	}
	return first, last
}
