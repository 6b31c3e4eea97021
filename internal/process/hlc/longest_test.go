package hlc

import (
	"math/rand/v2"
	"testing"
	"time"
)

// TestLongest: it is the longest span of the last ten seconds, or one of the ten before.
func TestLongest(t *testing.T) {
	random := rand.New(rand.NewPCG(1, 1))
	var l Longest
	type note struct{ at, span Timestamp }
	var notes []note
	for now := Timestamp(1e15); len(notes) < 3000; now += Timestamp(random.Int64N(3e6)) {
		n := note{now, Timestamp(random.Int64N(5e6)) - 10}
		l.Note(n.at, n.span)
		notes = append(notes, n)
		least, most := Timestamp(0), Timestamp(0)
		for _, n := range notes {
			if now-n.at < longestPeriod {
				least = max(least, n.span)
			}
			if now-n.at < 2*longestPeriod {
				most = max(most, n.span)
			}
		}
		if got := l.Longest(now); got < least || got > most {
			t.Fatalf("after %d notes it is %d, want %d to %d", len(notes), got, least, most)
		}
	}
}

// TestLongestAfterAWrongTime: what was noted by a clock that was ahead is forgotten when it goes back.
func TestLongestAfterAWrongTime(t *testing.T) {
	const now, wrong = Timestamp(1_800_000_000_000_000), Timestamp(365 * 24 * time.Hour / time.Microsecond)
	var l Longest
	l.Note(now+wrong, wrong)
	l.Note(now+wrong+longestPeriod, wrong)
	if span := l.Longest(now); span != 0 {
		t.Errorf("%d before anything is noted", span)
	}
	for i := range Timestamp(4) {
		l.Note(now+i*longestPeriod, 5+i)
		if span := l.Longest(now + i*longestPeriod); span != 5+i {
			t.Errorf("%d, want %d", span, 5+i)
		}
	}
}
