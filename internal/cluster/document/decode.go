package document

import (
	"crypto/sha256"
	"encoding/json"
	"slices"

	"github.com/dunlindb/dunlin/access"
	"github.com/dunlindb/dunlin/internal/model/schema"
	"github.com/dunlindb/dunlin/internal/model/types"
	"github.com/dunlindb/dunlin/ring"
)

// Decode reads a bundle, and refuses a document of a format that this version cannot serve
// by. Parts that are not with it are looked up in other documents, which may be nil; if any
// is lacking the error is a *LackingError.
func Decode(bundle []byte, known ...*Encoded) (*Encoded, error) {
	text, rest, err := cutPiece(bundle)
	if err != nil {
		return nil, err
	}
	r, later, err := decode[root](text)
	if err != nil || r.Document == nil || r.Schema.Schema == nil || r.Format > NewestFormat() {
		return nil, unreadable(text, err)
	}
	s := source{given: map[Hash][]byte{}, known: known}
	for len(rest) > 0 {
		var raw []byte
		if raw, rest, err = cutPiece(rest); err != nil {
			return nil, err
		}
		s.given[PartHash(raw)] = raw
	}
	r.Document.Schema = *r.Schema.Schema
	e := &Encoded{Doc: r.Document, Root: text, Hash: sha256.Sum256(text), later: later}
	if err := e.resolve(r, &s); err != nil {
		return nil, err
	}
	return e, e.Doc.validate()
}

// unreadable says why a root cannot be read, which a newer format need not even allow.
func unreadable(root []byte, err error) error {
	var head struct {
		Format int `json:"format"`
	}
	if json.Unmarshal(root, &head) == nil {
		if head.Format > NewestFormat() {
			return &FormatError{Format: head.Format}
		}
		if head.Format > 0 && head.Format < formatOpen {
			return Invalidf("the catalog has format %d, which this release cannot read: keep the directory, run the release that wrote it, and see docs/upgrade.md", head.Format)
		}
	}
	return Invalidf("the catalog cannot be read: %v", err)
}

// source is where the parts of a document are.
type source struct {
	given   map[Hash][]byte // with the document
	known   []*Encoded
	lacking []Hash
}

// part finds a part, or reads it; nil if it is lacking.
func (s *source) part(hash Hash, read func(*Part) error) (*Part, error) {
	raw, ok := s.given[hash]
	if !ok { // what is with a document is new mostly: all known tables would be looked at in vain
		for _, e := range s.known {
			if p := e.Part(hash); p != nil {
				return p, nil
			}
		}
		s.lacking = append(s.lacking, hash)
		return nil, nil
	}
	p := &Part{Raw: raw, Hash: hash}
	if err := read(p); err != nil {
		return nil, Invalidf("a part of the catalog cannot be read: %v", err)
	}
	return p, nil
}

// resolve finds the parts that a root names.
func (e *Encoded) resolve(r *root, s *source) (err error) {
	e.layout, err = s.part(r.Layout, func(p *Part) (err error) {
		p.layout, p.later, err = decode[ring.Layout](p.Raw)
		return err
	})
	if err != nil {
		return err
	}
	if err := e.resolveUsers(r.Users, s); err != nil {
		return err
	}
	if err := e.resolveTypes(r.Schema.Types, s); err != nil {
		return err
	}
	for _, hash := range r.Schema.Tables {
		g, err := s.part(hash, func(p *Part) error { return s.readGroup(p) })
		if err != nil {
			return err
		}
		if g == nil {
			continue
		}
		if len(g.tables) == 0 && len(s.lacking) == 0 {
			return Invalidf("the catalog refers to an empty group of tables")
		}
		e.groups = append(e.groups, g)
	}
	if len(s.lacking) > 0 {
		return &LackingError{Parts: s.lacking}
	}
	count := 0
	for _, g := range e.groups {
		count += len(g.tables)
	}
	e.Doc.Schema.Tables = make([]*schema.Table, 0, count)
	for _, g := range e.groups {
		for _, t := range g.tables {
			e.Doc.Schema.Tables = append(e.Doc.Schema.Tables, t.table)
		}
	}
	if e.layout.layout == nil {
		return Invalidf("the catalog's layout part is not a layout")
	}
	e.Doc.Layout = *e.layout.layout
	return nil
}

func (e *Encoded) resolveUsers(hash Hash, s *source) (err error) {
	if hash == (Hash{}) {
		return nil
	}
	e.users, err = s.part(hash, func(p *Part) (err error) {
		p.users, p.later, err = decode[access.Users](p.Raw)
		return err
	})
	switch {
	case e.users == nil:
		return err
	case e.users.users == nil:
		return Invalidf("the catalog's users part is not a list of users")
	}
	e.Doc.Users = *e.users.users
	return nil
}

func (e *Encoded) resolveTypes(hash Hash, s *source) (err error) {
	if hash == (Hash{}) {
		return nil
	}
	e.types, err = s.part(hash, func(p *Part) (err error) {
		p.types, p.later, err = decode[[]*types.Type](p.Raw)
		return err
	})
	switch {
	case e.types == nil:
		return err
	case e.types.types == nil:
		return Invalidf("the catalog's types part is not a list of types")
	}
	e.Doc.Schema.Types = *e.types.types
	return nil
}

// readGroup reads the hashes of a group's tables, and finds those.
func (s *source) readGroup(g *Part) error {
	for hash := range slices.Chunk(g.Raw, len(g.Hash)) {
		if len(hash) < len(g.Hash) {
			return Invalidf("a reference to a table has the wrong length, %d bytes", len(hash))
		}
		t, err := s.part(Hash(hash), func(p *Part) (err error) {
			p.table, p.later, err = decode[schema.Table](p.Raw)
			return err
		})
		switch {
		case err != nil:
			return err
		case t != nil && t.table == nil:
			return Invalidf("a group of tables refers to a part that is not a table")
		case t != nil:
			g.tables = append(g.tables, t)
		}
	}
	return nil
}
