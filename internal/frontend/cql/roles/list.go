package roles

import (
	"cmp"
	"slices"

	"github.com/dunlindb/dunlin/access"
	"github.com/dunlindb/dunlin/internal/frontend/cql/parse"
	"github.com/dunlindb/dunlin/internal/frontend/cql/wire"
	"github.com/dunlindb/dunlin/internal/model/types"
)

// heading returns a result without rows. Its columns are text, but for those that are known to be other.
func heading(table string, names ...string) *wire.Rows {
	other := map[string]*types.Type{"super": types.Boolean, "login": types.Boolean, "options": types.MapOf(types.Text, types.Text).Freeze()}
	rows := &wire.Rows{}
	for _, name := range names {
		rows.Columns = append(rows.Columns, wire.Column{Keyspace: "system_auth", Table: table, Name: name, Type: cmp.Or(other[name], types.Text)})
	}
	return rows
}

func boolean(b bool) []byte {
	if b {
		return []byte{1}
	}
	return []byte{0}
}

// rolesOf returns a role and those that it is a member of; without a name, all.
func (r request) rolesOf(name string, directly bool) (access.Users, error) {
	if name == "" {
		return r.doc.Users, nil
	}
	role := r.policy.Role(name)
	if role == nil {
		return nil, wire.Invalidf("<role %s> doesn't exist", name)
	}
	return slices.DeleteFunc(slices.Clone(r.doc.Users), func(u access.User) bool {
		return !role.Is(u.Name) || directly && u.Name != name && !slices.Contains(role.Roles, u.Name)
	}), nil
}

func (r request) listRoles(s *parse.ListRoles, me *access.Role) (wire.Result, error) {
	of := s.Of
	if of == "" && !superuser(me) {
		of = me.Name
	}
	users, err := r.rolesOf(of, s.NoRecursive)
	if err != nil {
		return nil, err
	}
	rows := heading("roles", "role", "super", "login", "options", "datacenters")
	if s.Users {
		rows = heading("users", "name", "super", "datacenters")
	}
	noOptions, everywhere := make([]byte, 4), []byte("ALL")
	for _, u := range users {
		switch {
		case !s.Users:
			rows.Values = append(rows.Values, []byte(u.Name), boolean(u.Administrator()), boolean(!u.NoLogin), noOptions, everywhere)
		case !u.NoLogin:
			rows.Values = append(rows.Values, []byte(u.Name), boolean(superuser(r.policy.Role(u.Name))), everywhere)
		}
	}
	return rows, nil
}

// listPermissions takes NORECURSIVE as Cassandra does: it is about the resource's parents, not the role's.
func (r request) listPermissions(s *parse.ListPermissions) (wire.Result, error) {
	users, err := r.rolesOf(s.Of, false)
	if err != nil {
		return nil, err
	}
	var scopes []access.Scope
	if s.On != nil {
		on, err := r.scope(*s.On)
		if err != nil {
			return nil, err
		}
		if scopes = append(scopes, on); !s.NoRecursive {
			scopes = append(scopes, access.Scope{Keyspace: on.Keyspace}, access.Everything())
		}
	}
	rows := heading("permissions", "role", "username", "resource", "permission")
	for _, u := range users {
		for _, g := range slices.SortedFunc(slices.Values(u.Grants), compareGrants) {
			for _, p := range g.Right.Permissions() {
				if among(s.Permissions, parse.Permission(p)) && (scopes == nil || slices.Contains(scopes, g.On)) {
					rows.Values = append(rows.Values, []byte(u.Name), []byte(u.Name), []byte(resource(g.On)), []byte(p))
				}
			}
		}
	}
	return rows, nil
}

func compareGrants(a, b access.Grant) int {
	order := []access.Right{access.Define, access.Read, access.Write, access.Append}
	return cmp.Or(cmp.Compare(a.On.Resource(), b.On.Resource()), slices.Index(order, a.Right)-slices.Index(order, b.Right))
}
