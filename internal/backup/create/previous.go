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
	cut      bool // see segment.Options.Cut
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
	t := taskOf(stored, p.cut)
	if t == nil {
		p.previous = nil // another program has written this index
	}
	return t, nil
}

// stateOf returns the span and the layers of a stored segment. ok is false if its state is not this package's.
func stateOf(stored *backup.Segment) (_ segment.Span, _ []segment.Layer, ok bool) {
	after, err := hex.DecodeString(stored.Key)
	var s segment.State
	if err != nil || indexKey(after) != stored.Key || json.Unmarshal(stored.State, &s) != nil {
		return segment.Span{}, nil, false
	}
	span := segment.Span{After: after, Until: s.Until}
	return span, s.Layers, span.Check() == nil && segment.CheckLayers(s.Layers) == nil && len(s.Layers) == len(stored.Chunks)
}

// taskOf returns the task that checks a stored segment, or nil if its state is not this package's.
func taskOf(stored *backup.Segment, cut bool) *task {
	span, layers, ok := stateOf(stored)
	if !ok {
		return nil
	}
	t := &task{span: span}
	merged := layersToMerge(layers, stored.Chunks, cut)
	for i, l := range layers {
		if slices.Contains(merged, i) {
			t.merged = append(t.merged, l)
			continue
		}
		t.layers = append(t.layers, l)
		t.chunks = append(t.chunks, stored.Chunks[i])
	}
	return t
}
