package target

import (
	"strings"
	"testing"

	"github.com/dunlindb/dunlin/access"
	"github.com/dunlindb/dunlin/internal/cluster/document"
	"github.com/dunlindb/dunlin/internal/model/schema"
)

// A member of release 0.7 could not decode a catalog with that permission.
func TestARestoredMonitorNeedsItsFeatureLevel(t *testing.T) {
	for level, want := range map[schema.FeatureLevel]string{schema.FeatureMonitorPermission - 1: "", schema.FeatureMonitorPermission: "--monitor"} {
		d, did, err := addUsers(document.Document{Format: document.FormatOf(level)}, []access.User{{Name: "prom", Grants: []access.Grant{access.Monitoring()}}})
		if err != nil {
			t.Fatal(err)
		}
		noted := strings.Contains(strings.Join(did.notes, " "), "dunlin user grant prom --monitor")
		if access.Flags(d.Users[0].Grants) != want || noted != (want == "") {
			t.Errorf("at level %d: %+v, with the notes %q", level, d.Users[0], did.notes)
		}
	}
}

func TestARestoredUserKeepsItsLimit(t *testing.T) {
	d, _, err := addUsers(document.Document{Format: document.NewestFormat()}, []access.User{{Name: "tugs", WriteRate: 5e6}})
	if err != nil || d.Users[0].WriteRate != 5e6 {
		t.Errorf("%+v, %v", d.Users, err)
	}
}
