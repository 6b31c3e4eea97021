package schema

import (
	"testing"
	"time"
)

func TestSuspendedPeriodHoldsItsCutoff(t *testing.T) {
	const period = 30 * day
	now := time.Date(2026, 3, 14, 0, 0, 0, 0, time.UTC)
	s, err := Builtin(3, "dc").WithRetention("dunlin", "events", period)
	if err != nil {
		t.Fatal(err)
	}
	s, _ = s.RaiseFloors(now)
	floor := s.events().Floor
	suspended := s.WithRetentionSuspended().WithRetentionSuspended()
	if s.events().RetentionSuspended() {
		t.Fatal("the original schema was changed")
	}
	if e := suspended.events(); !e.RetentionSuspended() || e.RetentionPeriod().Duration() != period || e.Floor != floor {
		t.Fatalf("the suspended table is %+v", e)
	}
	if suspended.events().Retention != 0 {
		t.Error("release 0.5 would go on deleting")
	}
	later := now.Add(100 * day)
	if _, rose := suspended.RaiseFloors(later); rose {
		t.Error("the cutoff rises")
	}
	if _, fell := suspended.Reopen(EventsTable, later); fell {
		t.Error("the cutoff moves back")
	}

	for _, again := range []time.Duration{period, 0} {
		next, changed, err := suspended.WithSettings("dunlin", "events", Settings{Retention: &again})
		if e := next.events(); err != nil || !changed || e.RetentionSuspended() || e.RetentionPeriod().Duration() != again {
			t.Errorf("set to %s: %+v, changed %v, %v", again, e, changed, err)
		}
		if previewed := next.events().KeepsLessThan(suspended.events()); previewed != (again > 0) {
			t.Errorf("set to %s: previewed is %v", again, previewed)
		}
	}

	byOlderRelease := *suspended.events()
	byOlderRelease.Retention = Seconds(60 * day)
	if byOlderRelease.RetentionSuspended() || byOlderRelease.RetentionPeriod() != byOlderRelease.Retention {
		t.Error("a period that release 0.5 has set is shown as suspended")
	}
}
