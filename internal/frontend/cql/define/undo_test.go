package define

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/dunlindb/dunlin/internal/model/schema"
	"github.com/dunlindb/dunlin/internal/test/kit"
)

var anHour = schema.Undo{Now: time.Unix(1e9, 0), Window: time.Hour}

// TestDriversSeeAnUndropAsACreate, and nothing of what is offline.
func TestDriversSeeAnUndropAsACreate(t *testing.T) {
	c := kit.Cluster(t, kit.Members(1), 1)
	id := c.Schema.NextTable
	for _, step := range []struct {
		change schema.Change
		want   string
	}{
		{schema.CreateKeyspace("ks", c.Schema.Keyspaces[0].Replication).Then(schema.CreateTable(kit.Rows.Renamed("ks", "t"))), "created ks. created ks.t"},
		{anHour.Truncate("ks", "t"), ""},
		{schema.BringOnline(id, schema.Naming{Replaces: id + 1, Undo: anHour}), ""},
		{anHour.DropKeyspace("ks"), "dropped ks.t dropped ks."},
		{schema.Forget(id + 1), ""},
		{schema.BringOnline(id, schema.Naming{}), "created ks. created ks.t"},
	} {
		before := c.View()
		c = c.WithSchema(step.change(c.Schema))
		var events []string
		for _, e := range Changes(before, c.View()) {
			events = append(events, fmt.Sprintf("%s %s.%s", strings.ToLower(e.Change), e.Keyspace, e.Name))
		}
		if got := strings.Join(events, " "); got != step.want {
			t.Errorf("version %s: %q, want %q", c.Version, got, step.want)
		}
	}
}

// TestFullSchemaIsWarnedOf: neither a TRUNCATE that cannot be kept nor an eviction is silent.
func TestFullSchemaIsWarnedOf(t *testing.T) {
	s := schema.Builtin(1, "dc1")
	warns := func(d Definition, change schema.Change) string {
		before := s
		var err error
		if s, err = change(s); err != nil {
			t.Fatal(err)
		}
		return strings.Join(d.UndoWarnings(&before, &s), "\n")
	}
	create := func(n int) schema.Change { return schema.CreateTable(kit.Rows.Renamed("dunlin", fmt.Sprint("t", n))) }
	for len(s.Tables) < schema.TablesMax {
		s, _ = create(len(s.Tables))(s)
	}
	removal := Definition{Removal: &Removal{Keyspace: "dunlin", Table: "t2", Undo: anHour}}
	if got := warns(removal, anHour.Truncate("dunlin", "t2")); !strings.HasPrefix(got, "This cannot be undone") {
		t.Errorf("TRUNCATE: %q", got)
	}
	if got := warns(removal, anHour.DropTable("dunlin", "t2")); !strings.HasPrefix(got, "This can be undone for 1h") {
		t.Errorf("DROP: %q", got)
	}
	if got := warns(Definition{}, create(2)); !strings.HasSuffix(got, "can no longer be undropped: dunlin.t2") {
		t.Errorf("CREATE: %q", got)
	}
}
