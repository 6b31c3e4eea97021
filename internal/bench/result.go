package bench

import (
	"fmt"
	"io"
	"maps"
	"slices"
	"text/tabwriter"
	"time"

	"github.com/dunlindb/dunlin/internal/bench/latency"
)

// recording is what one worker saw of one kind of operation.
type recording struct {
	latency latency.Histogram // of the operations that have succeeded
	events  int64
	failed  int64
}

func newRecording() recording {
	return recording{latency: latency.New()}
}

func (r *recording) add(took time.Duration, events int) {
	r.latency.Add(took)
	r.events += int64(events)
}

func (r *recording) merge(other recording) {
	r.latency.Merge(other.latency)
	r.events += other.events
	r.failed += other.failed
}

// Result is what a run measured.
type Result struct {
	Mode    Mode             `json:"mode"`
	Clients int              `json:"clients"`
	Batch   int              `json:"batch"`
	Rate    float64          `json:"rate,omitempty"`
	Seconds float64          `json:"seconds"`
	Writes  *Operations      `json:"writes,omitempty"`
	Reads   *Operations      `json:"reads,omitempty"`
	CPU     *CPU             `json:"server_cpu,omitempty"`
	Errors  map[string]int64 `json:"errors"`
	// Reasons has the text of one error of each kind in Errors.
	Reasons  map[string]string `json:"reasons,omitempty"`
	OpenLoop bool              `json:"open_loop"`
}

// CPU is what all servers took during the run, in user and system mode. What they have yet to
// do for it afterwards, such as compactions, is not in it.
type CPU struct {
	Seconds      float64 `json:"seconds"`
	PerOperation float64 `json:"us_per_operation"`
	PerEvent     float64 `json:"us_per_event"`
}

// InVain reports whether every operation failed: then the numbers say nothing of the cluster.
func (r *Result) InVain() bool {
	for _, o := range []*Operations{r.Writes, r.Reads} {
		if o != nil && o.Failed < o.Operations {
			return false
		}
	}
	return true
}

// Operations sums up one kind of operation. Failed operations count in Operations and Failed, and
// not in the rates and latencies.
type Operations struct {
	Operations          int64   `json:"operations"`
	Failed              int64   `json:"failed"`
	Events              int64   `json:"events"`
	OperationsPerSecond float64 `json:"operations_per_second"`
	EventsPerSecond     float64 `json:"events_per_second"`
	Latency             Latency `json:"latency_ms"`
}

// Latency holds percentiles in milliseconds.
type Latency struct {
	P50  float64 `json:"p50"`
	P90  float64 `json:"p90"`
	P99  float64 `json:"p99"`
	P999 float64 `json:"p99_9"`
	Max  float64 `json:"max"`
}

func (r *run) result(workers []*worker, length, cpu time.Duration) Result {
	took := length.Seconds()
	res := Result{
		Mode: r.cfg.Mode, Clients: r.cfg.Clients, Batch: r.cfg.Batch, Rate: r.cfg.Rate,
		Seconds: took, Errors: map[string]int64{}, Reasons: map[string]string{}, OpenLoop: r.cfg.Rate > 0,
	}
	reads, writes := newRecording(), newRecording()
	for _, w := range workers {
		reads.merge(w.reads)
		writes.merge(w.writes)
		for kind, n := range w.errors {
			res.Errors[kind] += n
			res.Reasons[kind] = w.reasons[kind]
		}
	}
	if r.cfg.Mode == Write || r.cfg.Mode == Mixed {
		res.Writes = writes.summary(took, res.OpenLoop)
	}
	if r.cfg.Mode != Write {
		res.Reads = reads.summary(took, res.OpenLoop)
	}
	if cpu > 0 {
		us := float64(cpu.Microseconds())
		res.CPU = &CPU{
			Seconds:      cpu.Seconds(),
			PerOperation: us / float64(max(1, reads.latency.Count()+writes.latency.Count())),
			PerEvent:     us / float64(max(1, reads.events+writes.events)),
		}
	}
	return res
}

func (r *recording) summary(seconds float64, openLoop bool) *Operations {
	h := r.latency
	count := h.Count()
	if !openLoop {
		h = h.Corrected()
	}
	return &Operations{
		Operations: count + r.failed, Failed: r.failed, Events: r.events,
		OperationsPerSecond: float64(count) / seconds,
		EventsPerSecond:     float64(r.events) / seconds,
		Latency:             Latency(h.Percentiles()),
	}
}

// Print writes the result as text.
func (r Result) Print(out io.Writer) error {
	loop := "closed loop, corrected for coordinated omission"
	if r.OpenLoop {
		loop = fmt.Sprintf("%g operations/s requested, latency from when each was due", r.Rate)
	}
	fmt.Fprintf(out, "%s: %d clients, %d events per write, %.1f s (%s)\n", r.Mode, r.Clients, r.Batch, r.Seconds, loop)
	w := tabwriter.NewWriter(out, 0, 8, 2, ' ', tabwriter.AlignRight)
	fmt.Fprintln(w, "\top/s\tevents/s\tp50 ms\tp90\tp99\tp99.9\tmax\tfailed\t")
	for _, row := range []struct {
		name string
		ops  *Operations
	}{{"writes", r.Writes}, {"reads", r.Reads}} {
		if o := row.ops; o != nil {
			fmt.Fprintf(w, "%s\t%.0f\t%.0f\t%.2f\t%.2f\t%.2f\t%.2f\t%.2f\t%d\t\n", row.name, o.OperationsPerSecond, o.EventsPerSecond,
				o.Latency.P50, o.Latency.P90, o.Latency.P99, o.Latency.P999, o.Latency.Max, o.Failed)
		}
	}
	if err := w.Flush(); err != nil {
		return err
	}
	if c := r.CPU; c != nil {
		fmt.Fprintf(out, "CPU of all nodes: %.1f s, %.0f µs per operation, %.1f µs per event\n", c.Seconds, c.PerOperation, c.PerEvent)
	}
	for _, kind := range slices.Sorted(maps.Keys(r.Errors)) {
		fmt.Fprintf(out, "  %d × %s, such as %.400q\n", r.Errors[kind], kind, r.Reasons[kind])
	}
	return nil
}
