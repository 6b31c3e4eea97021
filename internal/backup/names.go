package backup

import (
	"context"
	"slices"

	"github.com/dunlindb/dunlin/internal/input/cqlname"
)

// ResolveTables returns the names that Find needs for the tables that were typed. It looks in the
// backups that Find may choose: the one with the id, or else all.
func (r *Repository) ResolveTables(ctx context.Context, id string, typed []string) ([]string, error) {
	if !slices.ContainsFunc(typed, cqlname.Ambiguous) {
		return cqlname.ResolveAll(typed, nil), nil
	}
	all, err := r.List(ctx)
	if err != nil {
		return nil, err
	}
	if id != "" && len(all) > 0 {
		chosen, err := r.pick(all, id)
		if err != nil {
			return nil, err
		}
		all = []Summary{*chosen}
	}
	var known []string
	for _, b := range slices.Backward(all) {
		if !b.State.Readable() { // Find reports these
			continue
		}
		m, err := r.Manifest(ctx, b.ID)
		if err != nil {
			return nil, err
		}
		for i := range m.Tables {
			known = append(known, m.Tables[i].Name())
		}
	}
	return cqlname.ResolveAll(typed, known), nil
}
