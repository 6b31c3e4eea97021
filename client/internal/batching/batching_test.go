package batching

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"pgregory.net/rapid"

	"github.com/dunlindb/dunlin/internal/test/vectors"
)

// handler is a part's events, numbered from 1, and what the handler makes of them.
type handler struct {
	events          int
	bad, hang, park []int
	crashed         int
	cost            func(event int) time.Duration
}

// call returns the result of one batch.
func (h *handler) call(first, last int, timeout time.Duration) (took time.Duration, result string) {
	for event := first; event <= last; event++ {
		took += h.cost(event)
		switch {
		case slices.Contains(h.hang, event), timeout > 0 && took > timeout:
			return timeout, "timeout"
		case slices.Contains(h.bad, event):
			return took, "fails"
		case slices.Contains(h.park, event):
			return took, "parks"
		}
	}
	return took, "ok"
}

var wishes = map[string]Wish{"later": Later, "park": Park, "parks": Park}

// run goes through the events as a worker with a dead-letter stream does.
func (h *handler) run(p Policy) (calls []string, setAside []int) {
	s := NewSizer(p)
	s.Crashed(h.crashed)
	for first := 1; first <= h.events && len(calls) < 100_000; {
		last := min(first+s.Size()-1, h.events)
		took, result := h.call(first, last, p.Timeout)
		calls = append(calls, fmt.Sprintf("%d-%d %s", first, last, result))
		switch {
		case result == "ok":
			s.Succeeded(last-first+1, took)
			first = last + 1
		case s.Failed(last-first+1, fmt.Sprint(first), result == "timeout", wishes[result]) == BadEvent:
			s.EndSearch()
			setAside = append(setAside, first)
			first++
		}
	}
	return calls, setAside
}

func TestBatchVectors(t *testing.T) {
	vectors.Run(t, "../../../sdk/vectors/batches.json", map[string]vectors.Kind{
		"stories":  vectors.Of(story),
		"failures": vectors.Of(verdicts),
		"crashes": vectors.Of(func(_ *testing.T, given struct{ Attempts, Crashes int }) any {
			return NewSizer(Policy{Size: 1, Attempts: given.Attempts}).Lethal(given.Crashes)
		}),
	})
}

func story(_ *testing.T, given struct {
	Events, Size, Attempts, Timeout, Slow, Crashed int
	Bad, Hang, Park                                []int
}) any {
	h := handler{events: given.Events, bad: given.Bad, hang: given.Hang, park: given.Park, crashed: given.Crashed}
	h.cost = func(event int) time.Duration {
		if event <= given.Slow {
			return time.Second
		}
		return 0
	}
	calls, setAside := h.run(Policy{Size: given.Size, Attempts: given.Attempts, Timeout: time.Duration(given.Timeout) * time.Second})
	return map[string]any{"calls": calls, "set_aside": append([]int{}, setAside...)}
}

func verdicts(_ *testing.T, given struct {
	Size, Attempts int
	Batches        []struct {
		Events      int
		First, Wish string
		TimedOut    bool `json:"timed_out"`
	}
}) any {
	names := map[Verdict]string{Retry: "retry", Halve: "halve", Split: "split", BadEvent: "bad event"}
	s := NewSizer(Policy{Size: given.Size, Attempts: given.Attempts})
	var got []string
	for _, b := range given.Batches {
		got = append(got, names[s.Failed(b.Events, b.First, b.TimedOut, wishes[b.Wish])])
	}
	return got
}

func TestExactlyTheBadEventsAreSetAside(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		some := rapid.SliceOfNDistinct(rapid.IntRange(1, 300), 0, 5, rapid.ID)
		cost := time.Duration(rapid.IntRange(0, 10).Draw(t, "cost")) * time.Second
		h := handler{events: 300, bad: some.Draw(t, "bad"), hang: some.Draw(t, "hang"), cost: func(int) time.Duration { return cost }}
		p := Policy{Size: rapid.IntRange(1, 1000).Draw(t, "size"), Attempts: rapid.IntRange(1, 5).Draw(t, "attempts"), Timeout: 10 * time.Second}
		calls, setAside := h.run(p)
		want := slices.Compact(slices.Sorted(slices.Values(slices.Concat(h.bad, h.hang))))
		if !slices.Equal(setAside, want) {
			t.Fatalf("set aside %v, want %v", setAside, want)
		}
		// A search costs the attempts of a batch and of an event, and ten halvings. Slow events cost ten more.
		failed := len(slices.DeleteFunc(calls, func(call string) bool { return strings.HasSuffix(call, "ok") }))
		if most := len(want)*(2*p.Attempts+10) + 10; failed > most {
			t.Fatalf("%d calls have failed, want at most %d", failed, most)
		}
	})
}
