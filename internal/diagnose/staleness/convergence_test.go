package staleness

import (
	"testing"
	"time"

	"github.com/dunlindb/dunlin/internal/model/schema"
	"github.com/dunlindb/dunlin/internal/test/kit"
)

// TestConvergenceAfterAProof: a minute after the replicas were found converged up to 10 s before.
func TestConvergenceAfterAProof(t *testing.T) {
	const unknown = time.Duration(-1)
	began := time.Date(2027, 1, 9, 12, 0, 0, 0, time.UTC)
	silence := func(c *Cluster) { c.Members[2].Report = nil }
	for name, c := range map[string]struct {
		change    func(*Cluster)
		clockStep time.Duration
		age       time.Duration
		obstacle  bool
	}{
		"all is well":                  {func(*Cluster) {}, 0, 10 * time.Second, false},
		"a fraction of a second":       {func(c *Cluster) { c.Elapsed = time.Millisecond }, 0, 11 * time.Second, false},
		"a silent member":              {silence, 0, 70 * time.Second, true},
		"and the clock is set back":    {silence, -time.Hour, 70 * time.Second, true},
		"and the machine was paused":   {silence, time.Hour, time.Hour + 70*time.Second, true},
		"and another has damaged data": {func(c *Cluster) { silence(c); c.Members[1].Report.DamagedRanges = 1 }, 0, unknown, true},
		"and the ring is another":      {func(c *Cluster) { silence(c); c.View = kit.Cluster(t, kit.Members(3), 2).View() }, 0, unknown, true},
		"a member has started":         {func(c *Cluster) { c.Members[1].Report.NeverVerified = 1 }, 0, unknown, true},
		"a counted hint has no age":    {func(c *Cluster) { c.Members[1].Report.Hints = []Hints{{Count: 1, Counted: true}} }, 0, unknown, true},
	} {
		f := newFixture(kit.Cluster(t, kit.Members(3), 3))
		proof, _ := Proof{}.Next(f.cluster(t, MaxWindow), began, time.Hour)
		later := f.cluster(t, MaxWindow)
		c.change(later)
		now := began.Add(time.Minute + c.clockStep)
		_, got := proof.Next(later, now, time.Hour+time.Minute)
		age := unknown
		if got.Until != nil {
			age = now.Sub(*got.Until)
		}
		if age != c.age || got.AgeSeconds != max(age, 0).Seconds() || (got.Obstacle != "") != c.obstacle {
			t.Errorf("%s: %+v, want the age %v", name, got, c.age)
		}
	}
}

func TestConvergenceDoesNotCallAnOlderMemberSilent(t *testing.T) {
	catalog := kit.Cluster(t, kit.Members(3), 3)
	catalog.Features = schema.FeatureRelease09 - 1
	c := newFixture(catalog).cluster(t, MaxWindow)
	c.Members[2].Report = nil
	_, got := Proof{}.Next(c, time.Now(), time.Hour)
	if got.Until != nil || got.Obstacle != "not all members run release 0.9" {
		t.Errorf("%+v", got)
	}
}
