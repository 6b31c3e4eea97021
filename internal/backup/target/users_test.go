package target

import (
	"testing"

	"github.com/dunlindb/dunlin/access"
	"github.com/dunlindb/dunlin/internal/cluster/document"
)

func TestARestoredUserKeepsItsLimit(t *testing.T) {
	d, _, err := addUsers(document.Document{Format: document.NewestFormat()}, []access.User{{Name: "tugs", WriteRate: 5e6}})
	if err != nil || d.Users[0].WriteRate != 5e6 {
		t.Errorf("%+v, %v", d.Users, err)
	}
}
