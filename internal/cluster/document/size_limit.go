package document

import (
	"slices"

	"github.com/dunlindb/dunlin/internal/model/schema"
)

// CheckSizeLimits refuses a schema with a size limit while a member may run a release that would
// lose the limit, and move its cutoff back.
func (d *Document) CheckSizeLimits(s *schema.Schema) error {
	limited := func(t *schema.Table) bool { return t.SizeLimit.IsSet() }
	if d.FeatureLevel() < schema.FeatureSizeLimits && slices.ContainsFunc(s.Tables, limited) {
		return Conflictf(`a size limit needs all members to run this release of Dunlin: finish the upgrade first ("dunlin status" shows the feature level)`)
	}
	return nil
}
