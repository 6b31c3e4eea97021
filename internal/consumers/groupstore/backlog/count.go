package backlog

import (
	"context"
	"maps"
	"math"

	"github.com/dunlindb/dunlin/client"
	"github.com/dunlindb/dunlin/coordinator"
	"github.com/dunlindb/dunlin/internal/quorum"
	"github.com/dunlindb/dunlin/ring/token"
)

// A count ends with the page that reaches one of these limits. Events of other types count too.
const (
	countRowsMax  = 50_000
	countBytesMax = 32 << 20
)

const (
	// sampleGrowth is by how much each stage of a count enlarges the sample of ranges.
	sampleGrowth = 4
	// rangeStride is the golden section of the ring, and odd. Any run of its multiples is therefore
	// spread evenly both over the ring, along which a cursor moves in a backlog, and over the parts,
	// which take ranges in turn.
	rangeStride = 633
	// estimateStreamsMin keeps the standard error of an estimate below half its value.
	estimateStreamsMin = 5
	// boundStreamsMin makes half of an estimate a safe lower bound.
	boundStreamsMin = 30
)

// Count returns the number of waiting events, or nil if that is unknown.
//
// Streams are hashed to ranges, so the events of some ranges are a sample of whole streams. Count reads
// 1, 4, 16, ... ranges, until it has all or reaches a limit. For example, if 64 of 1,024 ranges have
// 20,000 events in many streams, about 320,000 wait. If those events are in one stream, the sample says
// nothing of the other ranges, and at least 20,000 wait.
func (b *Backlog) Count(ctx context.Context) *client.GroupWaiting {
	all, err := b.slices(b.occupied(ctx, b.Group.Config.Prefix, quorum.One))
	if err != nil {
		return nil
	}
	order := sampleOrder(all)
	c := counter{Backlog: b, seen: sample{streams: map[string]int{}}}
	var whole sample // of the stages that were completed
	for whole.ranges < len(order) {
		c.seen.ranges = min(max(1, whole.ranges*sampleGrowth), len(order))
		if c.stage(ctx, all, order[whole.ranges:c.seen.ranges]) != nil {
			break
		}
		whole = sample{ranges: c.seen.ranges, streams: maps.Clone(c.seen.streams)}
	}
	events, accuracy := conclude(whole, c.seen, len(order))
	if accuracy == client.WaitingCounted && b.trailed {
		accuracy = client.WaitingAtLeast
	}
	if accuracy == client.WaitingAtLeast && events == 0 {
		return nil
	}
	return &client.GroupWaiting{Events: events, Accuracy: accuracy, CountedAt: b.Now.UTC()}
}

// sampleOrder lists the ranges of some slices.
func sampleOrder(all []slice) []token.RangeID {
	var ranges token.Set
	for _, s := range all {
		ranges = ranges.Or(s.ranges)
	}
	var order []token.RangeID
	for i := range token.Ranges {
		if id := token.RangeID((i + 1) * rangeStride % token.Ranges); ranges.Has(id) {
			order = append(order, id)
		}
	}
	return order
}

// counter is one count in progress.
type counter struct {
	*Backlog
	seen        sample
	rows, bytes int
}

// stage reads all waiting events of some ranges, or returns why it could not.
func (c *counter) stage(ctx context.Context, all []slice, ids []token.RangeID) error {
	var ranges token.Set
	for _, id := range ids {
		ranges.Add(id)
	}
	for _, s := range all {
		s.ranges = s.ranges.And(ranges)
		if err := c.walk(ctx, s, c.Group.Config.Prefix, quorum.One, c.add); err != nil {
			return err
		}
		if c.full() {
			return errLimit
		}
	}
	return nil
}

func (c *counter) add(page *coordinator.ChangesPage) (more bool) {
	for i := range page.Rows {
		event := &page.Rows[i]
		c.rows++
		c.bytes += len(event.Partition)
		for _, cell := range event.Row.Row.Cells {
			c.bytes += len(cell.Value)
		}
		if c.hasType(event) {
			c.seen.streams[string(event.Partition)]++
		}
	}
	return !c.full()
}

func (c *counter) full() bool { return c.rows >= countRowsMax || c.bytes >= countBytesMax }

// sample is the waiting events that were found in a number of ranges.
type sample struct {
	ranges  int
	streams map[string]int
}

// weigh returns the number of events, and the effective number of streams: that many streams of equal
// size would be as good a sample. One large stream among many small ones counts as little more than 1.
func (s sample) weigh() (events, streams float64) {
	var squares float64
	for _, n := range s.streams {
		events += float64(n)
		squares += float64(n) * float64(n)
	}
	return events, events * events / max(squares, 1)
}

// conclude says what is known of all ranges. whole has every event of its ranges. seen also has the
// ranges that were begun, and may lack any number of their events.
func conclude(whole, seen sample, ranges int) (events int64, accuracy string) {
	wholeEvents, wholeStreams := whole.weigh()
	if whole.ranges == ranges {
		return int64(wholeEvents), client.WaitingCounted
	}
	seenEvents, seenStreams := seen.weigh()
	if wholeStreams >= estimateStreamsMin {
		// An estimate below what was seen has missed a large stream.
		if estimate := wholeEvents * float64(ranges) / float64(whole.ranges); estimate >= seenEvents {
			return twoDigits(estimate), client.WaitingEstimated
		}
	}
	bound := int64(seenEvents)
	if seenStreams >= boundStreamsMin {
		bound = max(bound, twoDigits(seenEvents*float64(ranges)/float64(seen.ranges)/2))
	}
	return bound, client.WaitingAtLeast
}

// twoDigits rounds a positive number, so that an estimate does not look exact.
func twoDigits(x float64) int64 {
	unit := math.Pow(10, max(0, math.Floor(math.Log10(x))-1))
	return int64(math.Round(x/unit) * unit)
}
