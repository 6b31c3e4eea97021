package table

import (
	"cmp"
	"errors"
	"fmt"
	"regexp"
	"slices"
	"strings"
	"time"

	"github.com/dunlindb/dunlin/internal/input/timeparse"
)

var (
	clockAlone  = regexp.MustCompile(`^\d\d?:\d\d(?::\d\d(?:[.,]\d+)?)?(?: ?[AaPp][Mm])?(?:Z| ?UTC| ?[-+]\d\d(?::?\d\d)?)?$`)
	clockDigits = regexp.MustCompile(`^(?:\d{1,6}|\d\d?\.\d\d)$`)
	hasClock    = regexp.MustCompile(`\d:\d\d`)
	// shortYear matches a date that no parser reads without a format, such as 14.03.26 or 3/14/26.
	shortYear = regexp.MustCompile(`^(?:[0-3]\d[.-][0-3]\d[.-]|[0-3]?\d/[0-3]?\d/)\d\d(?:$| )`)
	midnight  = regexp.MustCompile(`[ T]00:00(?::00(?:\.0+)?)?$`)

	namedAsTime  = regexp.MustCompile(`(?i)time|dat[eu]|zeit|stamp|epoch|unix|created|_at$|^(?:ts?|at|when|day)$`)
	namedAsOther = regexp.MustCompile(`(?i:candidate|mandate|[_ -](?:id|by|no|nr|number)$)|[a-z](?:Id|ID|By)$`)
	namedAsDate  = regexp.MustCompile(`(?i)(?:^|[_ -])date(?:$|[_ -])|datum|^day$`)
	namedAsClock = regexp.MustCompile(`(?i)^(?:uhrzeit|zeit|clock)$`)
)

func isNameOfTime(name string) bool {
	return namedAsTime.MatchString(name) && !namedAsOther.MatchString(name)
}

// timeOf joins the cells of a row's time.
func (h *header) timeOf(cells []string, flag Decimal) string {
	if len(h.time) == 1 {
		return timeText(cells[h.time[0]], flag)
	}
	var parts []string
	for _, i := range h.time {
		parts = append(parts, strings.TrimSpace(cells[i]))
	}
	if isClock(parts[1]) {
		parts[0] = midnight.ReplaceAllString(parts[0], "")
	}
	return strings.Join(parts, " ")
}

// timeText writes a number, such as a spreadsheet's days, with a point.
func timeText(cell string, flag Decimal) string {
	cell = strings.TrimSpace(cell)
	if strings.Count(cell, ",") != 1 && flag != Comma {
		return cell
	}
	return cmp.Or(flag.plain(cell), Comma.plain(cell), cell)
}

// isTime also accepts a date whose order of day and month other rows, or a flag, must show.
func isTime(text string, o Options) bool {
	_, err := o.Times.Parse(text)
	return err == nil || errors.Is(err, timeparse.ErrAmbiguousOrder) || shortYear.MatchString(text)
}

// showsTime reports whether a cell is evidence that its column has times. A number of the future is rather an id.
func showsTime(cell string, o Options) bool {
	text := timeText(cell, o.Decimal)
	if !isNumber(text) {
		return strings.ContainsAny(text, "0123456789") && isTime(text, o)
	}
	at, err := o.Times.Parse(text)
	return err == nil && at.Before(time.Now().AddDate(1, 0, 0))
}

func isNumber(cell string) bool {
	return isDigits(cell) || Point.plain(cell) != "" || Comma.plain(cell) != ""
}

func isClock(cell string) bool { return clockAlone.MatchString(strings.TrimSpace(cell)) }

// isDate recognizes a time without a time of day, or with the midnight that databases add to a date.
func isDate(cell string, o Options) bool {
	return !hasClock.MatchString(midnight.ReplaceAllString(strings.TrimSpace(cell), "")) && isSpelledTime(cell, o)
}

func isSpelledTime(cell string, o Options) bool {
	return !isNumber(strings.TrimSpace(cell)) && showsTime(cell, o)
}

// columnsWhere returns the columns in which most cells with text are of a kind.
func (h *header) columnsWhere(rows [][]string, is func(column int, cell string) bool) (found []int) {
	for i := range h.names {
		lead, count := 0, 0
		for _, row := range rows {
			switch {
			case !hasText(row[i]):
			case is(i, row[i]):
				lead++
				count++
			default:
				lead--
			}
		}
		if count > 0 && lead >= 0 {
			found = append(found, i)
		}
	}
	return found
}

// namedTime returns the columns that the options name for the time, or nil unless the header has them all.
func (h *header) namedTime(o Options) (found []int) {
	name := cmp.Or(o.Time, "time")
	if i := h.column(name); i != noColumn {
		return []int{i}
	}
	for part := range strings.SplitSeq(name, ",") {
		found = append(found, h.column(part))
	}
	if slices.Contains(found, noColumn) {
		return nil
	}
	return found
}

