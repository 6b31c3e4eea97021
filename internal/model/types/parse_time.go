package types

import (
	"regexp"
	"strconv"
	"time"
)

const (
	dayPattern   = `([+-]?\d{1,9})-(\d\d?)-(\d\d?)`
	clockPattern = `(\d\d?):(\d\d?)(?::(\d\d?)(?:\.(\d{1,9}))?)?`
	zonePattern  = `([A-Z]*)(?:([+-])(\d\d)(?::?(\d\d))?)?`
)

var (
	dateForm      = regexp.MustCompile(`^` + dayPattern + `$`)
	timeForm      = regexp.MustCompile(`^` + clockPattern + `$`)
	timestampForm = regexp.MustCompile(`^` + dayPattern + `(?:[ T]` + clockPattern + `)? ?` + zonePattern + `$`)
)

// zoneHours are the zones that RFC 822 names. A timestamp without one is in UTC, on every node.
var zoneHours = map[string]int{
	"": 0, "Z": 0, "UT": 0, "UTC": 0, "GMT": 0,
	"EDT": -4, "EST": -5, "CDT": -5, "CST": -6, "MDT": -6, "MST": -7, "PDT": -7, "PST": -8,
}

// matched reads digits that a form has matched; none are 0.
func matched(digits string) int {
	n, _ := strconv.Atoi(digits)
	return n
}

func dayOf(m []string) (time.Time, bool) {
	month := time.Month(matched(m[1]))
	day := time.Date(matched(m[0]), month, matched(m[2]), 0, 0, 0, 0, time.UTC)
	return day, day.Month() == month
}

func clockOf(m []string) (time.Duration, bool) {
	hour, minute, second, nanos := matched(m[0]), matched(m[1]), matched(m[2]), matched((m[3] + "000000000")[:9])
	return time.Duration(hour*3600+minute*60+second)*time.Second + time.Duration(nanos), hour < 24 && minute < 60 && second < 60
}

func zoneOf(m []string) (time.Duration, bool) {
	named, known := zoneHours[m[0]]
	minutes := matched(m[1]+m[2])*60 + matched(m[1]+m[3])
	return time.Duration(named*60+minutes) * time.Minute,
		known && (named == 0 || minutes == 0) && matched(m[2]) <= 18 && matched(m[3]) < 60
}

func parseTimestamp(text string) ([]byte, error) {
	if millis, err := strconv.ParseInt(text, 10, 64); err == nil {
		return FromInt64(Timestamp, millis), nil
	}
	if m := timestampForm.FindStringSubmatch(text); m != nil {
		day, isDay := dayOf(m[1:])
		clock, isClock := clockOf(m[4:])
		isClock = isClock || clock == 24*time.Hour && m[4] == "24"
		if zone, isZone := zoneOf(m[8:]); isDay && isClock && isZone {
			return FromInstant(Timestamp, day.Add(clock-zone))
		}
	}
	return nil, refuse("Unable to parse a date/time from '%.80s': write it as '2011-02-03 04:05:06.789+0000'", text)
}

func parseDate(text string) ([]byte, error) {
	if days, err := strconv.ParseInt(text, 10, 64); err == nil {
		if days != int64(uint32(days)) {
			return nil, refuse("Unable to make unsigned int (for date) from: '%.80s'", text)
		}
		return FromInt64(Date, days), nil
	}
	if m := dateForm.FindStringSubmatch(text); m != nil {
		if day, ok := dayOf(m[1:]); ok {
			return FromInstant(Date, day)
		}
	}
	return nil, refuse("Unable to coerce '%.80s' to a formatted date (long)", text)
}

func withinDay(nanos int64) bool { return nanos >= 0 && nanos < int64(24*time.Hour) }

func parseTime(text string) ([]byte, error) {
	if nanos, err := strconv.ParseInt(text, 10, 64); err == nil {
		if !withinDay(nanos) {
			return nil, refuse("Unable to make long (for time) from: '%.80s'", text)
		}
		return FromInt64(Time, nanos), nil
	}
	if m := timeForm.FindStringSubmatch(text); m != nil && m[3] != "" {
		if clock, ok := clockOf(m[1:]); ok {
			return FromInt64(Time, int64(clock)), nil
		}
	}
	return nil, refuse("(TimeType) Unable to coerce '%.80s' to a formatted time (long)", text)
}
