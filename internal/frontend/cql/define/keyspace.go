package define

import (
	"maps"
	"slices"
	"strings"

	"github.com/dunlindb/dunlin/internal/cluster/document"
	"github.com/dunlindb/dunlin/internal/frontend/cql/parse"
	"github.com/dunlindb/dunlin/internal/frontend/cql/wire"
	"github.com/dunlindb/dunlin/internal/model/schema"
	"github.com/dunlindb/dunlin/ring"
)

func (p *planner) createKeyspace(stmt *parse.CreateKeyspace) schema.Change {
	name := p.about(wire.Created, wire.TargetKeyspace, parse.Name{Keyspace: stmt.Keyspace}).Keyspace
	to, bad := p.keyspaceSettings(stmt.Properties, ring.Placement{})
	if bad == nil && p.view.Keyspace(name) == nil {
		p.warnOfKeyspace(to)
	}
	return func(s schema.Schema) (schema.Schema, error) {
		switch {
		case !validName.MatchString(name):
			return s, wire.Invalidf(`Keyspace name must not be empty and must contain alphanumeric or underscore characters only (got "%s")`, name)
		case len(name) > schema.NameMax:
			return s, wire.Invalidf("Keyspace "+longName, schema.NameMax, len(name), name)
		case s.Keyspace(name) != nil:
			exists := wire.Errorf(wire.CodeAlreadyExists, "Cannot add existing keyspace %q", name)
			exists.Keyspace = name
			return s, unless(stmt.IfNotExists, exists)
		case bad != nil:
			return s, bad
		case to.Replication == nil:
			return s, wire.Invalidf("Missing mandatory option 'replication'")
		}
		return schema.CreateKeyspace(name, *to.Replication).Then(schema.AlterKeyspace(name, to))(s)
	}
}

func (p *planner) alterKeyspace(stmt *parse.AlterKeyspace) schema.Change {
	name := p.about(wire.Updated, wire.TargetKeyspace, parse.Name{Keyspace: stmt.Keyspace}).Keyspace
	if k := p.view.Keyspace(name); k != nil {
		p.warnOfAltered(stmt.Properties, k)
	}
	return func(s schema.Schema) (schema.Schema, error) {
		k := s.Keyspace(name)
		if k == nil {
			return s, unless(stmt.IfExists, noKeyspace(name))
		}
		to, err := p.keyspaceSettings(stmt.Properties, k.Target())
		if err != nil {
			return s, err
		}
		return schema.AlterKeyspace(name, to)(s)
	}
}

func (p *planner) dropKeyspace(stmt *parse.DropKeyspace) schema.Change {
	name := p.about(wire.Dropped, wire.TargetKeyspace, parse.Name{Keyspace: stmt.Keyspace}).Keyspace
	removal := p.removes(name, "")
	p.warnOfDequeued(p.view.Keyspace(name))
	return func(s schema.Schema) (schema.Schema, error) {
		if s.Keyspace(name) == nil {
			return s, unless(stmt.IfExists, noKeyspace(name))
		}
		return removal.Undo.DropKeyspace(name)(s)
	}
}

// keyspaceSettings reads the properties of a keyspace that was replicated in some way, or is new.
func (p *planner) keyspaceSettings(all []parse.Property, was ring.Placement) (to schema.KeyspaceSettings, err error) {
	for _, prop := range all {
		if prop.Name == "tablets" { // ScyllaDB prints it, and its placement of rows means nothing here
			continue
		}
		if !slices.Contains([]string{"replication", "durable_writes", "timestamps"}, prop.Name) {
			return to, unknownProperty(prop)
		}
		if err := checkForm(prop, prop.Name == "replication"); err != nil {
			return to, err
		}
		switch prop.Name {
		case "replication":
			to.Replication, err = p.placement(prop.Map, was)
		case "durable_writes":
			to.DurableWrites = new(false)
			*to.DurableWrites, err = boolean(prop)
		case "timestamps":
			to.StampHere = new(strings.EqualFold(prop.Value, "server"))
			if !*to.StampHere && !strings.EqualFold(prop.Value, "client") {
				err = wire.Configf("Invalid value %s for option 'timestamps': use 'client' or 'server'", prop.Value)
			}
		}
		if err != nil {
			return to, err
		}
	}
	return to, nil
}

func (p *planner) warnOfKeyspace(to schema.KeyspaceSettings) {
	if to.DurableWrites != nil && !*to.DurableWrites {
		p.warnf("durable_writes = false has no effect: Dunlin acknowledges only what is on disk")
	}
	if to.Replication == nil {
		return
	}
	const short = "Your replication factor %d for keyspace %s is higher than the number of nodes %d"
	nodes := datacenters(p.view.Ring)
	for _, dc := range slices.Sorted(maps.Keys(to.Replication.Factors)) {
		switch n := to.Replication.Factors[dc]; {
		case dc == "" && n > p.view.Ring.Members():
			p.warnf(short, n, p.keyspace, p.view.Ring.Members())
		case dc != "" && n > nodes[dc]:
			p.warnf(short+" for datacenter %s", n, p.keyspace, nodes[dc], dc)
		}
	}
}

func (p *planner) warnOfAltered(all []parse.Property, k *schema.Keyspace) {
	was := k.Target()
	to, err := p.keyspaceSettings(all, was)
	if err != nil {
		return // the change tells
	}
	if p.warnOfKeyspace(to); to.Replication == nil {
		return
	}
	if asked, err := p.keyspaceSettings(all, ring.Placement{}); err == nil && !asked.Replication.Equal(*to.Replication) {
		p.warnf("Keyspace %s keeps its current replication factors: name a datacenter to change its factor", p.keyspace)
	}
	hasTables := slices.ContainsFunc(p.view.Tables(), func(t *schema.TableView) bool { return t.Keyspace == p.keyspace })
	if !to.Replication.Equal(was) {
		p.warnOfDequeued(k)
		for _, warning := range document.ReductionOf(p.view, k.Name, *to.Replication).Warnings {
			p.warnf("%s%s", strings.ToUpper(warning[:1]), warning[1:])
		}
	}
	if hasTables && !to.Replication.Equal(was) && !to.Replication.Equal(k.Replication.After()) {
		p.warnf(`The rows of keyspace %s are moved automatically, and no repair is needed. The new replication is shown once reads use it: see "dunlin status"`, p.keyspace)
	}
}
