package document

import (
	"testing"

	"github.com/dunlindb/dunlin/access"
	"github.com/dunlindb/dunlin/internal/model/schema"
)

// A member of release 0.7 could not decode a catalog with that permission.
func TestMonitorNeedsItsFeatureLevel(t *testing.T) {
	add := access.Change{Kind: access.AddUser, Name: "prometheus", Grants: []access.Grant{access.Monitoring()}}
	for level, allowed := range map[schema.FeatureLevel]bool{schema.FeatureMonitorPermission - 1: false, schema.FeatureMonitorPermission: true} {
		if _, err := (Document{Format: FormatOf(level)}).ChangeUser(&add); (err == nil) != allowed {
			t.Errorf("at level %d: %v", level, err)
		}
	}
}
