package document

import (
	"cmp"
	"crypto/sha256"
	"encoding/binary"
	"encoding/json"
	"fmt"
	"slices"

	"github.com/dunlindb/dunlin/access"
	"github.com/dunlindb/dunlin/internal/model/schema"
	"github.com/dunlindb/dunlin/internal/model/types"
	"github.com/dunlindb/dunlin/ring"
)

// Encoded is a document in bytes. The layout, the users, the types and each table are parts of their own, tables
// are listed in groups, and the root has all else and names the layout and the groups, each
// by its hash. So what does not change is encoded, sent and stored once, and a change of one
// table among a thousand costs little more than among two.
type Encoded struct {
	Doc    *Document
	Root   []byte
	Hash   Hash // of the root, and so of everything
	later  bool // the root has fields that this version does not know
	layout *Part
	users  *Part // nil: there are none
	types  *Part // likewise
	groups []*Part
}

// Part is a layout, the users, the user-defined types, a table, or a group of tables. It does not change.
type Part struct {
	Raw    []byte
	Hash   Hash
	layout *ring.Layout
	users  *access.Users
	types  *[]*types.Type
	table  *schema.Table
	tables []*Part // of a group
	later  bool    // as Encoded.later
}

// groupOf is the group of a table. Ids are given out in order, so new tables come to the last.
func groupOf(t *schema.Table) uint32 { return t.ID / 32 }

// root is what the root says. Its own fields hide those of the document.
type root struct {
	*Document
	Layout Hash    `json:"layout"`
	Users  Hash    `json:"users,omitzero"`
	Schema outline `json:"schema"`
}

type outline struct {
	*schema.Schema
	Tables []Hash `json:"tables"` // of groups
	Types  Hash   `json:"types,omitzero"`
}

// LackingError: parts of a document are neither with it nor known here.
type LackingError struct{ Parts []Hash }

// Error says how many.
func (e *LackingError) Error() string {
	return fmt.Sprintf("catalog: %d parts of the catalog are missing", len(e.Parts))
}

// Encode encodes a document that follows another, which may be nil. Unchanged tables are taken from
// there. A changed table must be stamped with the document's version, or else no request would make a
// replica catch up with the change.
func Encode(d *Document, before *Encoded) (e *Encoded, err error) {
	if before == nil {
		before = &Encoded{Doc: &Document{}}
	}
	e = &Encoded{Doc: d, later: before.later}
	if e.layout, err = encodePart(&Part{layout: &d.Layout}, before.layout); err != nil {
		return nil, err
	}
	if e.users, err = encodeUsers(d.Users, before.users); err != nil {
		return nil, err
	}
	if e.types, err = encodeTypes(d.Schema.Types, before.types); err != nil {
		return nil, err
	}
	for rest := d.Schema.Tables; len(rest) > 0; {
		n := 1
		for n < len(rest) && groupOf(rest[n]) == groupOf(rest[0]) {
			n++
		}
		group, err := encodeGroup(rest[:n], d.Number, before)
		if err != nil {
			return nil, err
		}
		e.groups, rest = append(e.groups, group), rest[n:]
	}
	if e.Root, err = encode(e.root()); err == nil && before.later {
		e.Root, err = keep(before.Root, before.root(), e.Root)
	}
	e.Hash = sha256.Sum256(e.Root)
	return e, err
}

func (e *Encoded) root() *root {
	r := &root{Document: e.Doc, Layout: e.layout.Hash, Users: e.UsersHash(), Schema: outline{Schema: &e.Doc.Schema, Tables: []Hash{}, Types: e.types.hash()}}
	for _, g := range e.groups {
		r.Schema.Tables = append(r.Schema.Tables, g.Hash)
	}
	return r
}

// UsersHash changes when the users do. Without any it is zero.
func (e *Encoded) UsersHash() Hash { return e.users.hash() }

// hash is zero for nil.
func (p *Part) hash() Hash {
	if p == nil {
		return Hash{}
	}
	return p.Hash
}

// encodeTypes encodes types, unless they are the very ones of before.
func encodeTypes(all []*types.Type, was *Part) (*Part, error) {
	switch {
	case len(all) == 0:
		return nil, nil
	case was != nil && slices.Equal(all, *was.types):
		return was, nil
	}
	return encodePart(&Part{types: &all}, was)
}

// encodeUsers encodes users, unless they are the very ones of before.
func encodeUsers(users access.Users, was *Part) (*Part, error) {
	switch {
	case len(users) == 0:
		return nil, nil
	case was != nil && len(users) == len(*was.users) && &users[0] == &(*was.users)[0]:
		return was, nil
	}
	return encodePart(&Part{users: &users}, was)
}

// group finds a group by its number; nil if there is none.
func (e *Encoded) group(number uint32) *Part {
	at, ok := slices.BinarySearchFunc(e.groups, number, func(g *Part, number uint32) int { return cmp.Compare(groupOf(g.tables[0].table), number) })
	if !ok {
		return nil
	}
	return e.groups[at]
}

// table finds what a table was: the part with its id, or else the online one with its identity.
// It is nil if there is none.
func (e *Encoded) table(t *schema.Table) (was *Part) {
	for _, g := range e.groups {
		for _, p := range g.tables {
			if p.table.ID == t.ID {
				return p
			}
			if p.table.Offline == nil && p.table.Identity() == t.Identity() {
				was = p
			}
		}
	}
	return was
}

