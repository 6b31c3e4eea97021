package backup

import (
	"context"
	"maps"
	"slices"
	"strings"

	"github.com/dunlindb/dunlin/internal/backup/objstore"
)

// packSizes remembers which packs exist. It lists the packs of a backup when one is first asked for.
// It is not safe for concurrent use.
type packSizes struct {
	repo     *Repository
	entries  map[string]objstore.Entry // by the pack's full name
	listings map[string]int            // how often each folder was listed
	tiered   map[string][]string       // by folder, the packs that may be cold
	probes   map[string]probe          // of those
}

// probe is what the store has said of a pack that may be cold.
type probe struct {
	cold bool
	err  error // a *DamageError
}

func (r *Repository) newPackSizes() *packSizes {
	return &packSizes{
		repo: r, entries: map[string]objstore.Entry{}, listings: map[string]int{},
		tiered: map[string][]string{}, probes: map[string]probe{},
	}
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
		entries, err := p.repo.store.List(ctx, folder)
		if err != nil {
			return 0, err
		}
		p.listings[folder]++
		for _, e := range entries {
			name := folder + "/" + e.Name
			if e.Tier != objstore.Warm && p.entries[name].Tier == objstore.Warm {
				p.tiered[folder] = append(p.tiered[folder], name)
			}
			p.entries[name] = e
		}
	}
}

// isCold reports whether a listed pack cannot be read now. A listing shows neither that S3 has restored an
// object, nor that it has archived one of an automatic class.
func (p *packSizes) isCold(ctx context.Context, pack string) (bool, error) {
	tier := p.entries[pack].Tier
	store, isTiered := p.repo.store.(objstore.Tiered)
	if tier == objstore.Warm || !isTiered {
		return tier == objstore.Cold, nil
	}
	if _, known := p.probes[pack]; !known {
		if err := p.probeFolder(ctx, store, pack); err != nil {
			return false, err
		}
	}
	return p.probes[pack].cold, p.probes[pack].err
}

// probeFolder asks about a pack and the others in its folder together, to hide the store's latency.
func (p *packSizes) probeFolder(ctx context.Context, store objstore.Tiered, pack string) error {
	folder, _ := splitName(pack)
	packs := slices.DeleteFunc(slices.Clone(p.tiered[folder]), func(name string) bool {
		_, known := p.probes[name]
		return known
	})
	probes := make([]probe, len(packs))
	err := p.repo.Each(ctx, len(packs), func(ctx context.Context, i int) error {
		if err := p.repo.probing.Acquire(ctx, 1); err != nil {
			return err
		}
		defer p.repo.probing.Release(1)
		cold, err := store.IsCold(ctx, packs[i])
		probes[i] = probe{cold, asDamage(packs[i], err)}
		if isDamage(probes[i].err) { // which matters only if somebody asks for that pack
			return nil
		}
		return err
	})
	if err != nil {
		return err
	}
	for i, name := range packs {
		p.probes[name] = probes[i]
	}
	return nil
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
