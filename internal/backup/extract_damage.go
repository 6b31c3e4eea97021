package backup

import (
	"context"
	"fmt"
	"slices"

	"github.com/dunlindb/dunlin/internal/backup/coverage"
)

// An extract cannot copy a damaged chunk. It names the chunk where it is, and Prune keeps that pack. So a
// search still fails at those times, or warns, and an intact copy of the pack still heals the archive.

// damagedChunk is a chunk of a backup that could not be copied into its extract.
type damagedChunk struct {
	Piece
	cause error
}

func (d *damagedChunk) String() string {
	return fmt.Sprintf("some events %s cannot be read, because %v", d.Times.Bounds(), d.cause)
}

// noteDamage is Visitor.Damaged.
func (x *extractor) noteDamage(c Chunk, cause error) error {
	x.damaged = append(x.damaged, damagedChunk{Piece: Piece{Chunk: c}, cause: cause})
	return nil
}

// nameDamage adds the damaged chunks to the index, with the bounds that the origin's index gives them.
func (x *extractor) nameDamage(ctx context.Context, from *Manifest) error {
	if len(x.damaged) == 0 {
		return nil
	}
	byChunk := map[Chunk]*damagedChunk{}
	for i := range x.damaged {
		byChunk[x.damaged[i].Chunk] = &x.damaged[i]
	}
	for p, err := range x.writer.repo.Pieces(ctx, from) {
		if err != nil {
			return err
		}
		d := byChunk[p.Chunk]
		if d == nil {
			continue
		}
		d.Bounds = p.Bounds
		d.Times = p.Times.Without(coverage.Set{coverage.Since(0)}.Without(x.times...)...)
		if err := x.index(ctx, d.Chunk, &d.Bounds); err != nil {
			return err
		}
		if e := x.writer.header.Extract; !slices.Contains(e.Damaged, d.Pack) {
			e.Damaged = append(e.Damaged, d.Pack)
		}
	}
	return nil
}

// findSpares returns the origins of the earlier backups that may have intact copies of the damaged
// chunks' events: those with other chunks of the same times and streams.
func (r *Repository) findSpares(ctx context.Context, from *Manifest, damaged []damagedChunk, earlier []Summary) (spares []string, _ error) {
	if len(damaged) == 0 {
		return nil, nil
	}
	if from.Extract != nil {
		return from.Extract.Spares, nil
	}
	// A sum stands for a chunk wherever it lies, since a backup may have moved it to another pack.
	own := map[Sum]Chunk{}
	for p, err := range r.Pieces(ctx, from) {
		if err != nil {
			return nil, err
		}
		if mayShareEvents(&p, damaged) {
			own[p.SHA256] = p.Chunk
		}
	}
	isSpare := func(p *Piece) bool {
		same, shared := own[p.SHA256]
		isCopyOfDamaged := slices.ContainsFunc(damaged, func(d damagedChunk) bool { return d.Chunk == same && p.Chunk != same })
		return mayShareEvents(p, damaged) && (!shared || isCopyOfDamaged)
	}
	for _, b := range earlier {
		if b.State != Finished || b.events == nil || b.origin() == from.origin() {
			continue
		}
		m, err := r.Manifest(ctx, b.ID)
		if err != nil {
			return nil, err
		}
		for p, err := range r.Pieces(ctx, m) {
			if err != nil && !isUnreadable(err) {
				return nil, err
			}
			if err != nil || isSpare(&p) {
				spares = append(spares, b.origin())
				break
			}
		}
	}
	return spares, nil
}

func mayShareEvents(p *Piece, damaged []damagedChunk) bool {
	return slices.ContainsFunc(damaged, func(d damagedChunk) bool {
		return p.First <= d.Last && d.First <= p.Last && slices.ContainsFunc(p.Times, d.Times.Overlaps)
	})
}
