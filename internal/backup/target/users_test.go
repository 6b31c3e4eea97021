package target

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/dunlindb/dunlin/access"
	"github.com/dunlindb/dunlin/internal/cluster/document"
	"github.com/dunlindb/dunlin/internal/model/schema"
)

func TestGrantsOnBucketsAreRestoredOnlyAtTheirFeatureLevel(t *testing.T) {
	users := []access.User{{Name: "carts", Grants: []access.Grant{{Right: access.Read, On: access.Bucket("carts")}}}}
	d := document.Document{Format: document.FormatOf(schema.FeatureRelease09)}
	d.Schema.Tables = []*schema.Table{{Keyspace: schema.BuiltinKeyspace, Name: "kv"}}
	if next, _, err := addUsers(d, users); err != nil || !slices.Equal(next.Users[0].Grants, users[0].Grants) {
		t.Errorf("%+v, %v", next.Users, err)
	}
	d.Format--
	if _, _, err := addUsers(d, users); !strings.Contains(fmt.Sprint(err), "needs feature level") {
		t.Error(err)
	}
}

func TestARestoredUserKeepsItsLimit(t *testing.T) {
	d, _, err := addUsers(document.Document{Format: document.NewestFormat()}, []access.User{{Name: "tugs", WriteRate: 5e6}})
	if err != nil || d.Users[0].WriteRate != 5e6 {
		t.Errorf("%+v, %v", d.Users, err)
	}
}
