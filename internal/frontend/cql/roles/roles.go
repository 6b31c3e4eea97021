package roles

import (
	"context"
	"errors"

	"github.com/dunlindb/dunlin/access"
	"github.com/dunlindb/dunlin/internal/cluster/document"
	"github.com/dunlindb/dunlin/internal/frontend/cql/parse"
	"github.com/dunlindb/dunlin/internal/frontend/cql/wire"
	"github.com/dunlindb/dunlin/internal/frontend/login"
)

// Catalog is where users are kept.
type Catalog interface {
	Document() *document.Document
	// Enact makes a change of the newest document, and returns when the nodes that are alive have it.
	Enact(ctx context.Context, change func(document.Document) (document.Document, error)) (changed bool, err error)
}

// Roles runs statements. It is safe for concurrent use.
type Roles struct{ catalog Catalog }

// New returns the roles of a catalog.
func New(catalog Catalog) *Roles { return &Roles{catalog} }

// Handles reports whether a statement is for Do.
func Handles(stmt parse.Statement) bool {
	switch stmt.(type) {
	case *parse.CreateRole, *parse.AlterRole, *parse.DropRole, *parse.Grant, *parse.GrantRole, *parse.ListRoles, *parse.ListPermissions:
		return true
	}
	return false
}

// Do runs a statement. keyspace is that of the connection. An error that is no *wire.Error is
// that of a proposal, a *bounds.FullError, or why ctx ended.
func (r *Roles) Do(ctx context.Context, caller *login.Caller, keyspace string, stmt parse.Statement) (wire.Result, error) {
	did, on := audited(stmt, keyspace)
	me := caller.Role()
	if err := authorize(me, stmt); err != nil {
		return nil, caller.Refuse(did, on, err)
	}
	switch s := stmt.(type) {
	case *parse.ListRoles:
		return newRequest(r.catalog.Document(), keyspace).listRoles(s, me)
	case *parse.ListPermissions:
		return newRequest(r.catalog.Document(), keyspace).listPermissions(s)
	}
	secret, err := secretOf(ctx, caller, stmt)
	if err != nil { // any user can ask for this, and only a hash that is made slows it down
		caller.AuditFailure(did, on, err)
		return nil, err
	}
	err = r.change(ctx, *caller, keyspace, stmt, secret)
	caller.Audit(did, on, err)
	return nil, err
}

// change has a copy of the caller, since a proposal may be drafted by another goroutine.
func (r *Roles) change(ctx context.Context, caller login.Caller, keyspace string, stmt parse.Statement, secret access.Hash) error {
	_, err := r.catalog.Enact(ctx, func(d document.Document) (_ document.Document, err error) {
		req := newRequest(&d, keyspace)
		if err = authorize(caller.RoleIn(req.policy), stmt); err == nil {
			d.Users, err = req.apply(stmt, secret)
		}
		return d, err
	})
	return err
}

// secretOf hashes the password of a statement, if it has one.
func secretOf(ctx context.Context, caller *login.Caller, stmt parse.Statement) (access.Hash, error) {
	switch s := stmt.(type) {
	case *parse.CreateRole:
		return hash(ctx, caller, s.Role, s.RoleOptions)
	case *parse.AlterRole:
		return hash(ctx, caller, s.Role, s.RoleOptions)
	}
	return access.Hash{}, nil
}

func hash(ctx context.Context, caller *login.Caller, role string, o parse.RoleOptions) (access.Hash, error) {
	if o.Password == nil {
		return access.Hash{}, nil
	}
	if o.Hashed {
		h, ok := access.Import(*o.Password)
		if !ok {
			return h, wire.Invalidf("Invalid hashed password value. Please use jBcrypt. Its cost may be at most 12.")
		}
		return h, nil
	}
	h, err := caller.Choose(ctx, role, *o.Password)
	if errors.Is(err, access.ErrPassword) {
		err = wire.Invalidf("Invalid password: %v", err)
	}
	return h, err
}
