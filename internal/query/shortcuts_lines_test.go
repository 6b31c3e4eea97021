package query

import (
	"cmp"
	"encoding/json"
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/dunlindb/dunlin/coordinator"
	"github.com/dunlindb/dunlin/event"
	"github.com/dunlindb/dunlin/internal/format/backfill"
	"github.com/dunlindb/dunlin/internal/format/labelset"
	"github.com/dunlindb/dunlin/internal/logql"
	"github.com/dunlindb/dunlin/internal/peer/namefilter"
	"github.com/dunlindb/dunlin/internal/peer/round"
	"github.com/dunlindb/dunlin/internal/quorum"
	"github.com/dunlindb/dunlin/internal/replica"
	"github.com/dunlindb/dunlin/internal/test/kit"
	"github.com/dunlindb/dunlin/ring/token"
)

// lineJournal is a journal of pushed lines. Its model of a line shares no code with package logql.
type lineJournal struct {
	*journal
	labels map[string]map[string]string // by stream
	times  map[event.ID]int64
}

// modelLine is a visible line with its labels: those of its stream, and then its metadata.
type modelLine struct {
	stream, text string
	at           int64
	labels       map[string]string
}

// addStream returns a label set in one of the first four ranges, so that streams share their packs.
func (j *lineJournal) addStream(pairs ...string) string {
	for {
		labels := map[string]string{"pod": fmt.Sprint("p", j.Uint32())}
		set := []labelset.Label{{Name: "pod", Value: labels["pod"]}}
		for pair := range slices.Chunk(pairs, 2) {
			labels[pair[0]] = pair[1]
			set = append(set, labelset.Label{Name: pair[0], Value: pair[1]})
		}
		name := must(labelset.Name("", set))
		if labels["app"] == "idle" || token.Of([]byte(name)).Range() < 4 {
			j.labels[name] = labels
			return name
		}
	}
}

// drawData has rare traces and levels, so that most packs lack them.
func (j *lineJournal) drawData() *string {
	text := fmt.Sprintf(`id=%x msg="é\n%0*d"`, j.Uint32(), j.IntN(40), 0)
	metadata := map[string]string{"trace.id": fmt.Sprintf("%x", j.Uint32())}
	switch j.IntN(400) {
	case 0:
		metadata["trace.id"] = "wanted"
	case 1:
		text = "id=wanted"
	case 2:
		metadata["level"] = "audit"
	case 3:
		metadata["id"] = "wanted"
	}
	return new(string(must(json.Marshal(pick[any](j.Rand, text, []any{text, metadata}, []any{text, metadata})))))
}

func (j *lineJournal) push(stream string, at time.Time) {
	key := modelKey{stream, event.LineID(at, uint32(at.Nanosecond()%100)<<25, j.Uint32())}
	j.keys, j.times[key.id] = append(j.keys, key), at.UnixNano()
	j.apply(key, change{timestamp: j.nextTimestamp(), insert: true, data: j.drawData(), missedBy: nobody})
}

// pushSpread pushes four lines a second. Some lie on a whole second, and a few just after one.
func (j *lineJournal) pushSpread(from time.Time, lines int) {
	for i := range lines {
		at := from.Add(time.Duration(i) * time.Second / 4)
		if j.IntN(60) == 0 {
			at = at.Add(pick[time.Duration](j.Rand, -1, 23, 23, 100))
		}
		j.push(pick(j.Rand, j.streams...), at)
		// A seal may divide a larger write by key. The runs then overlap in time, and a scan must open their packs.
		j.flush()
	}
}

func (j *lineJournal) lines() (all []modelLine) {
	for _, ev := range j.shown(nobody) {
		l := modelLine{stream: string(ev.Stream), at: j.times[ev.ID]}
		var metadata map[string]string
		if json.Unmarshal(ev.Data, &l.text) != nil {
			must(0, json.Unmarshal(ev.Data, &[]any{&l.text, &metadata}))
		}
		l.labels = map[string]string{"trace_id": metadata["trace.id"], "level": metadata["level"], "id": metadata["id"]}
		maps.Copy(l.labels, j.labels[l.stream])
		all = append(all, l)
	}
	return all
}

