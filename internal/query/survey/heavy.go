package survey

import (
	"cmp"
	"context"
	"maps"
	"slices"

	"github.com/dunlindb/dunlin/internal/peer/wire"
)

// Heavy asks for the heaviest partitions of a table: those that are written most now, or those of
// which most is stored.
type Heavy struct {
	Table   uint32 `json:"table"`
	Written bool   `json:"written"`
	Most    int    `json:"most"` // of them
}

// Heaviest lists the heaviest partitions first, by their bytes, as far as members answer. All
// figures are estimates. Each replica has all of a partition, so the largest figure counts.
func (k *Surveyor) Heaviest(ctx context.Context, q Heavy) ([]wire.Weight, error) {
	replies, err := ask[[]wire.Weight](ctx, k, question{Heavy: &q})
	if err != nil {
		return nil, err
	}
	found := map[string]wire.Weight{}
	for _, r := range replies {
		weights, _ := r.Get() // an estimate can do without a member
		for _, w := range weights {
			if before, known := found[string(w.Partition)]; !known || w.Bytes > before.Bytes {
				found[string(w.Partition)] = w
			}
		}
	}
	all := slices.AppendSeq(make([]wire.Weight, 0, len(found)), maps.Values(found))
	slices.SortFunc(all, func(a, b wire.Weight) int {
		return cmp.Or(cmp.Compare(b.Bytes, a.Bytes), slices.Compare(a.Partition, b.Partition))
	})
	return all[:min(len(all), q.Most)], nil
}
