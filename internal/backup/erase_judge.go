package backup

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
)

// judge decides which of the packs with a finding are doomed, and which backups name those.
func (e *Erasure) judge(ctx context.Context, found map[string]*packFinding) error {
	uses, err := e.findUses(ctx, found)
	if err != nil {
		return err
	}
	var cold []string
	for _, pack := range slices.Sorted(maps.Keys(found)) {
		if found[pack].cold {
			cold = append(cold, pack)
			continue
		}
		if why := e.obstacle(pack, uses); why != nil {
			e.state.unreached = append(e.state.unreached, why.Error())
			continue
		}
		e.state.doomed[pack] = true
	}
	if len(cold) > 0 {
		e.state.unreached = append(e.state.unreached, (&ColdError{Files: cold}).Error())
	}
	for i, b := range e.state.all {
		spared := slices.DeleteFunc(slices.Clone(uses[i].packs), func(pack string) bool { return e.state.doomed[pack] })
		if len(spared) == len(uses[i].packs) {
			continue
		}
		e.state.named = append(e.state.named, b)
		if slices.ContainsFunc(uses[i].damaged, func(pack string) bool { return e.state.doomed[pack] }) {
			e.state.losing = append(e.state.losing, b.ID)
		}
		if b.Extract != nil && (uses[i].others || len(spared)+len(uses[i].damaged) > 0) {
			e.state.borrowing[b.ID] = true
		}
	}
	return e.findEntangled(ctx, found)
}

// packUses says which of the packs with a finding a backup names.
type packUses struct {
	packs   []string
	damaged []string // of those, the ones in which it names unreadable bytes
	others  bool     // it also names packs without a finding
	// unknown says why the backup cannot be read, and so not be replaced. It may name any pack that mayName accepts.
	unknown error
}

// findUses returns the uses of each backup of the last look.
func (e *Erasure) findUses(ctx context.Context, found map[string]*packFinding) ([]packUses, error) {
	all := e.state.all
	folders := map[string]bool{}
	for pack := range found {
		folders[folderOf(pack)] = true
	}
	uses := make([]packUses, len(all))
	err := e.repo.Each(ctx, len(all), func(ctx context.Context, i int) (err error) {
		b := &all[i]
		switch {
		case b.State == Cold:
			uses[i].unknown = &ColdError{Files: []string{b.ID + "/" + manifestFile}}
		case b.State == Damaged:
			uses[i].unknown = errors.New(b.Damage)
		case b.isOrphan(all):
			uses[i].unknown = &DamageError{b.ID + "/" + manifestFile, "it is missing"}
		case len(found) == 0, !b.State.Readable():
		case b.Extract == nil, slices.ContainsFunc(b.packFolders(), func(id string) bool { return folders[id] }):
			uses[i], err = e.repo.readUses(ctx, b.ID, found)
		}
		return err
	})
	return uses, err
}

func (r *Repository) readUses(ctx context.Context, id string, found map[string]*packFinding) (packUses, error) {
	packs, damaged := map[string]bool{}, map[string]bool{}
	others := false
	err := r.eachSegment(ctx, id, func(s *Segment) error {
		for _, c := range s.Chunks {
			f := found[c.Pack]
			if f == nil {
				others = true
				continue
			}
			packs[c.Pack] = true
			if f.unreadable.overlaps(c.Offset, c.Offset+c.Length) {
				damaged[c.Pack] = true
			}
		}
		return nil
	})
	if isUnreadable(err) {
		return packUses{unknown: err}, nil
	}
	return packUses{packs: slices.Collect(maps.Keys(packs)), damaged: slices.Collect(maps.Keys(damaged)), others: others}, err
}

// obstacle says why a pack with a finding must stay, or returns nil.
func (e *Erasure) obstacle(pack string, uses []packUses) error {
	if !isOurPack(pack) {
		return fmt.Errorf("%s has a match, and Dunlin has not written that file: delete it", pack)
	}
	for i := range uses {
		u, b := &uses[i], &e.state.all[i]
		switch {
		case isCold(u.unknown) && e.mayName(b, pack):
			return fmt.Errorf("%s may have a match, and the backup %s may need it, but %w", pack, b.ID, u.unknown)
		case u.unknown != nil && e.mayName(b, pack):
			return fmt.Errorf("%s may have a match, and the backup %s may need it, but %w. Put an intact copy of that file back. "+
				`Or give up the backup with all events that only it has: save what "dunlin backup export --allow-gaps" can read, and delete its %s and %s`,
				pack, b.ID, u.unknown, manifestFile, startedFile)
		case !e.options.DropDamaged && slices.Contains(u.damaged, pack):
			return fmt.Errorf("%s is missing or has a damaged chunk, which may have a match. Put an intact copy of that file back, or add --drop-damaged to give up the events of such chunks", pack)
		}
	}
	return nil
}

// mayName reports whether a backup can name a pack, as far as the headers tell.
func (e *Erasure) mayName(b *Summary, pack string) bool {
	if b.Extract != nil {
		return slices.Contains(b.packFolders(), folderOf(pack))
	}
	return !slices.ContainsFunc(e.state.all, func(other Summary) bool { return other.ID == folderOf(pack) && other.Extract != nil })
}
