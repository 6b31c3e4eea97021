package parse

import "github.com/dunlindb/dunlin/internal/frontend/cql/wire"

// feature is a part of CQL that Dunlin lacks. A test keeps docs/cql.md equal to their table.
type feature int

const (
	likes feature = iota
	views
	functions
	triggers
	vectors
	masks
	customTypes
	compactStorage
	roleOptions
	networkRights
	identities
	otherPermissions
	otherResources
)

var features = [...]struct {
	name    string // a plural
	instead string
}{
	likes:            {"LIKE and custom index expressions", "use a range for a prefix, as in c >= 'ab' AND c < 'ac'"},
	views:            {"Materialized views", "use a secondary index, or write both tables in a logged batch"},
	functions:        {"User-defined functions and aggregates", "compute that in the application"},
	triggers:         {"Triggers", "write the derived rows in one logged batch with the change"},
	vectors:          {"Vectors", "frozen<list<float>> stores the same numbers"},
	masks:            {"Column masks", "put such columns into a separate table with its own permissions"},
	customTypes:      {"Custom types", "use a built-in CQL type, such as blob"},
	compactStorage:   {"COMPACT STORAGE tables", "omit that option"},
	roleOptions:      {"Custom role options", "omit OPTIONS"},
	networkRights:    {"Roles restricted to datacenters or networks", "use a firewall"},
	identities:       {"Identities", "log in with a password"},
	otherPermissions: {"AUTHORIZE, DESCRIBE, EXECUTE, UNMASK and SELECT_MASKED", "only superusers manage roles"},
	otherResources:   {"Permissions on roles, functions, MBeans and ALL TABLES", "name a table, a keyspace or ALL KEYSPACES"},
}

func (f feature) refusal() error {
	return wire.Invalidf("%s are not supported by Dunlin: %s", features[f].name, features[f].instead)
}

// lacks refuses the statement if one of the words comes next. What follows it is not looked at.
func (p *parser) lacks(f feature, words ...string) {
	for _, word := range words {
		if p.tok.is(word) {
			p.fail(f.refusal())
		}
	}
}