// encodeGroup encodes the tables of a group, for the document of a version.
func encodeGroup(tables []*schema.Table, version uint64, before *Encoded) (*Part, error) {
	was := before.group(groupOf(tables[0]))
	if was == nil {
		was = &Part{}
	}
	g, same := &Part{}, len(tables) == len(was.tables)
	for _, t := range tables {
		at, known := slices.BinarySearchFunc(was.tables, t.ID, func(p *Part, id uint32) int { return cmp.Compare(p.table.ID, id) })
		if known && was.tables[at].table.Equal(t) {
			g.tables = append(g.tables, was.tables[at])
			continue
		}
		if known && t.ChangedAt != version {
			return nil, Invalidf("version %d changes table %s, which is still stamped with version %d", version, t.FullName(), t.ChangedAt)
		}
		p, err := encodePart(&Part{table: t}, before.table(t))
		if err != nil {
			return nil, err
		}
		g.tables, same = append(g.tables, p), false
	}
	if same {
		return was, nil
	}
	for _, p := range g.tables {
		g.Raw = append(g.Raw, p.Hash[:]...)
	}
	g.Hash = sha256.Sum256(g.Raw)
	return g, nil
}

// encodePart encodes a layout, users, types or a table. was is what it was before, or nil.
func encodePart(p, was *Part) (_ *Part, err error) {
	if p.Raw, err = encode(p.value()); err == nil && was != nil && was.later {
		p.later = true
		p.Raw, err = keep(was.Raw, was.value(), p.Raw)
	}
	p.Hash = sha256.Sum256(p.Raw)
	return p, err
}

func (p *Part) value() any {
	switch {
	case p.layout != nil:
		return p.layout
	case p.users != nil:
		return p.users
	case p.types != nil:
		return p.types
	}
	return p.table
}

func encode(value any) ([]byte, error) {
	raw, err := json.Marshal(value)
	if err != nil {
		return nil, fmt.Errorf("catalog: encode document: %w", err)
	}
	return raw, nil
}

// Part finds a part by its hash; nil if there is none.
func (e *Encoded) Part(hash Hash) *Part {
	if e == nil {
		return nil
	}
	if e.layout.Hash == hash {
		return e.layout
	}
	if e.UsersHash() == hash {
		return e.users
	}
	if e.types.hash() == hash {
		return e.types
	}
	for _, g := range e.groups {
		if g.Hash == hash {
			return g
		}
	}
	for _, g := range slices.Backward(e.groups) { // new tables are the last ones
		if t := g.member(hash); t != nil {
			return t
		}
	}
	return nil
}

// member finds a table of a group, which may be nil.
func (p *Part) member(hash Hash) *Part {
	if p == nil {
		return nil
	}
	for _, t := range p.tables {
		if t.Hash == hash {
			return t
		}
	}
	return nil
}

// Without lists the parts that another document, which may be nil, does not have.
func (e *Encoded) Without(other *Encoded) (parts []*Part) {
	if other == nil {
		other = &Encoded{layout: &Part{}}
	}
	if other.layout.Hash != e.layout.Hash {
		parts = append(parts, e.layout)
	}
	if e.users != nil && other.UsersHash() != e.users.Hash {
		parts = append(parts, e.users)
	}
	if e.types != nil && other.types.hash() != e.types.Hash {
		parts = append(parts, e.types)
	}
	for _, g := range e.groups {
		theirs := other.group(groupOf(g.tables[0].table))
		if theirs != nil && theirs.Hash == g.Hash {
			continue
		}
		parts = append(parts, g)
		for _, t := range g.tables {
			if theirs.member(t.Hash) == nil {
				parts = append(parts, t)
			}
		}
	}
	return parts
}

// Bundle is the document as it travels: the root, and those parts that another document,
// which may be nil, does not have, as many as fit into so many bytes. 0: all of them.
func (e *Encoded) Bundle(than *Encoded, most int) []byte {
	b := appendPiece(nil, e.Root)
	for _, p := range e.Without(than) {
		if most == 0 || len(b)+len(p.Raw) <= most {
			b = appendPiece(b, p.Raw)
		}
	}
	return b
}

// AddParts adds parts to a bundle.
func AddParts(bundle []byte, parts [][]byte) []byte {
	for _, p := range parts {
		bundle = appendPiece(bundle, p)
	}
	return bundle
}

func appendPiece(b, piece []byte) []byte {
	return append(binary.AppendUvarint(b, uint64(len(piece))), piece...)
}

// cutPiece cuts the first piece off a bundle.
func cutPiece(b []byte) (piece, rest []byte, err error) {
	n, size := binary.Uvarint(b)
	if size <= 0 || n > uint64(len(b)-size) {
		return nil, nil, Invalidf("the catalog is truncated")
	}
	return b[size : size+int(n)], b[size+int(n):], nil
}

// PartHash is the hash by which a part is named.
func PartHash(raw []byte) Hash { return sha256.Sum256(raw) }

// HashOf is the hash of the document in a bundle.
func HashOf(bundle []byte) Hash {
	text, _, _ := cutPiece(bundle)
	return sha256.Sum256(text)
}
