package query

import (
	"bytes"
	"context"
	"flag"
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/dunlindb/dunlin/event"
	"github.com/dunlindb/dunlin/internal/format/backfill"
	"github.com/dunlindb/dunlin/internal/logql"
	"github.com/dunlindb/dunlin/internal/peer/round"
	"github.com/dunlindb/dunlin/internal/peer/wire"
	"github.com/dunlindb/dunlin/internal/quorum"
	"github.com/dunlindb/dunlin/internal/replica"
	"github.com/dunlindb/dunlin/internal/test/kit"
)

var journalSeeds = flag.Uint64("journals", 0, "how many seeds TestShortcutsEqualTheModel tries")

// phaseLength is the time between the beginnings of two phases. Events expire only at those beginnings.
const phaseLength = 4 * time.Minute

// Searches skip packs by their synopses, count from columns, and read the newest events first.
// None of that may change an answer, whichever runs have synopses.
func TestShortcutsEqualTheModel(t *testing.T) {
	seeds := uint64(2)
	if testing.Short() {
		seeds = 1
	}
	for seed := range max(seeds, *journalSeeds) {
		t.Run(fmt.Sprint("seed ", seed), func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) { runJournal(t, seed) })
		})
	}
}

// runJournal seals its first events without synopses, as release 0.4 did. The next catalog version ends that.
func runJournal(t *testing.T, seed uint64) {
	r := rand.New(rand.NewPCG(seed, 58))
	j := newJournal(newCluster(t, 3, func(c *replica.Config) {
		c.MaxLooked, c.MaxRows = pick(r, 300, 20_000, 20_000), pick(r, 100, 1000)
	}), r)
	for _, n := range j.nodes {
		if err := n.Engine().Format.KeepSynopses(nil); err != nil {
			t.Fatal(err)
		}
	}
	for phase := range 5 {
		end := time.Now().Add(phaseLength)
		expires := end.Add(time.Duration(phase%2) * phaseLength).Unix()
		switch phase {
		case 1:
			j.upgrade()
			j.appendHistory(expires + int64(phaseLength/time.Second))
		case 2:
			j.lagging = r.IntN(3)
			j.trimStream("api/1", pick(r, j.keys...).id)
		case 3:
			must(pick(r, j.nodes...).Engine().Sealed.BackfillSynopses(backfill.DefaultRate))
			j.trimStream(j.streams[len(j.streams)-2], event.LastID(event.MaxTime))
			j.trimStream("app/0", pick(r, j.keys...).id)
		}
		j.appendSpread(400, phaseLength-time.Minute, time.Now(), expires)
		j.trickle(j.nodes[:2]...)
		if phase == 0 || phase == 2 {
			j.flush()
			j.seal()
		}
		for range 20 {
			j.disturb(expires)
		}
		j.appendSpread(10, time.Second, time.Now(), expires)
		j.flush()
		time.Sleep([]time.Duration{time.Minute, 2 * time.Minute, 0, 2 * time.Minute, 5 * time.Second}[phase])
		if phase == 1 { // later writes leave the leaders' baselines behind in some ranges
			j.verify()
		}
		j.check(nobody)
		if j.lagging != nobody {
			j.check(j.lagging)
		} else if phase > 0 {
			j.check(r.IntN(3))
		}
		time.Sleep(time.Until(end))
	}
	if j.confirmedRounds() == 0 {
		t.Error("each round above level one has had followers")
	}
	// A workload whose runs all overlap would pass without any shortcut.
	for _, way := range []string{"filter", "synopsis", "columns", "merged"} {
		rows := kit.Metric(t, j.metrics, "dunlin_storage_searched_rows_total", way)
		t.Logf("%s: %.0f rows", way, rows)
		if rows < 100 {
			t.Errorf("only %.0f rows have been searched by the way %q", rows, way)
		}
	}
}

// appendHistory fills a window that no other write disturbs. Only there do synopses answer a count
// alone: a pack is opened if another run has a row at one of its times.
func (j *journal) appendHistory(expires int64) {
	recent := j.keys
	j.appendSpread(200, time.Hour, time.Now().Add(-20*24*time.Hour), expires)
	j.spared = len(j.keys) - len(recent)
	j.keys = slices.Concat(j.keys[len(recent):], recent)
}

// trickle applies the queued writes of some nodes in small batches. Their runs then differ from the other
// nodes', and are so small that they wait for a merge, with synopses for only some of their packs.
func (j *journal) trickle(nodes ...*node) {
	for _, n := range nodes {
		for batch := range slices.Chunk(n.pending, 20) {
			n.pending = batch
			j.flush(n)
		}
	}
}

func (j *journal) upgrade() {
	j.catalog.Version = j.catalog.Version.Next()
	j.view.Store(j.catalog.View())
	for _, n := range j.nodes {
		if err := n.Adopt(j.t.Context(), j.View()); err != nil {
			j.t.Fatal(err)
		}
	}
}

