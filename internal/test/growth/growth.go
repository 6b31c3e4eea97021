// Package growth measures whether a cost grows faster than its job. A benchmark named
// BenchmarkGrowth… runs each case at two sizes, and `make bench ONLY=Growth` runs all of them.
//
// A job over n things should cost about ten times as much at 10x. A job that only
// happens beside n things, such as reading one row among many, should cost the same.
package growth

import (
	"fmt"
	"runtime"
	"testing"
	"time"
)

// Run measures a job at the sizes n and 10n, as the sub-benchmarks name/1x and name/10x.
// prepare builds what the job needs, and is not measured. The metric cpu-ns/op is the CPU time
// of the whole process, which other work on the machine disturbs less than elapsed time.
// The metric times-1x is that of 10x divided by that of 1x.
func Run(b *testing.B, name string, n int, prepare func(b *testing.B, n int) (job func())) {
	var small float64 // stays 0 if -bench leaves out 1x
	for _, factor := range []int{1, 10} {
		b.Run(fmt.Sprintf("%s/%dx", name, factor), func(b *testing.B) {
			job := prepare(b, factor*n)
			runtime.GC()
			before := cpuTime()
			for b.Loop() {
				job()
			}
			cost := float64(cpuTime()-before) / float64(b.N)
			b.ReportMetric(cost, "cpu-ns/op")
			b.ReportMetric(float64(factor*n), "n")
			if factor == 1 {
				small = cost
			} else if small > 0 {
				b.ReportMetric(cost/small, "times-1x")
			}
		})
	}
}

// Cost returns the CPU time of the process for one of so many runs of a job.
func Cost(runs int, job func()) time.Duration {
	runtime.GC()
	before := cpuTime()
	for range runs {
		job()
	}
	return time.Duration(cpuTime()-before) / time.Duration(runs)
}
