package group

import (
	"testing"
	"time"

	"github.com/dunlindb/dunlin/client"
	"github.com/dunlindb/dunlin/client/groupsync"
)

func TestRelease(t *testing.T) {
	deleted := time.Date(2026, 3, 14, 6, 0, 0, 0, time.UTC)
	before, after := deleted.Add(-time.Second), deleted.Add(time.Second)
	stall := func(reason string, since time.Time) *Stall { return &Stall{Reason: reason, Since: since} }
	waits, changed := Release{Waits: true}, Release{Changed: true}
	for name, c := range map[string]struct {
		erasure         Erasure
		cursor, granted time.Time
		idle            bool
		stall           *Stall
		passed          time.Duration
		want            Release
	}{
		"a part that works":       {want: waits},
		"a part that lags":        {passed: erasureGrace, want: changed},
		"a part that has passed":  {cursor: after},
		"a later grant":           {granted: after},
		"no worker":               {idle: true},
		"another stream":          {erasure: Erasure{Stream: "other"}},
		"another prefix":          {erasure: Erasure{Prefix: "other"}},
		"a wider prefix":          {erasure: Erasure{Prefix: "s"}, want: changed},
		"a failing handler":       {stall: stall(groupsync.StallBadEvent, after), want: changed},
		"an inherited stall":      {granted: after, stall: stall(groupsync.StallBadEvent, before), want: changed},
		"a later worker's stall":  {granted: after, stall: stall(groupsync.StallBadEvent, after)},
		"a slow handler":          {stall: stall(groupsync.StallRunning, before), passed: time.Hour, want: waits},
		"its next batch":          {stall: stall(groupsync.StallRunning, after), passed: time.Hour, want: changed},
		"a slow handler has died": {idle: true, stall: stall(groupsync.StallRunning, before), want: changed},
	} {
		at := Stamp{Now: deleted.Add(c.passed), Token: after.UnixMicro() + 1}
		part := Part{After: before.Format(time.RFC3339), Owner: "w", Token: before.UnixMicro(), Stall: c.stall}
		if !c.cursor.IsZero() {
			part.After = c.cursor.Format(time.RFC3339)
		}
		if !c.granted.IsZero() {
			part.Token = c.granted.UnixMicro()
		}
		if c.idle {
			part.Owner = ""
		}
		if c.erasure == (Erasure{}) {
			c.erasure = Erasure{Stream: "shop/ada", Patient: true}
		}
		c.erasure.Deleted = deleted
		s := State{Config: client.GroupConfig{Prefix: "shop/", LeaseSeconds: 30}, Parts: []Part{part}, Workers: map[string]Worker{"w": {Renewed: at.Now}}}
		got := s.Release(c.erasure, at)
		if regranted := s.Parts[0].Token == at.Token && s.Parts[0].Stall == nil; got != c.want || regranted != got.Changed {
			t.Errorf("%s: %+v, want %+v, and the part is %+v", name, got, c.want, s.Parts[0])
		}
		if s.Release(c.erasure, at).Changed {
			t.Errorf("%s: a repeated release takes the part again", name)
		}
	}
}
