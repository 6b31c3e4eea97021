package catalog

import (
	"github.com/dunlindb/dunlin/access"
	"github.com/dunlindb/dunlin/internal/cluster/certs"
	"github.com/dunlindb/dunlin/internal/cluster/document"
	"github.com/dunlindb/dunlin/internal/model/schema"
)

// decided is a decided document with what follows from it. It is immutable.
type decided struct {
	doc     *document.Document
	encoded *document.Encoded
	raw     []byte // as it is told to others: with the parts that the one before here lacked
	hash    document.Hash
	view    *schema.View
	policy  *access.Policy
}

// at is the catalog version; zero, which is before all others, of nil.
func (d *decided) at() schema.Version {
	if d == nil {
		return schema.Version{}
	}
	return d.doc.Version
}

// bundleMax bounds the parts that are sent along unasked, in bytes.
const bundleMax = 256 << 10

// decode reads a document with what follows from it. before is what the node serves by:
// what has not changed since is taken from there. others are read too, and have parts.
func decode(raw []byte, before *decided, others ...*decided) (*decided, error) {
	var has *document.Encoded
	var view *schema.View
	if before != nil {
		has, view = before.encoded, before.view
	}
	known := []*document.Encoded{has}
	for _, e := range others {
		if e != nil {
			known = append(known, e.encoded)
		}
	}
	e, err := document.Decode(raw, known...)
	if err != nil {
		return nil, err
	}
	next := &decided{doc: e.Doc, encoded: e, hash: e.Hash, raw: e.Bundle(has, bundleMax)}
	origin := schema.Origin{Cluster: e.Doc.Cluster, Version: e.Doc.Version, Features: e.Doc.FeatureLevel()}
	if next.view, err = view.Next(origin, &e.Doc.Layout, &e.Doc.Schema); err != nil {
		return nil, document.Invalidf("document %s: %v", e.Doc.Version, err)
	}
	if before != nil && has.UsersHash() == e.UsersHash() && before.policy.Protected == e.Doc.Protected() {
		next.policy = before.policy
	} else {
		next.policy = access.NewPolicy(e.Doc.Users, e.Doc.Protected())
	}
	return next, nil
}

// Policy says who may do what. It is that of the document on disk, so that a user is refused
// without waiting for the stores. A node that is no member has no users.
func (c *Catalog) Policy() *access.Policy {
	if d := c.local.stored(); d != nil {
		return d.policy
	}
	return access.NewPolicy(nil, c.cfg.Exposed != "" || (c.local.unconfirmed != nil && c.local.unconfirmed.doc.Protected()))
}

// Authorities are those of the same document.
func (c *Catalog) Authorities() certs.Authorities {
	if d := c.local.stored(); d != nil {
		return d.doc.Authorities
	}
	return nil
}
