package plan

import (
	"slices"

	"github.com/dunlindb/dunlin/coordinator"
	"github.com/dunlindb/dunlin/internal/model/schema"
	"github.com/dunlindb/dunlin/internal/model/types"
	"github.com/dunlindb/dunlin/ring/token"
)

// The coordinator uses any index that serves a condition of a scan. This file decides only what
// the client is told: which statements need ALLOW FILTERING, by Cassandra's rules for the two
// kinds of index. It also finds the reads of one partition that are better done as a scan.

// supports reports whether Cassandra would answer a relation from an index of this kind.
func supports(x *schema.Index, r *relation) bool {
	return serves(x, r) && r.op != schema.In && (!r.bound() || x.Class != "" && hasRanges(r.columns[0].Type))
}

// serves reports whether Dunlin can answer a relation from an index.
func serves(x *schema.Index, r *relation) bool {
	indexed := slices.ContainsFunc(r.columns, func(c *schema.Column) bool { return c.ID == x.Column })
	return indexed && x.Serves(r.op) && (r.tuple == nil || r.op == schema.Equal)
}

// hasRanges reports whether Cassandra's storage-attached index answers ranges of a type.
func hasRanges(t *types.Type) bool {
	return t.IsScalar() && !t.IsText() && t.Kind != types.KindBoolean && t.Kind != types.KindUUID
}

// supported reports whether one of some indexes supports a relation.
func supported(indexes []schema.Index, r *relation) bool {
	return slices.ContainsFunc(indexes, func(x schema.Index) bool { return supports(&x, r) })
}

// hasIndex reports whether an index supports any relation of the statement.
func (s *Select) hasIndex() bool {
	return slices.ContainsFunc(s.where.all, func(r *relation) bool { return supported(s.Table.Indexes, r) })
}

// indexesSuffice reports whether the statement needs no ALLOW FILTERING thanks to indexes: one
// legacy index answers the only relation that leads to no key, or storage-attached ones answer all.
func (s *Select) indexesSuffice() bool {
	if !s.hasIndex() {
		return false
	}
	rest := s.where.unkeyed()
	if len(rest) == 1 {
		return supported(s.Table.Indexes, rest[0])
	}
	attached := slices.DeleteFunc(slices.Clone(s.Table.Indexes), func(x schema.Index) bool { return x.Class == "" })
	return !slices.ContainsFunc(rest, func(r *relation) bool { return !supported(attached, r) })
}

// unkeyed returns the relations that Cassandra filters by. It takes those on clustering columns
// for keys only if the partition is named and all of them lead to keys.
func (w *where) unkeyed() []*relation {
	switch {
	case w.partition == nil:
		return w.all
	case slices.ContainsFunc(w.filter, func(r *relation) bool { return r.columns[0].Role == schema.Clustering }):
		return slices.Concat(w.prefix, w.bounds, w.filter)
	}
	return w.filter
}

// indexesServe reports whether one of some relations is answered from an index.
func (s *Select) indexesServe(relations []*relation) bool {
	return slices.ContainsFunc(relations, func(r *relation) bool {
		return slices.ContainsFunc(s.Table.Indexes, func(x schema.Index) bool { return serves(&x, r) })
	})
}

// indexedKeys returns the relations on clustering columns that a scan has to have among its
// conditions, beside its spans, for an index to be used.
func (s *Select) indexedKeys() (found []*relation) {
	if len(s.Table.Indexes) == 0 || !s.Scans() {
		return nil
	}
	for _, r := range slices.Concat(s.where.prefix, s.where.bounds) {
		if s.indexesServe([]*relation{r}) {
			found = append(found, r)
		}
	}
	return found
}

// ByIndex reports whether the page is of one partition, in which an index finds the rows. It is
// then read by a scan of the partition's token, which Narrow describes.
func (p *Page) ByIndex() bool {
	s := p.s
	if len(s.Table.Indexes) == 0 || len(p.Partitions) != 1 || p.Reverse || len(s.where.prefix) == len(s.Table.Shape.Clustering) {
		return false
	}
	// A range would walk the entries of all partitions, and a static column selects no rows.
	selective := slices.DeleteFunc(slices.Clone(s.where.filter), func(r *relation) bool { return r.bound() || r.columns[0].Role == schema.Static })
	return s.indexesServe(selective) && !slices.ContainsFunc(s.where.partition, func(r *relation) bool { return r.op == schema.In })
}

// narrowToPartition limits a scan to the page's one partition. Another may have the same token.
func (p *Page) narrowToPartition(scan *coordinator.ScanRequest) {
	key := p.Partitions[0]
	scan.First, scan.Last = token.Of(key), token.Of(key)
	scan.Filter = slices.Clip(scan.Filter)
	row := source{composite: p.s.composite, key: key}
	for _, c := range p.s.Table.ColumnsOf(schema.Partition) {
		scan.Filter = append(scan.Filter, schema.Condition{Column: c.ID, Op: schema.Equal, Values: [][]byte{row.value(c)}})
	}
}
