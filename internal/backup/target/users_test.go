package target

import (
	"strings"
	"testing"

	"github.com/dunlindb/dunlin/access"
	"github.com/dunlindb/dunlin/catalog/document"
	"github.com/dunlindb/dunlin/schema"
)

func TestARestoredLimitNeedsItsFeatureLevel(t *testing.T) {
	for level, want := range map[schema.FeatureLevel]int64{schema.FeatureUserLimits - 1: 0, schema.FeatureUserLimits: 5e6} {
		d, did, err := addUsers(document.Document{Format: document.FormatOf(level)}, []access.User{{Name: "tugs", WriteRate: 5e6}})
		if err != nil {
			t.Fatal(err)
		}
		noted := strings.Contains(strings.Join(did.notes, " "), "dunlin user limit tugs")
		if d.Users[0].WriteRate != want || noted != (want == 0) {
			t.Errorf("at level %d: %+v, with the notes %q", level, d.Users[0], did.notes)
		}
	}
}
