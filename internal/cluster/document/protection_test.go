package document

import (
	"fmt"
	"strings"
	"testing"

	"github.com/dunlindb/dunlin/access"
	"github.com/dunlindb/dunlin/internal/model/schema"
)

func TestGrantsOnBucketsWaitForTheirFeatureLevel(t *testing.T) {
	add := func(level schema.FeatureLevel, on access.Scope) error {
		d := Document{Format: FormatOf(level)}
		d.Schema.Tables = []*schema.Table{{Keyspace: on.Keyspace, Name: on.Table}}
		_, err := d.ChangeUser(&access.Change{Kind: access.AddUser, Name: "u", Grants: []access.Grant{{Right: access.Read, On: on}}})
		return err
	}
	for _, on := range []access.Scope{access.Bucket("carts"), access.Buckets("")} {
		if err := add(schema.FeatureRelease09-1, on); !strings.Contains(fmt.Sprint(err), "upgrade all nodes") {
			t.Errorf("%s before its level: %v", on, err)
		}
		if err := add(schema.FeatureRelease09, on); err != nil {
			t.Errorf("%s: %v", on, err)
		}
	}
	if err := add(schema.FeatureRelease09-1, access.Stream("bucket:carts")); err != nil {
		t.Error(err)
	}
}
