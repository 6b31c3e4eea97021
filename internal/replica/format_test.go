package replica

import (
	"bytes"
	"testing"

	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/dunlindb/dunlin/internal/model/schema"
	"github.com/dunlindb/dunlin/internal/test/kit"
)

// A node writes a format only once all members can read it, so that it can be rolled back until then.
func TestFormatFollowsTheFeatureLevel(t *testing.T) {
	catalog := kit.Cluster(t, kit.Members(1), 1, kit.Days)
	for _, step := range []struct {
		level  schema.FeatureLevel
		format byte
	}{{schema.OldestFeatureLevel - 1, 3}, {schema.OldestFeatureLevel, 7}} {
		catalog.Features = step.level
		r := &keeper{fs: vfs.NewMem(), view: catalog.View()}
		r.start(t, 0)
		defer r.stop(t)
		if adopted := r.View() != nil; adopted != (step.level >= schema.OldestFeatureLevel) {
			t.Errorf("a view of level %d was adopted: %v", step.level, adopted)
		}
		stored, _, err := r.engine.Meta().Get("storage/format")
		if err != nil || !bytes.Equal(stored, []byte{step.format}) {
			t.Errorf("level %d has format %v (%v), want %d", step.level, stored, err, step.format)
		}
	}
}
