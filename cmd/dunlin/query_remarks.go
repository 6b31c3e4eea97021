package main

import (
	"fmt"
	"regexp"
	"strings"
	"time"

	"github.com/dunlindb/dunlin/client"
	"github.com/dunlindb/dunlin/cmd/dunlin/text"
	"github.com/dunlindb/dunlin/internal/query/logql"
)

// starredStream finds a matcher whose value is a plain name and a star.
var starredStream = regexp.MustCompile(`[{,]\s*stream\s*(=~?)\s*"([\pL\pN_/:. -]*)\*"`)

// globHint is a further line for the remark on an empty result, if a selector looks like a shell pattern.
func globHint(query string) string {
	for _, match := range starredStream.FindAllStringSubmatch(query, -1) {
		stem, dotted := strings.CutSuffix(match[2], ".")
		if match[1] == "=" || !dotted {
			return fmt.Sprintf("\nTo select a prefix, use a regular expression: stream=~%q.", stem+".*")
		}
	}
	return ""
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
		earliest = earlier(earliest, time.Unix(0, from))
	}
	if f.start.Sub(earliest) <= time.Second {
		return ""
	}
	return fmt.Sprintf("The point at %s reaches back to %s, before --since: each point covers the [range] before its time, and the last is at --until.",
		text.Time(&o.From), text.Time(&earliest))
}
