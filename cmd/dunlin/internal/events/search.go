package events

import (
	"context"
	"errors"
	"fmt"
	"iter"
	"net/http"
	"regexp"
	"slices"
	"time"
	"unicode/utf8"

	"github.com/dunlindb/dunlin/client"
	"github.com/dunlindb/dunlin/cmd/dunlin/internal/cli"
	"github.com/dunlindb/dunlin/cmd/dunlin/internal/eventread"
	"github.com/dunlindb/dunlin/cmd/dunlin/internal/timeflag"
	"github.com/dunlindb/dunlin/event"
	"github.com/dunlindb/dunlin/internal/logql"
)

// idTick is the resolution of the time in an event's id.
const idTick = 100 * time.Nanosecond

// eventSearch is what "dunlin event read" looks for. There are two paths to the same events: a query,
// which replicas filter, and reads of each stream, which the command filters and merges.
type eventSearch struct {
	name     string // a stream, or with many a prefix
	many     bool
	filter   eventFilter
	options  client.ReadOptions
	progress func(client.QueryProgress)
}

// eventFilter is --type and --grep. An empty field passes every event.
type eventFilter struct{ typ, text string }

// logql is the query for the events that pass the filter, in the streams that a matcher selects.
func (f eventFilter) logql(streams string) string {
	query := "{" + streams
	if f.typ != "" {
		query += ", type=" + logql.Quote(f.typ)
	}
	query += "}"
	if f.text != "" {
		query += " |= " + logql.Quote(f.text)
	}
	return query
}

// matcher runs the same code as replicas do, so that the two paths agree.
func (f eventFilter) matcher() (func(client.Event) bool, error) {
	query, err := logql.Parse(f.logql(`stream="s"`))
	if err != nil {
		return nil, fmt.Errorf("--type or --grep cannot be searched for: %w", err)
	}
	runner := query.Programs()[0].NewRunner()
	return func(ev client.Event) bool { return runner.Matches([]byte("s"), []byte(ev.Type), ev.Data) }, nil
}

// sequence is events that end at the first error.
type sequence = iter.Seq2[client.Event, error]

// events yields the result by a query where that is better and succeeds, and otherwise by reads.
func (s *eventSearch) events(ctx context.Context, c *client.Client) sequence {
	byReads := s.byReads(ctx, c)
	plan, ok := s.planQuery()
	if !ok {
		return byReads
	}
	return orElse(s.byQuery(ctx, c, plan), readsMaySucceed, byReads)
}

// orElse yields one sequence, or another if the first begins with a certain kind of error.
func orElse(first sequence, after func(error) bool, second sequence) sequence {
	return func(yield func(client.Event, error) bool) {
		started := false
		for ev, err := range first {
			if !started && after(err) {
				second(yield)
				return
			}
			started = true
			if !yield(ev, err) {
				return
			}
		}
	}
}

// readsMaySucceed reports whether an error is that of queries alone. A query by prefix needs its level
// on all ranges and a permit for queries, whereas reads need only the replicas of their streams.
// A query for a stream such as stderr, if there is none, may also be refused as ambiguous.
func readsMaySucceed(err error) bool {
	p, isProblem := errors.AsType[*client.Problem](err)
	isAmbiguous := isProblem && p.Status == http.StatusBadRequest && p.Field == "query"
	isUnavailable := isProblem && (p.Status == http.StatusTooManyRequests || p.Status >= http.StatusInternalServerError)
	return errors.Is(err, client.ErrNoQueries) || isAmbiguous || isUnavailable
}

// byReads reads every event of the time range, and filters and sorts here.
func (s *eventSearch) byReads(ctx context.Context, c *client.Client) sequence {
	o := s.options
	if s.filter != (eventFilter{}) {
		o.Limit = 0
	}
	if !s.many {
		return limited(s.filter.apply(c.Events(ctx, s.name, o)), s.options.Limit)
	}
	reader := &streamReader{client: c, options: o}
	passing := func(stream sequence) sequence { return limited(s.filter.apply(stream), s.options.Limit) }
	return limited(sorted(reader.prefix(ctx, s.name, "", passing), o.Desc), s.options.Limit)
}

// apply yields the events that pass the filter.
func (f eventFilter) apply(events sequence) sequence {
	if f == (eventFilter{}) {
		return events
	}
	return func(yield func(client.Event, error) bool) {
		matches, err := f.matcher()
		if err != nil {
			yield(client.Event{}, err)
			return
		}
		for ev, err := range events {
			if (err != nil || matches(ev)) && !yield(ev, err) {
				return
			}
		}
	}
}

// limited yields the first events, or with a limit of 0 all.
func limited(events sequence, limit int) sequence {
	return func(yield func(client.Event, error) bool) {
		found := 0
		for ev, err := range events {
			found++
			if !yield(ev, err) || found == limit {
				return
			}
		}
	}
}

