package document

import (
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/dunlindb/dunlin/internal/model/schema"
	"github.com/dunlindb/dunlin/internal/test/kit"
	"github.com/dunlindb/dunlin/ring"
)

func survivors(ids ...int) (all []ring.NodeID) {
	for _, i := range ids {
		all = append(all, kit.Node(i))
	}
	return all
}

func recoveredBy(t *testing.T, d Document, ids ...int) Document {
	t.Helper()
	next, err := d.Recovered(Recovery{By: kit.Node(ids[0]), Survivors: survivors(ids...)}, alive())
	if err != nil {
		t.Fatal(err)
	}
	d.Precede(&next, Hash{})
	next.Generation++
	return next
}

func TestEncodeRefusesAnOldStamp(t *testing.T) {
	d := loaded(t, 3, 3)
	before, err := Encode(&d, nil)
	if err != nil {
		t.Fatal(err)
	}
	next := d.Clone()
	next.Number++
	if next.Schema, err = next.Schema.WithRetention("dunlin", "events", 30*24*time.Hour); err != nil {
		t.Fatal(err)
	}
	if _, err := Encode(&next, before); err == nil || !strings.Contains(err.Error(), "changes table dunlin.events") {
		t.Errorf("a changed table with its old stamp: %v", err)
	}
}

// TestEncodeKeepsASecondChangeOfOneVersion: a node restore changes tables without a new version number,
// so a table that the same version has changed before keeps its stamp.
func TestEncodeKeepsASecondChangeOfOneVersion(t *testing.T) {
	first := loaded(t, 3, 3)
	d := defined(t, first, schema.SetTable("dunlin", "events", schema.Settings{Retention: new(30 * 24 * time.Hour)}))
	first.Precede(&d, Hash{})
	before, err := Encode(&d, nil)
	if err != nil {
		t.Fatal(err)
	}
	next := d.Clone()
	next.Schema = d.Schema.WithRetentionSuspended()
	next.Schema.Stamp(&d.Schema, d.Number)
	after, err := Encode(&next, before)
	if err != nil {
		t.Fatal(err)
	}
	read, err := Decode(after.Bundle(nil, 0))
	if err != nil || !read.Doc.Schema.Table(schema.EventsTable).RetentionSuspended() {
		t.Errorf("the suspension is not encoded: %v", err)
	}
}

func TestRecoveryRecordsWhatItsPlanCounts(t *testing.T) {
	if d := recoveredBy(t, loaded(t, 3, 3), 1); d.RecoveryLoss != nil {
		t.Errorf("a survivor with all ranges loses %+v", d.RecoveryLoss)
	}
	d := loaded(t, 6, 2)
	lost := 0
	for _, ids := range [][]int{{1, 2, 3}, {1, 2}} { // a survivor of the first recovery is lost too
		plan, err := d.PlanRecovery(survivors(ids...))
		if err != nil || plan.LostRanges <= lost || len(plan.Losses) != 1 || !slices.Contains(plan.Losses[0].Tables, "events") {
			t.Fatalf("survivors %v, after %d lost ranges: %+v, %v", ids, lost, plan, err)
		}
		lost = plan.LostRanges
		d = recoveredBy(t, d, ids...)
		if d.RecoveryLoss == nil {
			t.Fatalf("survivors %v: no loss is recorded", ids)
		}
		if got := d.RecoveryLoss; got.Ranges.Len() != lost || !slices.Equal(got.Keyspaces, []string{"dunlin"}) {
			t.Errorf("survivors %v: the plan counts %d ranges, and the record has %d of %q", ids, lost, got.Ranges.Len(), got.Keyspaces)
		}
	}
}
