package sim

import (
	"slices"
	"strings"
	"testing"
	"time"
)

func TestPlanIsAFunctionOfTheSeed(t *testing.T) {
	o := PlanOptions{Nodes: 5, Length: time.Hour, MaxSkew: 5 * time.Second}
	if first, second := FormatPlan(Plan(1, o)), FormatPlan(Plan(1, o)); first != second {
		t.Error("one seed gave two schedules")
	}
	if FormatPlan(Plan(1, o)) == FormatPlan(Plan(2, o)) {
		t.Error("two seeds gave one schedule")
	}
}

func everyKind() (all []Kind) {
	for k := range kinds {
		all = append(all, k)
	}
	return all
}

func TestPlansAreWholeAndVaried(t *testing.T) {
	o := PlanOptions{Nodes: 5, Length: time.Hour, MaxSkew: 5 * time.Second, Kinds: everyKind()}
	var count [kinds]int
	for seed := range uint64(20) {
		faults := Plan(seed, o)
		if len(faults) < 100 {
			t.Errorf("seed %d: only %d faults in an hour", seed, len(faults))
		}
		var last time.Duration
		for _, f := range faults {
			count[f.Kind]++
			if f.At < last || f.At+f.Hold > o.Length {
				t.Errorf("seed %d: out of order or too long: %v", seed, f)
			}
			last = f.At
			if len(f.Nodes) == 0 {
				t.Errorf("seed %d: nobody suffers %v", seed, f)
			}
			for _, n := range f.Nodes {
				if slices.Contains(f.Peers, n) {
					t.Errorf("seed %d: a node on both sides: %v", seed, f)
				}
			}
		}
	}
	for k, n := range count {
		if n < 10 {
			t.Errorf("%v came %d times in 20 schedules", Kind(k), n)
		}
	}
}

// TestPlanForOneNode: a cluster of one gets faults too, and none names a node that it lacks.
func TestPlanForOneNode(t *testing.T) {
	o := PlanOptions{Nodes: 1, Length: 10 * time.Minute, MaxSkew: time.Second}
	for seed := range uint64(50) {
		faults := Plan(seed, o)
		if len(faults) < 10 {
			t.Errorf("seed %d: only %d faults in %s", seed, len(faults), o.Length)
		}
		for _, f := range faults {
			if !slices.Equal(f.Nodes, []int{0}) || len(f.Peers) > 0 {
				t.Errorf("seed %d: not a fault of node 0 alone: %v", seed, f)
			}
			if text := f.String(); !strings.Contains(text, f.Kind.String()) || !strings.Contains(text, "[0]") {
				t.Errorf("seed %d: %q does not name the kind and the node", seed, text)
			}
		}
	}
}
