package replica

import (
	"fmt"
	"testing"
	"time"

	"github.com/dunlindb/dunlin/internal/model/schema"
	"github.com/dunlindb/dunlin/internal/test/kit"
)

// TestOwnershipEpochsFollowATable: whether the rows of a table are removed depends on how this node has
// held that table, and not on what is stored under the name of the keyspace that it moves to.
func TestOwnershipEpochsFollowATable(t *testing.T) {
	undo := schema.Undo{Now: time.Now(), Window: time.Hour}
	neverHeld := new(ownershipEpochs).encode()
	for _, tc := range []struct {
		name, ended string // the keyspace whose stored epochs have ended
		rows        int
	}{
		{"another keyspace has had the name", "a", 1},
		{"the table's own epoch has ended", schema.BuiltinKeyspace, 0},
	} {
		t.Run(tc.name, func(t *testing.T) {
			f := start(t, 1, nil)
			c := f.first
			adopt := func(changes ...schema.Change) {
				t.Helper()
				for _, change := range changes {
					c = c.WithSchema(change(c.Schema))
				}
				if err := f.Adopt(t.Context(), c.View()); err != nil {
					t.Fatal(err)
				}
			}
			adopt(schema.CreateKeyspace("a", c.Schema.Keyspaces[0].Replication))
			f.mustApply(t, group(entry("p", 1)))
			if err := f.engine.Meta().Set(epochsPrefix+tc.ended, neverHeld); err != nil {
				t.Fatal(err)
			}
			adopt(undo.DropTable(schema.BuiltinKeyspace, kit.Rows.Name), schema.BringOnline(kit.Rows.ID, schema.Naming{Keyspace: "a"}))
			if got := f.count(t, kit.Rows.ID, "p"); got != tc.rows {
				t.Fatalf("%d rows after the move, want %d", got, tc.rows)
			}
			if err := f.engine.Meta().Set(epochsPrefix+schema.BuiltinKeyspace, neverHeld); err != nil {
				t.Fatal(err)
			}
			adopt(undo.DropKeyspace("a"))
			if got := f.count(t, kit.Rows.ID, "p"); got != tc.rows {
				t.Errorf("%d rows after the second move, want %d", got, tc.rows)
			}
		})
	}
}

// TestAdoptSkipsUnchangedKeyspaces: an application's tests leave hundreds of dropped keyspaces. A
// schema change must not read the epochs of them all, which here would fail.
func TestAdoptSkipsUnchangedKeyspaces(t *testing.T) {
	f := start(t, 1, nil)
	c := f.first
	v := c.View()
	for i := range 3 {
		c = c.WithSchema(schema.CreateKeyspace(fmt.Sprint("k", i), c.Schema.Keyspaces[0].Replication)(c.Schema))
		var err error
		if v, err = v.Next(c.View().Origin, &f.first.Layout, &c.Schema); err != nil {
			t.Fatal(err)
		}
		if err := f.Adopt(t.Context(), v); err != nil {
			t.Fatal(err)
		}
		if err := f.engine.Meta().Set(epochsPrefix+schema.BuiltinKeyspace, []byte("unreadable")); err != nil {
			t.Fatal(err)
		}
	}
}
