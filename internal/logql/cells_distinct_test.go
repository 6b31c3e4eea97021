package logql

import (
	"errors"
	"fmt"
	"math"
	"testing"
)

const day = 86400e9

// visit adds the users with some numbers at a time.
func visit(c *Cells, from, to int, at int64) {
	r := c.program.NewRunner()
	var data []byte
	for user := from; user < to; user++ {
		data = fmt.Appendf(data[:0], `{"user":"u%d"}`, user)
		r.Add(c, []byte("web"), nil, data, at)
	}
}

// A sketch has one size, so each day of a year can have the sketch of 100,000 users without their events.
func TestAYearOfDailyUsersFitsTheLimits(t *testing.T) {
	const users = 100_000
	q := mustParse(t, `approx_count_distinct(user, {stream="web"} | json [1d]) by ()`)
	p := q.Programs()[0]
	oneDay := NewCells(p, Grid{})
	visit(oneDay, 0, users, 0)

	g := Grid{Start: 0, End: 365 * day, Step: day}
	total := NewCells(p, g)
	for point := range uint16(g.Points()) {
		round := NewCells(p, g)
		index, _ := round.find(nil, bucket{point, point})
		round.growSet(index, users, func(s *distinctSet) { s.Merge(oneDay.sets[0]) })
		if err := total.Merge(round.Append(nil)); err != nil {
			t.Fatalf("day %d: %v", point, err)
		}
	}
	t.Logf("a day takes %d bytes, and the year %d of %d", oneDay.Bytes(), total.Bytes(), MaxCellBytes)
	if total.Bytes() > MaxCellBytes/5 {
		t.Errorf("the year takes %d bytes, which leaves no room for five series", total.Bytes())
	}
	series, err := q.Evaluate(g, []*Cells{total}, nil)
	if err != nil || len(series[0].Points) != 366 {
		t.Fatalf("got %v, %v", series, err)
	}
	if got := series[0].Points[365].Value; math.Abs(got/users-1) > 0.025 {
		t.Errorf("%d users count as %v", users, got)
	}
}

// Each day has 1,000 users, of whom 500 are new. So a week's union of exact sets is a sketch.
func TestSlidingWindowsCountEachUserOnce(t *testing.T) {
	q := mustParse(t, `approx_count_distinct(user, {stream="web"} | json [7d]) by ()`)
	const days = 20
	g := Grid{Start: 0, End: (days + 10) * day, Step: day}
	c := NewCells(q.Programs()[0], g)
	for d := range days {
		visit(c, 500*d, 500*d+1000, int64(d)*day)
	}
	series, err := q.Evaluate(g, []*Cells{c}, nil)
	if err != nil || len(series[0].Points) != days+6 {
		t.Fatalf("got %v, %v", series, err)
	}
	for d, got := range series[0].Points {
		want := float64(500*(min(d, days-1)-max(d-6, 0)) + 1000)
		if math.Abs(got.Value/want-1) > 0.025 || (want <= maxExactValues && got.Value != want) {
			t.Errorf("day %d has %v users, want %v", d, got.Value, want)
		}
	}
}

func TestSetsCountTowardTheMemoryLimit(t *testing.T) {
	p := mustParse(t, `approx_count_distinct(user, {stream="web"} | json [1d]) by ()`).Programs()[0]
	for _, users := range []int{1000, 5000} {
		c := NewCells(p, Grid{})
		visit(c, 0, users, 0)
		encoded := c.Append(nil)
		almostFull := NewCells(p, Grid{})
		almostFull.ShareLimit(&Cells{bytes: MaxCellBytes - len(encoded)})
		if err := almostFull.Merge(encoded); !errors.As(err, new(*LimitError)) {
			t.Errorf("%d users fit into less than their encoding: %v", users, err)
		}
	}
}
