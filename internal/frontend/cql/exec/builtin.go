package exec

import (
	"github.com/dunlindb/dunlin/internal/consumers/groupstore"
	"github.com/dunlindb/dunlin/internal/frontend/cql/parse"
	"github.com/dunlindb/dunlin/internal/frontend/cql/wire"
	"github.com/dunlindb/dunlin/internal/model/schema"
	"github.com/dunlindb/dunlin/internal/model/schemadiff"
)

// checkBuiltins is for a caller who is no administrator. It refuses a change of the built-in tables, or
// of their replication, that needs an administrator on the admin port or among consumer groups (ADR 94).
// Users' tables are different: whoever may alter one may also drop it.
func checkBuiltins(user string, stmt parse.Statement, changes schemadiff.Differences) error {
	_, drops := stmt.(*parse.DropTable)
	for _, d := range changes {
		// A TRUNCATE needs the right to delete each row. The undo copies of all tables share one limit.
		removesGroups := isGroups(d.Keyspace, d.Table)
		isAllowedRemoval := d.Setting == schemadiff.Rows && (d.Old != schemadiff.Online || (!drops && !removesGroups))
		if isBuiltin(d) && !isAllowedRemoval {
			return wire.Unauthorizedf("User %s may not make this change (%s): it affects the built-in tables, and needs a superuser, "+
				"such as a user with --administrator", user, d)
		}
	}
	return nil
}

func isGroups(keyspace, table string) bool {
	return keyspace == schema.BuiltinKeyspace && table == groupstore.TableName
}

func isBuiltin(d schemadiff.Difference) bool {
	switch d.Table {
	case "", "events", "kv", groupstore.TableName:
		return d.Keyspace == schema.BuiltinKeyspace
	}
	return false
}
