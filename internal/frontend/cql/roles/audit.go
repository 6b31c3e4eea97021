package roles

import (
	"fmt"

	"github.com/dunlindb/dunlin/internal/frontend/cql/parse"
)

// audited returns what the audit log says of a statement, in the words of "dunlin user".
func audited(stmt parse.Statement, keyspace string) (did, on string) {
	switch s := stmt.(type) {
	case *parse.CreateRole:
		return "user add", auditedRole(s.Role, s.RoleOptions)
	case *parse.AlterRole:
		return "user alter", auditedRole(s.Role, s.RoleOptions)
	case *parse.DropRole:
		return "user drop", fmt.Sprintf("%.130s", s.Role)
	case *parse.GrantRole:
		return auditedGrant(s.Revoke), fmt.Sprintf("%.130s role %.130s", s.Member, s.Role)
	case *parse.Grant:
		permissions := s.Permissions
		if permissions == nil {
			permissions = []parse.Permission{"ALL"}
		}
		return auditedGrant(s.Revoke), fmt.Sprintf("%.130s %s %.120s", s.Role, permissions, resource(scopeOf(s.On, keyspace)))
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
	line := fmt.Sprintf("%.130s", name)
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
