package report

import (
	"testing"
	"time"

	"github.com/dunlindb/dunlin/internal/process/hlc"
)

func TestAHintIsAsOldAsItsWrite(t *testing.T) {
	now := time.Date(2027, 1, 9, 12, 0, 0, 0, time.UTC)
	minuteAgo := now.Add(-time.Minute)
	for name, c := range map[string]struct {
		kept time.Time
		born hlc.Timestamp
		want time.Duration
	}{
		"kept anew":            {minuteAgo, hlc.FromTime(now.Add(-time.Hour)), time.Hour},
		"born on a fast clock": {minuteAgo, hlc.FromTime(now.Add(time.Second)), time.Minute},
		"without a birth time": {minuteAgo, 0, time.Minute},
		"in a damaged segment": {time.Time{}, hlc.FromTime(minuteAgo), 0},
	} {
		if got := hintAge(now, c.kept, c.born); got != c.want {
			t.Errorf("%s: %v, want %v", name, got, c.want)
		}
	}
}
