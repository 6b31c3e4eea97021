package storage

import (
	"bytes"
	"context"
	"fmt"
	"maps"
	"slices"

	"github.com/cockroachdb/pebble/v2"

	"github.com/dunlindb/dunlin/internal/model/record"
	"github.com/dunlindb/dunlin/storage/internal/runs"
)

// Damage is unreadable blocks in the ordinary keys, in one generation or in one run. A pointer
// block also counts as unreadable if one of its rows is.
type Damage struct {
	// From (inclusive) and To (exclusive) enclose the blocks. They are physical keys, not those of rows.
	From, To []byte
	// Doubted are the keys of rows that the blocks may have had, overwritten or deleted, in order.
	Doubted Gaps
	// Unreadable says that the disk has returned a read error there, which may pass.
	Unreadable bool `json:",omitempty"`

	filtered bool
}

func (d *Damage) physical() runs.PhysicalSpan { return runs.PhysicalSpan{Lower: d.From, Upper: d.To} }

// Sealed reports whether the blocks are in a generation or a run, and so have only windowed rows.
func (d *Damage) Sealed() bool { return d.physical().InSource() }

// Own reports whether the blocks may have keys that the node keeps of itself, so that they cannot be dropped.
func (d *Damage) Own() bool { return string(d.From) <= keyRowStore }

// Filtered reports whether damage that was just found may be narrowed by DamagedRows, to the
// partitions that have rows. Each doubted span then lies in one window.
func (d *Damage) Filtered() bool { return d.filtered }

// Overlaps reports whether two damages have physical keys in common.
func (d *Damage) Overlaps(o *Damage) bool { return Span(d.physical()).Meets(Span(o.physical())) }

// Contains reports whether all physical keys of another damage are in this one.
func (d *Damage) Contains(o *Damage) bool {
	return bytes.Compare(d.From, o.From) <= 0 && bytes.Compare(o.To, d.To) <= 0
}

// Join adds a damage that overlaps this one. It leaves Doubted unsorted.
func (d *Damage) Join(o *Damage) {
	d.From, d.To = earlier(d.From, o.From), later(d.To, o.To)
	d.Doubted = slices.Concat(d.Doubted, o.Doubted)
	d.Unreadable = d.Unreadable || o.Unreadable
}

// FindDamage returns the unreadable blocks that a read of a key meets; none if it can be read.
//
// A damaged Bloom filter costs no row, so its file is rewritten at once.
func (e *Engine) FindDamage(ctx context.Context, key []byte) (all []*Damage, err error) {
	if !e.gate.enter() {
		return nil, ErrClosed
	}
	defer e.gate.leave()
	for _, part := range e.runs.Parts(runs.Span{}) {
		span, found, err := e.damageIn(part, key)
		if err == nil && !found {
			err = e.renewFilter(ctx, part, key)
		}
		if err != nil {
			return nil, fmt.Errorf("storage: look for damage: %w", err)
		}
		if found {
			all = append(all, e.describeDamage(span))
		}
		rows, err := e.damagedRows(ctx, part, key)
		if err != nil {
			return nil, fmt.Errorf("storage: look for damage: %w", err)
		}
		all = append(all, rows...)
	}
	return all, nil
}

// renewFilter rewrites the file of a part whose Bloom filter fails the lookup of a logical key, if there
// is one. Only lookups read the filter, so to a seek such a file looks intact.
func (e *Engine) renewFilter(ctx context.Context, part runs.Part, key []byte) error {
	iter, err := e.rows.NewIter(nil)
	if err != nil {
		return err
	}
	iter.SeekPrefixGE(slices.Concat(part.Prefix, key))
	info := pebble.ExtractDataCorruptionInfo(iter.Close())
	if info == nil {
		return nil
	}
	file := Span{Lower: info.Bounds.Start, Upper: slices.Concat(info.Bounds.End.Key, []byte{0})}
	span := runs.PhysicalSpan(file.Both(Span(part.PhysicalSpan)))
	if Span(span).Empty() || e.runs.Read(span) != nil {
		return nil // damaged rows are in the way, and must be repaired first
	}
	e.env.Logger.Warn("storage: the filter of a file is damaged; rewriting its rows", "file", info.Path)
	return e.Quiesce(ctx, func() error { return e.replace(span, func() error { return e.runs.Renew(ctx, span) }) })
}

// WidenDamage returns a damage with what cannot be read at its bounds.
func (e *Engine) WidenDamage(d *Damage) (*Damage, error) {
	if !e.gate.enter() {
		return nil, ErrClosed
	}
	defer e.gate.leave()
	all := Span(d.physical())
	for _, part := range e.runs.Parts(runs.Span{}) {
		if !all.Meets(Span(part.PhysicalSpan)) {
			continue
		}
		for _, bound := range [][]byte{d.From, d.To} {
			span, found, err := e.damageIn(part, bound[len(part.Prefix):])
			if err != nil {
				return nil, fmt.Errorf("storage: look for damage: %w", err)
			}
			if found {
				all = all.With(Span(span))
			}
		}
		// A sector may hold the end of a file's rows and also its index or footer. Pebble reads on with
		// its cached copy of those, but a salvage cannot open the file, and so must replace all of it.
		if files := e.unreadableAround(d.physical()); !files.Empty() && d.Contains(&Damage{From: all.Lower, To: all.Upper}) {
			all = all.With(files.Both(Span(part.PhysicalSpan)))
		}
	}
	return e.describeDamage(runs.PhysicalSpan(all)), nil
}

