package schema

import (
	"errors"
	"testing"
	"time"
)

func TestSuspendedUndoWindowBeginsAgain(t *testing.T) {
	dropped := time.Date(2026, 3, 14, 0, 0, 0, 0, time.UTC)
	s, err := Undo{Now: dropped, Window: day}.Truncate("dunlin", "events")(Builtin(3, "dc"))
	if err != nil {
		t.Fatal(err)
	}
	if _, err := (Undo{Now: dropped, Window: 2 * day}).Resume()(s); !errors.Is(err, ErrUnchanged) {
		t.Errorf("a window that is not suspended is resumed: %v", err)
	}
	suspended := s.WithUndoSuspended().WithUndoSuspended()
	if s.Table(EventsTable).UndoSuspended() || !suspended.Table(EventsTable).UndoSuspended() || len(suspended.Held()) > 0 {
		t.Fatalf("the window was %+v, and is %+v", s.Table(EventsTable).Offline, suspended.Table(EventsTable).Offline)
	}
	for name, c := range map[string]struct {
		undo Undo
		want time.Duration // after the drop
	}{
		"after its end":     {Undo{Now: dropped.Add(400 * day), Window: day}, 401 * day},
		"by a slow clock":   {Undo{Now: dropped.Add(-400 * day), Window: day}, day},
		"a shorter setting": {Undo{Now: dropped, Window: time.Hour}, day},
	} {
		resumed, err := c.undo.Resume()(suspended)
		if got := resumed.Table(EventsTable).Offline.Until.Sub(dropped); err != nil || got != c.want {
			t.Errorf("%s: the window ends %s after the drop, want %s: %v", name, got, c.want, err)
		}
	}
}
