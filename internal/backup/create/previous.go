package create

import (
	"context"
	"encoding/hex"
	"encoding/json"
	"slices"

	"github.com/dunlindb/dunlin/internal/backup"
	"github.com/dunlindb/dunlin/internal/backup/segment"
)

func indexKey(after segment.Key) string { return hex.EncodeToString(after) }

// planner divides a table into spans: those of the segments that earlier backups have, and the
// gaps between them.
type planner struct {
	previous *backup.Previous // nil: there is nothing more to build on
	after    segment.Key      // where the next span begins
	done     bool
}

// next returns the next span. It must not be called once the planner is done.
func (p *planner) next(ctx context.Context) (*task, error) {
	t, err := p.lookUp(ctx)
	switch {
	case err != nil:
		return nil, err
	case t == nil:
		t = &task{span: segment.Span{After: p.after}}
	case !slices.Equal(t.span.After, p.after):
		t = &task{span: segment.Span{After: p.after, Until: t.span.After}}
	}
	p.after = t.span.Until
	p.done = len(p.after) == 0
	return t, nil
}

// lookUp returns the first earlier segment that begins at or after the planner's position.
func (p *planner) lookUp(ctx context.Context) (*task, error) {
	if p.previous == nil {
		return nil, nil
	}
	stored, err := p.previous.Seek(ctx, indexKey(p.after))
	if stored == nil {
		return nil, err
	}
	t := taskOf(stored)
	if t == nil {
		p.previous = nil // another program has written this index
	}
	return t, nil
}

// taskOf returns the task that checks a stored segment, or nil if its state is not this package's.
func taskOf(stored *backup.Segment) *task {
	after, err := hex.DecodeString(stored.Key)
	var s segment.State
	if err != nil || indexKey(after) != stored.Key || json.Unmarshal(stored.State, &s) != nil {
		return nil
	}
	t := &task{span: segment.Span{After: after, Until: s.Until}, layers: s.Layers, chunks: stored.Chunks}
	if t.span.Check() != nil || segment.CheckLayers(t.layers) != nil || len(t.layers) != len(t.chunks) {
		return nil
	}
	keep := layersToKeep(t.chunks)
	t.layers, t.merged = s.Layers[:keep], s.Layers[keep:]
	return t
}

// maxLayers is how many layers a segment collects before its newest ones are merged.
const maxLayers = 16

// layersToKeep returns how many of a segment's layers to offer for reuse. The others come back as
// one. As in size-tiered compaction, a layer joins the merge only if the newer ones are together at
// least half as large, so a row is stored again a logarithmic number of times.
func layersToKeep(chunks []backup.Chunk) int {
	if len(chunks) <= maxLayers {
		return len(chunks)
	}
	keep := maxLayers - 1
	var merged int64
	for _, c := range chunks[keep:] {
		merged += c.Length
	}
	for keep > 0 && chunks[keep-1].Length <= 2*merged {
		keep--
		merged += chunks[keep].Length
	}
	return keep
}