// check asks each question of one node at level one, or with nobody of a quorum.
func (j *journal) check(node int) {
	o := j.options()
	if node != nobody {
		o.Level = quorum.One
	}
	synctest.Wait() // no call reads before any more
	j.before = func(_ context.Context, to int, _ *round.Call) error {
		if node != nobody && to != node {
			return wire.Verdict{Code: wire.Overloaded}.Err()
		}
		return nil
	}
	var events []parsedEvent
	request := strings.Repeat("0", 12)
	for i, ev := range j.shown(node) {
		events = append(events, newParsedEvent(ev))
		if id := events[i].json["req"]; id != "" && j.IntN(i+1) < 3 {
			request = id
		}
	}
	for _, pipeline := range journalPipelines(request) {
		if testing.Short() && j.IntN(4) > 0 {
			continue
		}
		j.checkPages(o, both(pick(j.Rand, journalSelectors...), pipeline), events)
		if j.IntN(2) == 0 {
			j.checkCount(o, both(pick(j.Rand, journalSelectors...), pipeline), pick(j.Rand, journalGroupings[:5]...), j.drawChart(), events)
		}
	}
	now := time.Now().UnixNano()
	for _, by := range journalGroupings {
		j.checkCount(o, pick(j.Rand, journalSelectors...), by, j.drawChart(), events)
		j.checkCount(o, journalSelectors[0], by, chart{logql.Grid{Start: now, End: now, Step: int64(month)}, month}, events)
	}
	// Without a filter on errors, a count by a field fails if it meets any other line.
	j.checkCount(o, journalSelectors[4], grouping{question{" | json", anyEvent}, []string{"status"}}, j.drawChart(), events)
}

func both(a, b question) question {
	return question{a.text + b.text, func(e *parsedEvent) bool { return a.holds(e) && b.holds(e) }}
}

// drawTime returns the time of an event, or a time next to it.
func (j *journal) drawTime() int64 {
	return pick(j.Rand, j.keys...).id.Time().UnixNano() + j.Int64N(3) - 1
}

// checkPages compares the first pages of a log query, which for a rare text are all.
func (j *journal) checkPages(o Options, asked question, events []parsedEvent) {
	q := j.find(asked.text)
	q.Level, q.Backward, q.Limit = o.Level, j.IntN(4) > 0, pick(j.Rand, 7, 100)
	switch a, b := j.drawTime(), j.drawTime(); j.IntN(6) {
	case 0:
		q.From, q.To = min(a, b), max(a, b)
	case 1:
		q.From, q.To = time.Now().Add(-6*time.Hour).UnixNano(), time.Now().UnixNano()
	}
	var want, got []Event
	for i := range events {
		e := &events[i]
		if at := e.stored.ID.Time().UnixNano(); q.From <= at && at < q.To && asked.holds(e) {
			want = append(want, e.stored)
		}
	}
	if q.Backward {
		slices.Reverse(want)
	}
	for pages := 0; pages == 0 || pages < 3 && q.After != nil; pages++ {
		page, err := j.Logs(j.t.Context(), q)
		if err != nil {
			j.t.Fatalf("%s at %s: %v", asked.text, o.Level, err)
		}
		got, q.After = append(got, page.Events...), page.Next
	}
	if q.After != nil {
		want = want[:min(len(want), 3*q.Limit)]
	}
	for i := range max(len(got), len(want)) {
		if g, w := describe(got, i), describe(want, i); g != w {
			j.t.Fatalf("%s at %s, from %d to %d, backward %v, limit %d: event %d is\n%s, and in the model\n%s", asked.text, o.Level, q.From, q.To, q.Backward, q.Limit, i, g, w)
		}
	}
}

func describe(events []Event, i int) string {
	if i >= len(events) {
		return "missing"
	}
	e := &events[i]
	return fmt.Sprintf("%s %d %s", e.ID, e.ID.Time().UnixNano(), bytes.Join([][]byte{e.Stream, e.Type, e.Data}, []byte(" ")))
}

const month = 30 * 24 * time.Hour

// chart is the points of a count, and the time that each covers.
type chart struct {
	grid   logql.Grid
	window time.Duration
}

// drawChart draws points that cover less than a pack, or all packs.
func (j *journal) drawChart() chart {
	window := pick(j.Rand, 7*time.Second, 3*time.Minute, month)
	grid := logql.Grid{Step: pick(j.Rand, int64(window), int64(time.Minute)), End: pick(j.Rand, j.drawTime(), time.Now().UnixNano())}
	grid.Start = grid.End - j.Int64N(6)*grid.Step
	return chart{grid, window}
}

func (j *journal) checkCount(o Options, asked question, by grouping, c chart, events []parsedEvent) {
	asked = both(asked, by.question)
	grid, window := c.grid, c.window
	text := fmt.Sprintf("sum by (%s) (count_over_time(%s [%dms]))", strings.Join(by.labels, ", "), asked.text, window.Milliseconds())
	type point struct {
		labels string
		time   int64
	}
	pointOf := func(label func(string) string, at int64) point {
		p := point{time: at}
		for _, name := range by.labels {
			p.labels += label(name) + ","
		}
		return p
	}
	want, got := map[point]float64{}, map[point]float64{}
	mustFail := false
	for i := range events {
		e := &events[i]
		if !asked.holds(e) {
			continue
		}
		for at, stored := grid.Start, e.stored.ID.Time().UnixNano(); at <= grid.End; at += grid.Step {
			if at-int64(window) < stored && stored <= at {
				want[pointOf(e.label, at)]++
				mustFail = mustFail || by.text == " | json" && e.json == nil
			}
		}
	}
	o.Progress = new(Progress)
	all, err := j.Metric(j.t.Context(), must(logql.Parse(text)), grid, o)
	if mustFail && strings.Contains(fmt.Sprint(err), "JSONParserErr") {
		return
	}
	for _, series := range all {
		for _, p := range series.Points {
			got[pointOf(series.Labels.Get, p.Time)] += p.Value
		}
	}
	if err != nil || mustFail || !maps.Equal(got, want) {
		j.t.Fatalf("%s at %s on %+v: error %v, and\n%v, but the model has\n%v", text, o.Level, grid, err, got, want)
	}
}
