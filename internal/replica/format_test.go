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
	r := &Replica{engine: kit.Open(t, vfs.NewMem(), kit.Store())}
	defer r.engine.Close()
	catalog := kit.Cluster(t, kit.Members(1), 1, kit.Days)
	for _, step := range []struct {
		level  schema.FeatureLevel
		format byte
	}{{4, 4}, {6, 5}, {7, 6}, {8, 7}, {8, 7}} {
		catalog.Features = step.level
		if err := r.raiseFormat(catalog.View()); err != nil {
			t.Fatal(err)
		}
		stored, _, err := r.engine.Meta().Get("storage/format")
		if err != nil || !bytes.Equal(stored, []byte{step.format}) {
			t.Errorf("level %d has format %v (%v), want %d", step.level, stored, err, step.format)
		}
	}
}
