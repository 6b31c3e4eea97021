package segment

import (
	"cmp"
	"encoding/base64"
	"errors"
	"maps"
	"slices"

	"github.com/dunlindb/dunlin/internal/model/record"
	"github.com/dunlindb/dunlin/ring/token"
)

const (
	// MaxGroups is the most groups that the layers of a segment have together. A segment with rows
	// in more windows is always read: each backup would store a tenth of its size as sums.
	// A window has up to three groups in a layer, so a year of daily windows fits.
	MaxGroups = 1536

	// staticWindow stands for the static rows, which are always read. No table has such a window.
	staticWindow = 1
)

// Sum adds up the digests of rows as a replica's leaves do, so the two can be compared.
type Sum record.Digest

// Plus returns the sum of two sets of rows.
func (s Sum) Plus(other Sum) Sum {
	total := record.LeafContent{Sum: record.Digest(s)}
	total.Add(record.Digest(other))
	return Sum(total.Sum)
}

// MarshalText writes base64, as JSON does for other bytes.
func (s Sum) MarshalText() ([]byte, error) { return base64.StdEncoding.AppendEncode(nil, s[:]), nil }

// UnmarshalText is the inverse of MarshalText.
func (s *Sum) UnmarshalText(text []byte) error {
	decoded, err := base64.StdEncoding.AppendDecode(nil, text)
	if err != nil || len(decoded) != len(s) {
		return errors.New("a sum must be 16 bytes in base64")
	}
	*s = Sum(decoded)
	return nil
}

// Content describes the rows of a layer in the terms of replicas. It is computed from the rows that
// went into the layer's chunk, and never taken from a replica. It does not change once it is made.
type Content struct {
	// Dropped is how many columns the table had lost before the rows were read.
	Dropped int `json:"dropped,omitempty"`
	// Expires is the Unix second at which the first part of a row expires; 0: none does.
	Expires int64   `json:"expires,omitempty"`
	Groups  []Group `json:"groups"` // by range, and then by window
}

// Group is the rows of a layer that lie in one window and one token range. A table without windows
// has window 0. The ranges between a segment's first and last belong to no other segment, so they
// all count as the first of them.
type Group struct {
	Range  token.RangeID `json:"r"`
	Window uint32        `json:"w"`
	Rows   int           `json:"n"`
	Bytes  int           `json:"b"` // as in Part
	Sum    Sum           `json:"s"`
}

// Groups returns the groups of the layer's content, if it has any.
func (l *Layer) Groups() []Group {
	if l.Content == nil {
		return nil
	}
	return l.Content.Groups
}

// Ranges returns the first and the last token range that a valid span touches.
func (s Span) Ranges() (first, last token.RangeID) {
	from, to := s.Tokens()
	return from.Range(), to.Range()
}

// describe gives each part its content, for a segment that has ended at end.
func (b *Builder) describe(parts []Part, end Key) {
	span := b.opts.Span
	if end != nil {
		span.Until = end
	}
	groups := 0
	for i := range parts {
		p := &parts[i]
		if p.Kept >= 0 && end == nil { // the same rows in the same span need no second hash
			p.Content = b.opts.Previous[p.Kept].Content
		}
		if p.Content == nil || p.Content.Dropped != b.opts.Dropped {
			p.Content = b.contentOf(p, span)
		}
		groups += len(p.Groups())
	}
	if groups <= MaxGroups {
		return
	}
	for i := range parts {
		parts[i].Content = nil
	}
}

// contentOf describes the rows that were read of a part. It returns nil if one cannot be decoded.
func (b *Builder) contentOf(p *Part, span Span) *Content {
	type place struct {
		id     token.RangeID
		window uint32
	}
	first, last := span.Ranges()
	canon := record.Canon{Oldest: record.Never}
	_ = canon.SetHead(nil) // which cannot fail
	groups := map[place]*Group{}
	var stored []byte
	for key, fragment := range p.Rows() {
		position, err := key.Parse()
		if err != nil {
			return nil
		}
		at := place{id: position.Token.Range()}
		if first < at.id && at.id < last {
			at.id = first + 1
		}
		stored, at.window, err = storageKey(stored[:0], b.opts.Shape, position)
		if err != nil {
			return nil
		}
		digest, _, err := canon.Row(stored, position.Suffix, fragment)
		if err != nil {
			return nil
		}
		g := groups[at]
		if g == nil {
			g = &Group{Range: at.id, Window: at.window}
			groups[at] = g
		}
		g.Rows++
		g.Bytes += record.EntrySize(key, fragment)
		g.Sum = g.Sum.Plus(Sum(digest))
	}
	content := &Content{Dropped: b.opts.Dropped}
	if canon.Oldest != record.Never { // visible rows have no tombstones, so this is an expiry
		content.Expires = canon.Oldest
	}
	for g := range maps.Values(groups) {
		content.Groups = append(content.Groups, *g)
	}
	slices.SortFunc(content.Groups, func(a, b Group) int {
		return cmp.Or(cmp.Compare(a.Range, b.Range), cmp.Compare(a.Window, b.Window))
	})
	return content
}

// storageKey appends the key under which a replica stores a row, and returns the row's window.
func storageKey(dst []byte, shape *record.Shape, p Position) (key []byte, window uint32, err error) {
	if p.Suffix == nil {
		return shape.AppendHeadKey(dst, p.Token, p.Partition), staticWindow, nil
	}
	key, err = shape.AppendRowKey(dst, p.Token, p.Partition, p.Suffix)
	if err != nil {
		return dst, 0, err
	}
	window, _ = record.KeyWindow(key)
	return key, window, nil
}
