package timeparse

import (
	"errors"
	"slices"
	"strings"
	"testing"
	"time"

	"pgregory.net/rapid"
)

// readTwice surveys some times, and reads them again as the times of a file that was last changed at a time.
func readTwice(texts []string, year int, changed time.Time) (times []time.Time, errs []error) {
	p := Parser{Sequence: &Sequence{Year: year}, Now: func() time.Time { return changed }}
	for _, text := range texts {
		_, _ = p.Parse(text)
	}
	p.Sequence = p.Sequence.Restart(changed)
	for _, text := range texts {
		at, err := p.Parse(text)
		times = append(times, at)
		errs = append(errs, err)
	}
	return times, errs
}

func TestALogWithoutYearsGetsItsTrueTimes(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		at := time.Unix(rapid.Int64Range(1e9, 2e9).Draw(t, "start"), 0).UTC()
		var want []time.Time
		var texts []string
		for _, hours := range rapid.SliceOfN(rapid.IntRange(-48, 300*24), 1, 12).Draw(t, "steps") {
			at = at.Add(time.Duration(hours) * time.Hour)
			// A step to 1 January, or to the hour of an earlier year, may be a wrong clock's: see TestSequences.
			for at.YearDay() == 1 || slices.Contains(texts, at.Format(time.Stamp)) {
				at = at.Add(day)
			}
			want = append(want, at)
			texts = append(texts, at.Format(time.Stamp))
		}
		changed := at.Add(time.Duration(rapid.IntRange(30, 330).Draw(t, "days until the change")) * day)
		year := 0
		if rapid.Bool().Draw(t, "the year is given") {
			year = want[0].Year()
			changed = changed.AddDate(5, 0, 0)
		}
		got, errs := readTwice(texts, year, changed)
		for i := range want {
			if !got[i].Equal(want[i]) {
				t.Fatalf("%q: time %d is %v, want %v: %v", texts, i, got[i], want[i], errs[i])
			}
		}
	})
}

func TestSequences(t *testing.T) {
	changed := time.Date(2027, 7, 1, 0, 0, 0, 0, time.UTC)
	for dates, want := range map[string]string{
		"Dec 31|Jan 1|Dec 31|Jan 1":      "2026-12-31 2027-01-01 2026-12-31 2027-01-01",
		"Jan 3|Jan 2|Dec 30":             "2027-01-03 2027-01-02 2026-12-30",
		"Feb 28|Feb 29|Mar 1":            "2024-02-28 2024-02-29 2024-03-01",
		"Mar 9|Mar 9|Feb 1|Mar 9":        "2027-03-09 2027-03-09 2028-02-01 2027-03-09",
		"Mar 9|Sep 9|Mar 9":              "2026-03-09 2026-09-09 2027-03-09",
		"Jul 2":                          "2026-07-02",
		"Dec 1|Jan 1|Feb 1":              "2026-12-01 2027-01-01 2027-02-01",
		"Jun 5|Jan 1|Jan 1|Jun 5":        "2027-06-05 2027-01-01 2027-01-01 2027-06-05",
		"01/12/2025|13/12/2025":          "2025-12-01 2025-12-13",
		"01/12/2025|01/13/2025":          "2025-01-12 2025-01-13",
		"01/12/2025|02/02/2025":          "ambiguous 2025-02-02",
		"01/12/2025|31/02/2025":          "ambiguous invalid",
		"13/01/2025|01/13/2025|1/2/2025": "2025-01-13 2025-01-13 ambiguous",
	} {
		times, errs := readTwice(strings.Split(strings.ReplaceAll(dates+"|", "|", " 10:00:00|"), "|"), 0, changed)
		var got []string
		for i, at := range times[:len(times)-1] {
			switch {
			case errors.Is(errs[i], ErrAmbiguousOrder):
				got = append(got, "ambiguous")
			case errs[i] != nil:
				got = append(got, "invalid")
			default:
				got = append(got, at.Format(time.DateOnly))
			}
		}
		if strings.Join(got, " ") != want {
			t.Errorf("%s: %s, want %s", dates, got, want)
		}
	}
}