// queryPlan is a search as one query over one or two time ranges.
type queryPlan struct {
	logql  string
	ranges []queryRange // in the order of the output
}

// queryRange is [from, to). If after is set, only the events with greater ids count.
type queryRange struct {
	from, to time.Time
	after    *event.ID
}

// planQuery reports false if reads are the better path, or the only one. That includes invalid
// options, so that their errors are the same on both paths.
func (s *eventSearch) planQuery() (plan queryPlan, ok bool) {
	plainRead := s.filter == eventFilter{} && !s.many // a read seeks in its stream
	if plainRead || slices.Contains(cli.SerialLevels, s.options.Level) || !utf8.ValidString(s.name) {
		return plan, false
	}
	streams := "stream=" + logql.Quote(s.name)
	if s.many {
		streams = prefixMatcher(s.name)
	}
	plan.logql = s.filter.logql(streams)
	if _, err := logql.Parse(plan.logql); err != nil {
		return plan, false
	}
	plan.ranges, ok = queryRanges(s.options)
	return plan, ok
}

// prefixMatcher is the LogQL matcher of the streams with a prefix.
func prefixMatcher(prefix string) string {
	if prefix == "" {
		return `stream=~".+"`
	}
	return "stream=~" + logql.Quote(regexp.QuoteMeta(prefix)+".*")
}

// queryRanges translates the bounds of a read. Queries are bounded by times and not by ids, so the
// events that share their time with --after get a range of their own.
func queryRanges(o client.ReadOptions) (ranges []queryRange, ok bool) {
	from, to := event.MinTime, event.MaxTime
	var fromErr, toErr error
	if o.From != "" {
		from, fromErr = event.ParseTime(o.From)
	}
	if o.To != "" {
		to, toErr = event.ParseTime(o.To)
	}
	if fromErr != nil || toErr != nil {
		return nil, false
	}
	ranges = []queryRange{{from: from, to: to}}
	if o.After != "" {
		after, err := event.ParseID(o.After)
		if err != nil {
			return nil, false
		}
		nextTick := after.Time().Add(idTick)
		ranges = []queryRange{
			{from: timeflag.Later(from, after.Time()), to: timeflag.Earlier(to, nextTick), after: &after},
			{from: timeflag.Later(from, nextTick), to: to},
		}
	}
	ranges = slices.DeleteFunc(ranges, func(r queryRange) bool { return !r.from.Before(r.to) })
	if o.Desc {
		slices.Reverse(ranges)
	}
	return ranges, len(ranges) > 0
}

// excludes reports whether an event of the range's times is not after its id.
func (r queryRange) excludes(ev client.Event) bool {
	if r.after == nil {
		return false
	}
	id, err := event.ParseID(ev.ID)
	return err == nil && id.Compare(*r.after) <= 0
}

func (s *eventSearch) byQuery(ctx context.Context, c *client.Client, plan queryPlan) sequence {
	return func(yield func(client.Event, error) bool) {
		if err := s.checkPrefixPermission(ctx, c); err != nil {
			yield(client.Event{}, err)
			return
		}
		found := 0
		for _, r := range plan.ranges {
			o := client.QueryOptions{From: r.from, To: r.to, Desc: s.options.Desc, Level: s.options.Level, Timeout: eventread.LongestQuery, Progress: s.progress}
			if s.options.From == "" && s.options.After == "" {
				o.From = time.Time{} // a read without a start gets no warning of a cutoff
			}
			if s.options.Limit > 0 && r.after == nil {
				o.Limit = s.options.Limit - found
			}
			for m, err := range c.Query(ctx, plan.logql, o) {
				if err == nil && r.excludes(m.Event) {
					continue
				}
				if !s.many {
					m.Stream = ""
				}
				found++
				if !yield(withTimeOfID(m.Event), err) || err != nil || found == s.options.Limit {
					return
				}
			}
		}
	}
}

// withTimeOfID gives a match the time that a read shows. A query has the nanoseconds of a pushed line.
func withTimeOfID(ev client.Event) client.Event {
	if len(ev.Time) <= len("2006-01-02T15:04:05.0000000Z") {
		return ev
	}
	if id, err := event.ParseID(ev.ID); err == nil {
		ev.Time = string(event.AppendTime(nil, id.Time()))
	}
	return ev
}

// checkPrefixPermission refuses a user who may read only some streams of the prefix, as the other
// path does. A query would leave the other streams out without a word.
func (s *eventSearch) checkPrefixPermission(ctx context.Context, c *client.Client) error {
	if !s.many {
		return nil
	}
	for _, err := range c.Streams(ctx, client.ListOptions{Prefix: s.name, Limit: 1, Level: s.options.Level}) {
		return err
	}
	return nil
}
