package staleness

import (
	"slices"
	"time"

	"github.com/dunlindb/dunlin/internal/model/schema"
	"github.com/dunlindb/dunlin/ring"
)

// Convergence says up to what time all replicas of all tables have converged.
type Convergence struct {
	// Until is a time before which every acknowledged write has reached all replicas; absent if none is known.
	Until *time.Time `json:"until,omitempty"`
	// AgeSeconds is how long ago Until is.
	AgeSeconds float64 `json:"age_seconds,omitempty"`
	// Obstacle says why Until is unknown, or does not advance.
	Obstacle string `json:"obstacle,omitempty"`
}

// Proof is the last time up to which a node has found the replicas converged. The zero value has none.
type Proof struct {
	ring  *ring.Ring
	until time.Time     // by the node's clock
	at    time.Duration // the same moment as an uptime, which no step of that clock changes
}

// Next judges the reports on all tables that a node has just collected, at a time and an uptime.
//
// While members are only silent, the previous proof still holds, and tells since when the sides of a
// partition may differ. Any other obstacle ends it, since a replica may be new or may have lost writes.
func (p Proof) Next(c *Cluster, now time.Time, uptime time.Duration) (Proof, Convergence) {
	if c.View.Features < schema.FeatureRelease09 { // release 0.8 cannot report on all tables, and would seem silent
		return Proof{}, Convergence{Obstacle: "not all members run release 0.9"}
	}
	age, obstacle := c.replicatedAge()
	switch {
	case obstacle == "":
		p = Proof{ring: c.View.Ring, until: now.Add(-age), at: uptime - age}
	case p.ring != c.View.Ring, !slices.ContainsFunc(c.Members, isSilent), slices.ContainsFunc(c.Members, reportsDoubt):
		return Proof{}, Convergence{Obstacle: obstacle}
	}
	age = max(now.Round(0).Sub(p.until), uptime-p.at) // Round drops the monotonic reading
	until := now.Add(-age).UTC().Truncate(time.Second)
	return p, Convergence{Until: &until, AgeSeconds: now.Sub(until).Seconds(), Obstacle: obstacle}
}

func isSilent(m Member) bool { return m.Report == nil }

func reportsDoubt(m Member) bool { return m.Report != nil && whyUnverified(m.Report) != "" }
