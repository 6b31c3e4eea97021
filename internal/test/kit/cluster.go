package kit

import (
	"fmt"
	"slices"
	"testing"

	"github.com/google/uuid"

	"github.com/dunlindb/dunlin/internal/model/schema"
	"github.com/dunlindb/dunlin/ring"
	"github.com/dunlindb/dunlin/ring/token"
)

// Node is the id of a node.
func Node(number int) ring.NodeID { return ring.NodeID{byte(number)} }

// Member is a node as the catalog lists it, in zone z1 of datacenter dc1.
func Member(number int) ring.Member {
	address := func(port int) string { return fmt.Sprintf("10.0.0.%d:%d", number, port) }
	return ring.Member{
		ID: Node(number), Key: ring.Key{byte(number)}, Addresses: ring.Addresses{HTTP: address(7480), Internode: address(7481), Gossip: address(7482), Admin: address(7483)},
		Zone: "z1", Datacenter: "dc1", State: ring.Normal, Voter: true,
	}
}

// Members are the nodes from 1 to a number.
func Members(number int) []ring.Member {
	all := make([]ring.Member, number)
	for i := range all {
		all[i] = Member(i + 1)
	}
	return all
}

// Catalog is a version of a catalog. What changes it returns the next version, and leaves it
// as it was.
type Catalog struct {
	schema.Origin
	Layout ring.Layout
	Schema schema.Schema

	tb testing.TB
}

// Cluster is version 1 of a cluster's catalog. It has the built-in tables and some more, and
// so many replicas of everything in each datacenter of its members.
func Cluster(tb testing.TB, members []ring.Member, replicas int, tables ...Table) Catalog {
	tb.Helper()
	c := Catalog{tb: tb, Origin: schema.Origin{Cluster: uuid.UUID{9}, Features: schema.NewestFeatureLevel()}, Schema: schema.Builtin(replicas, members[0].Datacenter)}
	for _, m := range members {
		c.Schema.Keyspaces[0].Replication.Factors[m.Datacenter] = replicas
	}
	for _, t := range tables {
		c.Schema.Tables = append(c.Schema.Tables, &t.Table)
	}
	c.Schema.NextTable = Days.ID + 1
	layout := ring.Bootstrap(members[0], 1)
	if len(members) == 1 {
		return c.WithLayout(layout, nil)
	}
	return c.WithLayout(layout.Join(1, members[1:], c.Schema.Placements()))
}

// View is what a node serves by.
func (c Catalog) View() *schema.View {
	c.tb.Helper()
	v, err := schema.NewView(c.Origin, &c.Layout, &c.Schema)
	if err != nil {
		c.tb.Fatal(err)
	}
	return v
}

// At is the same with the number of another version.
func (c Catalog) At(version uint64) Catalog {
	c.Version.Number = version
	return c
}

// WithLayout is the next version, with what a function of the layout has returned.
func (c Catalog) WithLayout(l ring.Layout, err error) Catalog {
	c.tb.Helper()
	if err != nil {
		c.tb.Fatal(err)
	}
	c.Layout, c.Version = l, c.Version.Next()
	return c
}

// WithSchema is the next version, with what a function of the schema has returned.
func (c Catalog) WithSchema(s schema.Schema, err error) Catalog {
	c.tb.Helper()
	if err != nil {
		c.tb.Fatal(err)
	}
	c.Version = c.Version.Next()
	s.Stamp(&c.Schema, c.Version.Number)
	c.Schema = s
	return c
}

// Drop is the next version, without a table.
func (c Catalog) Drop(t Table) Catalog {
	c.tb.Helper()
	return c.WithSchema(c.Schema.WithoutTable(t.Keyspace, t.Name))
}

// Raise is the next version, in which a table keeps no window before a floor.
func (c Catalog) Raise(table, floor uint32) Catalog {
	c.tb.Helper()
	return c.WithSchema(c.Schema.WithFloor(table, floor))
}

// Move is the next version, which says that the replicas of some ranges have changed; of all
// ranges, if it is told none.
func (c Catalog) Move(ranges ...token.RangeID) Catalog {
	c.tb.Helper()
	l := c.Layout.Clone()
	for id := range l.ChangedAt {
		if len(ranges) == 0 || slices.Contains(ranges, token.RangeID(id)) {
			l.ChangedAt[id] = c.Version.Number + 1
		}
	}
	return c.WithLayout(l, nil)
}

// Announce is the next version, which begins to change the layout.
func (c Catalog) Announce(p ring.Plan) Catalog {
	c.tb.Helper()
	return c.WithLayout(c.Layout.Announce(c.Version.Number+1, p))
}

// Advance is the next version, in which the change on its way has come to its next phase or,
// after the last one, to its end.
func (c Catalog) Advance() Catalog {
	c.tb.Helper()
	switch placements := c.Schema.Placements(); c.Layout.Change.Phase {
	case ring.Announced:
		return c.WithLayout(c.Layout.Assign(c.Version.Number+1, 0, placements))
	case ring.Streaming:
		return c.WithLayout(c.Layout.Flip(c.Version.Number+1, placements))
	default:
		l, then, err := c.Layout.Finish(c.Version.Number+1, placements)
		c.Schema = c.Schema.Clone()
		for i := range then {
			c.Schema.Keyspaces[i].Replication = then[i]
		}
		return c.WithLayout(l, err)
	}
}
