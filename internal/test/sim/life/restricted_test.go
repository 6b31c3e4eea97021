package life

import (
	"testing"
	"time"
)

// TestAppendsWithoutWrite dwells on users who may only append, whom only the lives of protected clusters have.
func TestAppendsWithoutWrite(t *testing.T) {
	if testing.Short() {
		t.Skip("long: make test-all runs it")
	}
	const attempt, enough = "append that must replace nothing", 25
	actions := append(userActions(),
		action{"append without --write", 100, (*world).appendWithoutWrite},
		action{"crash", 8, (*world).crash})
	report := simulate(t, Options{Seed: 1}, func(o Options) Report {
		w := newWorld(o)
		w.settings.Protected = true
		return w.live(func() {
			for began := time.Now(); time.Since(began) < time.Hour && !w.failed() && w.report.Happened[attempt] < enough; time.Sleep(thinkTime) {
				w.step(drawAction(w.script, actions))
			}
			w.heal()
		})
	})
	if report.Happened[attempt] < enough || report.Judged == 0 {
		t.Errorf("%d rows were judged in a life with %v", report.Judged, report.Happened)
	}
}

// TestGrantsByBucket dwells on users who may use only one bucket.
func TestGrantsByBucket(t *testing.T) {
	const attempt, enough = "batch with a forbidden bucket", 30
	actions := []action{
		{"use grants by bucket", 20, (*world).useBucket},
		{"put a value", 5, (*world).putValue},
		{"get a value", 10, (*world).getValue},
		{"crash", 2, (*world).crash},
	}
	report := simulate(t, Options{Seed: threeReplicas}, func(o Options) Report {
		w := newWorld(o)
		w.settings.Protected = true
		return w.live(func() {
			for began := time.Now(); time.Since(began) < time.Hour && !w.failed() && w.report.Happened[attempt] < enough; time.Sleep(thinkTime) {
				w.step(drawAction(w.script, actions))
			}
			w.heal()
		})
	})
	if report.Happened[attempt] < enough || report.Judged == 0 {
		t.Errorf("%d rows were judged in a life with %v", report.Judged, report.Happened)
	}
}

func TestIgnoredAppendShowsOnlyAfterTheLossOfAllCopies(t *testing.T) {
	r := &row{versions: []version{
		{},
		{value: "stored", promise: promise{acknowledged: true, copies: 2}},
		{value: "stored", ignored: &draft{marker: "other"}},
	}}
	for _, harmed := range []uint8{0b00, 0b01, 0b11} {
		r.versions[1].harmed = harmed
		r.uncoverIgnored()
		if got, want := r.mayShow("other", reader{asked: 2, replicas: 2}), harmed == 0b11; got != want {
			t.Errorf("with the harmed machines %b, a read may show the other data: %v", harmed, got)
		}
	}
}
