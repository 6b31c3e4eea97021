package timeparse

import (
	"errors"
	"fmt"
	"strconv"
	"time"
)

const (
	day = 24 * time.Hour
	// disorderMax is how far a log may step back. A longer step is taken for a step into the next year.
	disorderMax = 21 * day
	// loggedAhead is how far a logged time may lie after the clock, because the writer's zone is unknown.
	loggedAhead = 15 * time.Hour
	// leapYear has every date.
	leapYear = 2000
)

// ErrAmbiguousOrder is wrapped by the error for a date that may have its day or its month first.
var ErrAmbiguousOrder = errors.New("is ambiguous")

// Sequence is what a parser learns from the times of one input, which it reads in their order: whether
// the day or the month comes first, and where a log without years passes a new year.
//
// The first time cannot tell how long a log goes on. So an input that can be read twice is surveyed with one
// Sequence, and Restart returns the Sequence for the second pass.
type Sequence struct {
	// Year is that of the first time without a year. With 0, each time gets the latest year that is not in the future.
	Year int

	order     dateOrder // as the dates so far have shown it
	bothShown bool      // dates have shown both orders
	hasOrder  bool      // a date has had its day and month in digits, before the year

	last, latest place
	leapDay      *place // the first 29 February
	isDense      bool   // the last step was shorter than a day
	excursion    *excursion
	years        Years
}

// Years describes the years that a Sequence has chosen.
type Years struct {
	Times    int // without a year
	First    int // the year of the first of those
	Min, Max int
	// ImpliedFirst is what First would have to be for the last time to be in sequence.
	ImpliedFirst int
	// Reordered says that the clock's years have put later times before earlier ones.
	Reordered bool
}

// place is a time without a year, in a log.
type place struct {
	newYears int // since the log's first time
	inYear   time.Duration
}

func (p place) after(other place) bool {
	return p.newYears > other.newYears || (p.newYears == other.newYears && p.inYear > other.inYear)
}

// Years returns the years so far.
func (s *Sequence) Years() Years { return s.years }

// NewYears returns how many new years lie between the first time without a year and the latest.
func (s *Sequence) NewYears() int { return s.latest.newYears }

// Learns reports whether later times can change the reading of those so far.
func (s *Sequence) Learns() bool { return s.years.Times > 0 || s.hasOrder }

// KnowsOrder reports whether the dates have shown one order of day and month.
func (s *Sequence) KnowsOrder() bool { return s.order != unknownOrder && !s.bothShown }

// Restart returns the Sequence with which to read a surveyed input again. Unless Year is set, it chooses
// the latest years in which the input ends by the time of its last change.
func (s *Sequence) Restart(changed time.Time) *Sequence {
	next := &Sequence{Year: s.Year, order: s.order, bothShown: s.bothShown}
	if s.Year != 0 || s.years.Times == 0 {
		return next
	}
	limit := changed.UTC().Add(loggedAhead)
	next.Year = limit.Year() - s.latest.newYears
	if s.latest.inYear > sinceNewYear(limit) {
		next.Year--
	}
	for s.leapDay != nil && !isLeap(next.Year+s.leapDay.newYears) {
		next.Year--
	}
	return next
}

func isLeap(year int) bool {
	return time.Date(year, time.December, 31, 0, 0, 0, 0, time.UTC).YearDay() == 366
}

// sinceNewYear counts as in a leap year, so that a date has the same place in every year.
func sinceNewYear(t time.Time) time.Duration {
	return t.AddDate(leapYear-t.Year(), 0, 0).Sub(time.Date(leapYear, time.January, 1, 0, 0, 0, 0, time.UTC))
}

// chooseYear takes the next time without a year.
func (s *Sequence) chooseYear(f *fields, now time.Time) {
	f.year = leapYear
	if !f.valid() {
		return
	}
	s.advance(f)
	if s.Year != 0 {
		f.year = s.Year + s.last.newYears
	}
	isResetClock := s.excursion != nil && s.excursion.isReset && f.wall().After(now.Add(loggedAhead))
	if s.Year == 0 || isResetClock {
		f.chooseYear(now.Add(loggedAhead))
	}
	y := &s.years
	if y.Times == 0 {
		*y = Years{First: f.year, Min: f.year, Max: f.year}
	}
	y.Times++
	y.Min = min(y.Min, f.year)
	y.Max = max(y.Max, f.year)
	y.ImpliedFirst = f.year - s.last.newYears
	y.Reordered = y.Reordered || (s.Year == 0 && y.ImpliedFirst != y.First)
}

// advance moves to the earliest place of a date that is not far before the last one.
func (s *Sequence) advance(f *fields) {
	next := place{newYears: s.last.newYears, inYear: sinceNewYear(f.wall())}
	step := next.inYear - s.last.inYear
	switch {
	case s.years.Times == 0:
		step = 0
	case step < -disorderMax:
		next.newYears++
	case step > 366*day-disorderMax:
		next.newYears--
	}
	if step.Abs() > disorderMax {
		next = s.takeLongStep(next, f.month == 1 && f.day == 1)
	}
	s.isDense = s.years.Times > 0 && step.Abs() < day
	s.last = next
	if next.after(s.latest) {
		s.latest = next
	}
	if f.month == 2 && f.day == 29 && s.leapDay == nil {
		s.leapDay = &next
	}
}

// excursion is a long step that may turn out to be a wrong clock, and no passage of time.
type excursion struct {
	last, latest place // before the step
	isReset      bool  // to 1 January, as by a machine without a battery
}

// takeLongStep returns the place after a step. No year has passed if a log leaves its time, as for a line
// of a host with a wrong clock, and then goes on where it was.
func (s *Sequence) takeLongStep(next place, isReset bool) place {
	if e := s.excursion; e != nil {
		away := (next.inYear - e.last.inYear).Abs()
		if away < time.Hour || (e.isReset && away < disorderMax) {
			s.latest = e.latest
			s.excursion = nil
			return place{newYears: e.last.newYears, inYear: next.inYear}
		}
	}
	s.excursion = nil
	if isReset || s.isDense {
		s.excursion = &excursion{last: s.last, latest: s.latest, isReset: isReset}
	}
	return next
}

// settleOrder learns from a date that shows the order of day and month, and decides one that does not.
func (s *Sequence) settleOrder(f *fields) {
	s.hasOrder = s.hasOrder || f.inDigits
	switch {
	case f.shows != unknownOrder && f.valid():
		s.bothShown = s.bothShown || (s.order != unknownOrder && s.order != f.shows)
		s.order = f.shows
	case f.orderUnknown && s.KnowsOrder():
		f.orderUnknown = false
		if s.order == monthFirst {
			f.day, f.month = f.month, f.day
		}
	}
}

// ParseYear reads the year that a user gives to the first time without one. The error continues the option's name.
func ParseYear(text string) (int, error) {
	year, err := strconv.Atoi(text)
	if err != nil || year < 1970 || year >= 2200 {
		return 0, fmt.Errorf("is %s: give the year of the first time, such as 2026", quote(text))
	}
	return year, nil
}
