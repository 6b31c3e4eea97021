package timeparse

import (
	"fmt"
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

// part is a set of the parts at the end of a time.
type part uint8

const (
	secondsPart  part = 1 << iota // whole seconds
	fractionPart                  // after a comma
	meridiemPart
	zonePart
	utcPart    // the zone UTC or GMT
	offsetPart // after that zone
	yearPart   // only if the date has none, as in ctime's format
)

// text reads a time by the user's layout, or else in any spelling of this grammar:
//
//	[weekday] date [clock part* [remark]]
func (p *Parser) text(text string) (time.Time, error) {
	s := scanner{rest: strings.TrimSpace(text)}
	if p.layout == "" && strings.HasPrefix(s.rest, "[") && strings.HasSuffix(s.rest, "]") { // as in an access log
		s.rest = s.rest[1 : len(s.rest)-1]
	}
	var f fields
	found := p.head(&s, &f)
	for found && s.part(&f) != 0 {
	}
	s.spaces()
	if found && (s.rest == "" || s.remark(&f)) {
		return p.resolve(&f, text)
	}
	if p.layout == "" && p.order == unknownOrder && hasShortYear(text) {
		return time.Time{}, fmt.Errorf("is no time: %s may begin with its day, month or year; give %[2]sdmy, %[2]smdy or %[2]sLAYOUT", quote(text), p.option("time_format"))
	}
	if p.layout == "" {
		return time.Time{}, p.unreadable(text)
	}
	if t, ok := rfc3339(text); ok { // it can mean nothing else, and it is what Dunlin itself writes
		return t, nil
	}
	return time.Time{}, p.misfit(text)
}

// hasShortYear recognizes a time that only lacks the order of its date, such as 3/14/26.
func hasShortYear(text string) bool {
	for _, order := range []dateOrder{dayFirst, monthFirst} {
		p := Parser{order: order}
		s := scanner{rest: strings.TrimSpace(text)}
		var f fields
		if p.head(&s, &f) && f.hasYear && f.valid() && s.rest == "" {
			return true
		}
	}
	return false
}

// head reads a time up to the end of its clock, or of the user's layout.
func (p *Parser) head(s *scanner, f *fields) bool {
	if p.layout != "" {
		return s.match(p.layout, f)
	}
	return s.date(f, p.order) && ((s.rest == "" && f.hasYear) || s.clockAfterDate(f))
}

// date reads a date. Like all rules of the grammar, it may consume input and then fail.
func (s *scanner) date(f *fields, order dateOrder) bool {
	f.hasWeekday = s.weekday()
	if f.hasWeekday {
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
		return s.yearLastDate(f, order)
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
func (s *scanner) yearLastDate(f *fields, order dateOrder) bool {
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
		shortYearOK := order != unknownOrder || (named && (spaced || f.hasWeekday))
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

// part reads one more part after the clock, and returns 0 if there is none. A tab ends a time.
func (s *scanner) part(f *fields) (read part) {
	ahead := scanner{rest: strings.TrimLeft(s.rest, blanks)}
	endsIn := f.endsIn
	f.endsIn = 0
	hasZone := f.hasOffset || f.zoneName != ""
	switch {
	case !f.hasClock:
		return 0
	case endsIn == secondsPart && s.fractionAfter(",", f):
		return fractionPart
	case endsIn == utcPart && ahead.offset(f):
		read = offsetPart
	case !hasZone && f.meridiem == 0 && ahead.meridiem(f):
		read = meridiemPart
	case !hasZone && ahead.zone(f):
		read = zonePart
	case !f.hasYear && ahead.year(f):
		read = yearPart
	case !f.hasOffset && (ahead.literal("[!") || ahead.oneOf("[")) && ahead.zone(f) && ahead.oneOf("]"): // Java and RFC 9557
		read = zonePart
	default:
		return 0
	}
	s.skip(len(s.rest) - len(ahead.rest))
	return read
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
	f.hasClock = true
	switch run := digitRun(s.rest); {
	case run == len("HHmm"):
		s.basicClock(f)
		return true
	case run == len("HHmmss"):
		s.basicClock(f)
	case !s.number(&f.hour, 1, 2) || !s.oneOf(":") || !s.number(&f.minute, 2, 2):
		return false
	case !s.oneOf(":"):
		return true
	case !s.number(&f.second, 2, 2):
		return false
	}
	s.endSeconds(f)
	return true
}

// endSeconds reads a fraction after a point, or milliseconds after a colon, as SQL Server writes them.
func (s *scanner) endSeconds(f *fields) {
	hasMillis := s.rest != "" && digitRun(s.rest[1:]) == 3 && s.fractionAfter(":", f)
	if !hasMillis && !s.fractionAfter(".", f) {
		f.endsIn = secondsPart
	}
}

// remark reads what programs add after a time. An offset has decided the instant
// by then, so a name beside it is not looked up.
func (s *scanner) remark(f *fields) bool {
	if !f.hasOffset {
		return false
	}
	if s.oneOf("[(") { // [Europe/Berlin], or (Central European Standard Time)
		return strings.HasSuffix(s.rest, "]") || strings.HasSuffix(s.rest, ")")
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