// damageIn finds the span of one part that cannot be read around a logical key. The readable keys
// around it may be far away, or absent, so it ends with the files that it lies in.
func (e *Engine) damageIn(part runs.Part, key []byte) (_ runs.PhysicalSpan, found bool, err error) {
	s, found, err := damageInPart(e.rows, part, key)
	if err != nil || !found {
		return runs.PhysicalSpan{}, false, err
	}
	files, err := filesAround(e.rows, part, s)
	if err != nil {
		return runs.PhysicalSpan{}, false, err
	}
	s = Span{Lower: slices.Concat(part.Prefix, s.Lower), Upper: slices.Concat(part.Prefix, s.Upper)}.Both(Span(part.PhysicalSpan))
	if !files.Empty() {
		s = s.Both(files)
	}
	if string(s.Lower) == keyRowStore { // that key can be read, and has to stay
		s.Lower = slices.Concat(s.Lower, []byte{0})
	}
	return runs.PhysicalSpan{Lower: bytes.Clone(s.Lower), Upper: bytes.Clone(s.Upper)}, true, nil
}

func (e *Engine) describeDamage(span runs.PhysicalSpan) *Damage {
	d := &Damage{From: span.Lower, To: span.Upper, Unreadable: !e.unreadableAround(span).Empty(), filtered: e.runs.Filtered(span)}
	for _, rows := range e.runs.Doubted(span, e.windowPrefixes()) {
		d.Doubted = append(d.Doubted, Span(rows))
	}
	return d
}

// windowPrefixes returns the prefix of each window that may hold rows, in order.
func (e *Engine) windowPrefixes() (prefixes [][]byte) {
	byTable := e.windows.byTable.Load()
	if byTable == nil {
		return nil
	}
	for _, table := range slices.Sorted(maps.Keys(*byTable)) {
		for _, window := range (*byTable)[table] {
			prefixes = append(prefixes, record.AppendWindowPrefix(nil, table, window))
		}
	}
	return prefixes
}

// DamagedRows returns the rows of a partition that a damaged run may have had, by the run's summary
// and filter. The partition is given as the prefix of its keys. The span is empty if there are none.
func (e *Engine) DamagedRows(d *Damage, partition []byte) Span {
	if !e.gate.enter() {
		return Span{Lower: partition, Upper: slices.Concat(partition, []byte{partitionEnd})}
	}
	defer e.gate.leave()
	return Span(e.runs.RowsOf(d.physical(), partition))
}

// MaskDamage makes reads skip some damage in runs, in place of that of the last call. The caller
// must refuse reads of the doubted keys. It does no I/O.
func (e *Engine) MaskDamage(all []*Damage) {
	var spans []runs.PhysicalSpan
	for _, d := range all {
		spans = append(spans, d.physical())
	}
	e.runs.Mask(spans)
}

// ReadDamage reads the blocks again. The error is ErrCorrupt if they are still damaged, and
// also ErrUnreadable if the first failure is a read error.
func (e *Engine) ReadDamage(d *Damage) error {
	if !e.gate.enter() {
		return ErrClosed
	}
	defer e.gate.leave()
	if err := e.runs.Read(d.physical()); err != nil {
		return corrupted("storage: read damaged blocks", err)
	}
	e.runs.NoteReadable(d.physical())
	return nil
}

// DropDamage removes the unreadable blocks, while nobody writes. All that other blocks and files have
// between the same keys stays, unless keep rejects its key. With an error nothing was removed.
// ErrCorrupt: a bound lies in damaged data; see WidenDamage. ErrOwn: the blocks have the node's own keys.
func (e *Engine) DropDamage(ctx context.Context, d *Damage, keep func(key []byte) bool) error {
	if !e.gate.enter() {
		return ErrClosed
	}
	defer e.gate.leave()
	if d.Own() {
		return ErrOwn
	}
	return e.replace(d.physical(), func() error { return e.runs.Salvage(ctx, d.physical(), keep) })
}

// replace runs a function that gives a span new files.
func (e *Engine) replace(span runs.PhysicalSpan, rewrite func() error) error {
	// Only heads are cached, and these are ordinary keys, whose physical form is the logical one.
	err := e.hot.remove([]Span{Span(span)}, rewrite)
	if err != nil {
		return corrupted("storage: drop damaged blocks", err)
	}
	e.reclaimLater(append(e.runs.Synopses(span), span))
	e.files.Rows.Resume() // what made compactions fail is gone
	return nil
}
