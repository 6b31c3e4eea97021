package timeparse

import (
	"errors"
	"fmt"
	"math"
	"regexp"
	"strconv"
	"strings"
	"time"
)

// ErrAmbiguousNumber is wrapped by the error for a number that may be something else than a Unix time.
var ErrAmbiguousNumber = errors.New("is ambiguous")

// numberForm says what a number counts.
type numberForm uint8

const (
	detect   numberForm = iota // Unix time, unless another form is more plausible
	unixTime                   // in the unit that its size tells
	unixSeconds
	unixMillis
	unixMicros
	unixNanos
	ticks       // .NET: 100 ns since the year 1, on a wall clock
	filetime    // Windows: 100 ns since 1601
	spreadsheet // days since 1899-12-30, on a wall clock
	julian      // days since noon of 4714-11-24 BC
	dateDigits  // yyyy, then as much of MMddHHmmss and a fraction as there is
)

var numberForms = map[string]numberForm{
	"unix": unixTime, "epoch": unixTime,
	"s": unixSeconds, "seconds": unixSeconds, "unix_s": unixSeconds, "%s": unixSeconds,
	"ms": unixMillis, "milliseconds": unixMillis, "unix_ms": unixMillis,
	"us": unixMicros, "microseconds": unixMicros, "unix_us": unixMicros, "µs": unixMicros,
	"ns": unixNanos, "nanoseconds": unixNanos, "unix_ns": unixNanos,
	"ticks": ticks, "filetime": filetime, "julian": julian,
	"spreadsheet": spreadsheet, "excel": spreadsheet,
	"digits": dateDigits, "iso8601": dateDigits, "rfc3339": dateDigits,
}

// Where the other forms begin, in seconds before 1970.
const (
	ticksEpoch       = 62135596800
	filetimeEpoch    = 11644473600
	spreadsheetEpoch = 25569 * daySeconds
	julianEpoch      = 2440587*daySeconds + daySeconds/2

	daySeconds = 24 * 60 * 60
)

// A date from 2000 until 2100 is recent; an earlier one is decades ago.
const (
	recentFromUnix = 946684800
	recentEndUnix  = 4102444800
	// Counts of days are small numbers, which tests and counters use as Unix times too.
	// So they are recent only up to dayCountYearsAhead, and whole ones, such as 43200,
	// only within wholeDaysAround of the present.
	dayCountYearsAhead = 5
	wholeDaysAround    = 366 * daySeconds * time.Second
)

// rivals are the forms whose recent dates look like Unix times of decades ago.
var rivals = [...]struct {
	form       numberForm
	name, what string
}{
	{dateDigits, "digits", "a date in digits"},
	{ticks, "ticks", ".NET ticks"},
	{filetime, "filetime", "a Windows FILETIME"},
	{spreadsheet, "spreadsheet", "a spreadsheet's days"},
	{julian, "julian", "a Julian day"},
}

var (
	// yearLast matches MMyyyy, M.yyyy, MM.yyyy, and a day and a month in either order before the year.
	yearLast = regexp.MustCompile(`^((0[1-9]|1[0-2])\.?|[1-9]\.|[0-3]\d[0-3]\d)20\d\d$`)
	// shortYear matches yyMMdd from 2020 to 2039. Other years would refuse too many small Unix times.
	shortYear = regexp.MustCompile(`^[23]\d(0[1-9]|1[0-2])(0[1-9]|[12]\d|3[01])$`)
)

// decimal is a number as its digits, so that none is lost to floating point.
type decimal struct {
	negative        bool
	whole, fraction string
	value           int64 // of whole; math.MaxInt64 if it is larger
}

// splitDecimal reads -?digits(.digits)?.
func splitDecimal(s string) (decimal, bool) {
	var n decimal
	s, n.negative = strings.CutPrefix(s, "-")
	end := 0
	for ; end < len(s) && isDigit(s[end]); end++ {
		if n.value >= math.MaxInt64/10 {
			n.value = math.MaxInt64
			continue
		}
		n.value = n.value*10 + int64(s[end]-'0')
	}
	n.whole = s[:end]
	if end == 0 || end == len(s) {
		return n, end > 0
	}
	n.fraction = s[end+1:]
	return n, s[end] == '.' && n.fraction != "" && digitRun(n.fraction) == len(n.fraction)
}

