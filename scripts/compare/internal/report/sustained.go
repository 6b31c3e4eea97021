package report

import (
	"fmt"
	"math"
	"slices"
)

// The indexes of the two binaries, wherever results come in pairs.
const (
	Baseline = iota
	Candidate
)

// SideNames are their names.
var SideNames = [2]string{"baseline", "candidate"}

// Sustained is the result of the sustained benchmark.
type Sustained struct {
	Machine  string    `json:"machine"`
	Versions [2]string `json:"versions"`
	Budget   int64     `json:"memory_budget_bytes"`
	Loads    []Load    `json:"loads,omitempty"`
	Single   [][2]Turn `json:"single,omitempty"`
	Steady   []Steady  `json:"steady,omitempty"`
}

// Load is the result of writing one kind of data until the store is large.
type Load struct {
	Name      string  `json:"name"`
	CQL       bool    `json:"cql,omitempty"`
	JSONBytes float64 `json:"json_bytes_each"`
	ZstdBytes float64 `json:"zstd_bytes_each"`
	Sides     [2]Side `json:"sides"`
}

// Side is what one binary did with a load. CPU, bytes written and counters are sums over its nodes.
type Side struct {
	Turns   []Turn `json:"turns"`
	Merges  Turn   `json:"final_merges"`
	Hashing Turn   `json:"deferred_hashing"`
	// StoreShare is the storage engine's part of the CPU of Turns and Merges, if they were profiled.
	StoreShare  float64   `json:"store_share,omitempty"`
	ReadsDuring Reads     `json:"reads_between_turns"`
	ReadsAfter  Reads     `json:"reads_after_merges"`
	Memory      int64     `json:"peak_resident_bytes"`
	Starts      []float64 `json:"start_after_kill_seconds"`
	RowsRead    float64   `json:"antientropy_rows_read"`
	DirtyLeaves float64   `json:"dirty_leaves_left"`
	DiskBytes   float64   `json:"disk_bytes_each"` // on one replica
	Verified    int64     `json:"events_verified"` // above 0 once the load is complete
}

// Turn is a period of writes, with the background work up to the next one.
type Turn struct {
	Events    int64   `json:"events,omitempty"`
	Seconds   float64 `json:"seconds,omitempty"` // of the writes alone
	CPU       float64 `json:"cpu_seconds"`
	ClientCPU float64 `json:"client_cpu_seconds,omitempty"`
	Written   int64   `json:"written_bytes"`
	P99       float64 `json:"p99_ms,omitempty"` // of a request
}

// Reads holds the nodes' CPU for a read, in microseconds, for each turn.
type Reads struct {
	One  []float64 `json:"point_us"`
	Page []float64 `json:"page_us"`
}

// Steady is what anti-entropy did under steady writes, as the mean of the nodes.
type Steady struct {
	Stored     int64   `json:"rows_stored"`
	Seconds    float64 `json:"seconds"`
	Written    int64   `json:"rows_written"`
	RowsRead   float64 `json:"rows_read"`
	Unverified float64 `json:"oldest_unverified_seconds"`
}

// SetLoad adds a copy of a load's result, or replaces the earlier one.
func (s *Sustained) SetLoad(l *Load) {
	own := *l
	for i := range own.Sides {
		own.Sides[i].Turns = slices.Clone(l.Sides[i].Turns) // the last turn is still being charged
	}
	s.Loads = append(slices.DeleteFunc(s.Loads, func(old Load) bool { return old.Name == l.Name }), own)
}

// SetSteady adds a store's result, or replaces the earlier one.
func (s *Sustained) SetSteady(result Steady) {
	s.Steady = append(slices.DeleteFunc(s.Steady, func(old Steady) bool { return old.Stored == result.Stored }), result)
	slices.SortFunc(s.Steady, func(a, b Steady) int { return int(a.Stored - b.Stored) })
}

// CPUEach returns the nodes' CPU for an event, in microseconds.
func (t Turn) CPUEach() float64 { return t.CPU * 1e6 / float64(t.Events) }

func (t Turn) clientCPUEach() float64 { return t.ClientCPU * 1e6 / float64(t.Events) }
func (t Turn) perSecond() float64     { return float64(t.Events) / t.Seconds }
func (t Turn) p99() float64           { return t.P99 }

// writtenEach is for one of the three replicas.
func (t Turn) writtenEach() float64 { return float64(t.Written) / float64(t.Events) / 3 }

func sum(turns ...Turn) (all Turn) {
	for _, t := range turns {
		all.Events += t.Events
		all.Seconds += t.Seconds
		all.CPU += t.CPU
		all.ClientCPU += t.ClientCPU
		all.Written += t.Written
	}
	return all
}

func each(turns []Turn, of func(Turn) float64) (values []float64) {
	for _, t := range turns {
		values = append(values, of(t))
	}
	return values
}

func (s *Side) ingest() Turn { return sum(sum(s.Turns...), s.Merges) }
func (s *Side) total() Turn  { return sum(s.ingest(), s.Hashing) }

// growth compares a figure in the last quarter of the turns with that around the first tenth.
// Both are periods, not single turns, because compactions and merges come in waves.
func (s *Side) growth(of func(Turn) float64) float64 {
	n := len(s.Turns)
	if n < 10 {
		return math.NaN()
	}
	early := s.Turns[(n+19)/20 : (3*n+19)/20]
	return of(sum(s.Turns[n-n/4:]...)) / of(sum(early...))
}

func (l *Load) gigabytes(turns []Turn) float64 {
	return float64(sum(turns...).Events) * l.JSONBytes / 1e9
}

// Progress describes the latest turn of both sides in one line.
func (l *Load) Progress() string {
	turns := l.Sides[Candidate].Turns
	last := len(turns) - 1
	was, is := l.Sides[Baseline].Turns[last], turns[last]
	return fmt.Sprintf("%s, %.2f GB: %.1f and %.1f µs an event (%.2f), %.0f and %.0f bytes written, p99 %.0f and %.0f ms",
		l.Name, l.gigabytes(turns), was.CPUEach(), is.CPUEach(), is.CPUEach()/was.CPUEach(), was.writtenEach(), is.writtenEach(), was.P99, is.P99)
}