// Most streams are idle, so that no query lists them all.
func TestShortcutsForLinesEqualTheModel(t *testing.T) {
	for seed := range max(1, *journalSeeds) {
		synctest.Test(t, func(t *testing.T) {
			c := newCluster(t, 3, func(c *replica.Config) { c.MaxRows = 1000 })
			j := &lineJournal{newJournal(c, rand.New(rand.NewPCG(seed, 80))), map[string]map[string]string{}, map[event.ID]int64{}}
			j.run(time.Now().Add(-time.Hour).Truncate(time.Second))
		})
	}
}

func (j *lineJournal) run(start time.Time) {
	settle := func() {
		j.flush()
		time.Sleep(3 * time.Minute)
	}
	j.streams = []string{j.addStream("app", "traced", "trace_id", "wanted"), j.addStream("app", "cart", "level", "info")}
	for range 10 {
		j.streams = append(j.streams, j.addStream("app", pick(j.Rand, "cart", "mail")))
	}
	for i := range time.Duration(listedStreamsMax + 1) {
		j.push(j.addStream("app", "idle"), start.Add(2*i*time.Second-10*time.Minute))
	}
	j.pushSpread(start, 1200)
	settle()
	j.upgrade()
	j.pushSpread(start.Add(5*time.Minute), 1200)
	settle()
	j.checkLines(start)

	for _, n := range j.nodes {
		must(n.Engine().Sealed.BackfillSynopses(backfill.DefaultRate))
	}
	settle()
	j.checkLines(start)
	j.checkShortcuts(start)

	j.trimStream(j.streams[2], event.LastID(event.MaxTime))
	j.trimStream(j.streams[3], event.LastID(start.Add(8*time.Minute)))
	for range 10 {
		j.apply(pick(j.Rand, j.keys[:listedStreamsMax]...), change{timestamp: j.nextTimestamp(), deletes: true, missedBy: nobody})
		j.apply(pick(j.Rand, j.keys...), change{timestamp: j.nextTimestamp(), data: j.drawData(), missedBy: nobody})
	}
	j.flush()
	j.checkLines(start)

	// Only one replica has these matches, so the others skip their packs.
	for range 3 {
		data := new(`["id=wanted",{"trace.id":"wanted"}]`)
		j.apply(pick(j.Rand, j.keys[listedStreamsMax:]...), change{timestamp: j.nextTimestamp(), data: data, missedBy: nobody})
	}
	j.flush(j.nodes[0])
	j.checkQuestions(quorum.All, start)
}

type lineQuestion struct {
	text  string
	holds func(modelLine) bool
}

var lineQuestions = []lineQuestion{
	{`{app=~".+"}`, func(modelLine) bool { return true }},
	{`{app=~"cart|idle"}`, func(l modelLine) bool { return l.labels["app"] == "cart" || l.labels["app"] == "idle" }},
	{`{app=~".+"} | trace_id="wanted"`, func(l modelLine) bool { return l.labels["trace_id"] == "wanted" }},
	{`{app="traced"} | trace_id="wanted"`, func(l modelLine) bool { return l.labels["app"] == "traced" }},
	{`{pod=~".+", app!="traced"} | trace_id="wanted"`, func(l modelLine) bool { return l.labels["trace_id"] == "wanted" && l.labels["app"] != "traced" }},
	{`{app=~".+"} | logfmt | id="wanted" | app="cart"`, func(l modelLine) bool {
		return cmp.Or(l.labels["id"], l.text[len("id="):]) == "wanted" && l.labels["app"] == "cart"
	}},
}

func (j *lineJournal) checkLines(start time.Time) {
	j.checkQuestions(quorum.One, start)
	j.checkList(start.Add(-time.Hour), time.Now())
	for range 10 {
		from := start.Add(time.Duration(j.Int64N(int64(10 * time.Minute))))
		j.checkList(from, from.Add(3*time.Second))
	}
}

func (j *lineJournal) checkQuestions(level quorum.Level, start time.Time) {
	lines := j.lines()
	for _, asked := range lineQuestions {
		matches := slices.DeleteFunc(slices.Clone(lines), func(l modelLine) bool { return !asked.holds(l) })
		j.checkChart(level, "count_over_time", asked.text, secondsChart(start, time.Second), matches)
		shifted := start.Add(time.Minute + pick[time.Duration](j.Rand, 0, 0, 50, time.Second/2))
		j.checkChart(level, "bytes_over_time", asked.text, secondsChart(shifted, 20*time.Second), matches)
		q := j.logs(asked.text, 1000)
		q.Level = level
		if len(matches) < q.Limit && len(j.allPages(q)) != len(matches) {
			j.t.Fatalf("%s at %s does not find the model's %d lines", asked.text, level, len(matches))
		}
	}
}

