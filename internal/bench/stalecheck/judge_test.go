package stalecheck

import (
	"errors"
	"testing"
	"time"

	"github.com/dunlindb/dunlin/internal/diagnose/staleness"
)

func TestJudge(t *testing.T) {
	curve := staleness.Curve{{Bound: 0.1}, {Seconds: 0.05}}
	for name, c := range map[string]struct {
		curve  staleness.Curve
		delay  time.Duration
		stale  int // of 1,000
		err    error
		passed bool
	}{
		"as many as the bound":    {curve: curve, stale: 100, passed: true},
		"more by chance":          {curve: curve, stale: 125, passed: true},
		"too many":                {curve: curve, stale: 170},
		"one after the last lag":  {curve: curve, delay: time.Second, stale: 1, passed: true},
		"ten after the last lag":  {curve: curve, delay: time.Second, stale: 10},
		"none where they overlap": {passed: true},
		"one where they overlap":  {stale: 1},
		"nothing was read at all": {err: errors.New("timeout")},
	} {
		var probes []*probe
		for i := range 1000 {
			probes = append(probes, &probe{delay: c.delay, stale: i*c.stale%1000 < c.stale, err: c.err})
		}
		if s := judgePair(staleness.Pair{Curve: c.curve}, probes, 10_000); s.Passed != c.passed || s.Stale != c.stale {
			t.Errorf("%s: %+v", name, s)
		}
	}
}
