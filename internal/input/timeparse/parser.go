package timeparse

import (
	"fmt"
	"strconv"
	"strings"
	"time"
)

const (
	// endUnix is 2200-01-01, the first second that no event may have.
	endUnix = 7258118400
	// resolution is what event ids hold.
	resolution = 100 * time.Nanosecond
	// shownMax limits how much of a value an error repeats.
	shownMax = 64
)

// Parser reads times. The zero value detects the format and takes UTC where a
// time has no zone. A Parser without a Sequence is safe for concurrent use.
type Parser struct {
	// Flags makes errors name the options as a command line has them.
	Flags bool
	// Exact keeps every nanosecond, for the times of pushed lines and the bounds of queries.
	Exact bool
	// RecentNumbers refuses a number that is a Unix time before 2000, unless a format is named. In a column
	// of a table, such a number is rather a duration, a time of day or a date in digits.
	RecentNumbers bool
	// Now is the clock for times without a year; nil means time.Now.
	Now func() time.Time
	// Sequence, unless nil, learns from each time what later ones leave out.
	Sequence *Sequence

	zone   *time.Location // nil: UTC, and not named by the user
	format string         // as the user gave it
	form   numberForm
	order  dateOrder
	layout string // in strftime's notation

	isBound bool // see parseBound

	usualParts map[string]part // by Stamp.Shape: those of the first such time of a log
}

// OptionError is a format or a zone that New does not understand.
type OptionError struct {
	Option string // "time_format" or "tz"
	Reason string // continues the option's name
}

func (e *OptionError) Error() string { return e.Option + " " + e.Reason }

// New returns a parser. format names a unit, another form of number, the order of
// day and month, or a layout. zone is an IANA name or an offset, for times that
// have none. Either may be empty. The error is an *OptionError.
func New(format, zone string) (Parser, error) {
	p := Parser{format: format}
	if zone != "" {
		var ok bool
		p.zone, ok = namedZone(zone)
		if !ok {
			reason := fmt.Sprintf("is %s: give a zone such as Europe/Berlin or UTC, or an offset such as -05:00", quote(zone))
			return Parser{}, &OptionError{Option: "tz", Reason: reason}
		}
	}
	name := strings.ToLower(format)
	p.form = numberForms[name]
	p.order = dateOrders[name]
	if name == "" || name == "auto" || p.form != detect || p.order != unknownOrder {
		return p, nil
	}
	var err error
	p.layout, err = compileLayout(format)
	if err != nil {
		reason := fmt.Sprintf("is %s, which %v: give s, ms, us, ns, unix, ticks, filetime, spreadsheet, julian, digits, dmy, mdy, "+
			"or a layout such as %%d.%%m.%%Y %%H:%%M, dd.MM.yyyy HH:mm or 02.01.2006 15:04", quote(format), err)
		return Parser{}, &OptionError{Option: "time_format", Reason: reason}
	}
	return p, nil
}

// Parse reads a time. The result is in UTC, cut to 100 ns unless Exact is set, and from 1970 to 2200.
// The error continues the name of a field ("at is no time: …") and shows the value.
func (p *Parser) Parse(s string) (time.Time, error) {
	t, _, err := p.Read(s)
	return t, err
}

// Read is Parse, and reports whether the time is in the hour that its zone repeats. It then returns the first pass.
func (p *Parser) Read(s string) (t time.Time, inRepeatedHour bool, err error) {
	if t, err = p.instant(s); err != nil {
		return time.Time{}, false, err
	}
	later, inRepeatedHour := secondPass(t)
	switch {
	case inRepeatedHour && p.isBound:
		return time.Time{}, true, fmt.Errorf("is ambiguous: the clocks repeat %s in autumn; give %s or %s", quote(s), t.Format(time.RFC3339), later.Format(time.RFC3339))
	case p.Exact && inRange(t):
		return t.UTC(), inRepeatedHour, nil
	}
	t, err = checkRange(t, s)
	return t, inRepeatedHour, err
}

// HasLayout reports whether the user has named a layout.
func (p *Parser) HasLayout() bool { return p.layout != "" }

// parseBound is Parse for a time that selects events, and is not stored with one.
func (p *Parser) parseBound(s string) (time.Time, error) {
	bound := *p
	bound.isBound = true
	return bound.Parse(s)
}

// checkRange brings t, which the user wrote as s, into the form that Parse returns.
func checkRange(t time.Time, s string) (time.Time, error) {
	t = t.UTC().Truncate(resolution)
	if !inRange(t) {
		return t, fmt.Errorf("must lie from 1970 to 2200, and %s does not", quote(s))
	}
	return t, nil
}

// ParseParameter is Parse for a value from a URL's query, where the + of an offset
// arrives as a space unless the client has escaped it.
func (p *Parser) ParseParameter(s string) (time.Time, error) {
	t, err := p.parseBound(s)
	if err == nil || len(s) > shownMax {
		return t, err
	}
	for i := len(s) - 2; i > 0; i-- {
		if s[i] != ' ' || !isDigit(s[i+1]) {
			continue
		}
		if restored, err := p.Parse(s[:i] + "+" + s[i+1:]); err == nil {
			return restored, nil
		}
		break // an offset comes after all other numbers
	}
	return t, err
}

// instant returns a time in UTC, or in the zone whose clocks have shown it if it has no offset.
func (p *Parser) instant(s string) (time.Time, error) {
	if p.layout != "" {
		return p.text(s)
	}
	if t, ok := rfc3339(s); ok {
		return t, nil
	}
	if n, ok := splitDecimal(s); ok {
		return p.number(n, s)
	}
	if n, ok := splitDecimal(plainDecimal(s)); ok {
		return p.number(n, s)
	}
	return p.text(s)
}

// rfc3339 is the fast path for what most programs write. It looks at the shape
// first, because a failure of time.Parse allocates.
func rfc3339(s string) (time.Time, bool) {
	if len(s) < len("2006-01-02T15:04:05Z") || s[10] != 'T' || s[len(s)-1] != 'Z' && s[len(s)-3] != ':' {
		return time.Time{}, false
	}
	t, err := time.Parse(time.RFC3339Nano, s)
	return t.UTC(), err == nil
}

func inRange(t time.Time) bool { return t.Unix() >= 0 && t.Unix() < endUnix }

func (p *Parser) now() time.Time {
	if p.Now != nil {
		return p.Now()
	}
	return time.Now()
}

// option is how the user names an option, up to its value.
func (p *Parser) option(name string) string {
	if p.Flags {
		return "--" + strings.ReplaceAll(name, "_", "-") + " "
	}
	return name + "="
}

func (p *Parser) unreadable(s string) error {
	return fmt.Errorf("is no time: %s; give one such as 2026-01-02T03:04:05Z or Unix time, or name its layout with %sLAYOUT",
		quote(s), p.option("time_format"))
}

// quote shows a value in an error. It copies, so that callers' strings can stay on
// their stacks.
func quote(s string) string {
	if len(s) > shownMax {
		return strconv.Quote(strings.ToValidUTF8(s[:shownMax], "")) + "…"
	}
	return strconv.Quote(s)
}
