package hlc

import (
	"testing"
	"testing/synctest"
	"time"
)

func TestTimestampsGoOnFromTheFloor(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const lead, lasted = 10 * time.Minute, 4 * time.Minute
		c := New(time.Now, 0, 5*time.Second)
		c.Raise(FromTime(time.Now().Add(Day)))
		c.SetFloor(Floor{At: FromTime(time.Now().Add(lead)), Lasted: FromTime(time.Now().Add(lasted))})
		time.Sleep(10 * time.Minute)

		now, _ := c.Now()
		born, _ := c.Begin()
		for name, ahead := range map[string][2]time.Duration{
			"a timestamp":       {time.Until(now.Time()), 9 * time.Minute},
			"an accept time":    {time.Until(born.Time()).Round(time.Second), 9 * time.Minute},
			"the time of TTLs":  {time.Until(c.Physical()), lasted},
			"the start of one":  {time.Until(c.WithoutLead(now).Time()), lasted},
			"the node's time":   {time.Until(c.Wall()), 0},
			"the end of a lead": {LeadEndsIn(c.Lead()), 90 * time.Minute},
		} {
			if ahead[0] != ahead[1] {
				t.Errorf("%s is %s ahead, want %s", name, ahead[0], ahead[1])
			}
		}
		if c.Observe(now+4e6) != nil || c.Observe(now+6e6) == nil {
			t.Error("the skew of peers does not count from the floor")
		}
		c.SetFloor(Floor{At: now - 60e6, Sole: true})
		if c.GoBack(); c.Last() < now || c.Begun() > FromTime(time.Now())+5e6 {
			t.Errorf("a sole member stamps %s, and accepts at %s", c.Last().Time(), c.Begun().Time())
		}
		time.Sleep(90 * time.Minute)
		if c.Lead() != 0 || c.Last() != FromTime(time.Now()) {
			t.Errorf("a lead of %s is left", c.Lead())
		}
	})
}
