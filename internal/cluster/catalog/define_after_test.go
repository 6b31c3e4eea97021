package catalog

import (
	"errors"
	"testing"
	"testing/synctest"
	"time"

	"github.com/dunlindb/dunlin/internal/cluster/document"
	"github.com/dunlindb/dunlin/internal/model/schema"
)

func TestDefineAfter(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		nodes := newFabric(t, 1).cluster(3)
		defer stopAll(nodes)
		n := nodes[0]
		n.defines(tables(0))
		synctest.Wait()
		now := time.Now()
		for _, voter := range nodes {
			voter.clock = now
		}
		n.clock = now.Add(time.Hour)
		seen := n.catalog.Document()
		create := func(name string, passed time.Time) error {
			return n.catalog.DefineAfter(within(t, time.Minute), seen, passed, schema.CreateTable(table(name)))
		}
		if err := create("early", n.clock); !errors.As(err, new(*document.ClockError)) || n.has("early") {
			t.Errorf("by a time that only one clock has passed: %v", err)
		}
		if err := create("first", now); err != nil || !n.has("first") {
			t.Errorf("the first change was not made: %v", err)
		}
		if err := create("second", now); err != nil || n.has("second") {
			t.Errorf("a second change has followed the same document: %v", err)
		}
	})
}
