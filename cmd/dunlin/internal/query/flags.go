package query

import (
	"cmp"
	"errors"
	"fmt"
	"time"

	"github.com/spf13/cobra"

	"github.com/dunlindb/dunlin/client"
	"github.com/dunlindb/dunlin/cmd/dunlin/internal/cli"
	"github.com/dunlindb/dunlin/cmd/dunlin/internal/eventread"
	"github.com/dunlindb/dunlin/cmd/dunlin/internal/timeflag"
	"github.com/dunlindb/dunlin/event"
	"github.com/dunlindb/dunlin/internal/format/labelset"
	"github.com/dunlindb/dunlin/internal/input/units"
	"github.com/dunlindb/dunlin/internal/logql"
)

// defaultQuerySpan is how far a query looks back without --since.
const defaultQuerySpan = time.Hour

// terminalLimit is how many events a terminal gets without --limit. A file or a pipe gets all.
const terminalLimit = 100

// queryFlags are the flags of dunlin query that say what to ask for.
type queryFlags struct {
	since, until string
	times        timeflag.Flags
	step         time.Duration
	limit        int
	order        string
	level        string
	timeout      time.Duration
	tenant       string
	follow       bool

	start time.Time // --since, once options has read the flag
}

func (f *queryFlags) add(cmd *cobra.Command) {
	cli.AddLevelFlag(cmd, "r", &f.level)
	f.times.Add(cmd)
	f.times.Exact = true
	flags := cmd.Flags()
	flags.StringVar(&f.since, "since", "", "start `TIME`: 24h for a day ago, a date, RFC 3339, Unix time or a common log format (default an hour before --until)")
	flags.StringVar(&f.until, "until", "", "end `TIME` (default now)")
	timeflag.AddAlias(cmd, &f.since, "since", "from", "start `TIME`")
	timeflag.AddAlias(cmd, &f.until, "until", "to", "end `TIME`")
	flags.DurationVar(&f.step, "step", 0, "time between the points of a metric query")
	flags.IntVar(&f.limit, "limit", 0, "maximum number of events; 0 prints all (default 100 on a terminal, and otherwise all)")
	flags.StringVar(&f.order, "order", "desc", "desc for the newest events first, or asc")
	flags.StringVar(&f.tenant, "tenant", "", "the `TENANT` whose pushed lines the query sees: their X-Scope-OrgID")
	flags.BoolVarP(&f.follow, "follow", "f", false, "also print new matches as they are written")
	flags.DurationVar(&f.timeout, "timeout", eventread.LongestQuery, "limit for a metric query, or for each page of events")
}

// options checks the flags against the kind of query. given reports whether a flag was typed.
func (f *queryFlags) options(query *logql.Query, given func(flag string) bool, now time.Time) (o client.QueryOptions, err error) {
	if err := f.check(query.IsMetric(), given); err != nil {
		return o, cli.Usage(err)
	}
	since, twoStarts := timeflag.TypedName(given, "since", "from")
	until, twoEnds := timeflag.TypedName(given, "until", "to")
	if err := cmp.Or(twoStarts, twoEnds, f.times.CheckUnit(since, f.since), f.times.CheckUnit(until, f.until)); err != nil {
		return o, err
	}
	o = client.QueryOptions{Level: f.level, Timeout: f.timeout, Tenant: f.tenant}
	if f.follow && !given("r") {
		o.Level = eventread.TailLevel
	}
	if o.To, err = f.times.At(until, f.until, now); err != nil {
		return o, err
	}
	if o.From, err = f.times.At(since, f.since, timeflag.Later(o.To.Add(-defaultQuerySpan), event.MinTime)); err != nil {
		return o, err
	}
	f.start = o.From
	if !o.From.Before(o.To) {
		return o, cli.Usage(fmt.Errorf("%s is %s, which is not before %s, %s", since, client.FormatTime(o.From), until, client.FormatTime(o.To)))
	}
	switch {
	case !query.IsMetric():
		o.Limit, o.Desc = f.limit, f.order == "desc"
	case given("since") || given("from") || given("step"):
		return f.withPoints(o, query)
	}
	return o, nil
}

func (f *queryFlags) check(metric bool, given func(flag string) bool) error {
	switch {
	case f.limit < 0:
		return fmt.Errorf("--limit is %d: give at least 1, or 0 for all", f.limit)
	case f.order != "asc" && f.order != "desc":
		return fmt.Errorf("--order is %q: give asc or desc", f.order)
	case f.timeout < time.Millisecond || f.timeout > eventread.LongestQuery:
		return fmt.Errorf("--timeout is %s: give 1ms to %s", units.FormatDuration(f.timeout), units.FormatDuration(eventread.LongestQuery))
	case given("step") && f.step < time.Millisecond:
		return fmt.Errorf("--step is %s: give at least 1ms", f.step)
	case given("step") && !metric:
		return errors.New("--step is for metric queries: to count these events, use sum(count_over_time(QUERY [1m]))")
	case metric && (given("limit") || given("order")):
		return errors.New("--limit and --order are for log queries: for the largest series, use topk(10, QUERY)")
	case f.follow && metric:
		return errors.New("--follow is for log queries: to repeat a metric query, use watch")
	case f.follow && (given("until") || given("to")):
		return errors.New("--follow has no end: leave out --until")
	case f.follow && given("order") && f.order == "desc":
		return errors.New("--follow prints the oldest event first: leave out --order")
	}
	if err := labelset.CheckTenant(f.tenant); err != nil {
		return fmt.Errorf("--tenant %w", err)
	}
	return nil
}

// withPoints turns the time range of o into the points of a series. A point covers the time before
// it, so the last point is at the range's end, and the first is after its start.
func (f *queryFlags) withPoints(o client.QueryOptions, query *logql.Query) (client.QueryOptions, error) {
	o.Step = f.step
	if o.Step == 0 {
		o.Step = shortestRange(query, o.To.Sub(o.From))
	}
	end := o.To
	// Whole seconds are easier to read. At a multiple of the step, the last point would lie in the future, and be too low.
	if f.until == "" {
		unit := min(o.Step, time.Second)
		end = end.Add(unit - 1).Truncate(unit)
	}
	steps := (o.To.Sub(o.From) - 1) / o.Step
	if steps >= logql.MaxPoints {
		return o, cli.Usage(fmt.Errorf("a step of %s gives %d points, and the limit is %d: give a later --since, or a longer --step and [range]",
			units.FormatDuration(o.Step), steps+1, logql.MaxPoints))
	}
	o.From, o.To = end.Add(-steps*o.Step), end
	return o, nil
}

// shortestRange is the largest step that leaves no event out. A query without a range gets ifNone.
func shortestRange(query *logql.Query, ifNone time.Duration) time.Duration {
	shortest := ifNone
	onePoint := logql.Grid{Step: 1} // at the epoch, no range or offset leaves the range of times
	for i, program := range query.Programs() {
		from, to := program.Span(onePoint)
		if length := time.Duration(to - from); i == 0 || length < shortest {
			shortest = length
		}
	}
	return shortest
}
