package hlc

import (
	"testing"
	"time"
)

// confirming feeds a Confirmed by the minute.
type confirming struct {
	Confirmed
	truth time.Time
}

// run goes on for a while with a clock that is off, and peers' clocks.
func (c *confirming) run(d, off time.Duration, peers ...time.Duration) {
	var ahead []time.Duration
	for _, p := range peers {
		ahead = append(ahead, p-off)
	}
	for range d / time.Minute {
		c.truth = c.truth.Add(time.Minute)
		c.Confirmed = c.Next(c.truth.Add(off), time.Minute, ahead)
	}
}

// ahead is how far the confirmed time is ahead of the true one.
func (c *confirming) ahead(t *testing.T, off time.Duration) time.Duration {
	t.Helper()
	w := newWall()
	w.now = c.truth.Add(off)
	clock := New(w.read, 0, time.Second)
	clock.Confirm(c.Confirmed)
	if clock.Confirmed() == 0 {
		t.Fatal("nothing is confirmed")
	}
	return clock.Confirmed().Time().Sub(c.truth)
}

const wrong = 100 * Day

func TestConfirmedByPeers(t *testing.T) {
	for _, s := range []struct {
		name  string
		off   time.Duration
		peers []time.Duration
		want  time.Duration
	}{
		{"all are right", 0, []time.Duration{0, 0}, 0},
		{"this one is ahead", wrong, []time.Duration{0, -time.Hour}, 0},
		{"this one is behind", -time.Hour, []time.Duration{0, 0}, -time.Hour},
		{"a peer is ahead", 0, []time.Duration{wrong, -time.Hour}, 0},
		{"both peers are behind", 0, []time.Duration{-2 * time.Hour, -time.Hour}, -time.Hour},
	} {
		c := &confirming{truth: newWall().now}
		c.run(time.Minute, s.off, s.peers...)
		if got := c.ahead(t, s.off); got != s.want {
			t.Errorf("%s: %s ahead, want %s", s.name, got, s.want)
		}
	}
}

// TestConfirmedAlone: with nobody to ask, a wrong clock is not confirmed for a day, and
// then gains a day each day.
func TestConfirmedAlone(t *testing.T) {
	known := func() *confirming {
		c := &confirming{truth: newWall().now}
		c.run(Day+time.Minute, 0)
		if got := c.ahead(t, 0); got != -Day {
			t.Fatalf("after the first day: %s ahead", got)
		}
		return c
	}
	t.Run("set for a day", func(t *testing.T) {
		c := known()
		c.run(Day, wrong)
		if got := c.ahead(t, wrong); got > 0 {
			t.Errorf("%s ahead", got)
		}
		c.run(2*Day, 0)
		if got := c.ahead(t, 0); got > 0 || got < -Day {
			t.Errorf("set right: %s ahead", got)
		}
	})
	t.Run("set for three days", func(t *testing.T) {
		c := known()
		c.run(3*Day, wrong)
		if got := c.ahead(t, wrong); got != 2*Day {
			t.Errorf("%s ahead", got)
		}
	})
	t.Run("started again and again", func(t *testing.T) {
		c := known()
		for range 100 {
			c.run(time.Minute, wrong)
			c.run(time.Minute, 0)
		}
		if got := c.ahead(t, wrong); got > 0 {
			t.Errorf("%s ahead", got)
		}
	})
	t.Run("was off for ten days", func(t *testing.T) {
		c := known()
		c.truth = c.truth.Add(10 * Day)
		c.run(5*Day, 0)
		if got := c.ahead(t, 0); got != -6*Day {
			t.Errorf("after five days: %s ahead", got)
		}
		c.run(6*Day, 0)
		if got := c.ahead(t, 0); got != -Day {
			t.Errorf("after eleven days: %s ahead", got)
		}
	})
	t.Run("wrong at the very first start", func(t *testing.T) {
		c := &confirming{truth: newWall().now}
		c.run(23*time.Hour, wrong)
		c.run(Day, 0)
		if c.Watched >= Day {
			t.Error("the clock was believed before a day")
		}
		c.run(time.Hour, 0)
		if got := c.ahead(t, 0); got != -Day {
			t.Errorf("%s ahead", got)
		}
	})
}
