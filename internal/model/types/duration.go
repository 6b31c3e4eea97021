package types

import (
	"math"
	"math/bits"
	"regexp"
	"slices"
	"strconv"
	"strings"
)

// Period is a value of the type duration. Its parts have the same sign, and none can be told
// in another: months differ in days, and days in hours.
type Period struct{ Months, Days, Nanos int64 }

// PeriodOf reads a duration.
func PeriodOf(v []byte) Period {
	p, _ := decodePeriod(v) // it was checked
	return p
}

func decodePeriod(v []byte) (Period, error) {
	var n [3]int64
	for i := range n {
		var ok bool
		if n[i], v, ok = takeVint(v); !ok || i == len(n)-1 && len(v) > 0 {
			return Period{}, refuse("Expected 3 variable-length integers for a duration")
		}
	}
	switch p := (Period{n[0], n[1], n[2]}); {
	case p.Months != int64(int32(p.Months)):
		return Period{}, refuse("The duration months must be a 32 bits integer but was: %d", p.Months)
	case p.Days != int64(int32(p.Days)):
		return Period{}, refuse("The duration days must be a 32 bits integer but was: %d", p.Days)
	case p.Negative() && max(p.Months, p.Days, p.Nanos) > 0:
		return Period{}, refuse("The duration months, days and nanoseconds must be all of the same sign (%d, %d, %d)",
			p.Months, p.Days, p.Nanos)
	default:
		return p, nil
	}
}

// Negative reports whether the period leads back in time.
func (p Period) Negative() bool { return min(p.Months, p.Days, p.Nanos) < 0 }

// Value returns the period as a duration.
func (p Period) Value() []byte {
	return appendVint(appendVint(appendVint(nil, p.Months), p.Days), p.Nanos)
}

// A vint is a number in zigzag form. Its first byte begins with a one for each byte that follows.
func appendVint(dst []byte, n int64) []byte {
	u := uint64(n<<1 ^ n>>63)
	more := min(8, (bits.Len64(u|1)-1)/7)
	dst = append(dst, ^(byte(0xff)>>more)|byte(u>>(8*more)))
	for i := more - 1; i >= 0; i-- {
		dst = append(dst, byte(u>>(8*i)))
	}
	return dst
}

func takeVint(v []byte) (n int64, rest []byte, ok bool) {
	if len(v) == 0 {
		return 0, nil, false
	}
	more := bits.LeadingZeros8(^v[0])
	if len(v) <= more {
		return 0, nil, false
	}
	u := uint64(v[0] & (0xff >> more))
	for _, b := range v[1 : 1+more] {
		u = u<<8 | uint64(b)
	}
	return int64(u>>1) ^ -int64(u&1), v[1+more:], true
}

// unit is so many of one of the three parts of a period.
type unit struct {
	symbol, name string
	part         int
	size         uint64
}

var units = []unit{
	{"y", "years", 0, 12}, {"mo", "months", 0, 1}, {"w", "weeks", 1, 7}, {"d", "days", 1, 1},
	{"h", "hours", 2, 3600e9}, {"m", "minutes", 2, 60e9}, {"s", "seconds", 2, 1e9},
	{"ms", "milliseconds", 2, 1e6}, {"us", "microseconds", 2, 1e3}, {"ns", "nanoseconds", 2, 1},
}

// String returns the period as CQL writes it: 1y2mo3d4h.
func (p Period) String() string {
	var s []byte
	switch {
	case p == Period{}:
		return "0s"
	case p.Negative():
		s, p = append(s, '-'), Period{-p.Months, -p.Days, -p.Nanos}
	}
	left := [3]uint64{uint64(p.Months), uint64(p.Days), uint64(p.Nanos)}
	for _, u := range units {
		if n := left[u.part] / u.size; n > 0 && u.symbol != "w" {
			s = append(strconv.AppendUint(s, n, 10), u.symbol...)
			left[u.part] %= u.size
		}
	}
	return string(s)
}

var (
	amountForm = regexp.MustCompile(`^(\d+)(y|mo|w|d|h|s|ms|us|ns|m)`)
	// The forms of ISO 8601. Groups are named by their units.
	isoForms = []*regexp.Regexp{
		regexp.MustCompile(`^p(?:(?<y>\d+)y)?(?:(?<mo>\d+)m)?(?:(?<d>\d+)d)?(?:t(?:(?<h>\d+)h)?(?:(?<m>\d+)m)?(?:(?<s>\d+)s)?)?$`),
		regexp.MustCompile(`^p(?<w>\d+)w$`),
		regexp.MustCompile(`^p(?<y>\d{4})-(?<mo>\d\d)-(?<d>\d\d)t(?<h>\d\d):(?<m>\d\d):(?<s>\d\d)$`),
	}
)

// withUnits writes a duration of ISO 8601 as amounts with units, and leaves others alone.
func withUnits(s string) string {
	for _, form := range isoForms {
		if m := form.FindStringSubmatch(s); m != nil {
			var b strings.Builder
			for i, symbol := range form.SubexpNames()[1:] {
				b.WriteString("0" + m[i+1] + symbol)
			}
			return b.String()
		}
	}
	return s
}

func parseDuration(text string) ([]byte, error) {
	s, negative := strings.CutPrefix(strings.ReplaceAll(strings.ToLower(text), "µ", "u"), "-")
	s = withUnits(s)
	sign, beyond := int64(1), uint64(0)
	if negative {
		sign, beyond = -1, 1
	}
	limits := [3]uint64{math.MaxInt32 + beyond, math.MaxInt32 + beyond, math.MaxInt64 + beyond}
	var total [3]uint64
	for last := -1; s != "" || last < 0; {
		m := amountForm.FindStringSubmatch(s)
		if m == nil {
			return nil, refuse("Unable to convert '%s' to a duration", text)
		}
		i := slices.IndexFunc(units, func(u unit) bool { return u.symbol == m[2] })
		u := units[i]
		n, err := strconv.ParseUint(m[1], 10, 64)
		switch {
		case i == last:
			return nil, refuse("Invalid duration. The %s are specified multiple times", u.name)
		case i < last:
			return nil, refuse("Invalid duration. The %s should be after %s", units[last].name, u.name)
		case err != nil || n > (limits[u.part]-total[u.part])/u.size:
			return nil, refuse("Invalid duration. The total number of %s must be less or equal to %d",
				[...]string{"months", "days", "nanoseconds"}[u.part], limits[u.part])
		}
		total[u.part] += n * u.size
		last, s = i, s[len(m[0]):]
	}
	return Period{sign * int64(total[0]), sign * int64(total[1]), sign * int64(total[2])}.Value(), nil
}
