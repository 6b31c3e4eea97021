package rejects

import (
	"fmt"
	"log/slog"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/prometheus/client_golang/prometheus/testutil"
)

func newRecorder(t *testing.T) (*Recorder, *strings.Builder) {
	log := new(strings.Builder)
	r, err := NewRecorder(slog.New(slog.NewTextHandler(log, nil)), nil)
	if err != nil {
		t.Fatal(err)
	}
	return r, log
}

func TestATallyIsLoggedOnceAMinuteAndExpires(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r, log := newRecorder(t)
		x := Rejection{Kind: Records, Tenant: "shop", Count: 2, Reason: "a\nb"}
		for range 90 {
			r.Add(x)
			time.Sleep(time.Second)
		}
		if strings.Count(log.String(), "\n") != 2 || !strings.Contains(log.String(), "total=122") {
			t.Errorf("the log has:\n%s", log)
		}
		if got := Warnings(r.Tallies(), "shop"); len(got) != 1 || !strings.Contains(got[0], "180 pushed lines") {
			t.Errorf("the warnings are %q", got)
		}
		time.Sleep(warnFor)
		if got := r.Tallies(); len(got) != 1 || Warnings(got, "shop") != nil {
			t.Errorf("after an hour, only the doctor should have %+v", got)
		}
		time.Sleep(keepFor)
		if got := r.Tallies(); got != nil {
			t.Errorf("after a day: %+v", got)
		}
		r.Add(x)
		if got := r.Tallies(); len(got) != 1 || got[0] != (Tally{Rejection: x}) {
			t.Errorf("a new tally is %+v", got)
		}
	})
}

func TestAFloodOfTenantsIsBounded(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r, log := newRecorder(t)
		r.Add(Rejection{Kind: Records, Tenant: "shop", Count: 1})
		for i := range 1000 {
			time.Sleep(time.Millisecond)
			r.Add(Rejection{Kind: Requests, Tenant: fmt.Sprint(i), Count: 1, Path: strings.Repeat("é", 5000)})
		}
		all := Merge(r.Tallies())
		if len(all) != tenantsMax+1 || all[0].Tenant != "999" || all[0].Count != 1 || all[tenantsMax].Tenant != "shop" {
			t.Errorf("%d tallies, of which the first is %+v", len(all), all[0])
		}
		if log.Len() > (tenantsMax+1)*2*textBytes {
			t.Errorf("the log has %d bytes", log.Len())
		}
		if got := testutil.ToFloat64(r.counters[Requests]); got != 1000 {
			t.Errorf("the metric is %v", got)
		}
	})
}
