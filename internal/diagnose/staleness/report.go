package staleness

// Report is the response to GET /v1/staleness.
type Report struct {
	Table         string  `json:"table"`
	Placement     string  `json:"placement"` // tables that are placed alike share their samples
	WindowSeconds float64 `json:"window_seconds"`
	Percentile    float64 `json:"percentile"`
	StaleSeconds  float64 `json:"stale_seconds"`
	Survive       int     `json:"survive"`

	Samples       int     `json:"samples"`
	SamplesNeeded int     `json:"samples_needed"` // for the percentile
	MissedShare   float64 `json:"missed_share"`   // of rows: some replica did not confirm them
	ReadShare     float64 `json:"read_share"`     // of requests

	Advice    Advice    `json:"advice"`
	Pairs     []Pair    `json:"pairs"`
	WorstCase WorstCase `json:"worst_case"`
	Probe     Probe     `json:"probe"`
}

// Advice names the advised pair. W and R are empty if there is none.
type Advice struct {
	W      string `json:"w"`
	R      string `json:"r"`
	Reason string `json:"reason"`
}

// Pair describes writes at one level with reads at another.
type Pair struct {
	W        string `json:"w"`
	R        string `json:"r"`
	Advised  bool   `json:"advised"`
	Rejected string `json:"rejected"` // why it does not meet the goal; empty if it does

	Overlap       Overlap   `json:"overlap"`
	Available     bool      `json:"available"` // enough replicas of every range are up
	Copies        int       `json:"copies"`    // that an acknowledgement stands for
	WriteSurvives Tolerance `json:"write_survives"`
	ReadSurvives  Tolerance `json:"read_survives"`
	// The tolerances hold with all nodes up. These count the further nodes that may fail now.
	WriteSpare int `json:"write_spare"`
	ReadSpare  int `json:"read_spare"`

	Bound           Bound    `json:"bound"`
	WriteP99Seconds *float64 `json:"write_p99_seconds"` // nil: not known
	ReadP99Seconds  *float64 `json:"read_p99_seconds"`
	Curve           Curve    `json:"curve"`
}

// Overlap says where a read is certain to see every acknowledged write.
type Overlap string

// The overlaps.
const (
	OverlapAlways     Overlap = "always"
	OverlapDatacenter Overlap = "datacenter" // in that of the write's coordinator
	OverlapNever      Overlap = "never"
)

// Tolerance is how many nodes, or else zones, a level may lose, whichever they are.
type Tolerance struct {
	Nodes int `json:"nodes"`
	Zones int `json:"zones"`
}

// Bound is a percentile of the lag. Its durations are 0 unless it is BoundMeasured.
type Bound struct {
	State         BoundState `json:"state"`
	Seconds       float64    `json:"seconds"`
	LikelySeconds float64    `json:"likely_seconds"` // an estimate, which may be too low
}

// BoundState says what is known of a percentile.
type BoundState string

// The states of a bound.
const (
	BoundNever     BoundState = "never" // stale: the levels overlap
	BoundMeasured  BoundState = "measured"
	BoundUnknown   BoundState = "unknown"   // there are too few samples
	BoundUnbounded BoundState = "unbounded" // too many writes missed a replica
)

// Curve is a falling step function, from the time 0 on. It is empty if nothing was sampled, or if
// the levels always overlap.
type Curve []Point

// Point is the probability that a read is stale if it begins so long after the acknowledgement.
type Point struct {
	Seconds float64 `json:"seconds"`
	Bound   float64 `json:"bound"`
	Likely  float64 `json:"likely"`
}

// At returns the last point that is not after a time. The curve must not be empty.
func (c Curve) At(seconds float64) Point {
	found := c[0]
	for _, p := range c {
		if p.Seconds <= seconds {
			found = p
		}
	}
	return found
}

// WorstCase is what holds whatever the latencies are.
type WorstCase struct {
	Summary string `json:"summary"`
	// ReplicatedSeconds is the age from which every acknowledged write is on all replicas; nil if
	// that is unknown.
	ReplicatedSeconds *float64 `json:"replicated_seconds"`
	Behind            []Node   `json:"behind"`
	Silent            []Node   `json:"silent"` // they did not report
}

// Node is a member that is behind or silent.
type Node struct {
	Node    string  `json:"node"`
	Address string  `json:"address"`
	Reason  string  `json:"reason"`
	Hints   int64   `json:"hints"`   // that wait for it
	Seconds float64 `json:"seconds"` // the age of the oldest of them
}

// Probe says where a client can check the report.
type Probe struct {
	// Keyspace is the built-in one if that is placed like the table, and otherwise the table's.
	Keyspace  string   `json:"keyspace"`
	Addresses []string `json:"addresses"` // the CQL ports of the members that are up
}
