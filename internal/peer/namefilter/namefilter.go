// Package namefilter lets a replica skip names while it lists streams. It does no I/O.
//
// A replica passes a name in its index in about a microsecond, and needs tens of microseconds to
// check that the stream has a visible event. So the replica checks only the names that a selector
// matches, and that can add something to the result. For example, the values of the label app need
// one stream of each app, however many pods there are.
package namefilter

import (
	"bytes"
	"errors"
	"slices"

	"github.com/dunlindb/dunlin/internal/format/labelset"
	"github.com/dunlindb/dunlin/internal/logql"
	"github.com/dunlindb/dunlin/internal/peer/wire"
)

// Pick says which of the selected streams a listing needs.
type Pick uint8

// The picks. Nodes exchange their numbers.
const (
	Streams   Pick = iota // all
	Ordinary              // all that are no label sets
	LabelSets             // all label sets
	Labels                // a label set for each name of a label
	Values                // a label set for each value of Filter.Label
	Pairs                 // a label set for each value of each label

	// The streams of these picks may have no event: see Page.NeedsEvents.

	Indexed // all
	Bearers // a label set for each of the labels in Filter.Label, which has spaces between them
)

// Filter describes the wanted streams.
type Filter struct {
	Program *logql.Program // only its selector counts, and only what that says of names
	Pick    Pick
	Label   string
}

// Encode returns pick u8 | label | program to the end.
func (f Filter) Encode() []byte {
	return append(wire.AppendBytes([]byte{byte(f.Pick)}, []byte(f.Label)), f.Program.Encode()...)
}

// Decode is the inverse of Filter.Encode.
func Decode(encoded []byte) (f Filter, err error) {
	d := wire.Decoder{B: encoded}
	f.Pick = Pick(d.UpTo(uint64(Bearers)))
	f.Label = string(d.Bytes())
	text := d.Rest()
	if !d.Whole() {
		return f, errors.New("the filter of a listing is malformed")
	}
	f.Program, err = logql.Compile(string(text))
	return f, err
}

// Page applies a filter to the names of one page, in order. It belongs to one goroutine.
//
// Each page starts with no memory of the others. A coordinator cuts the replicas' pages at the
// shortest one, and a value whose stream lies beyond that cut must be listed again.
type Page struct {
	filter Filter
	listed map[string]bool // by key
	labels []labelset.RawLabel
	key    []byte
	sought [][]byte // of Bearers, the labels that the page still lacks
}

// NewPage returns the filter's state at the start of a page.
func (f Filter) NewPage() *Page {
	p := &Page{filter: f, listed: map[string]bool{}}
	if f.Pick == Bearers {
		p.sought = bytes.Fields([]byte(f.Label))
	}
	return p
}

// NeedsEvents reports whether a stream is listed only if it has a visible event.
func (p *Page) NeedsEvents() bool { return p.filter.Pick != Indexed && p.filter.Pick != Bearers }

// bears is Wants for Bearers. Nearly all names lack the labels, and are not parsed.
func (p *Page) bears(name []byte) bool {
	mentioned := slices.ContainsFunc(p.sought, func(label []byte) bool { return bytes.Contains(name, label) })
	if !mentioned || !p.filter.Program.MatchesStream(name) {
		return false
	}
	p.labels, _ = labelset.AppendLabels(p.labels[:0], name)
	return slices.ContainsFunc(p.sought, p.hasLabel)
}

func (p *Page) hasLabel(label []byte) bool { return labelset.Value(p.labels, string(label)) != nil }

// Wants reports whether a stream would add to the page.
func (p *Page) Wants(name []byte) bool {
	if p.filter.Pick == Bearers {
		return p.bears(name)
	}
	if !p.filter.Program.MatchesStream(name) {
		return false
	}
	if p.filter.Pick == Streams || p.filter.Pick == Indexed {
		return true
	}
	var isSet bool
	p.labels, isSet = labelset.AppendLabels(p.labels[:0], name)
	switch p.filter.Pick {
	case Ordinary:
		return !isSet
	case LabelSets:
		return isSet
	}
	if p.filter.Program.SelectsByLine(name) {
		p.labels = p.labels[:0] // the stream may not match, so it stands in for no other
		return true
	}
	logql.RenameListed(p.labels)
	for _, l := range p.labels {
		if key, counts := p.keyOf(l); counts && !p.listed[string(key)] {
			return true
		}
	}
	return false
}

// Listed records that the stream of the last call of Wants has an event, and is in the page.
// A stream without events must not stand in for other streams.
func (p *Page) Listed() {
	p.sought = slices.DeleteFunc(p.sought, p.hasLabel)
	for _, l := range p.labels {
		if key, counts := p.keyOf(l); counts {
			p.listed[string(key)] = true
		}
	}
}

// keyOf returns what a label adds to the result, if it adds anything.
func (p *Page) keyOf(l labelset.RawLabel) (key []byte, counts bool) {
	moved := labelset.OverflowOf(l) // the coordinator reads these labels from a line
	switch p.filter.Pick {
	case Labels:
		if moved != nil {
			return moved, true
		}
		return l.Name, true
	case Values:
		return l.Value, string(l.Name) == p.filter.Label || moved.Has(p.filter.Label)
	case Pairs:
		p.key = append(append(append(p.key[:0], l.Name...), '='), l.Value...)
		return p.key, true
	}
	return nil, false
}
