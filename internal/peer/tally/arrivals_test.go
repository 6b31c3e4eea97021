package tally

import (
	"testing"

	"pgregory.net/rapid"
)

func TestArrivalsNeverReportTooEarlyAMark(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		var a Arrivals
		var all []arrival
		var now int64
		var mark uint64
		for range rapid.IntRange(0, 100).Draw(t, "events") {
			now += rapid.Int64Range(0, 2*arrivalStep).Draw(t, "pause")
			mark += rapid.Uint64Range(0, 1).Draw(t, "readings")
			time := now - rapid.Int64Range(0, now).Draw(t, "delay")
			a.Add(time, mark)
			all = append(all, arrival{time, mark})
		}
		through := rapid.Int64Range(0, now).Draw(t, "through")
		got, later := a.Through(through)
		for _, e := range all {
			if e.mark > got && (e.least <= through || !later) {
				t.Fatalf("mark %d and later %v do not cover %+v", got, later, e)
			}
		}
	})
}

func TestPunctualEventsLeaveEarlierTimesAnEarlyMark(t *testing.T) {
	const second = arrivalStep / 5
	var a Arrivals
	for now := range int64(1000) {
		a.Add(now*second, uint64(now))
	}
	for through, want := range map[int64]uint64{0: 924, 940: 944, 999: 999} {
		if mark, later := a.Through(through * second); mark != want || later != (want < 999) || len(a.entries) > arrivalsMax {
			t.Errorf("through second %d: mark %d and later %v, with %d entries", through, mark, later, len(a.entries))
		}
	}
}
