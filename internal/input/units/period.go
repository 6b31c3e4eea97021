package units

import (
	"fmt"
	"slices"
	"strings"
	"time"
)

// month is the length that advice gives a month.
const month = 30 * day

// CheckPeriod refuses a period for which data is kept, if its m may mean months, as it does in
// restic. That is an m alone (6m), or with no hours before it and a larger unit beside it (1y6m, 6m12h).
// window is the width of a table's time windows, or 0: an m alone means minutes if a window fits
// into those minutes. Text that is no duration is left to ParseDuration.
func CheckPeriod(text string, window time.Duration) error {
	terms := splitTerms(strings.TrimPrefix(normalize(text), "+"))
	at := slices.IndexFunc(terms, func(t term) bool { return t.unit == "m" || t.isMonths() })
	if at < 0 {
		return nil
	}
	if !terms[at].isMonths() && meansMinutes(terms, at, window) {
		return nil
	}
	minutes := joinTerms(terms, at, "min")
	return fmt.Errorf("%s may mean minutes or months: write %s for minutes, or %s for months of 30 days", terms[at], minutes, withMonths(terms, at))
}

// term is a number with its unit, as they were typed.
type term struct{ number, unit string }

func (t term) String() string { return t.number + t.unit }

func (t term) isMonths() bool {
	return t.unit == "M" || strings.HasPrefix(strings.ToLower(t.unit), "mo")
}

// length is that of the unit; 0 if the unit is unknown.
func (t term) length() time.Duration { return durationUnits[strings.ToLower(t.unit)] }

// splitTerms returns nil unless all of the text is numbers with units.
func splitTerms(text string) (terms []term) {
	for text != "" {
		match := durationTerm.FindStringSubmatch(text)
		if match == nil {
			return nil
		}
		terms = append(terms, term{number: match[1], unit: match[2]})
		text = text[len(match[0]):]
	}
	return terms
}

// meansMinutes judges the m of terms[at].
func meansMinutes(terms []term, at int, window time.Duration) bool {
	minutes, _ := ParseDuration(terms[at].String())
	if minutes == 0 { // the readings agree, or ParseDuration will refuse the number
		return true
	}
	if len(terms) == 1 {
		return window > 0 && window <= minutes
	}
	afterHours := slices.ContainsFunc(terms[:at], func(t term) bool { return t.length() == time.Hour })
	// Nobody writes minutes before hours, so 6m12h is as doubtful as 1y6m.
	besideLarger := slices.ContainsFunc(terms, func(t term) bool { return t.length() >= time.Hour })
	return afterHours || !besideLarger
}

// joinTerms writes the terms, with another unit for terms[at].
func joinTerms(terms []term, at int, unit string) string {
	var text strings.Builder
	for i, t := range terms {
		if i == at {
			t.unit = unit
		}
		text.WriteString(t.String())
	}
	return text.String()
}

// withMonths writes the period in days, taking terms[at] for months.
func withMonths(terms []term, at int) string {
	days := scale(terms[at].number, int64(month/day))
	terms = slices.Clone(terms)
	terms[at].number = strings.TrimSuffix(days.FloatString(1), ".0")
	text := joinTerms(terms, at, "d")
	total, err := ParseDuration(text)
	switch {
	case err != nil || total < day:
		return text
	case total%day == 0:
		return FormatDuration(total)
	case total%day < time.Hour: // its m would be refused in turn
		return text
	}
	return FormatDuration(total-total%day) + FormatDuration(total%day)
}
