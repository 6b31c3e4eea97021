package backup

import (
	"cmp"
	"context"
	"crypto/sha256"
	"fmt"
	"maps"
	"slices"

	"github.com/dunlindb/dunlin/internal/backup/objstore"
)

// Rebuilder encodes some chunks of a segment again, from the rows that the source has now. It may leave
// chunks out, and may return other bytes than they had.
type Rebuilder func(ctx context.Context, t *Table, s *Segment, chunks []Chunk) (map[Chunk][]byte, error)

// repair writes damaged chunks again where they are, so that every backup which names them is whole again.
//
// It writes only bytes with the checksum that the index has for their place, and deletes nothing. So a
// wrong read, a crash or another command beside it cannot make a pack worse.
type repair struct {
	repo    *Repository
	store   objstore.Patcher
	rebuild Rebuilder
	partial bool // the suspects may lack chunks of other tables

	result *Scrubbed
	lost   map[Chunk]bool // that stay damaged
}

func (r *repair) run(ctx context.Context, suspects []suspect) error {
	byPack, pruned := map[string][]suspect{}, map[string]bool{}
	for _, c := range suspects {
		if _, known := pruned[c.backup]; !known && c.backup != "" {
			gone, err := r.repo.isDeleted(ctx, c.backup)
			if err != nil {
				return err
			}
			pruned[c.backup] = gone
		}
		if c.backup == "" || pruned[c.backup] { // no restore needs it
			r.lost[c.Chunk] = true
			continue
		}
		byPack[c.Pack] = append(byPack[c.Pack], c)
	}
	for _, pack := range slices.Sorted(maps.Keys(byPack)) {
		if err := r.repairPack(ctx, pack, byPack[pack]); err != nil {
			return err
		}
	}
	return nil
}

func (r *repair) repairPack(ctx context.Context, pack string, suspects []suspect) error {
	rebuilt, err := r.rebuildAll(ctx, suspects)
	if err != nil {
		return err
	}
	size, err := r.repo.newPackSizes().size(ctx, pack)
	if err != nil {
		return err
	}
	slices.SortFunc(suspects, func(a, b suspect) int { return cmp.Compare(a.Offset, b.Offset) })
	var written bool
	var writeErr error
	for _, c := range suspects {
		data := rebuilt[c.Chunk]
		isMissing := data == nil && c.Offset+c.Length > size
		if isMissing || (r.partial && c.Offset > size) {
			break // a longer file would hide from the checks of sizes that a chunk is missing
		}
		if data == nil {
			continue
		}
		written = true
		size = max(size, c.Offset+c.Length)
		if writeErr = r.store.Patch(ctx, pack, c.Offset, data); writeErr != nil {
			break
		}
	}
	switch readErr := r.readAgain(ctx, suspects); {
	case ctx.Err() != nil:
		return ctx.Err()
	case readErr != nil && writeErr != nil:
		r.result.Unrepaired = append(r.result.Unrepaired, fmt.Sprintf("%v, and the repair has failed: %v", readErr, writeErr))
	case readErr != nil:
		r.result.Unrepaired = append(r.result.Unrepaired, readErr.Error())
	case written:
		r.result.Repaired = append(r.result.Repaired, pack)
	}
	return nil
}

// rebuildAll returns the chunks that the source can reproduce exactly.
func (r *repair) rebuildAll(ctx context.Context, suspects []suspect) (map[Chunk][]byte, error) {
	exact := map[Chunk][]byte{}
	for len(suspects) > 0 {
		first := suspects[0]
		var chunks []Chunk
		for ; len(suspects) > 0 && suspects[0].segment == first.segment; suspects = suspects[1:] {
			chunks = append(chunks, suspects[0].Chunk)
		}
		rebuilt, err := r.rebuild(ctx, first.table, first.segment, chunks)
		if err != nil {
			return nil, err
		}
		for c, data := range rebuilt {
			if sha256.Sum256(data) == c.SHA256 {
				exact[c] = data
			}
		}
	}
	return exact, nil
}

// readAgain notes the chunks that are lost, and returns the error of the first.
func (r *repair) readAgain(ctx context.Context, suspects []suspect) (first error) {
	for _, c := range suspects {
		if _, err := r.repo.ReadChunk(ctx, c.Chunk); err != nil {
			r.lost[c.Chunk] = true
			first = cmp.Or(first, err)
		}
	}
	return first
}
