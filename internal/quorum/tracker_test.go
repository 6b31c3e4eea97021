package quorum

import (
	"errors"
	"reflect"
	"testing"

	"pgregory.net/rapid"

	"github.com/dunlindb/dunlin/internal/peer/wire"
)

// of is a quorum of so many of n replicas.
func of(need, n int) Sets { return Sets{{Members: First(n), Need: need}} }

func TestTracker(t *testing.T) {
	const (
		ok, failed, late, busy = wire.OK, wire.Failed, wire.Timeout, wire.Overloaded
		stale, dropped, gone   = wire.StaleCatalog, wire.UnknownTable, wire.Unreachable
	)
	tests := []struct {
		name        string
		need, alive int
		codes       []wire.Code
		outcomes    []Outcome // after each code
		err         error
		retry       bool
	}{
		{"one of three", 1, 3, []wire.Code{ok, failed, failed}, []Outcome{Reached, Reached, Reached}, nil, false},
		{"quorum", 2, 3, []wire.Code{ok, ok}, []Outcome{Open, Reached}, nil, false},
		{"quorum with a failure", 2, 3, []wire.Code{failed, ok, ok}, []Outcome{Open, Open, Reached}, nil, false},
		{"all", 3, 3, []wire.Code{ok, ok, ok}, []Outcome{Open, Open, Reached}, nil, false},
		{"impossible early", 2, 3, []wire.Code{failed, gone}, []Outcome{Open, Impossible},
			&UnavailableError{Need: 2, Alive: 1, Sent: true}, false},
		{"all with one failure", 3, 3, []wire.Code{ok, failed}, []Outcome{Open, Impossible},
			&UnavailableError{Need: 3, Alive: 2, Sent: true}, false},
		{"only two alive, one fails", 2, 2, []wire.Code{ok, gone}, []Outcome{Open, Impossible},
			&UnavailableError{Need: 2, Alive: 1, Sent: true}, false},
		{"late acknowledgement does not change the outcome", 3, 3, []wire.Code{failed, ok, ok}, []Outcome{Impossible, Impossible, Impossible},
			&UnavailableError{Need: 3, Alive: 2, Sent: true}, false},
		{"overloaded", 2, 3, []wire.Code{busy, busy}, []Outcome{Open, Impossible},
			&OverloadedError{RetryAfter: RetryAfter}, false},
		{"one overloaded, one failed: the overload decides", 2, 3, []wire.Code{failed, busy}, []Outcome{Open, Impossible},
			&OverloadedError{RetryAfter: RetryAfter}, false},
		{"one overloaded, two failed: not only the overload", 2, 3, []wire.Code{failed, gone, busy}, []Outcome{Open, Impossible, Impossible},
			&UnavailableError{Need: 2, Alive: 0, Sent: true}, false},
		{"timeouts", 2, 3, []wire.Code{ok, late, late}, []Outcome{Open, Open, Impossible},
			&TimeoutError{Need: 2, Got: 1, Write: true}, false},
		{"expired on arrival", 2, 2, []wire.Code{wire.Expired}, []Outcome{Impossible},
			&TimeoutError{Need: 2, Got: 0, Write: true}, false},
		{"undecided at the deadline", 2, 3, []wire.Code{ok}, []Outcome{Open},
			&TimeoutError{Need: 2, Got: 1, Write: true}, false},
		{"dropped table is the request's fault", 2, 3, []wire.Code{dropped}, []Outcome{Refused},
			&UnknownTableError{Table: 7}, false},
		{"dropped table after the quorum", 2, 3, []wire.Code{ok, ok, dropped}, []Outcome{Open, Reached, Reached}, nil, false},
		{"stale everywhere", 2, 3, []wire.Code{stale, stale}, []Outcome{Open, Impossible},
			&UnavailableError{Need: 2, Alive: 1, Sent: true}, true},
		{"stale at one, but reached", 2, 3, []wire.Code{stale, ok, ok}, []Outcome{Open, Open, Reached}, nil, false},
	}
	for _, test := range tests {
		t.Run(test.name, func(t *testing.T) {
			tracker := NewTracker(of(test.need, 3), First(test.alive))
			for i, code := range test.codes {
				if got := tracker.Add(i, code); got != test.outcomes[i] {
					t.Fatalf("after %v: outcome %d, want %d", test.codes[:i+1], got, test.outcomes[i])
				}
			}
			if err := tracker.Err(true, 7, ""); !reflect.DeepEqual(err, test.err) {
				t.Errorf("error %v, want %v", err, test.err)
			}
			if got := tracker.Retry(); got != test.retry {
				t.Errorf("retry %t, want %t", got, test.retry)
			}
		})
	}
}

