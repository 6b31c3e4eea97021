package causes

import (
	"fmt"
	"maps"
	"slices"

	"github.com/dunlindb/dunlin/internal/input/units"
)

// Failures counts the events of a log query's result by their label __error__.
type Failures map[string]int64

// Add counts an event. An empty reason is no failure.
func (f Failures) Add(reason string) {
	if reason != "" {
		f[reason]++
	}
}

var failureMeanings = map[string]string{
	"JSONParserErr":     `: the line is not a JSON object. To leave such events out, add | __error__="" after json`,
	"LogfmtParserErr":   ": the line has text that is no key=value pair, so later pairs are missing. To skip only that text, remove --strict",
	"TemplateFormatErr": ": a template cannot use a value, such as a divisor of 0, or exceeds a limit. The line or the label is unchanged",
	"LabelFilterErr":    `: a compared label is not a number, so the event has passed unjudged. To leave such events out, add | __error__="" after the comparison`,
	"LabelsTooLarge":    ": the labels exceed 2 MiB, so some are missing. Name the fields that json shall extract",
	"LineTooLarge":      ": the formatted line would exceed 2 MiB, so the line is shown as stored",
}

// Remarks returns a sentence for each kind of failure.
func (f Failures) Remarks() (remarks []string) {
	for _, reason := range slices.Sorted(maps.Keys(f)) {
		remarks = append(remarks, fmt.Sprintf("The result has %s marked with __error__=%q%s.", countEvents(f[reason]), quoted.clip(reason), failureMeanings[reason]))
	}
	return remarks
}

// TextLines is the warning on a metric that has met lines which json could not parse.
func TextLines(n int64) string {
	return fmt.Sprintf(`The json stage has met %s whose line is not a JSON object. Counts include such events, and unwrap skips them. To leave them out, add | __error__="" after json.`, countEvents(n))
}

func countEvents(n int64) string { return units.Count(n, "event", "events") }