// findTime chooses the columns of the time, by the header's first rows. The result is a doubt, or "".
func (h *header) findTime(rows [][]string, o Options) (doubt string) {
	if o.NoTime {
		return ""
	}
	if h.time = h.namedTime(o); o.Time != "" {
		return ""
	}
	clocks := h.columnsWhere(rows, func(_ int, cell string) bool { return isClock(cell) })
	dates := h.columnsWhere(rows, func(_ int, cell string) bool { return isDate(cell, o) })
	numberedDates := h.columnsWhere(rows, h.isNumberedDate)
	if h.time != nil {
		if slices.Contains(clocks, h.time[0]) && len(dates) == 1 && numberedDates == nil && h.isOnlyDate(dates[0], rows) {
			h.time = []int{dates[0], h.time[0]}
		}
		return ""
	}
	// An account's number may look like a Unix time, so a number needs the name of its column too.
	hasName := make([]bool, len(h.names))
	for i, name := range h.names {
		hasName[i] = isNameOfTime(name)
	}
	found := h.columnsWhere(rows, func(i int, cell string) bool { return isSpelledTime(cell, o) || (hasName[i] && showsTime(cell, o)) })
	if found == nil {
		return ""
	}
	h.time = found[:1]
	name := h.field(found[0])
	found = append(found, slices.DeleteFunc(numberedDates, func(i int) bool { return slices.Contains(found, i) })...)
	clocks = append(clocks, h.columnsWhere(rows, h.isNumberedClock)...)
	switch {
	case len(found) > 1:
		return fmt.Sprintf("the columns %s have times: name that of the events, as in --time-field '%s'", h.list(found), name)
	case clocks != nil && slices.Contains(dates, found[0]): // they may be durations
		return fmt.Sprintf("the column %q has dates, and %q may have their times of day: give --time-field '%[1]s,%[2]s', or --time-field '%[1]s'", name, h.field(clocks[0]))
	}
	return ""
}

// isNumberedDate recognizes 20260314, or a spreadsheet's 46095, in a column such as "Date".
func (h *header) isNumberedDate(column int, cell string) bool {
	cell = strings.TrimSpace(cell)
	return isDigits(cell) && (len(cell) == 5 || len(cell) == 8) && namedAsDate.MatchString(h.names[column])
}

// isNumberedClock recognizes 10.30 or 1030 in a column such as "Uhrzeit".
func (h *header) isNumberedClock(column int, cell string) bool {
	return clockDigits.MatchString(strings.TrimSpace(cell)) && namedAsClock.MatchString(h.names[column])
}

// isOnlyDate reports whether a column surely has the dates of the rows. One that is empty so far may have dates too.
func (h *header) isOnlyDate(column int, rows [][]string) bool {
	filled := h.columnsWhere(rows, func(i int, _ string) bool { return h.names[i] != "" })
	return isNameOfTime(h.names[column]) || len(filled) == countTexts(h.names)
}

// checkTime reports whether a row has a time, or needs none. If not, its event is refused later, by the reason that
// the parser gives. The error is for a time of day without its date.
func (r *Reader) checkTime(row []string) (hasTime bool, err error) {
	h := r.header
	if h.time == nil {
		return true, nil
	}
	text := h.timeOf(row, r.o.Decimal)
	_, err = r.o.Times.Parse(text)
	switch {
	case len(h.time) == 1 && isClock(text):
		return false, r.refuseRow("has the time %q, which lacks a date: name both columns, as in --time-field '%s,%s'",
			text, cmp.Or(r.otherColumn(row, isDate), "DATE_COLUMN"), h.field(h.time[0]))
	case err == nil || errors.Is(err, timeparse.ErrAmbiguousOrder):
		return true, nil
	case shortYear.MatchString(text) && !r.o.Times.HasLayout():
		r.doubts.add(aboutTimeFormat, "the time on line %d %v", r.in.first, err)
		return true, nil
	case errors.Is(err, timeparse.ErrAmbiguousNumber):
		r.doubts.add(aboutTimeFormat, "the time on line %d %v%s", r.in.first, err, r.adviseOtherColumn(row, text))
	}
	r.countFault()
	return false, nil
}

// otherColumn returns the name of the first column, besides that of the time, whose cell is of a kind. It may return "".
func (r *Reader) otherColumn(row []string, is func(string, Options) bool) string {
	for i, cell := range row {
		if !slices.Contains(r.header.time, i) && is(cell, r.o) {
			return r.header.field(i)
		}
	}
	return ""
}

// adviseOtherColumn continues the doubt about a number that stands for a row's time.
func (r *Reader) adviseOtherColumn(row []string, number string) string {
	if date := r.otherColumn(row, isDate); date != "" && clockDigits.MatchString(number) {
		return fmt.Sprintf(". If it is a time of day, name both columns, as in --time-field '%s,%s'", date, r.header.field(r.header.time[0]))
	}
	if other := r.otherColumn(row, showsTime); other != "" {
		return fmt.Sprintf(". If the times are in another column, name it, as in --time-field '%s'", other)
	}
	return ""
}
