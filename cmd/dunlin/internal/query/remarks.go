package query

import (
	"fmt"
	"slices"
	"time"

	"github.com/dunlindb/dunlin/client"
	"github.com/dunlindb/dunlin/cmd/dunlin/internal/text"
	"github.com/dunlindb/dunlin/cmd/dunlin/internal/timeflag"
	"github.com/dunlindb/dunlin/internal/logql"
)

// printRemarks ends a query's output on standard error, with the likely causes last.
func (r *queryRun) printRemarks(remark string) {
	for _, line := range slices.Concat([]string{remark}, r.failures.Remarks(), r.warnings) {
		if line != "" {
			fmt.Fprintln(r.cmd.ErrOrStderr(), text.Plain(line))
		}
	}
	r.cutoff.Print(r.cmd.ErrOrStderr())
	r.warnings = nil // --follow has remarks again at its end
	clear(r.failures)
}

// timesHint follows the remark on an empty result, unless the node has named a more likely cause.
func (r *queryRun) timesHint(hint string) string {
	if len(r.warnings) > 0 {
		return ""
	}
	if r.onLabels && r.options.Tenant == "" {
		hint += " Lines that were pushed with X-Scope-OrgID need --tenant."
	}
	return " " + hint
}

// earlyStart is a remark if the first point of a series counts events from before --since.
func (f *queryFlags) earlyStart(query *logql.Query, o client.QueryOptions) string {
	if f.since == "" || o.Step == 0 {
		return ""
	}
	firstPoint := logql.Grid{Start: o.From.UnixNano(), End: o.From.UnixNano(), Step: 1}
	earliest := o.From
	for _, program := range query.Programs() {
		from, _ := program.Span(firstPoint)
		earliest = timeflag.Earlier(earliest, time.Unix(0, from))
	}
	if f.start.Sub(earliest) <= time.Second {
		return ""
	}
	return fmt.Sprintf("The point at %s reaches back to %s, before --since: each point covers the [range] before its time, and the last is at --until.",
		text.Time(&o.From), text.Time(&earliest))
}
