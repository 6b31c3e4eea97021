package backup

import (
	"context"
	"errors"
	"maps"
	"slices"
	"strings"

	"github.com/dunlindb/dunlin/internal/backup/objstore"
)

// packSizes remembers which packs exist. It lists the packs of a backup when one is first asked for.
// It is not safe for concurrent use.
type packSizes struct {
	store    objstore.Store
	entries  map[string]objstore.Entry // by the pack's full name
	listings map[string]int            // how often each folder was listed
	cold     map[string]bool           // the results of isCold
}

func (r *Repository) newPackSizes() *packSizes {
	return &packSizes{store: r.store, entries: map[string]objstore.Entry{}, listings: map[string]int{}, cold: map[string]bool{}}
}

// size returns the size of a pack, or -1 if two listings lack it.
func (p *packSizes) size(ctx context.Context, pack string) (int64, error) {
	folder, _ := splitName(pack)
	for {
		if e, exists := p.entries[pack]; exists {
			return e.Size, nil
		}
		if p.listings[folder] == 2 {
			return -1, nil
		}
		entries, err := p.store.List(ctx, folder)
		if err != nil {
			return 0, err
		}
		p.listings[folder]++
		for _, e := range entries {
			p.entries[folder+"/"+e.Name] = e
		}
	}
}

// isCold reports whether a listed pack cannot be read now. A listing does not show that S3 has restored an
// object, so a read of one byte decides.
func (p *packSizes) isCold(ctx context.Context, pack string) (bool, error) {
	cold, known := p.cold[pack]
	if known || p.entries[pack].Tier == objstore.Warm {
		return cold, nil
	}
	_, err := p.store.GetRange(ctx, pack, 0, 1)
	cold = errors.Is(err, objstore.ErrCold)
	if err != nil && !cold {
		return false, asDamage(pack, err)
	}
	p.cold[pack] = cold
	return cold, nil
}

// staysWarm reports whether a new backup may build on a listed pack. A restored object turns cold again within days.
func (p *packSizes) staysWarm(ctx context.Context, pack string) (bool, error) {
	if p.entries[pack].Tier == objstore.Cold {
		return false, nil
	}
	cold, err := p.isCold(ctx, pack)
	return !cold, err
}

// check returns a *DamageError unless a pack exists and reaches to end, and a *ColdError unless it can be read.
func (p *packSizes) check(ctx context.Context, pack string, end int64) error {
	size, err := p.size(ctx, pack)
	switch {
	case err != nil:
		return err
	case size < 0:
		return missingError(pack)
	case size < end:
		return &DamageError{pack, "it is cut off"}
	}
	cold, err := p.isCold(ctx, pack)
	if cold {
		return &ColdError{Files: []string{pack}}
	}
	return err
}

// folderOf returns the id of the backup in whose folder a file lies.
func folderOf(name string) string {
	id, _, _ := strings.Cut(name, "/")
	return id
}

func missingError(name string) error {
	if isDropped(name) {
		return &DamageError{name, "it stands for damaged chunks that an erasure has given up"}
	}
	return &DamageError{name, "it is missing"}
}

// checkPacks makes sure that some packs reach to their ends.
func (r *Repository) checkPacks(ctx context.Context, ends map[string]int64) error {
	sizes := r.newPackSizes()
	for _, pack := range slices.Sorted(maps.Keys(ends)) {
		if err := sizes.check(ctx, pack, ends[pack]); err != nil {
			return err
		}
	}
	return nil
}