func secondsChart(start time.Time, step time.Duration) logql.Grid {
	return logql.Grid{Start: start.UnixNano(), End: start.Add(8 * time.Minute).UnixNano(), Step: int64(step)}
}

func (j *lineJournal) chart(level quorum.Level, function, asked string, grid logql.Grid) map[string]float64 {
	text := fmt.Sprintf("sum by (app, level) (%s(%s [%s]))", function, asked, time.Duration(grid.Step))
	points := map[string]float64{}
	for _, series := range must(j.Metric(j.t.Context(), must(logql.Parse(text)), grid, Options{Table: j.table, Level: level})) {
		for _, p := range series.Points {
			points[fmt.Sprint(series.Labels.Get("app"), series.Labels.Get("level"), p.Time)] = p.Value
		}
	}
	return points
}

func (j *lineJournal) checkChart(level quorum.Level, function, asked string, grid logql.Grid, matches []modelLine) {
	want := map[string]float64{}
	for _, l := range matches {
		if l.at <= grid.Start-grid.Step || l.at > grid.End {
			continue
		}
		sample := 1
		if function == "bytes_over_time" {
			sample = len(l.text)
		}
		want[fmt.Sprint(l.labels["app"], l.labels["level"], grid.End-(grid.End-l.at)/grid.Step*grid.Step)] += float64(sample)
	}
	if got := j.chart(level, function, asked, grid); !maps.Equal(got, want) {
		j.t.Fatalf("%s of %s at %s on %+v is\n%.500s, but the model has\n%.500s", function, asked, level, grid, fmt.Sprint(got), fmt.Sprint(want))
	}
}

func (j *lineJournal) checkList(from, to time.Time) {
	want, got := map[string]bool{}, map[string]bool{}
	for _, ev := range j.shown(nobody) {
		if at := j.times[ev.ID]; from.UnixNano() <= at && at < to.UnixNano() {
			want[string(ev.Stream)] = true
		}
	}
	page := must(j.coordinator.List(j.t.Context(), &coordinator.ListRequest{
		Table: j.table, Span: must(round.LinesBetween(from.UnixNano(), to.UnixNano()).Suffixes(&j.table.Shape)),
		Filter: namefilter.Filter{Program: must(logql.ParseSelector(`{app=~".+"}`))}.Encode(),
	}))
	for _, stream := range page.Partitions {
		got[string(stream.Name)] = true
	}
	if !maps.Equal(got, want) {
		j.t.Fatalf("from %s to %s, %d streams are listed, and the model has %d", from, to, len(got), len(want))
	}
}

// checkShortcuts requires that the answers have not merely been right the slow way.
func (j *lineJournal) checkShortcuts(start time.Time) {
	// The chart ends after the last line. A pack that the end cuts may be opened, and the number of such
	// packs depends on how each replica's seals and merges have interleaved.
	grid := secondsChart(start, 10*time.Second)
	grid.End = start.Add(11 * time.Minute).UnixNano()
	for _, c := range []struct{ function, asked, way string }{
		{"count_over_time", lineQuestions[0].text, "synopsis"},
		{"bytes_over_time", lineQuestions[0].text, "synopsis"},
		{"count_over_time", lineQuestions[4].text, "filter"},
		{"count_over_time", lineQuestions[5].text, "filter"},
	} {
		rows := func() float64 { return kit.Metric(j.t, j.metrics, "dunlin_storage_searched_rows_total", c.way) }
		before := rows()
		j.chart(quorum.One, c.function, c.asked, grid)
		if spared := rows() - before; spared < 500 {
			j.t.Errorf("%s of %s has searched only %.0f rows by the way %q", c.function, c.asked, spared, c.way)
		}
	}
	looked := func() (rows float64) {
		for _, n := range j.nodes {
			rows += kit.Metric(j.t, n.metrics, "dunlin_replica_looked_rows_total")
		}
		return rows
	}
	before := looked()
	j.checkList(start.Add(-time.Hour), time.Now())
	if rows := looked() - before; rows > listedStreamsMax/4 {
		j.t.Errorf("a list has looked at %.0f rows", rows)
	}
}
