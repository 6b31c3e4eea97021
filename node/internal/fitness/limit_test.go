package fitness

import (
	"fmt"
	"math/rand/v2"
	"strings"
	"testing"
	"time"

	"github.com/cockroachdb/datadriven"

	"github.com/dunlindb/dunlin/hlc"
	"github.com/dunlindb/dunlin/internal/input/units"
)

// uptime feeds a limit by the minute.
type uptime struct {
	limit
	now hlc.Timestamp
}

func (u *uptime) run(d time.Duration) {
	for range d / time.Minute {
		u.now += micros(time.Minute)
		u.limit = u.next(u.now, time.Minute, skew, false)
	}
}

func TestLimit(t *testing.T) {
	datadriven.RunTest(t, "testdata/limit", func(t *testing.T, d *datadriven.TestData) (output string) {
		u := uptime{limit{At: truth}, truth}
		for line := range strings.Lines(d.Input) {
			verb, length, _ := strings.Cut(strings.TrimSpace(line), " ")
			if verb == "step" {
				u.now += micros(parseOffset(t, length))
				continue
			}
			u.run(parseOffset(t, length))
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
		u := uptime{limit{At: truth}, truth}
		highest := truth // of all times so far, had they gone on
		for range draw.IntN(4) {
			u.now += micros(time.Duration(draw.Int64N(int64(72*time.Hour))) - hlc.Day)
			highest = max(highest, u.now)
			d := time.Duration(1+draw.IntN(3000)) * time.Minute
			u.run(d)
			highest += micros(d + d/driftShare)
		}
		u.now = highest + micros(time.Duration(1+draw.IntN(9000))*time.Hour)
		u.run(hlc.Day - time.Minute)
		if gained := between(u.At, highest) - hlc.Day; gained > hlc.Day/driftShare {
			t.Errorf("seed %d: the limit has followed a leap by %s", seed, gained)
		}
	}
}
