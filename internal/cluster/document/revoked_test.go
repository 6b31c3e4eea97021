package document

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/dunlindb/dunlin/access"
	"github.com/dunlindb/dunlin/client"
	"github.com/dunlindb/dunlin/internal/model/schema"
	"github.com/dunlindb/dunlin/internal/test/kit"
	"github.com/dunlindb/dunlin/ring"
)

var (
	anHour     = schema.Undo{Now: time.Unix(1e9, 0), Window: time.Hour}
	createKS   = schema.CreateKeyspace("ks", ring.Placement{Strategy: ring.SimpleStrategy, Factors: map[string]int{"": 1}})
	createRows = schema.CreateTable(kit.Rows.Renamed("ks", "t"))
)

func defined(t *testing.T, d Document, changes ...schema.Change) Document {
	t.Helper()
	for _, change := range changes {
		next, err := d.Clone().Define(change)
		if err != nil {
			t.Fatal(err)
		}
		d = next
	}
	return d
}

func TestUndropGivesGrantsBack(t *testing.T) {
	d := loaded(t, 3, 3)
	d.Format = NewestFormat()
	d = defined(t, d, createKS, createRows)
	app := access.User{Name: "app", Grants: []access.Grant{
		{Right: access.Read, On: access.Scope{Keyspace: "ks"}},
		{Right: access.Write, On: access.Scope{Keyspace: "ks", Table: "t"}},
	}}
	d.Users = access.Users{app}
	id := d.Schema.TableNamed("ks", "t").ID
	dropTable, dropKeyspace, undrop := anHour.DropTable("ks", "t"), anHour.DropKeyspace("ks"), schema.BringOnline(id, schema.Naming{})
	for _, tc := range []struct {
		name    string
		changes []schema.Change
		want    string
	}{
		{"table dropped", []schema.Change{dropTable}, "[keyspace:ks]"},
		{"table created again", []schema.Change{dropTable, createRows}, "[keyspace:ks]"},
		{"table undropped", []schema.Change{dropTable, undrop}, "[keyspace:ks table:ks.t]"},
		{"under another name", []schema.Change{dropTable, schema.BringOnline(id, schema.Naming{Name: "u"})}, "[keyspace:ks]"},
		{"keyspace dropped", []schema.Change{dropKeyspace}, "[]"},
		{"keyspace undropped", []schema.Change{dropKeyspace, undrop}, "[keyspace:ks table:ks.t]"},
		{"into another keyspace of that name", []schema.Change{dropKeyspace, createKS, undrop}, "[table:ks.t]"},
	} {
		var on []access.Scope
		for _, g := range defined(t, d, tc.changes...).Users[0].Grants {
			on = append(on, g.On)
		}
		if got := fmt.Sprint(on); got != tc.want {
			t.Errorf("%s: grants on %s, want %s", tc.name, got, tc.want)
		}
	}

	dropped := defined(t, d, dropKeyspace)
	if left := defined(t, dropped, schema.Forget(id)).Revoked; len(left) > 0 {
		t.Errorf("after the table is forgotten: %+v", left)
	}
	next := dropped.Clone()
	next.Users = nil
	dropped.Precede(&next, Hash{})
	next.Users = access.Users{{Name: "app"}}
	if grants := defined(t, next, undrop).Users[0].Grants; len(grants) > 0 {
		t.Errorf("a new user of the same name has inherited %v", grants)
	}
}

// TestDroppedKeyspaceKeepsItsDatacenter: it does not keep a cluster from shrinking otherwise.
func TestDroppedKeyspaceKeepsItsDatacenter(t *testing.T) {
	d := loaded(t, 4, 3)
	d.Format = NewestFormat()
	d.Layout.Members[3].Datacenter = "far"
	place := func(datacenter string, factor int) schema.Change {
		return schema.CreateKeyspace("ks", ring.Placement{Strategy: ring.NetworkTopologyStrategy, Factors: map[string]int{datacenter: factor}})
	}
	near := defined(t, d, place(d.Layout.Members[0].Datacenter, 4), createRows, anHour.DropKeyspace("ks"))
	if err := near.canLeave(client.KindDecommission, d.Layout.Members[3].ID); err != nil {
		t.Error(err)
	}
	far := defined(t, d, place("far", 1), createRows, anHour.DropKeyspace("ks"))
	if err := refused(far, ask(client.KindDecommission, 4), 4); err == nil || !strings.Contains(err.Error(), `"dunlin table forget ks"`) {
		t.Errorf("the last node of its datacenter: %v", err)
	}
}
