package staleness

import (
	"time"

	"github.com/dunlindb/dunlin/internal/model/schema"
	"github.com/dunlindb/dunlin/ring"
)

// Cluster is what the members have reported about one table, or about all if Table is nil.
type Cluster struct {
	View    *schema.View
	Table   *schema.TableView
	Window  time.Duration
	Members []Member // in the order of the ring
	// Elapsed is how long it took to collect the reports. Their ages may be short by that much.
	Elapsed time.Duration
}

// Member is one member's response.
type Member struct {
	Report *MemberReport // nil: it is silent
	Up     bool          // it has responded, if only to say that it does not know the request
	Err    string        // why it is silent
}

// MemberReport is what a member knows by itself. It has ages and no times, so that no two clocks
// are compared.
type MemberReport struct {
	Measurements Measurements `json:"measurements"`
	// SinceMissed is how long ago each replica last missed a sampled write.
	SinceMissed map[ring.NodeID]time.Duration `json:"since_missed"`

	Hints []Hints `json:"hints"` // of all tables
	// SinceCountedReplay is how long ago the member last replayed a hint that had counted toward a
	// level. If it has not, this is its uptime: it may have done so just before its start.
	SinceCountedReplay time.Duration `json:"since_counted_replay"`

	AntiEntropyOff   bool          `json:"antientropy_off"`
	OldestUnverified time.Duration `json:"oldest_unverified"`
	NeverVerified    int           `json:"never_verified"` // ranges, once for each peer
	DamagedRanges    int           `json:"damaged_ranges"`
}

// Hints are those that one member holds for another.
type Hints struct {
	Target ring.NodeID   `json:"target"`
	Count  int64         `json:"count"`
	Age    time.Duration `json:"age"` // of the oldest; 0: unknown
	// Counted hints were acknowledged in place of a replica, and may be a write's only copies.
	Counted bool `json:"counted"`
}
