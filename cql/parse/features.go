package parse

import "github.com/dunlindb/dunlin/cql/wire"

// feature is a part of CQL that Dunlin lacks. A test keeps docs/cql.md equal to their table.
type feature int

const (
	indexes feature = iota
	likes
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
	later   bool   // else it is not planned
	instead string
}{
	indexes:          {"Secondary indexes", true, "write a second table with that key, or use ALLOW FILTERING"},
	likes:            {"LIKE and custom index expressions", false, "use a range for a prefix, as in c >= 'ab' AND c < 'ac'"},
	views:            {"Materialized views", false, "use a secondary index, or write both tables in a logged batch"},
	functions:        {"User-defined functions and aggregates", false, "compute that in the application"},
	triggers:         {"Triggers", false, "write the derived rows in one logged batch with the change"},
	vectors:          {"Vectors", false, "frozen<list<float>> stores the same numbers"},
	masks:            {"Column masks", false, "put such columns into a separate table with its own permissions"},
	customTypes:      {"Custom types", false, "use a built-in CQL type, such as blob"},
	compactStorage:   {"COMPACT STORAGE tables", false, "omit that option"},
	roleOptions:      {"Custom role options", false, "omit OPTIONS"},
	networkRights:    {"Roles restricted to datacenters or networks", false, "use a firewall"},
	identities:       {"Identities", false, "log in with a password"},
	otherPermissions: {"AUTHORIZE, DESCRIBE, EXECUTE, UNMASK and SELECT_MASKED", false, "only superusers manage roles"},
	otherResources:   {"Permissions on roles, functions, MBeans and ALL TABLES", false, "name a table, a keyspace or ALL KEYSPACES"},
}

func (f feature) refusal() error {
	yet := ""
	if features[f].later {
		yet = " yet"
	}
	return wire.Invalidf("%s are not supported by Dunlin%s: %s", features[f].name, yet, features[f].instead)
}

// lacks refuses the statement if one of the words comes next. What follows it is not looked at.
func (p *parser) lacks(f feature, words ...string) {
	for _, word := range words {
		if p.tok.is(word) {
			p.fail(f.refusal())
		}
	}
}