// plainDecimal rewrites the other spellings of a number: with spaces around it, an
// exponent, or in .NET's /Date(…)/. It returns anything else as no number.
func plainDecimal(s string) string {
	const exponentMax = 40
	s = strings.TrimSpace(s)
	if inner, ok := strings.CutPrefix(s, "/Date("); ok && strings.HasSuffix(inner, ")/") {
		millis := inner[:digitRun(inner)] // an offset may follow, which does not change the instant
		if len(millis) < len("100000000000") {
			return "" // it would be taken for seconds
		}
		return millis
	}
	mark := strings.IndexAny(s, "eE")
	if mark < 0 {
		return s
	}
	n, ok := splitDecimal(s[:mark])
	if !ok || n.negative {
		return ""
	}
	exponent, err := strconv.Atoi(s[mark+1:])
	if err != nil || exponent < -exponentMax || exponent > exponentMax {
		return ""
	}
	padding := strings.Repeat("0", exponentMax+1)
	all := padding + n.whole + n.fraction + padding
	point := len(padding) + len(n.whole) + exponent
	whole := strings.TrimLeft(all[:point-1], "0") + all[point-1:point]
	return strings.TrimSuffix(whole+"."+strings.TrimRight(all[point:], "0"), ".")
}

// number reads n, which the user wrote as s.
func (p *Parser) number(n decimal, s string) (time.Time, error) {
	t, ok := p.inForm(n, p.form)
	if !ok {
		return t, p.misfit(s)
	}
	if p.form != detect || n.negative || t.Unix() >= recentFromUnix && t.Unix() < endUnix {
		return t, nil
	}
	for _, rival := range rivals {
		other, ok := p.inForm(n, rival.form)
		if !ok || !p.recent(other, rival.form, n) {
			continue
		}
		asUnix := "after 2200"
		if inRange(t) {
			asUnix = t.UTC().Format(time.RFC3339)
		}
		return time.Time{}, fmt.Errorf("%w: %s is %s as Unix time, but %s as %s; give %[6]s%[7]s or %[6]sunix",
			ErrAmbiguousNumber, quote(s), asUnix, other.UTC().Format(time.RFC3339), rival.what, p.option("time_format"), rival.name)
	}
	if p.RecentNumbers && t.Unix() < recentFromUnix {
		return time.Time{}, fmt.Errorf("%w: %s is %s as Unix time; give %[4]sunix if that is meant, or else %[4]sLAYOUT",
			ErrAmbiguousNumber, quote(s), t.UTC().Format(time.RFC3339), p.option("time_format"))
	}
	if p.isBound && mayBeDate(strings.Clone(s)) { // a copy, so that s can stay on the caller's stack
		return time.Time{}, fmt.Errorf("is ambiguous: %s is %s as Unix time, but may be a date in digits; give a date such as 2026-01-02, or %sunix",
			quote(s), t.UTC().Format(time.RFC3339), p.option("time_format"))
	}
	return t, nil
}

// mayBeDate recognizes the dates in digits that people type, but that no time format reads.
func mayBeDate(s string) bool {
	s = strings.TrimSpace(s)
	return yearLast.MatchString(s) || shortYear.MatchString(s)
}

// recent reports whether t, which is n in a form, is a plausible time for an event.
func (p *Parser) recent(t time.Time, form numberForm, n decimal) bool {
	if form == dateDigits {
		return p.plausibleDigits(n)
	}
	if t.Unix() < recentFromUnix || t.Unix() >= recentEndUnix {
		return false
	}
	switch {
	case form != spreadsheet && form != julian:
		return true
	case nanosOf(n.fraction) == 0:
		return t.Sub(p.now()).Abs() <= wholeDaysAround
	}
	return t.Year() <= p.now().Year()+dayCountYearsAhead
}

// plausibleDigits reports whether a valid date in digits may well be meant as a date. People
// write any year that an event may have, and 9999 for "no end".
func (p *Parser) plausibleDigits(n decimal) bool {
	// Test data counts in thousands. In a column of years, the other years are still refused.
	if n.value == 2000 && n.fraction == "" && !p.isBound {
		return false
	}
	year := n.whole[:len("yyyy")]
	return year >= "1970" && year <= "2200" || year == "9999"
}

