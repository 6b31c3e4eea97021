package logql

import (
	"slices"
	"strings"

	"github.com/dunlindb/dunlin/internal/format/jsonwalk"
)

// This file spares a batch's data by two details of its synopsis: the lengths of the lines, and the
// keys of their metadata.
//
// Both depend on how a replica has packed its rows, so Substitute then differs from Reduce. They serve
// only rounds without digests, which are nearly all rounds over sealed events.

// NewSparingProjection is NewProjection for a caller that uses only a Tally, and compares no events.
func (p *Program) NewSparingProjection() *Projection {
	projection := p.NewProjection()
	projection.sparing, projection.shapes = true, newShapeFilter(projection.runner)
	return projection
}

// openDetails reads the details of the open batch that the program can use.
func (p *Projection) openDetails() {
	p.lengths, p.idleMetadata = nil, false
	if !p.sparing || p.needs.data {
		return
	}
	if p.needs.length {
		p.lengths, _ = p.batch.Lengths()
	}
	if p.metadata && !p.program.keepsRest {
		keys, known := p.batch.MetadataKeys()
		p.idleMetadata = known && !slices.ContainsFunc(keys, p.mayFillSlot)
	}
}

// needsAllData reports whether no event has a substitute.
func (p *Projection) needsAllData() bool { return p.needs.data || (p.needs.length && p.lengths == nil) }

// mayFillSlot reports whether metadata with a key may become a label that the program names. The key
// user.id becomes user_id, or after a collision user_id_extracted, and so on.
func (p *Projection) mayFillSlot(key []byte) bool {
	p.scratch = jsonwalk.AppendName(p.scratch[:0], key)
	return slices.ContainsFunc(p.program.names[fixedSlots:], func(label string) bool {
		rest, found := strings.CutPrefix(label, string(p.scratch))
		return found && (rest == "" || strings.HasPrefix(rest, extractedSuffix))
	})
}
