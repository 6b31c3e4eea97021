package eventfile

import (
	"fmt"
	"time"

	"github.com/dunlindb/dunlin/cmd/dunlin/internal/text"
	"github.com/dunlindb/dunlin/event"
	"github.com/dunlindb/dunlin/internal/input/timeparse"
)

// Remarks says where the stored events may differ from what the user expects of the file.
func (s *Source) Remarks() (remarks []string) {
	c := s.Counts()
	add := func(format string, args ...any) { remarks = append(remarks, fmt.Sprintf(format, args...)) }
	// A field in RFC 3339 has only one reading.
	if _, err := time.Parse(time.RFC3339, c.FirstTimeText); c.FirstTimeText != "" && (err != nil || isText(s.o.Format)) {
		add("note: the first time, %q, was read as %s", c.FirstTimeText, event.AppendTime(nil, c.FirstTime))
	}
	if c.Wrapper != "" {
		add("warning: each line is one event, but %s", c.Wrapper)
	}
	remarks = append(remarks, s.remarksOfTable()...)
	if c.FirstTied > 0 {
		add("warning: line %d has the time of the row before it. With a column as --key, such rows are read back in another order than the table's. "+
			"--key line keeps their order, but makes other ids: delete the stored events before you load the table with it", c.FirstTied)
	}
	if c.Zeros > 0 {
		add("note: skipped %s, such as copytruncate or a power cut leaves", text.Count(int(c.Zeros), "NUL byte", "NUL bytes"))
	}
	if c.Expired > 0 {
		add("note: %s left out", text.Count(c.Expired, "expired event was", "expired events were"))
	}
	if c.Untimed > 0 {
		add("note: %s no time that fits --time-format where the other lines have theirs, and got the time of a neighboring line",
			text.Count(c.Untimed, "line has", "lines have"))
	}
	if c.PassedOver > 0 {
		add("note: the first of those with a date is line %d: its date was taken for a part of the message", c.PassedOver)
	}
	if y := c.Years; y.Times > 0 {
		years := fmt.Sprintf("the year %d", y.Min)
		if y.Max > y.Min {
			years = fmt.Sprintf("the years %d to %d", y.Min, y.Max)
		}
		add("note: %s no year, and got %s. --year gives the year of the first one", text.Count(y.Times, "time has", "times have"), years)
	}
	if c.Years.Reordered {
		add("warning: each of those times got the latest year that is not in the future, which has changed their order. --year keeps the order")
	}
	if c.RepeatedHour > 0 {
		add("warning: the time of line %d %s. The input has %s", c.FirstRepeatedHour, timeparse.RepeatedHourWarning, text.Count(c.RepeatedHour, "such time", "such times"))
	}
	if j := c.FirstJump; c.Jumps > 0 {
		add("warning: the times make %s, first on line %d, from %s to %s", text.Count(c.Jumps, "large jump", "large jumps"),
			j.Line, j.From.Format(time.RFC3339), j.To.Format(time.RFC3339))
	}
	if c.Unterminated && s.o.Key != "" {
		add("note: the last line has no line end. If the input may still grow, add --growing, or a later append stores the complete line beside it")
	}
	if c.HeldBack > 0 && s.o.Ending == Growing {
		add("note: line %d is left out, because it has no line end yet", c.HeldBack)
	}
	return remarks
}
