package fitness

import (
	"fmt"
	"math/rand/v2"
	"strings"
	"testing"
	"time"

	"github.com/cockroachdb/datadriven"

	"github.com/dunlindb/dunlin/internal/input/units"
	"github.com/dunlindb/dunlin/internal/process/hlc"
)

// feed advances a limit by the minute.
type feed struct {
	limit
	now   hlc.Timestamp
	alone bool
}

func (u *feed) pass(d time.Duration) {
	for range d / time.Minute {
		u.now += micros(time.Minute)
		u.limit = u.next(tick{now: u.now, elapsed: time.Minute, witnessed: !u.alone}, skew)
	}
}

func TestLimit(t *testing.T) {
	datadriven.RunTest(t, "testdata/limit", func(t *testing.T, d *datadriven.TestData) (output string) {
		u := feed{limit: limit{At: truth}, now: truth}
		for line := range strings.Lines(d.Input) {
			verb, length, _ := strings.Cut(strings.TrimSpace(line), " ")
			d := parseOffset(t, length)
			switch verb {
			case "step":
				u.now += micros(d)
				continue
			case "raise":
				u.limit = u.raisedTo(u.At + micros(d))
				continue
			case "lasted":
				output += fmt.Sprintf("%s has lasted for %s\n", units.FormatDuration(u.lasted(d).Round(10*time.Minute)), length)
				continue
			}
			u.alone = verb == "alone"
			u.pass(d)
			lag := max(0, between(u.now, u.At))
			output += fmt.Sprintf("lag %s, ends in %s\n", units.FormatDuration(lag.Round(10*time.Minute)), units.FormatDuration(u.endsIn(lag).Round(time.Hour)))
		}
		return output
	})
}

// TestNoLeapIsFollowedWithinADay: whatever steps came before, the limit stays below each time of the
// last day's leaps. The allowance for drift is all that it gains.
func TestNoLeapIsFollowedWithinADay(t *testing.T) {
	for seed := range uint64(200) {
		draw := rand.New(rand.NewPCG(seed, 0))
		u := feed{limit: limit{At: truth}, now: truth}
		highest := truth // of all times so far, had they gone on
		for range draw.IntN(4) {
			u.now += micros(time.Duration(draw.Int64N(int64(72*time.Hour))) - hlc.Day)
			highest = max(highest, u.now)
			d := time.Duration(1+draw.IntN(3000)) * time.Minute
			u.pass(d)
			highest += micros(d + d/driftShare)
		}
		u.now = highest + micros(time.Duration(1+draw.IntN(9000))*time.Hour)
		u.pass(hlc.Day - time.Minute)
		if gained := between(u.At, highest) - hlc.Day; gained > hlc.Day/driftShare {
			t.Errorf("seed %d: the limit has followed a leap by %s", seed, gained)
		}
	}
}

// TestAPartTimeClusterCatchesUp: the lag stays within the outages of a day of uptime, and of one more run.
func TestAPartTimeClusterCatchesUp(t *testing.T) {
	for _, c := range []struct{ on, off time.Duration }{
		{8 * time.Hour, 16 * time.Hour}, {time.Hour, 23 * time.Hour}, {23 * time.Hour, time.Hour}, {5 * hlc.Day, 2 * hlc.Day}, {hlc.Day, 3 * hlc.Day},
	} {
		u := feed{limit: limit{At: truth}, now: truth}
		for range 100 {
			u.now += micros(c.off)
			u.pass(c.on)
			if lag, most := between(u.now, u.At), (hlc.Day/c.on+1)*c.off; lag > most {
				t.Fatalf("on for %s and off for %s: the lag is %s", c.on, c.off, lag)
			}
		}
	}
}

// TestSlewingWaitsForADay: a time that gains steadily is followed a day later, with a bounded number of parts.
func TestSlewingWaitsForADay(t *testing.T) {
	const gain = 5 * time.Second // each minute
	u := feed{limit: limit{At: truth}, now: truth}
	for range 3 * hlc.Day / time.Minute {
		u.now += micros(gain)
		u.pass(time.Minute)
	}
	daily := gain*(hlc.Day/time.Minute) - hlc.Day/driftShare
	if lag := between(u.now, u.At); lag < daily || lag > daily+2*time.Minute || len(u.Parts) > int(hlc.Day/gatherTime)+2 {
		t.Errorf("the lag is %s in %d parts, want %s", lag, len(u.Parts), daily)
	}
}