// TestTrackerDecidesOnce: whatever the order of answers, the outcome changes once
// at most, and is reached exactly if enough acknowledged and nothing else decided.
func TestTrackerDecidesOnce(t *testing.T) {
	for replicas := 1; replicas <= 5; replicas++ {
		for need := 1; need <= replicas; need++ {
			for mask := range 1 << replicas {
				tracker, acks, decided := NewTracker(of(need, replicas), First(replicas)), 0, Open
				for i := range replicas {
					code := wire.Failed
					if mask>>i&1 == 1 {
						code = wire.OK
						acks++
					}
					got := tracker.Add(i, code)
					if decided != Open && got != decided {
						t.Fatalf("need %d of %d, answers %b: outcome changed from %d to %d", need, replicas, mask, decided, got)
					}
					decided = got
				}
				if want := acks >= need; (decided == Reached) != want || decided == Open {
					t.Fatalf("need %d of %d, answers %b: outcome %d", need, replicas, mask, decided)
				}
			}
		}
	}
}

// drawSets draws sets of eight replicas that all of them are enough for.
func drawSets(rt *rapid.T) Sets {
	sets := make(Sets, rapid.IntRange(1, 4).Draw(rt, "sets"))
	for i := range sets {
		sets[i].Members = Replicas(rapid.IntRange(1, 255).Draw(rt, "members"))
		sets[i].Need = rapid.IntRange(1, sets[i].Members.Len()).Draw(rt, "need")
	}
	return sets
}

// TestFewest: what is chosen is enough, and nobody of it can be spared, but for those who
// were to stay; and whoever is lacking helps.
func TestFewest(t *testing.T) {
	rapid.Check(t, func(rt *rapid.T) {
		sets := drawSets(rt)
		keep := Replicas(rapid.IntRange(0, 255).Draw(rt, "keep"))
		chosen := sets.Fewest(First(8), keep)
		if !sets.Reached(chosen) || keep&^chosen != 0 {
			rt.Fatalf("%+v: %b is chosen, with %b to stay", sets, chosen, keep)
		}
		for i := range (chosen &^ keep).All() {
			if sets.Reached(chosen &^ (1 << i)) {
				rt.Fatalf("%+v: %b is chosen, though %d can be spared", sets, chosen, i)
			}
		}
		if have := keep; sets.Reached(have) != (sets.Lacking(have) == 0) || sets.Lacking(have)&have != 0 {
			rt.Fatalf("%+v: with %b, %b is lacking", sets, have, sets.Lacking(have))
		}
	})
}

// TestEverySetCounts: a quorum is reached when it is in every set, impossible as soon as it
// is in one, and the error is about that one.
func TestEverySetCounts(t *testing.T) {
	rapid.Check(t, func(rt *rapid.T) {
		sets := drawSets(rt)
		tracker := NewTracker(sets, First(8))
		var acks Replicas
		for _, i := range rapid.Permutation([]int{0, 1, 2, 3, 4, 5, 6, 7}).Draw(rt, "order") {
			code := wire.Failed
			if rapid.Bool().Draw(rt, "ok") {
				code = wire.OK
				acks.Add(i)
			}
			tracker.Add(i, code)
		}
		reached := true
		for _, set := range sets {
			reached = reached && (set.Members&acks).Len() >= set.Need
		}
		if outcome := tracker.Outcome(); (outcome == Reached) != reached || outcome == Open {
			rt.Fatalf("%+v: with acknowledgements of %b the outcome is %d", sets, acks, outcome)
		}
		var unavailable *UnavailableError
		if err := tracker.Err(true, 7, ""); !reached && (!errors.As(err, &unavailable) || unavailable.Alive >= unavailable.Need) {
			rt.Fatalf("%+v: %v", sets, err)
		}
	})
}

// TestTooLargeOnOneReplica: nobody is told to delete a row that another try may read.
func TestTooLargeOnOneReplica(t *testing.T) {
	for _, other := range []wire.Code{wire.Timeout, wire.Overloaded, wire.TooLarge} {
		q := NewTracker(of(2, 3), First(3))
		q.Add(0, wire.TooLarge)
		q.Add(1, other)
		if err := q.Err(false, 1, ""); errors.Is(err, ErrRowTooLarge) != (other == wire.TooLarge) {
			t.Errorf("with %v: %v", other, err)
		}
	}
}
