package catalog

import (
	"errors"
	"testing"
	"testing/synctest"
	"time"

	"github.com/dunlindb/dunlin/schema"
)

// TestFailedAdoptionIsNotUndone: a late message with an older version does not replace a version
// that the node has stored, and may have applied in part.
func TestFailedAdoptionIsNotUndone(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := newFabric(t, 14)
		nodes := f.cluster(3)
		defer func() { stopAll(nodes) }()
		f.cut(nodes[:2])
		decide := func() *decided {
			if err := nodes[0].catalog.Confirm(within(t, time.Minute)); err != nil {
				t.Fatal(err)
			}
			return nodes[0].catalog.current.Load()
		}
		older := decide()
		newer := decide()

		behind := nodes[2]
		busy := errors.New("committers are busy")
		behind.adopt = func(*schema.View) error { return busy }
		if err := behind.catalog.adopt(t.Context(), newer.raw, ""); !errors.Is(err, busy) {
			t.Fatalf("the first adoption: %v", err)
		}
		behind.adopt = nil
		if err := behind.catalog.adopt(t.Context(), older.raw, ""); err != nil {
			t.Fatal(err)
		}
		if got := behind.catalog.Version(); got != newer.doc.Number {
			t.Errorf("version %d is served after version %d was stored", got, newer.doc.Number)
		}
	})
}
