package roles

import (
	"errors"
	"fmt"

	"github.com/dunlindb/dunlin/bounds"
	"github.com/dunlindb/dunlin/catalog/document"
	"github.com/dunlindb/dunlin/cql/parse"
	"github.com/dunlindb/dunlin/cql/wire"
	"github.com/dunlindb/dunlin/login"
)

// Audit writes the line of a change of the catalog. Only those that may have been made are never left out.
func Audit(caller *login.Caller, did, on string, err error) {
	few, _ := errors.AsType[*document.NoMajorityError](err)
	switch {
	case few != nil && !few.Offered, errors.As(err, new(*wire.Error)), errors.As(err, new(*bounds.FullError)),
		errors.As(err, new(*document.InvalidError)), errors.As(err, new(*document.ConflictError)), errors.As(err, new(*document.DatacenterError)):
		caller.AuditFailure(did, on, err)
	default:
		caller.Audit(did, on, err)
	}
}

// audited returns what the audit log says of a statement, in the words of "dunlin user".
func audited(stmt parse.Statement, keyspace string) (did, on string) {
	switch s := stmt.(type) {
	case *parse.CreateRole:
		return "user add", auditedRole(s.Role, s.RoleOptions)
	case *parse.AlterRole:
		return "user alter", auditedRole(s.Role, s.RoleOptions)
	case *parse.DropRole:
		return "user drop", fmt.Sprintf("%.70s", s.Role)
	case *parse.GrantRole:
		return auditedGrant(s.Revoke), fmt.Sprintf("%.70s role %.70s", s.Member, s.Role)
	case *parse.Grant:
		permissions := s.Permissions
		if permissions == nil {
			permissions = []parse.Permission{"ALL"}
		}
		return auditedGrant(s.Revoke), fmt.Sprintf("%.70s %s %.120s", s.Role, permissions, resource(scopeOf(s.On, keyspace)))
	}
	return "user list", ""
}

func auditedGrant(revoke bool) string {
	if revoke {
		return "user revoke"
	}
	return "user grant"
}

func auditedRole(name string, o parse.RoleOptions) string {
	line := fmt.Sprintf("%.70s", name)
	if o.Password != nil {
		line += " password"
	}
	if o.Login != nil {
		line += fmt.Sprint(" login=", *o.Login)
	}
	if o.Superuser != nil {
		line += fmt.Sprint(" superuser=", *o.Superuser)
	}
	return line
}
