package document

import (
	"testing"
	"time"

	"github.com/dunlindb/dunlin/internal/model/schema"
	"github.com/dunlindb/dunlin/ring"
)

func TestRecoverySuspendsRules(t *testing.T) {
	set := schema.SetStreamRule(schema.StreamRule{Prefix: "debug/", Days: 3})
	d := loaded(t, 3, 3)
	raise := func() schema.StreamRule {
		d.Schema, _ = d.Schema.RaiseFloors(time.Date(2026, 3, 14, 0, 0, 0, 0, time.UTC))
		return d.Schema.StreamRules().For("debug/")
	}
	d = defined(t, d, set)
	active := raise()
	self := d.Layout.Members[0].ID
	d, err := d.Recovered(Recovery{By: self, Survivors: []ring.NodeID{self}}, func(ring.NodeID) bool { return false })
	if err != nil {
		t.Fatal(err)
	}
	// KeepsLessThan decides whether setting the rule again has a preview.
	if r := raise(); !r.Suspended || r.Cutoff != 0 || !active.KeepsLessThan(r) {
		t.Errorf("after the recovery the rule is %+v", r)
	}
	d.Schema, err = set(d.Schema)
	if r := raise(); err != nil || r != active {
		t.Errorf("set again, the rule is %+v: %v", r, err)
	}
}
