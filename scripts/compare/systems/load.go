package systems

import (
	"context"
	"fmt"
	"math/rand/v2"
	"regexp"
	"slices"
	"time"

	"github.com/dunlindb/dunlin/scripts/compare/internal/loop"
	"github.com/dunlindb/dunlin/scripts/compare/internal/report"
)

const (
	callers   = 64
	streams   = 2000
	batchSize = 100 // also that of a page
)

// The load with merges sends a number of events, and not for a time. Otherwise the faster of two
// builds could reach a merge that the slower one is spared. With smallBudget, a node merges eight
// runs of about 250,000 events, and a round fills that many.
const (
	smallBudget  = "160MiB"
	mergeTurns   = 80
	mergeBatches = 250 // in a turn
)

type load struct {
	name string
	// A load that writes events has data. Each batch goes to one stream, unless it is scattered.
	data      payload
	scattered bool
	merges    bool
	rate      float64 // events a second of an open loop
	// A load with a statement sends that.
	statement *statement
	// The other loads read pages.
	quorum bool
}

// Reads come first, while all systems hold the same number of events.
var loads = []load{
	{name: "Read a page of 100 from one replica"},
	{name: "Read a page of 100 from a quorum", quorum: true},
	batches,
	{name: report.SteadyBatches, data: logEvent, rate: 15_000},
	{name: report.MergedBatches, data: logEvent, merges: true},
	{name: "Write batches of 100, random text", data: randomText},
	scattered,
	{name: "Write scattered readings of 60 bytes", data: sensorReading, scattered: true},
	{name: report.CQLPrefix + "conditional write, uncontended", statement: &insertIfNew},
	{name: report.CQLPrefix + "conditional write, one key", statement: &updateOneKey},
	{name: report.CQLPrefix + "increment a counter", statement: &increment},
}

var (
	batches   = load{name: report.Batches, data: logEvent}
	scattered = load{name: report.ScatteredBatches, data: logEvent, scattered: true}
)

// choose returns the loads whose names match.
func choose(names *regexp.Regexp) []load {
	return slices.DeleteFunc(slices.Clone(loads), func(l load) bool { return !names.MatchString(l.name) })
}

func (l load) writesEvents() bool { return l.data != nil }

func (l load) reads() bool { return !l.writesEvents() && l.statement == nil }

// batch is how many events a request counts as.
func (l load) batch() int {
	if l.writesEvents() {
		return batchSize
	}
	return 1
}

// turn sends the load for a time. It fails if no request succeeds.
func (l load) turn(ctx context.Context, s *system, length time.Duration) (loop.Result, error) {
	schedule := loop.Schedule{Callers: callers, Rate: l.rate / batchSize, Length: length}
	if l.merges {
		schedule = loop.Schedule{Callers: callers, Count: mergeBatches}
	}
	got := schedule.Measure(ctx, func(ctx context.Context) error { return l.send(ctx, s) })
	if got.Succeeded() == 0 && ctx.Err() == nil {
		return got, fmt.Errorf("no request of a turn succeeded: %w", got.Err)
	}
	return got, ctx.Err()
}

// send makes one request, and records the events that it has written.
func (l load) send(ctx context.Context, s *system) error {
	stream := rand.IntN(streams)
	switch {
	case l.statement != nil:
		return l.statement.send(ctx, s.session, streamName(stream), randomText(nil, 0, stream))
	case l.reads():
		reader := s.one
		if l.quorum {
			reader = s.quorum
		}
		_, err := reader.Read(ctx, streamName(stream), batchSize)
		return err
	case l.scattered:
		data, numbers := l.data.nextBatch(scatteredStreams.Stream)
		events := make([]event, len(data))
		for i := range events {
			events[i] = event{streamName(numbers[i]), data[i]}
		}
		n, err := s.scattered.appendEvents(ctx, events)
		for _, number := range numbers {
			s.sent.record(number, 1, n == len(events))
		}
		return err
	}
	data, _ := l.data.nextBatch(func(int64) int { return stream })
	n, err := s.one.Append(ctx, streamName(stream), data)
	s.sent.record(stream, len(data), n == len(data))
	return err
}
