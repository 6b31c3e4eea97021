package document

import (
	"slices"
	"strconv"

	"github.com/dunlindb/dunlin/access"
	"github.com/dunlindb/dunlin/internal/cluster/certs"
	"github.com/dunlindb/dunlin/internal/model/schema"
)

// FirstAdministrator is the user that a protected cluster begins with.
const FirstAdministrator = "admin"

// Protected reports whether clients need TLS and a login.
func (d *Document) Protected() bool { return len(d.Authorities) > 0 }

// Protect gives an open cluster its authority, and an administrator with a secret unless it
// has one. A user that is only called admin does not become one.
func (d Document) Protect(a certs.Authority, secret access.Hash) (Document, error) {
	if d.Protected() {
		return d, ErrUnchanged
	}
	d.Authorities = certs.Authorities{a}
	if slices.ContainsFunc(d.Users, access.User.Administrator) {
		return d, nil
	}
	add := access.Change{Kind: access.AddUser, Name: FirstAdministrator, Grants: []access.Grant{access.Administer()}, Secret: secret}
	for i := 2; ; i++ {
		if _, taken := d.Users.Find(add.Name); !taken {
			return d.ChangeUser(&add)
		}
		add.Name = FirstAdministrator + strconv.Itoa(i)
	}
}

// ChangeUser makes a change of a user. It never says ErrUnchanged: by an old version that may be
// untrue, and only a vote finds out.
func (d Document) ChangeUser(c *access.Change) (_ Document, err error) {
	if err := CheckGrants(d.FeatureLevel(), c.Grants); err != nil {
		return d, err
	}
	if d.Users, err = c.Apply(d.Users); err != nil {
		return d, err
	}
	missing := d.missing()
	for _, g := range c.Grants {
		if c.Kind != access.RevokeGrants && missing(g.On) {
			return d, Conflictf(`there is no %s: "dunlin status" lists the tables`, g.On)
		}
	}
	return d, nil
}

// CheckGrants refuses grants that a cluster of some feature level cannot have.
func CheckGrants(level schema.FeatureLevel, grants []access.Grant) error {
	for _, g := range grants {
		if g.On.OfBuckets() && level < schema.FeatureRelease09 {
			return Conflictf(`%.70q is a permission on buckets, which needs feature level %d, but the cluster has level %d: upgrade all nodes first. `+
				`For streams with such names, write stream:NAME or prefix:NAME`, g.On, schema.FeatureRelease09, level)
		}
	}
	return nil
}

// Has reports whether the keyspace or table of a scope exists.
func (d *Document) Has(s access.Scope) bool { return !d.missing()(s) }

// missing returns the opposite of Has, for many scopes.
func (d *Document) missing() func(access.Scope) bool {
	exists := map[access.Scope]bool{access.Everything(): true}
	for _, k := range d.Schema.Keyspaces {
		if !k.Offline() {
			exists[access.Scope{Keyspace: k.Name}] = true
		}
	}
	for _, t := range d.Schema.Tables {
		if t.Offline == nil {
			exists[access.Scope{Keyspace: t.Keyspace, Table: t.Name}] = true
		}
	}
	return func(s access.Scope) bool { return !exists[access.Scope{Keyspace: s.Keyspace, Table: s.Table}] }
}

// CheckExposed refuses a node that would serve an open cluster to its network unasked. exposed
// says what exposes it; empty: nothing does.
func (d *Document) CheckExposed(exposed string) error {
	if exposed == "" || d.Protected() {
		return nil
	}
	return Invalidf(`%.300s, but this cluster was bootstrapped without authentication: run "dunlin auth on" first, or pass --insecure`, exposed)
}
