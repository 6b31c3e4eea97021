package systems

import (
	"context"
	"encoding/json"
	"errors"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/dunlindb/dunlin/scripts/compare/internal/report"
)

// memoryTarget stores events in memory. With an error, it stores them and still fails.
type memoryTarget struct {
	target
	events []event
	err    error
}

func (t *memoryTarget) Append(ctx context.Context, stream string, data [][]byte) (int, error) {
	return t.appendEvents(ctx, inStream(stream, data))
}

func (t *memoryTarget) appendEvents(_ context.Context, events []event) (int, error) {
	t.events = append(t.events, events...)
	return acknowledged(len(events), t.err)
}

// inSample relies on sampleStep being 100.
func inSample(e event) bool { return e.stream == streamName(0) || strings.HasSuffix(e.stream, "00") }

func inMemory(sampled bool) (*system, *memoryTarget) {
	store := new(memoryTarget)
	s := &system{one: store, scattered: store, sent: ledger{sampled: sampled}}
	s.count = func(context.Context) (n int64, _ error) {
		for _, e := range store.events {
			if !sampled || inSample(e) {
				n++
			}
		}
		return n, nil
	}
	return s, store
}

func TestLostAndRepeatedEventsFailAMeasurement(t *testing.T) {
	for _, l := range []load{batches, scattered} {
		for _, sampled := range []bool{false, true} {
			s, store := inMemory(sampled)
			var counted event
			expect := func(what string, fails bool, fault func()) {
				for before := len(store.events); !slices.ContainsFunc(store.events[before:], inSample); {
					before = len(store.events)
					_ = l.send(t.Context(), s)
				}
				fault()
				if _, err := s.verify(t.Context()); (err != nil) != fails {
					t.Errorf("%s, sampled %t: %s gives the error %v", l.name, sampled, what, err)
				}
			}
			expect("a lost event", true, func() {
				i := slices.IndexFunc(store.events, inSample)
				counted = store.events[i]
				store.events = slices.Delete(store.events, i, i+1)
			})
			expect("a complete store", false, func() { store.events = append(store.events, counted) })
			store.err = errors.New("timeout")
			expect("a stored request that failed", false, func() {})
			expect("a repeated event", true, func() { store.events = append(store.events, counted) })
		}
	}
}

func TestEveryPeerTakesTheThreeLoadsOfBatches(t *testing.T) {
	chosen := choose(regexp.MustCompile("of 100 log|scattered log"))
	var names []string
	for _, l := range chosen {
		names = append(names, l.name)
	}
	if !slices.Equal(names, report.BatchLoads) {
		t.Fatalf("the loads are %q, want %q", names, report.BatchLoads)
	}
	for _, s := range systems(&options{nodes: 3}) {
		for _, l := range chosen {
			if !s.takes(l) && s.name != "Dunlin, Go client" {
				t.Errorf("%s does not take %q", s.name, l.name)
			}
		}
	}
}

func TestPayloadsAreJSONOfTheirStatedSizes(t *testing.T) {
	for _, c := range []struct {
		data        payload
		least, most int
	}{{randomText, 256, 256}, {sensorReading, 58, 62}} {
		data, _ := c.data.nextBatch(scatteredStreams.Stream)
		mean := len(slices.Concat(data...)) / len(data)
		if mean < c.least || mean > c.most || !json.Valid(data[0]) {
			t.Errorf("events such as %s have %d bytes, want JSON of %d to %d", data[0], mean, c.least, c.most)
		}
	}
}
