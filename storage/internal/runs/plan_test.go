package runs

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"testing"
)

func TestPlan(t *testing.T) {
	cfg := Config{Generation: 100, SealFanIn: 2, MergeFanIn: 4, Merges: 2, IdleBytes: 10}
	gen := func(size int64) candidate { return candidate{kind: generation, size: size} }
	runs := func(sizes ...int64) (all []candidate) {
		for _, size := range sizes {
			all = append(all, candidate{kind: run, size: size})
		}
		return all
	}
	for name, c := range map[string]struct {
		sources []candidate
		idle    bool
		want    string
	}{
		"too few generations":         {[]candidate{gen(100)}, false, "[]"},
		"whole groups of generations": {[]candidate{gen(100), gen(100), gen(100)}, false, "[[0 1]]"},
		"idle: the rest too":          {[]candidate{gen(100), gen(100), gen(1)}, true, "[[0 1] [2]]"},
		"idle, but too little":        {[]candidate{gen(9)}, true, "[]"},
		"a generation after a start":  {[]candidate{{kind: generation, size: 1, unsummarized: true}}, false, "[[0]]"},
		"a run without a summary":     {[]candidate{{kind: run, size: 9000, unsummarized: true}}, false, "[[0]]"},
		"an empty run":                {runs(200, 0), false, "[[1]]"},
		"the newest run waits":        {runs(200, 200, 200, 200), false, "[]"},
		"idle: it does not":           {runs(200, 200, 200, 200), true, "[[0 1 2 3]]"},
		"classes stay apart":          {runs(800, 190, 210, 40, 200, 180, 200), false, "[[1 2 4 5]]"},
		"the largest runs stay":       {runs(3200, 3200, 3200, 3200, 3200), true, "[]"},
		"sealing comes first":         {append(runs(200, 200, 200, 200), gen(100), gen(100)), true, "[[4 5] [0 1 2 3]]"},
	} {
		if got := fmt.Sprint(cfg.plan(c.sources, c.idle)); got != c.want {
			t.Errorf("%s: %s, want %s", name, got, c.want)
		}
	}
}

// TestRowsAreMergedTwiceAtMost under steady writes, apart from large merges, and few runs wait for a merge.
func TestRowsAreMergedTwiceAtMost(t *testing.T) {
	cfg, random := NewConfig(16<<20, 2), rand.New(rand.NewPCG(1, 1))
	cfg.Final = 0
	var sources []candidate
	var written, rewritten int64
	for range 3000 {
		size := cfg.Generation + random.Int64N(1<<20)
		written += size
		sources = append(sources, candidate{kind: generation, size: size})
		for jobs := cfg.plan(sources, false); len(jobs) > 0; jobs = cfg.plan(sources, false) {
			output := candidate{kind: run}
			for _, i := range slices.Backward(jobs[0]) {
				output.size += sources[i].size
				sources = slices.Delete(sources, i, i+1)
			}
			rewritten += output.size
			sources = append(sources, output)
		}
	}
	if most := 3000/256 + 2*cfg.MergeFanIn + cfg.SealFanIn; rewritten > 3*written || len(sources) > most {
		t.Errorf("rows were packed %.2f times, into %d sources", float64(rewritten)/float64(written), len(sources))
	}
}

// Wide seals end in runs of the same size, and a read meets about as many runs on the way there.
func TestWideSealsPackARowOnceLess(t *testing.T) {
	plain := NewConfig(8<<20, 2)
	wide, ok := plain.Widened()
	if _, again := NewConfig(20<<20, 2).Widened(); !ok || again {
		t.Fatalf("memtables of 8 MiB get wide seals: %v, and those of 20 MiB: %v", ok, again)
	}
	plainPackings, plainRuns := ingest(plain, 400<<30)
	packings, runs := ingest(wide, 400<<30)
	if packings > 3 || plainPackings < 3.8 || runs > 1.1*plainRuns {
		t.Errorf("%.2f packings and %.1f runs, against %.2f and %.1f", packings, runs, plainPackings, plainRuns)
	}
}

// ingest runs all jobs for so many bytes, and returns how often a row was packed, and the mean number of runs.
func ingest(c Config, size int64) (packings, runs float64) {
	var sources []candidate
	var rewritten int64
	steps := size / c.sealSize()
	for range steps {
		rewritten += c.sealSize()
		sources = append(sources, candidate{kind: run, size: c.sealSize()})
		for jobs := c.plan(sources, false); len(jobs) > 0; jobs = c.plan(sources, false) {
			output := candidate{kind: run}
			for _, i := range slices.Backward(jobs[0]) {
				output.size += sources[i].size
				sources = slices.Delete(sources, i, i+1)
			}
			rewritten += output.size
			sources = append(sources, output)
		}
		runs += float64(len(sources)) / float64(steps)
	}
	return float64(rewritten) / float64(size), runs
}

// TestJobsRunAtFullSpeedBeforeTheStoreIsBehind, and give way while one job of a kind is enough.
func TestJobsRunAtFullSpeedBeforeTheStoreIsBehind(t *testing.T) {
	c := NewConfig(8<<20, 2)
	if one, two, many := c.backlog(1), c.backlog(2), c.backlog(c.Backlog-2); one != 0 || two <= 0 || two >= 1 || many != 1 {
		t.Errorf("the backlog of one job is %g, of two %g, and of %d %g", one, two, c.Backlog-2, many)
	}
}
