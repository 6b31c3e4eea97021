package backup

import (
	"context"
	"slices"
)

// source is an earlier backup that a writer builds on.
type source struct {
	files map[string][]File // the index files that have segments of a lineage
}

// packUse is how much of a pack earlier backups name.
type packUse map[string]int64

// readSource reads the index of an earlier backup once, to learn where its lineages are and how
// much of each pack it uses. It passes over damaged and cold files: their rows are then read again.
func (r *Repository) readSource(ctx context.Context, b *Summary, used packUse) (source, error) {
	s := source{files: map[string][]File{}}
	files, err := r.indexFiles(ctx, b)
	if err != nil {
		return s, err
	}
	own := packUse{}
	for _, f := range files {
		segments, err := r.readIndex(ctx, f)
		if err != nil && !isUnreadable(err) {
			return s, err
		}
		for _, segment := range segments {
			if !slices.Contains(s.files[segment.Lineage], f) {
				s.files[segment.Lineage] = append(s.files[segment.Lineage], f)
			}
			for _, c := range segment.Chunks {
				own[c.Pack] += c.Length
			}
		}
	}
	for pack, bytes := range own {
		used[pack] = max(used[pack], bytes)
	}
	return s, nil
}

// Previous looks up what earlier backups, finished or interrupted, have stored of a table. It
// holds one index file of each in memory. It is not safe for concurrent use, but may be used
// beside its Writer.
type Previous struct {
	repo    *Repository
	lineage string
	cursors []cursor // the newest backup first
}

type cursor struct {
	files    []File    // not read yet
	segments []Segment // read, and not passed yet
}

// Previous starts to look up the segments of a lineage.
func (w *Writer) Previous(lineage string) *Previous {
	p := &Previous{repo: w.repo, lineage: lineage}
	for _, s := range w.sources {
		p.cursors = append(p.cursors, cursor{files: s.files[lineage]})
	}
	return p
}

// Seek returns the newest segment with the smallest key that is not below key, or nil. Keys
// must be asked for in ascending order.
func (p *Previous) Seek(ctx context.Context, key string) (*Segment, error) {
	var best *Segment
	for i := range p.cursors {
		next, err := p.advance(ctx, &p.cursors[i], key)
		if err != nil {
			return nil, err
		}
		if next != nil && (best == nil || next.Key < best.Key) {
			best = next
		}
	}
	return best, nil
}

func (p *Previous) advance(ctx context.Context, c *cursor, key string) (*Segment, error) {
	for {
		for len(c.segments) > 0 {
			if s := &c.segments[0]; s.Lineage == p.lineage && s.Key >= key {
				return s, nil
			}
			c.segments = c.segments[1:]
		}
		if len(c.files) == 0 {
			return nil, nil
		}
		segments, err := p.repo.readIndex(ctx, c.files[0])
		if err != nil && !isUnreadable(err) {
			return nil, err
		}
		c.files = c.files[1:]
		c.segments = segments
	}
}
