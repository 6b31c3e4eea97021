package groupstore

import (
	"testing"
	"time"

	"github.com/dunlindb/dunlin/internal/consumers/groupstore/backlog"
	"github.com/dunlindb/dunlin/internal/model/schema"
)

func TestOnlyACurrentFindingIsRecorded(t *testing.T) {
	now := time.Date(2026, 6, 1, 0, 0, 0, 0, time.UTC)
	expiry := backlog.Expiry{Prefix: "a/", Before: now.AddDate(0, 0, -3)}
	before := &schema.Table{}
	raised := &schema.Table{StreamRules: schema.StreamRules{{Prefix: "a/", Days: 3, Cutoff: expiry.Before.Unix()}}}
	var f findings
	expect := func(events *schema.Table, after time.Duration, want int, when string) {
		t.Helper()
		if got := len(f.due(events, now.Add(after))); got != want {
			t.Errorf("%s: %d findings are due, want %d", when, got, want)
		}
	}
	f.add([]risk{{expiry: expiry}}, now)
	expect(before, 0, 0, "before the cutoff")
	expect(raised, expiryWait+time.Second, 0, "after a late cutoff")

	f.add([]risk{{expiry: expiry}}, now)
	f.supersede([]backlog.Expiry{expiry})
	expect(raised, 0, 0, "after a search that found nothing")

	f.add([]risk{{expiry: expiry}}, now)
	expect(raised, 0, 1, "with the cutoff")
	f.supersede([]backlog.Expiry{expiry})
	expect(before, time.Hour, 1, "while the row cannot be written")
}
