package roles

import (
	"cmp"
	"slices"

	"github.com/dunlindb/dunlin/access"
	"github.com/dunlindb/dunlin/internal/cluster/document"
	"github.com/dunlindb/dunlin/internal/frontend/cql/parse"
	"github.com/dunlindb/dunlin/internal/frontend/cql/wire"
	"github.com/dunlindb/dunlin/internal/model/schema"
)

// request is what a statement meets: one version of the catalog, which it does not change.
type request struct {
	doc      *document.Document
	policy   *access.Policy
	keyspace string
}

func newRequest(d *document.Document, keyspace string) request {
	return request{d, access.NewPolicy(d.Users, d.Protected()), keyspace}
}

func (r request) role(name string) (*access.Role, error) {
	if role := r.policy.Role(name); role != nil {
		return role, nil
	}
	return nil, wire.Invalidf("Role %s doesn't exist", name)
}

func (r request) scope(on parse.Resource) (access.Scope, error) {
	s := scopeOf(on, r.keyspace)
	switch {
	case s.Keyspace == "":
		return s, wire.ErrNoKeyspace
	case on.Keyspace == access.Everything().Keyspace:
		return s, wire.Invalidf("Resource <keyspace %s> doesn't exist", on.Keyspace)
	case schema.Reserved(s.Keyspace) && !r.doc.Has(s):
		return s, wire.Invalidf("System keyspaces take no permissions in Dunlin: every role can read the tables that drivers need")
	case !r.doc.Has(s):
		return s, wire.Invalidf("Resource %s doesn't exist", resource(s))
	}
	return s, nil
}

// apply returns the users after a statement. secret is the hash of its password.
func (r request) apply(stmt parse.Statement, secret access.Hash) (access.Users, error) {
	switch s := stmt.(type) {
	case *parse.CreateRole:
		if r.policy.Role(s.Role) != nil {
			return r.unless(s.IfNotExists, wire.Invalidf("%s already exists", s.Role))
		}
		return r.put(withOptions(access.User{Name: s.Role, NoLogin: true}, s.RoleOptions, secret))
	case *parse.AlterRole:
		role, err := r.role(s.Role)
		if err != nil {
			return r.unless(s.IfExists, err)
		}
		return r.put(withOptions(role.User, s.RoleOptions, secret))
	case *parse.DropRole:
		if _, err := r.role(s.Role); err != nil {
			return r.unless(s.IfExists, err)
		}
		return r.doc.Users.Without(s.Role), nil
	case *parse.GrantRole:
		return r.grantRole(s)
	}
	return r.grant(stmt.(*parse.Grant))
}

// unless fails, or leaves all as it is if the statement has foreseen that.
func (r request) unless(foreseen bool, err error) (access.Users, error) {
	if foreseen {
		return r.doc.Users, nil
	}
	return nil, err
}

func (r request) put(u access.User) (access.Users, error) {
	all, err := r.doc.Users.Put(u)
	if err != nil {
		return nil, wire.Invalidf("%v", err)
	}
	return all, nil
}

func withOptions(u access.User, o parse.RoleOptions, secret access.Hash) access.User {
	if o.Password != nil {
		u.Secrets = []access.Hash{secret}
	}
	if o.Login != nil {
		u.NoLogin = !*o.Login
	}
	if o.Superuser != nil {
		u.Grants = toggled(u.Grants, access.Administer(), *o.Superuser)
	}
	return u
}

// toggled returns a copy of a set, with or without an element.
func toggled[T comparable](set []T, element T, in bool) []T {
	set = slices.DeleteFunc(slices.Clone(set), func(e T) bool { return e == element })
	if in {
		set = append(set, element)
	}
	return set
}

func (r request) grantRole(s *parse.GrantRole) (access.Users, error) {
	role, noRole := r.role(s.Role)
	member, noMember := r.role(s.Member)
	switch err := cmp.Or(noRole, noMember); {
	case err != nil:
		return nil, err
	case s.Revoke && !slices.Contains(member.Roles, s.Role):
		return nil, wire.Invalidf("%s is not a member of %s", s.Member, s.Role)
	case !s.Revoke && member.Is(s.Role):
		return nil, wire.Invalidf("%s is a member of %s", s.Member, s.Role)
	case !s.Revoke && role.Is(s.Member):
		return nil, wire.Invalidf("%s is a member of %s", s.Role, s.Member)
	}
	u := member.User
	u.Roles = toggled(u.Roles, s.Role, !s.Revoke)
	slices.Sort(u.Roles)
	return r.put(u)
}

func (r request) grant(s *parse.Grant) (access.Users, error) {
	role, noRole := r.role(s.Role)
	on, noScope := r.scope(s.On)
	rights, err := rightsOf(s)
	if err := cmp.Or(noRole, noScope, err); err != nil {
		return nil, err
	}
	u, had := role.User, false
	for _, right := range rights {
		g := access.Grant{Right: right, On: on}
		u.Grants, had = toggled(u.Grants, g, !s.Revoke), had || role.May(&g)
	}
	if s.Revoke && had && len(u.Grants) == len(role.Grants) { // to say nothing would make it look revoked
		return nil, wire.Invalidf("Role '%s' was not granted that permission on %s, but has it through a wider grant or another role: revoke it as it was granted", u.Name, resource(on))
	}
	return r.put(u)
}

// rightsOf translates permissions. Nobody gains or loses one that the statement does not name.
func rightsOf(s *parse.Grant) (rights []access.Right, err error) {
	named := func(p parse.Permission) bool { return among(s.Permissions, p) }
	if named(parse.MaySelect) {
		rights = append(rights, access.Read)
	}
	if named(parse.MayModify) {
		if rights = append(rights, access.Write); s.Revoke {
			rights = append(rights, access.Append)
		}
	}
	switch create, alter, drop := named(parse.MayCreate), named(parse.MayAlter), named(parse.MayDrop); {
	case alter && drop && (create || s.On.Table != ""):
		rights = append(rights, access.Define)
	case create || alter || drop:
		return nil, wire.Invalidf("CREATE, ALTER and DROP are one permission in Dunlin: name them together, as in GRANT CREATE, ALTER, DROP ON KEYSPACE")
	}
	return rights, nil
}

func among(named []parse.Permission, p parse.Permission) bool {
	return named == nil || slices.Contains(named, p)
}
