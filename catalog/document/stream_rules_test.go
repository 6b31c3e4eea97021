package document

import (
	"strings"
	"testing"

	"github.com/dunlindb/dunlin/schema"
)

func TestRulesWaitForTheFeatureLevel(t *testing.T) {
	set := schema.SetStreamRule("debug/", 3)
	d := loaded(t, 3, 3)
	d.Format = FormatOf(schema.FeatureStreamRetention - 1)
	if _, err := d.Define(set); err == nil || !strings.Contains(err.Error(), "finish the upgrade") {
		t.Errorf("with members that do not know rules: %v", err)
	}
	d.Format = FormatOf(schema.FeatureStreamRetention)
	defined(t, d, set)
}