// inForm reads a number in one form. Only a date in digits can fail: the others
// give a time that is out of range.
func (p *Parser) inForm(n decimal, form numberForm) (time.Time, bool) {
	switch form {
	case unixSeconds:
		return n.count(time.Second, 0), true
	case unixMillis:
		return n.count(time.Millisecond, 0), true
	case unixMicros:
		return n.count(time.Microsecond, 0), true
	case unixNanos:
		return n.count(time.Nanosecond, 0), true
	case ticks:
		return inZone(n.count(100*time.Nanosecond, ticksEpoch), p.zone), true
	case filetime:
		return n.count(100*time.Nanosecond, filetimeEpoch), true
	case spreadsheet:
		return inZone(n.days(spreadsheetEpoch), p.zone), true
	case julian:
		return n.days(julianEpoch), true
	case dateDigits:
		f, ok := n.date()
		if !ok || !f.valid() || f.second == 60 {
			return time.Time{}, false
		}
		return inZone(f.wall(), p.zone), true
	}
	return n.count(n.unixUnit(), 0), true
}

// unixUnit tells the unit by the size. Only before March 1973 does a smaller unit
// look like a larger one.
func (n *decimal) unixUnit() time.Duration {
	switch {
	case n.value < 1e11:
		return time.Second
	case n.value < 1e14:
		return time.Millisecond
	case n.value < 1e17:
		return time.Microsecond
	}
	return time.Nanosecond
}

// count reads n as units, of at most a second, since epoch seconds before 1970.
func (n *decimal) count(unit time.Duration, epoch int64) time.Time {
	perSecond := int64(time.Second / unit)
	seconds := min(n.value/perSecond, epoch+2*endUnix) // out of range, without overflow
	nanos := n.value % perSecond * int64(unit)
	for i := 0; i < len(n.fraction) && unit > 1; i++ {
		unit /= 10
		nanos += int64(n.fraction[i]-'0') * int64(unit)
	}
	if n.negative {
		return time.Unix(-seconds-epoch, -nanos).UTC()
	}
	return time.Unix(seconds-epoch, nanos).UTC()
}

// days reads n as days since epoch seconds before 1970. It rounds to milliseconds:
// such numbers come from floating point, where 06:30 is 06:29:59.9999997.
func (n *decimal) days(epoch int64) time.Time {
	const daysMax = 1 << 30
	if n.negative {
		return time.Time{}
	}
	withinDay := time.Duration(nanosOf(n.fraction)) * daySeconds
	return time.Unix(min(n.value, daysMax)*daySeconds-epoch, 0).UTC().Add(withinDay.Round(time.Millisecond))
}

// date reads n as yyyyMMdd[HH[mm[ss[SSS…]]]], as yyyyMMdd.HHmmss, or as a year or a month.
func (n *decimal) date() (fields, bool) {
	const dateLen, clockLen = len("yyyyMMdd"), len("HHmmss")
	if n.negative {
		return fields{}, false
	}
	if len(n.whole) < dateLen {
		return n.yearOrMonth()
	}
	clock, fraction := n.whole[dateLen:], n.fraction
	switch {
	case clock == "" && len(fraction) <= clockLen: // a float has lost its trailing zeros
		clock = fraction + "000000"[len(fraction):]
		fraction = ""
	case len(clock) > clockLen && len(clock)%3 == 0:
		fraction = clock[clockLen:]
		clock = clock[:clockLen]
	case len(clock) > clockLen || len(clock)%2 != 0:
		return fields{}, false
	case len(clock) < clockLen && strings.Trim(fraction, "0") != "":
		return fields{}, false
	}
	f := fields{hasYear: true, nanos: nanosOf(fraction)}
	date := scanner{rest: n.whole}
	date.basicDate(&f)
	rest := scanner{rest: clock}
	rest.basicClock(&f)
	return f, true
}

// yearOrMonth reads n as yyyy, yyyyMM or yyyy.MM, and returns the first day.
func (n *decimal) yearOrMonth() (fields, bool) {
	const yearLen, monthLen = len("yyyy"), len("yyyyMM")
	whole := nanosOf(n.fraction) == 0 // a float may have added .0
	year, month := int(n.value), 1
	switch {
	case len(n.whole) == yearLen && whole:
	case len(n.whole) == yearLen && len(n.fraction) <= len("MM"):
		month, _ = strconv.Atoi(n.fraction) // it has only digits
	case len(n.whole) == monthLen && whole:
		year, month = year/100, year%100
	default:
		return fields{}, false
	}
	return fields{hasYear: true, year: year, month: month, day: 1}, true
}

// nanosOf reads the digits after a decimal point as billionths.
func nanosOf(fraction string) int {
	nanos := 0
	for i := range 9 {
		nanos *= 10
		if i < len(fraction) {
			nanos += int(fraction[i] - '0')
		}
	}
	return nanos
}
