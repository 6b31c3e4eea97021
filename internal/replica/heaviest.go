package replica

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/dunlindb/dunlin/internal/model/record"
	"github.com/dunlindb/dunlin/internal/peer/wire"
	"github.com/dunlindb/dunlin/internal/process/panics"
	"github.com/dunlindb/dunlin/ring/token"
)

const (
	hotMost = 1000 // partitions that each committer knows to be written much
	largest = 100  // partitions that are looked at, of those that may be the largest
)

// Heaviest lists partitions of a table, about the heaviest first: those that are written most in these
// minutes, or those of which most is stored.
func (r *Replica) Heaviest(ctx context.Context, table uint32, written bool, most int) (all []wire.Weight, err error) {
	if written {
		panics.Recoverable(func() { all = r.hottest(table) })
	} else {
		panics.Recoverable(func() { all, err = r.largest(ctx, table) })
	}
	if err != nil {
		return nil, fmt.Errorf("replica: find the largest partitions: %w", err)
	}
	slices.SortFunc(all, func(a, b wire.Weight) int { return cmp.Compare(b.Bytes, a.Bytes) })
	return all[:min(len(all), most)], nil
}

func (r *Replica) hottest(table uint32) (all []wire.Weight) {
	for c := range r.committers { // each partition has one
		for _, found := range r.committers[c].hot.Top(table) {
			all = append(all, wire.Weight{Partition: found.Partition, Rows: found.Rows, Bytes: found.Bytes})
		}
	}
	return all
}

// largest looks at the partitions at which table files begin: they lie at about equal distances of
// bytes. So a partition that takes more than a file is among them. While there are few files, what
// is written now and the first names are looked at too.
func (r *Replica) largest(ctx context.Context, table uint32) (all []wire.Weight, err error) {
	weights, err := r.engine.Estimator.Sample(table)
	if err != nil {
		return nil, err
	}
	names := slices.SortedFunc(maps.Keys(weights), func(a, b string) int { return cmp.Or(cmp.Compare(weights[b], weights[a]), cmp.Compare(a, b)) })
	for _, w := range r.hottest(table) {
		names = append(names, string(w.Partition))
	}
	v := r.views.adopted.Load()
	if v == nil {
		return nil, nil
	}
	q := wire.ListRequest{Version: v.Version.Number, Table: table, Ranges: token.AllRanges(), Now: time.Now().Unix(), Details: true, MaxRows: largest}
	seen := map[string]bool{}
	add := func(q wire.ListRequest, only string) error {
		a := r.List(ctx, r.env.Self, &q)
		if a.Verdict.Code != wire.OK {
			return a.Verdict.Err()
		}
		for rest := a.Names; len(rest) > 0; {
			name, outline, next, err := record.NextEntry(rest)
			var o wire.Outline
			if err == nil {
				err = wire.DecodeOutline(outline, &o)
			}
			if err != nil {
				return err
			}
			if rest = next; !seen[string(name)] && (only == "" || only == string(name)) {
				seen[string(name)] = true
				all = append(all, wire.Weight{Partition: name, Rows: float64(o.Rows), Bytes: float64(o.Bytes)})
			}
		}
		return nil
	}
	if err := add(q, ""); err != nil {
		return nil, err
	}
	for i := 0; i < len(names) && i < 2*largest; i++ {
		if one := q; !seen[names[i]] {
			one.Prefix, one.MaxRows = []byte(names[i]), 1 // the name itself comes first
			if err := add(one, names[i]); err != nil {
				return nil, err
			}
		}
	}
	return all, nil
}
