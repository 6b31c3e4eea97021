package round

import (
	"github.com/dunlindb/dunlin/internal/logql"
	"github.com/dunlindb/dunlin/internal/model/record"
	"github.com/dunlindb/dunlin/internal/model/schema"
)

// Limits end a leader's scan.
type Limits struct {
	Work    int // in small rows
	Bytes   int // of the reply
	Matches int // of a log query. A low limit lets a full page narrow the times of the next round soon
}

// DefaultLimits make a round take about 10 ms.
func DefaultLimits() Limits { return Limits{Work: 20_000, Bytes: 256 << 10, Matches: 512} }

// FollowerSlack is how many times the leader's limits a follower has. Its runs differ from the
// leader's, and if it ends before the leader did, the round is repeated.
const FollowerSlack = 4

// memoryPerByte is how many times Limits.Bytes the cells and the tally may take in memory. Each
// stream may span all points of a chart, so a round that cannot hold the chart's cells ends early.
const memoryPerByte = 10

// Fills reports whether some matches take at least half of a round.
func Fills(matches []Event) bool {
	limits, size := DefaultLimits(), 0
	for i := range matches {
		size += matches[i].Bytes()
	}
	return 2*len(matches) >= limits.Matches || 2*size >= limits.Bytes
}

// Collector builds a replica's reply from the rows of its scan.
type Collector struct {
	call    *Call
	shape   *record.Shape
	limits  Limits
	program *logql.Program
	runner  *logql.Runner
	// selective is false if an event without the chosen column passes the program's test. No cell
	// then makes a match a candidate on some replica, so all events must be candidates.
	selective bool

	reply   Reply
	cells   *logql.Cells // nil in a log query
	matches int
	digest  digest

	projection *logql.Projection
	tally      *logql.Tally // nil until the first batch

	row   record.Row
	event Event
}

// NewCollector returns the collector for a call. The error says that its program or grid is invalid.
func NewCollector(call *Call, shape *record.Shape, limits Limits) (*Collector, error) {
	program, err := logql.Compile(call.Program)
	if err != nil {
		return nil, err
	}
	if err := call.Grid.Validate(); err != nil {
		return nil, err
	}
	program.AssumeAbsent(call.AbsentLabels)
	if call.Role == Follower {
		limits.Work *= FollowerSlack
		limits.Bytes *= FollowerSlack
	}
	c := &Collector{call: call, shape: shape, limits: limits, program: program, runner: program.NewRunner()}
	if call.Role == Alone {
		c.projection = program.NewSparingProjection()
	} else {
		c.projection = program.NewProjection()
	}
	c.digest.seed = call.Seed
	c.selective = !c.runner.Candidate(nil, nil)
	if call.Role == Alone && program.Chooser() == logql.ByData {
		c.selective = false // nothing is compared, and the program would repeat the test of each match
	}
	if program.IsMetric() {
		c.cells = logql.NewCells(program, call.Grid)
	}
	return c, nil
}

// Program returns the call's program.
func (c *Collector) Program() *logql.Program { return c.program }

// Wants reports whether the call covers a stream.
func (c *Collector) Wants(stream []byte) bool {
	return c.call.Streams.Has(stream) && c.program.MatchesStream(stream)
}

// Full reports whether the scan must end, after so much work.
func (c *Collector) Full(work int) bool {
	return work >= c.limits.Work || c.size() >= c.limits.Bytes || c.matches >= c.limits.Matches
}

// Fullness returns how much of its nearest limit the scan has used, after so much work.
func (c *Collector) Fullness(work int) float64 {
	share := func(used, limit int) float64 { return float64(used) / float64(max(limit, 1)) }
	return max(share(work, c.limits.Work), share(c.size(), c.limits.Bytes), share(c.matches, c.limits.Matches))
}

// size returns the bytes that count towards Limits.Bytes.
func (c *Collector) size() int {
	size := len(c.reply.Result) + len(c.reply.Recent)
	memory := 0
	if c.cells != nil {
		size += c.cells.EncodedBytes()
		memory += c.cells.Bytes()
	}
	if c.tally != nil {
		memory += c.tally.Bytes()
	}
	return max(size, memory/memoryPerByte)
}

// Row takes the next row of the scan. The errors are record.ErrCorrupt and record.ErrPoison.
func (c *Collector) Row(key, fragment []byte, shadow int64) error {
	ev := &c.event
	visible, err := ev.read(&c.row, fragment, shadow, c.call)
	if !visible || c.selective && !c.runner.Candidate(ev.Type, ev.Data) {
		return err
	}
	if c.call.Role != Alone {
		if record.Latest(fragment) >= c.call.RecentFrom {
			c.reply.Recent = appendListed(c.reply.Recent, key, ev)
			return nil
		}
		if err := c.digestRow(key); err != nil {
			return err
		}
	}
	if c.call.Role == Follower {
		return nil
	}
	if err := ev.identify(c.shape, key); err != nil {
		return err
	}
	c.runner.Identify(ev.ID)
	if c.cells != nil {
		c.runner.Add(c.cells, ev.Stream, ev.Type, ev.Data, c.runner.Time().UnixNano())
	} else if c.runner.Matches(ev.Stream, ev.Type, ev.Data) {
		c.reply.Result = appendListed(c.reply.Result, key, ev)
		c.matches++
	}
	return nil
}

// Reply returns the reply, without End and statistics.
func (c *Collector) Reply() Reply {
	c.reply.Digest = c.digest.sum
	if c.cells != nil {
		c.reply.Result = c.cells.Append(nil)
	}
	return c.reply
}

// read sets Type, Data and Expiry from a stored row, if that is visible. It decodes into scratch.
func (e *Event) read(scratch *record.Row, fragment []byte, shadow int64, call *Call) (visible bool, err error) {
	if err := record.DecodeRow(fragment, scratch); err != nil {
		return false, err
	}
	if !scratch.Visible(shadow, call.Now) {
		return false, nil
	}
	data := scratch.Cell(schema.EventsData)
	e.Type, e.Data = valueOf(scratch.Cell(schema.EventsType)), valueOf(data)
	e.Expiry = 0
	if call.Expiries && data != nil && data.TTL != 0 {
		e.Expiry = data.Expiry
	}
	return true, nil
}

func valueOf(c *record.Cell) []byte {
	if c == nil {
		return nil
	}
	return c.Value
}

// identify sets Stream and ID from a row's key.
func (e *Event) identify(shape *record.Shape, key []byte) error {
	k, err := record.ParseKey(key)
	if err != nil {
		return err
	}
	e.Stream = k.Partition
	return shape.DecodeOnly(e.ID[:], k.Suffix)
}
