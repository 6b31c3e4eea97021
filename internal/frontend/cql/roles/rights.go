package roles

import (
	"cmp"
	"errors"
	"slices"
	"strings"

	"github.com/dunlindb/dunlin/access"
	"github.com/dunlindb/dunlin/internal/frontend/cql/parse"
	"github.com/dunlindb/dunlin/internal/frontend/cql/wire"
	"github.com/dunlindb/dunlin/internal/frontend/login"
)

// Check is [login.Caller.Check], with the error that a client of CQL expects.
func Check(caller *login.Caller, g *access.Grant) error { return tell(caller, g, caller.Check(g)) }

// CheckSystem is Check for reading a table of the system. Only a right on everything holds for those.
func CheckSystem(caller *login.Caller, table access.Scope) error {
	return tell(caller, &access.Grant{Right: access.Read, On: table}, caller.Check(&access.Grant{Right: access.Read, On: access.Everything()}))
}

func tell(caller *login.Caller, g *access.Grant, err error) error {
	switch {
	case err == nil:
		return nil
	case !errors.As(err, new(*access.DeniedError)):
		return notLoggedIn()
	case g.Right == access.Admin:
		return insufficient(caller.Name)
	case g.Right == access.Append: // which CQL cannot grant
		return lacks(caller.Name, "MODIFY", g.On)
	}
	return lacks(caller.Name, strings.Join(g.Right.Permissions(), ", "), g.On)
}

func notLoggedIn() error {
	return wire.Unauthorizedf(`You have to be logged in and not anonymous to perform this request: log in again, or if the cluster is open, run "dunlin auth on"`)
}

func insufficient(user string) error {
	return wire.Unauthorizedf("User %s does not have sufficient privileges to perform the requested operation", user)
}

func lacks(user, permission string, on access.Scope) error {
	return wire.Unauthorizedf("User %s has no %s permission on %s or any of its parents", user, permission, resource(on))
}

// resource names a scope as Cassandra does.
func resource(s access.Scope) string {
	switch {
	case s == access.Everything():
		return "<all keyspaces>"
	case s.Table == "":
		return "<keyspace " + s.Keyspace + ">"
	case s.OfBuckets():
		return "<" + strings.Replace(s.String(), ":", " ", 1) + ">"
	case s.Stream == "":
		return "<table " + s.Keyspace + "." + s.Table + ">"
	}
	return "<stream " + s.String() + ">"
}

func scopeOf(r parse.Resource, keyspace string) access.Scope {
	if r == (parse.Resource{}) {
		return access.Everything()
	}
	return access.Scope{Keyspace: cmp.Or(r.Keyspace, keyspace), Table: r.Table}
}

func superuser(r *access.Role) bool { return r.May(new(access.Administer())) }

// authorize returns why somebody may not run a statement. It does not tell which roles exist.
func authorize(me *access.Role, stmt parse.Statement) error {
	if me == nil {
		return notLoggedIn()
	}
	switch s := stmt.(type) {
	case *parse.AlterRole:
		return authorizeAlter(me, s)
	case *parse.ListRoles:
		if s.Of != "" && !me.Is(s.Of) && !superuser(me) {
			return wire.Unauthorizedf("You are not authorized to view roles granted to %s", s.Of)
		}
		return nil
	case *parse.ListPermissions:
		if !me.Is(s.Of) && !superuser(me) {
			return wire.Unauthorizedf("You are not authorized to view %s's permissions", cmp.Or(s.Of, "everyone"))
		}
		return nil
	case *parse.DropRole:
		if s.Role == me.Name {
			return wire.Invalidf("Cannot DROP primary role for current login")
		}
	}
	if !superuser(me) {
		return insufficient(me.Name)
	}
	return nil
}

func authorizeAlter(me *access.Role, s *parse.AlterRole) error {
	switch {
	case s.RoleOptions == parse.RoleOptions{}:
		return wire.Invalidf("ALTER [ROLE|USER] can't be empty")
	case s.Superuser != nil && me.Is(s.Role):
		return wire.Unauthorizedf("You aren't allowed to alter your own superuser status or that of a role granted to you")
	case superuser(me):
		return nil
	case s.Superuser != nil:
		return wire.Unauthorizedf("Only superusers are allowed to alter superuser status")
	case s.Role != me.Name:
		return insufficient(me.Name)
	case s.Login != nil:
		return wire.Unauthorizedf("You aren't allowed to alter LOGIN")
	case s.Hashed: // hashing is what bounds how often a user can change the catalog
		return wire.Unauthorizedf("You aren't allowed to alter HASHED_PASSWORD")
	case slices.ContainsFunc(me.Secrets, func(h access.Hash) bool { return !h.Slow() }): // or who has stolen one could undo its replacement
		return wire.Unauthorizedf("User %[1]s has a generated password, which only an administrator may replace: dunlin user secret %[1]s", me.Name)
	}
	return nil
}
