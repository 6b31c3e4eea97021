package units

import (
	"errors"
	"math/big"
	"regexp"
	"strconv"
	"strings"
	"time"
)

const day = 24 * time.Hour

// durationTerm matches one number and its unit at the start of a text.
var durationTerm = regexp.MustCompile(`^(` + number + `) ?(\pL+) ?`)

var durationUnits = map[string]time.Duration{
	"ns": time.Nanosecond,
	"us": time.Microsecond, "µs": time.Microsecond, "μs": time.Microsecond,
	"ms": time.Millisecond, "msec": time.Millisecond, "millisecond": time.Millisecond, "milliseconds": time.Millisecond,
	"s": time.Second, "sec": time.Second, "secs": time.Second, "second": time.Second, "seconds": time.Second,
	"m": time.Minute, "min": time.Minute, "mins": time.Minute, "minute": time.Minute, "minutes": time.Minute,
	"h": time.Hour, "hr": time.Hour, "hrs": time.Hour, "hour": time.Hour, "hours": time.Hour,
	"d": day, "day": day, "days": day,
	"w": 7 * day, "week": 7 * day, "weeks": 7 * day,
	"y": 365 * day, "year": 365 * day, "years": 365 * day,
}

var (
	errDuration = errors.New("give a duration with a unit, such as 500ms, 5s, 1h30m or 3d")
	errMonths   = errors.New("write minutes as m and months as days, such as 5m or 90d")
)

// ParseDuration reads what time.ParseDuration does, and also days, weeks and years of 365 days,
// spaces, and units as words: 3d, 1d12h, 1.5 hours. Case does not matter, except that M is
// refused: it means months in some programs and minutes in others.
func ParseDuration(text string) (time.Duration, error) {
	text = normalize(text)
	if d, err := time.ParseDuration(text); err == nil {
		return d, nil
	}
	if strings.Contains(text, ",") {
		return 0, errComma
	}
	rest, negative := strings.CutPrefix(text, "-")
	if !negative {
		rest = strings.TrimPrefix(rest, "+")
	}
	d, err := sumTerms(rest)
	if negative {
		d = -d
	}
	return d, err
}

func sumTerms(text string) (time.Duration, error) {
	sum := new(big.Rat)
	for {
		term := durationTerm.FindStringSubmatch(text)
		if term == nil {
			return 0, errDuration
		}
		name := strings.ToLower(term[2])
		if term[2] == "M" || strings.HasPrefix(name, "mo") {
			return 0, errMonths
		}
		unit, known := durationUnits[name]
		if !known {
			return 0, errDuration
		}
		sum.Add(sum, scale(term[1], int64(unit)))
		text = text[len(term[0]):]
		if text == "" {
			nanoseconds, err := truncate(sum, errDuration)
			return time.Duration(nanoseconds), err
		}
	}
}

// FormatDuration writes a duration exactly, without trailing zero terms: 7d, 1h30m, 1.8s.
func FormatDuration(d time.Duration) string {
	if d != 0 && d%day == 0 {
		return strconv.FormatInt(int64(d/day), 10) + "d"
	}
	text := d.String()
	if strings.HasSuffix(text, "m0s") {
		text = strings.TrimSuffix(text, "0s")
	}
	if strings.HasSuffix(text, "h0m") {
		text = strings.TrimSuffix(text, "0m")
	}
	return text
}
