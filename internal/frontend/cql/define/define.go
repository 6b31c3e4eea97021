package define

import (
	"cmp"
	"errors"
	"fmt"
	"regexp"
	"strings"

	"github.com/dunlindb/dunlin/access"
	"github.com/dunlindb/dunlin/internal/frontend/cql/parse"
	"github.com/dunlindb/dunlin/internal/frontend/cql/wire"
	"github.com/dunlindb/dunlin/internal/model/schema"
)

// Definition is a statement, ready to be decided.
type Definition struct {
	// Change may be applied any number of times. Its errors are *wire.Error or schema.ErrUnchanged.
	Change   schema.Change
	Result   wire.Result  // the answer, if something has changed
	Needs    access.Scope // what the caller must be allowed to define
	Did      string       // for the audit log
	Warnings []string     // also if nothing has changed
	Removal  *Removal     // nil unless the statement removes tables or their rows
}

// Plan works out a definition. keyspace is that of the connection, if it has one. The view
// tells of datacenters and what to warn of.
func Plan(stmt parse.Statement, keyspace string, v *schema.View) (*Definition, error) {
	p := &planner{keyspace: keyspace, view: v}
	var change schema.Change
	switch s := stmt.(type) {
	case *parse.CreateKeyspace:
		change = p.createKeyspace(s)
	case *parse.AlterKeyspace:
		if change = p.alterKeyspace(s); replicatedInCassandra(s.Keyspace) {
			p.Warnings = []string{"Keyspace " + s.Keyspace + " needs no replication in Dunlin, because every node has a full copy: nothing was changed"}
			p.Change = func(s schema.Schema) (schema.Schema, error) { return s, schema.ErrUnchanged }
			return &p.Definition, nil
		}
	case *parse.DropKeyspace:
		change = p.dropKeyspace(s)
	case *parse.CreateTable:
		change = p.createTable(s)
	case *parse.AlterTable:
		change = p.alterTable(s)
	case *parse.DropTable:
		change = p.dropTable(s)
	case *parse.Truncate:
		change = p.truncate(s)
	case *parse.CreateType:
		change = p.createType(s)
	case *parse.AlterType:
		change = p.alterType(s)
	case *parse.DropType:
		change = p.dropType(s)
	case *parse.CreateIndex:
		change = p.createIndex(s)
	case *parse.DropIndex:
		change = p.dropIndex(s)
	default:
		return nil, fmt.Errorf("define: %T is not a DDL statement", stmt)
	}
	switch {
	case p.keyspace == "":
		return nil, wire.ErrNoKeyspace
	case schema.Reserved(p.keyspace):
		return nil, reserved(stmt, p.keyspace)
	}
	p.Change = func(s schema.Schema) (schema.Schema, error) {
		next, err := change(s)
		return next, forClient(err)
	}
	return &p.Definition, nil
}

// reserved refuses a definition in a keyspace of the system.
func reserved(stmt parse.Statement, keyspace string) error {
	switch stmt.(type) {
	case *parse.CreateKeyspace:
		return wire.Invalidf("System keyspace '%s' is not user-modifiable", keyspace)
	case *parse.DropKeyspace:
		if replicatedInCassandra(keyspace) {
			return wire.Unauthorizedf("Cannot DROP <keyspace %s>", keyspace)
		}
	}
	return wire.Unauthorizedf("%s keyspace is not user-modifiable.", keyspace)
}

// replicatedInCassandra names the keyspaces whose replication scripts raise when they set up a cluster.
func replicatedInCassandra(keyspace string) bool {
	return keyspace == "system_auth" || keyspace == "system_distributed" || keyspace == "system_traces"
}

// planner fills a Definition. The changes that it makes do not write to it.
type planner struct {
	Definition
	keyspace string // of the connection, then of the statement
	view     *schema.View
}

// about notes what a statement does to what, and returns the name with its keyspace.
func (p *planner) about(change, target string, n parse.Name) parse.Name {
	n.Keyspace = cmp.Or(n.Keyspace, p.keyspace)
	p.keyspace, p.Needs = n.Keyspace, access.Scope{Keyspace: n.Keyspace}
	switch {
	case target == wire.TargetKeyspace && change == wire.Created && p.view.Keyspace(n.Keyspace) == nil: // migrations begin with IF NOT EXISTS
		p.Needs = access.Everything()
	case target == wire.TargetTable && change != wire.Created:
		p.Needs.Table = n.Name
	}
	p.Result = &wire.SchemaChange{Change: change, Target: target, Keyspace: n.Keyspace, Name: n.Name}
	p.Did = fmt.Sprintf("%s %.200s", strings.ToLower(change+" "+target), strings.TrimSuffix(n.String(), "."))
	return n
}

func (p *planner) warnf(format string, args ...any) {
	p.Warnings = append(p.Warnings, fmt.Sprintf(format, args...))
}

// forClient gives a class to the refusals that are Dunlin's own.
func forClient(err error) error {
	if _, ok := errors.AsType[*wire.Error](err); ok || err == nil || errors.Is(err, schema.ErrUnchanged) {
		return err
	}
	return wire.Invalidf("%s", strings.TrimPrefix(strings.TrimPrefix(err.Error(), "schema: "), "ring: "))
}

// unless is the error, or no change if the statement has said IF EXISTS or IF NOT EXISTS.
func unless(foreseen bool, err error) error {
	if foreseen {
		return schema.ErrUnchanged
	}
	return err
}

func noKeyspace(name string) error { return wire.Invalidf("Keyspace '%s' doesn't exist", name) }

// validName is for keyspaces and tables.
var validName = regexp.MustCompile(`^\w+$`)

const longName = `name must not be more than %d characters long (got %d characters for "%.300s")`

// checkCount bounds the work of a change, for which others wait.
func checkCount(n int, what string) error {
	if n > schema.ColumnsMax {
		return wire.Invalidf("Too many %s: %d, but the limit is %d", what, n, schema.ColumnsMax)
	}
	return nil
}
