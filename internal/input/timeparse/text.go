package timeparse

import (
	"strings"
	"time"
)

// dateOrder says how to read a date such as 01/02/2026.
type dateOrder uint8

const (
	unknownOrder dateOrder = iota
	dayFirst
	monthFirst
)

var dateOrders = map[string]dateOrder{"dmy": dayFirst, "mdy": monthFirst}

// text reads a time in any spelling of this grammar:
//
//	[weekday] date [clock [AM|PM] [zone] [year] [zone] [remark]]
//
// The year comes late only if the date has none, as in ctime's format.
func (p *Parser) text(text string) (time.Time, error) {
	s := scanner{rest: strings.TrimSpace(text)}
	if strings.HasPrefix(s.rest, "[") && strings.HasSuffix(s.rest, "]") { // as in an access log
		s.rest = s.rest[1 : len(s.rest)-1]
	}
	var f fields
	if !s.date(&f, p.order) {
		return time.Time{}, p.unreadable(text)
	}
	plainDate := s.rest == "" && f.hasYear
	if !plainDate && !s.afterDate(&f) {
		return time.Time{}, p.unreadable(text)
	}
	return p.resolve(&f, text)
}

// date reads a date. Like all rules of the grammar, it may consume input and then fail.
func (s *scanner) date(f *fields, order dateOrder) bool {
	hasWeekday := s.weekday()
	if hasWeekday {
		s.oneOf(",.")
		s.spaces()
	}
	switch digitRun(s.rest) {
	case 0: // Mar 14, 2026
		if !s.monthName(f) {
			return false
		}
		s.dateSeparator()
		if !s.dayOfMonth(f) {
			return false
		}
		s.optionalYear(f)
		return true
	case 1, 2:
		return s.yearLastDate(f, order, hasWeekday)
	case 4: // 2026-03-14, 2026/3/14, 2026-Mar-14
		return s.year(f) && s.dateSeparator() && (s.number(&f.month, 1, 2) || s.monthName(f)) &&
			s.dateSeparator() && s.number(&f.day, 1, 2)
	case 8, 14: // ISO 8601's basic format, and ASN.1's, which has no T
		s.basicDate(f)
		return true
	}
	return false
}

func (s *scanner) dateSeparator() bool {
	punctuated := s.oneOf("-/.,")
	return s.spaces() || punctuated
}

func (s *scanner) dayOfMonth(f *fields) bool {
	if !s.number(&f.day, 1, 2) {
		return false
	}
	_ = s.literal("st") || s.literal("nd") || s.literal("rd") || s.literal("th")
	return true
}

// optionalYear takes a year of four digits, if one follows.
func (s *scanner) optionalYear(f *fields) {
	ahead := scanner{rest: s.rest}
	if ahead.dateSeparator() && digitRun(ahead.rest) == 4 {
		s.dateSeparator()
		s.year(f)
	}
}

// yearLastDate reads 14 Mar 2026, 14/Mar/2026, 14.03.2026 or 3/14/2026.
func (s *scanner) yearLastDate(f *fields, order dateOrder, hasWeekday bool) bool {
	s.dayOfMonth(f)
	spaced := s.spaces()
	if !spaced && !s.dateSeparator() {
		return false
	}
	named := s.monthName(f)
	if !named && !s.number(&f.month, 1, 2) {
		return false
	}
	s.optionalYear(f)
	if !f.hasYear {
		// 14-03-26 might begin with its year. RFC 822 and RFC 850 are known not to.
		shortYearOK := order != unknownOrder || named && (spaced || hasWeekday)
		ahead := scanner{rest: s.rest}
		isClock := ahead.spaces() && strings.IndexByte(ahead.rest, ':') == digitRun(ahead.rest)
		if !(named && isClock) && !(shortYearOK && s.dateSeparator() && s.shortYear(f)) {
			return false
		}
	}
	f.inDigits = !named && order == unknownOrder
	switch {
	case !f.inDigits:
	case f.month > 12:
		f.shows = monthFirst
	case f.day > 12:
		f.shows = dayFirst
	default:
		f.orderUnknown = f.day != f.month
	}
	if !named && (order == monthFirst || f.shows == monthFirst) {
		f.day, f.month = f.month, f.day
	}
	return true
}

// afterDate reads the clock and all that follows it.
func (s *scanner) afterDate(f *fields) bool {
	if !s.clockAfterDate(f) {
		return false
	}
	s.spaces()
	s.meridiem(f)
	s.spaces()
	zoned := s.zone(f)
	s.spaces()
	if !f.hasYear && s.year(f) {
		s.spaces()
		if !zoned {
			s.zone(f)
			s.spaces()
		}
	}
	return s.rest == "" || s.remark(f)
}

// clockAfterDate reads the clock and its separator from the date.
func (s *scanner) clockAfterDate(f *fields) bool {
	// After a dash, hours and minutes alone may be the date's offset: 2026-03-14-05:00.
	if strings.HasPrefix(s.rest, "-") && digitRun(s.rest[1:]) != len("HHmmss") && strings.Count(s.rest, ":") < 2 {
		return false
	}
	if !s.oneOf("Tt_:-") {
		s.oneOf(",")
		s.spaces()
		_ = s.literal("at ") || s.literal("@ ") || s.literal("- ")
	}
	return s.clock(f)
}

func (s *scanner) clock(f *fields) bool {
	switch digitRun(s.rest) {
	case 4:
		s.basicClock(f)
		return true
	case 6:
		s.basicClock(f)
		s.optionalFraction(f)
		return true
	}
	if !s.number(&f.hour, 1, 2) || !s.oneOf(":") || !s.number(&f.minute, 2, 2) {
		return false
	}
	if !s.oneOf(":") {
		return true
	}
	if !s.number(&f.second, 2, 2) {
		return false
	}
	if strings.HasPrefix(s.rest, ":") && digitRun(s.rest[1:]) == 3 { // milliseconds, as SQL Server writes them
		s.skip(1)
		return s.fraction(f)
	}
	s.optionalFraction(f)
	return true
}

// remark reads what programs add after a time. An offset has decided the instant
// by then, so a name beside it is not looked up.
func (s *scanner) remark(f *fields) bool {
	if s.oneOf("[") { // Java and RFC 9557: [Europe/Berlin]
		s.oneOf("!")
		if f.hasOffset {
			return strings.HasSuffix(s.rest, "]")
		}
		return s.zone(f) && s.rest == "]"
	}
	if !f.hasOffset {
		return false
	}
	if s.oneOf("(") { // JavaScript and mail: (Central European Standard Time)
		return strings.HasSuffix(s.rest, ")")
	}
	// Go: the zone's abbreviation, which may be an offset again, and the monotonic clock.
	var again fields
	if !s.zone(&again) || again.hasOffset && again.offset != f.offset {
		return false
	}
	if s.literal(" m=") && s.oneOf("+-") {
		_, ok := splitDecimal(s.rest)
		return ok
	}
	return s.rest == ""
}
