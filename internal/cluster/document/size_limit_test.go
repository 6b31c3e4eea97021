package document

import (
	"strings"
	"testing"
	"time"

	"github.com/dunlindb/dunlin/internal/model/schema"
)

func TestSizeLimitWaitsForTheFeatureLevel(t *testing.T) {
	set := schema.SetTable("dunlin", "events", schema.Settings{MaxDiskPercent: new(80), MinRetention: new(time.Hour)})
	d := loaded(t, 3, 3)
	d.Format = FormatOf(schema.FeatureSizeLimits - 1)
	if _, err := d.Define(set); err == nil || !strings.Contains(err.Error(), "finish the upgrade") {
		t.Errorf("with members that do not know size limits: %v", err)
	}
	d.Format = FormatOf(schema.FeatureSizeLimits)
	defined(t, d, set)
}
