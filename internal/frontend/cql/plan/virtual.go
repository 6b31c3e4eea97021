package plan

import (
	"bytes"
	"cmp"
	"slices"

	"github.com/dunlindb/dunlin/internal/model/record"
	"github.com/dunlindb/dunlin/internal/model/schema"
	"github.com/dunlindb/dunlin/ring/token"
)

// AddAll takes the rows of a system table, in any order, each with the values of all its
// columns. It does with them what storage does with others.
func (p *Page) AddAll(rows [][][]byte) (err error) {
	defer catch(&err)
	t, none := p.s.Table, new(record.Row)
	partition, clustering := t.ColumnsOf(schema.Partition), t.ColumnsOf(schema.Clustering)
	from := placed{p.rank(p.at.Partition), source{key: p.at.Partition, suffix: p.at.Suffix}}
	var all []placed
	for _, values := range rows {
		s := source{table: t, virtual: values, static: none, cells: none}
		s.key, s.suffix = appendPartition(nil, s.values(partition)), must(t.Shape.AppendSuffix(nil, s.values(clustering)...))
		if row := (placed{p.rank(s.key), s}); p.names(&row) && p.follows(&row, &from) {
			all = append(all, row)
		}
	}
	slices.SortFunc(all, func(a, b placed) int { return cmp.Or(a.comparePartition(&b), p.compare(a.suffix, b.suffix)) })
	for i := range all {
		p.row = all[i].source
		p.offer()
	}
	return nil
}

// placed is a row with the rank of its partition.
type placed struct {
	rank int64
	source
}

func (a *placed) comparePartition(b *placed) int {
	return cmp.Or(cmp.Compare(a.rank, b.rank), bytes.Compare(a.key, b.key))
}

// rank orders partitions: by their tokens, or by their places among those that are named.
func (p *Page) rank(key []byte) int64 {
	if p.s.Scans() {
		return int64(token.Of(key))
	}
	p.run.work(len(p.Partitions))
	return int64(slices.IndexFunc(p.Partitions, func(named []byte) bool { return bytes.Equal(named, key) }))
}

// names reports whether a row is among those that are to be read.
func (p *Page) names(row *placed) bool {
	spans := record.SpansFrom(p.Spans, row.suffix)
	return p.hasToken(row.key) && (p.s.Scans() || row.rank >= 0) &&
		(p.Spans == nil || len(spans) > 0 && bytes.Compare(spans[0].Start, row.suffix) <= 0)
}

func (p *Page) follows(row, from *placed) bool {
	d := row.comparePartition(from)
	return len(from.key) == 0 || d > 0 || d == 0 && len(from.suffix) > 0 && p.compare(row.suffix, from.suffix) > 0
}

func (s *source) values(columns []*schema.Column) (values [][]byte) {
	for _, c := range columns {
		values = append(values, s.value(c))
	}
	return values
}
