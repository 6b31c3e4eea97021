//go:build unix

package storage

import (
	"errors"
	"math/rand/v2"
	"path/filepath"
	"slices"
	"testing"
	"time"

	"github.com/dunlindb/dunlin/event"
	"github.com/dunlindb/dunlin/internal/bench/eventgen"
	"github.com/dunlindb/dunlin/internal/model/record"
	"github.com/dunlindb/dunlin/ring/token"
	"github.com/dunlindb/dunlin/storage/internal/runs"
)

// These benchmarks read scale models of large stores. A model has the streams of a few token ranges,
// and runs that are smaller in proportion. So its packs are as full as the store's, and a stream has
// as many events in each run. The cache holds only a part of a model.

// BenchmarkSparsePage reads the newest 100 events of a stream, where a store with the default budget
// has taken 6 million events over 100,000 streams.
func BenchmarkSparsePage(b *testing.B) {
	const scale = 32
	m := storeModel{streams: 100_000 / scale, ranges: token.Ranges / scale, events: 6_000_000 / scale}
	m.load(b, func(c *runs.Config) { c.Generation /= scale })
	b.Run("page", m.pages)
}

// BenchmarkManyRuns reads a store with 10 million streams, and as many events in one window as fill
// 100 runs after two merges. One event in 1,000 is late, by any time within the window.
func BenchmarkManyRuns(b *testing.B) {
	const scale = 4608
	m := storeModel{streams: 10_000_000 / scale, ranges: 1, events: 100 * 18_600_000 / scale, lateOneIn: 1000}
	m.load(b, func(c *runs.Config) {
		// A seal makes at once what two merges would.
		c.Generation = c.Generation * int64(c.MergeFanIn*c.MergeFanIn) / scale
		c.Merges = 0
		c.Final /= scale
	})
	b.Run("page", m.pages)
	b.Run("point", m.points)
}

const defaultMemtable = 8 << 20 // at the default budget

// storeModel is a store of log events that arrive evenly during one window.
type storeModel struct {
	streams, ranges, events int
	lateOneIn               int // 0: no event is late

	engine *Engine
	sample []record.Key
}

func (m *storeModel) load(b *testing.B, scale func(*runs.Config)) {
	defer func(standard func(int64, int) runs.Config) { newRunsConfig = standard }(newRunsConfig)
	newRunsConfig = func(_ int64, cores int) runs.Config {
		c := runs.NewConfig(defaultMemtable, cores)
		c.IdleAfter = time.Hour
		scale(&c)
		return c
	}
	env, cfg := testEnv(DefaultFS()), DefaultConfig()
	env.Simulated = false
	cfg.Dir, cfg.DiskReserve, cfg.Memory = filepath.Join(b.TempDir(), "data"), 0, 8<<20
	e, err := Open(cfg, env)
	succeed(b, err)
	b.Cleanup(func() { succeed(b, e.Close()) })
	setFormat(b, e, formatExtended)
	m.engine = e
	m.ingest(b)
	succeed(b, e.rows.Flush())
	m.settle()
}

// settle waits for jobs and compactions, so that every load ends with the same runs.
func (m *storeModel) settle() {
	for m.engine.runs.Stats().Pending > 0 || m.engine.rows.Metrics().Compact.NumInProgress > 0 {
		time.Sleep(5 * time.Millisecond)
	}
}

func (m *storeModel) ingest(b *testing.B) {
	var names [][]byte
	for n := 0; len(names) < m.streams; n++ {
		name := eventgen.AppendStreamName(nil, n)
		if int(token.Of(name).Range()) < m.ranges {
			names = append(names, name)
		}
	}
	logs, random, ids := eventgen.Logs{Seed: 1, Streams: m.streams, Run: 1}, rand.New(rand.NewPCG(1, 2)), event.NewIDs(1)
	window, err := eventShape.WindowAt(time.Date(2026, 1, 1, 0, 0, 0, 0, time.UTC))
	succeed(b, err)
	var rows []entry
	for n := range m.events {
		offset := eventShape.Window / time.Duration(m.events) * time.Duration(n)
		live := record.Live(eventShape.WindowStart(window).Add(offset).UnixMicro(), 0, 0)
		if m.lateOneIn > 0 && random.IntN(m.lateOneIn) == 0 {
			offset = time.Duration(random.Float64() * float64(offset))
		}
		id, name := ids.Next(eventShape.WindowStart(window).Add(offset).Truncate(time.Millisecond)), names[logs.Stream(int64(n))]
		suffix, _ := eventShape.AppendSuffix(nil, id[:])
		key, _ := eventShape.AppendRowKey(nil, token.Of(name), name, suffix)
		data, kind := logs.AppendData(nil, int64(n))
		row := record.Row{Liveness: live, Cells: []record.Cell{
			{Column: 3, Timestamp: live.Timestamp, Value: []byte(kind)}, {Column: 4, Timestamp: live.Timestamp, Value: data},
		}}
		rows = append(rows, entry{key, row.Append(nil)})
		if n%50 == 0 {
			m.sample = append(m.sample, record.Key{Token: token.Of(name), Partition: name, Suffix: suffix})
		}
		if len(rows) == 100 || n == m.events-1 {
			m.write(b, rows)
			rows = rows[:0]
		}
	}
}

func (m *storeModel) write(b *testing.B, rows []entry) {
	write := func(batch *Batch) {
		for _, r := range rows {
			batch.Merge(r.key, r.value)
		}
	}
	for err := tryStage(m.engine, write); err != nil; err = tryStage(m.engine, write) {
		if !errors.Is(err, ErrOverloaded) {
			b.Fatal(err)
		}
		time.Sleep(pressureEvery)
	}
	m.settle()
}

func (m *storeModel) pages(b *testing.B) {
	m.read(b, func(q *SliceRequest, _ []byte) { q.Reverse, q.MaxRows = true, 100 })
}

func (m *storeModel) points(b *testing.B) {
	m.read(b, func(q *SliceRequest, suffix []byte) { q.Start, q.End = suffix, slices.Concat(suffix, []byte{0}) })
}

// read reports the CPU of the whole process, which a busy machine changes less than the time.
func (m *storeModel) read(b *testing.B, choose func(q *SliceRequest, suffix []byte)) {
	var out Slice
	random, rows := rand.New(rand.NewPCG(3, 4)), 0
	began := processCPU(b)
	for b.Loop() {
		k := m.sample[random.IntN(len(m.sample))]
		q := SliceRequest{Shape: &eventShape, Token: k.Token, Partition: k.Partition, MaxRows: 1, MaxBytes: 1 << 20, Now: 1}
		choose(&q, k.Suffix)
		if err := m.engine.Slice(b.Context(), &q, &out); err != nil || out.Count == 0 {
			b.Fatalf("a row is missing: %v", err)
		}
		rows += out.Count
	}
	b.ReportMetric(float64((processCPU(b)-began).Microseconds())/float64(b.N), "cpu-µs/op")
	b.ReportMetric(float64(rows)/float64(b.N), "rows/op")
	b.ReportMetric(float64(m.engine.runs.Stats().Runs), "runs")
}
