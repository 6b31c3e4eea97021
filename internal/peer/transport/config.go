package transport

import (
	"fmt"
	"time"

	"github.com/dunlindb/dunlin/internal/peer/transport/slot"
	"github.com/dunlindb/dunlin/internal/peer/wire"
)

const (
	// strangerBytes limits what a stranger says after its hello. It must be less than a large frame.
	strangerBytes = 16 << 10
	// dialTimeout limits an attempt to connect, hello included.
	dialTimeout = 5 * time.Second
	// greetTimeout limits how long a node that has connected may take for its hello, and a stranger for its call.
	greetTimeout = 5 * time.Second
	// onceTimeout limits the work on a call from a node that is no peer, such as one that joins.
	onceTimeout = 30 * time.Second
	// backoffMin and backoffMax limit the pause between attempts to connect.
	backoffMin, backoffMax = 50 * time.Millisecond, time.Second
	// callTimeout is the deadline of Read, List and Control whose context has none.
	callTimeout = 10 * time.Second
)

// Config bounds the transport. The zero value is not valid: use DefaultConfig.
type Config struct {
	// Slots is the number of unanswered requests per peer; at most 65,536.
	Slots int
	// QueueBytes bounds the encoded bytes of unanswered requests per peer.
	QueueBytes int
	// DataConnections is the most connections for writes and reads that this node opens to one
	// peer, up to 8; 0 means 1. Each after the first adds Slots, and together they add less than
	// half of QueueBytes.
	DataConnections int
	// FrameBytes is the size at which a frame is closed; a larger request goes
	// alone.
	FrameBytes int
	// RequestBytes and AnswerBytes bound one encoded request and answer; a
	// request over the smaller of the two ends' bounds is refused before it is
	// queued.
	RequestBytes, AnswerBytes int
	// ControlBytes bounds the body of a control call and of its answer.
	ControlBytes int
	// ControlCalls bounds the control calls served at once.
	ControlCalls int
	// Readers bounds the reads and listings executed at once for peers, ReadQueue
	// those that wait for a reader. As many reads and scans are executed for this node itself.
	Readers, ReadQueue int
	// LargeBytes bounds the frames over 64 KiB that peers' requests hold in memory, and as
	// much again their answers.
	LargeBytes int
	// Arriving bounds the connections that have not shown a member's key and said hello,
	// Strangers those that have shown another key. At either limit the oldest connection is
	// closed, so Strangers has to be well above the joiners that the catalog lets wait.
	Arriving, Strangers int

	// DrainTimeout bounds the wait for open requests when Run's context ends.
	DrainTimeout time.Duration
}

// DefaultConfig returns the defaults.
func DefaultConfig() Config {
	return Config{
		Slots:        8192,
		QueueBytes:   4 << 20,
		FrameBytes:   64 << 10,
		RequestBytes: 2 << 20,
		AnswerBytes:  36 << 20, // a page, and at its end a row of 32 MiB
		ControlBytes: 8 << 20,
		ControlCalls: 64,
		Readers:      32,
		ReadQueue:    1024,
		LargeBytes:   40 << 20,
		Arriving:     128,
		Strangers:    128,
		DrainTimeout: 2 * time.Second,
	}
}

// Validate reports the first size that the frames cannot express, or that contradicts another.
func (c Config) Validate() error {
	counts := []struct {
		name          string
		value, lo, hi int
	}{
		{"Slots", c.Slots, 1, 1 << slot.IndexBits},
		{"DataConnections", c.DataConnections, 0, lanesMax},
		{"FrameBytes", c.FrameBytes, 1 << 10, 1 << 20},
		{"RequestBytes", c.RequestBytes, 1 << 10, 64 << 20},
		{"AnswerBytes", c.AnswerBytes, 1 << 10, 64 << 20},
		{"QueueBytes", c.QueueBytes, c.RequestBytes, 1 << 30},
		{"ControlBytes", c.ControlBytes, 1 << 10, 64 << 20},
		{"ControlCalls", c.ControlCalls, 1, 1 << slot.IndexBits},
		{"Readers", c.Readers, 1, 1 << 16},
		{"ReadQueue", c.ReadQueue, 0, 1 << 20},
		{"LargeBytes", c.LargeBytes, c.largestFrame(), 1 << 40},
		{"Arriving", c.Arriving, 1, 1 << 16},
		{"Strangers", c.Strangers, 1, 1 << 16},
	}
	for _, n := range counts {
		if n.value < n.lo || n.value > n.hi {
			return fmt.Errorf("transport: %s is %d, must be %d to %d", n.name, n.value, n.lo, n.hi)
		}
	}
	return nil
}

// limits are what this node's hello says on a connection for some purpose.
func (c Config) limits(purpose wire.Purpose) wire.Limits {
	if carriesData(purpose) {
		return wire.Limits{Slots: uint32(c.Slots), RequestBytes: uint32(c.RequestBytes), AnswerBytes: uint32(c.AnswerBytes)}
	}
	most := uint32(c.ControlBytes + 2*wire.ControlKindMax)
	return wire.Limits{Slots: uint32(c.ControlCalls), RequestBytes: most, AnswerBytes: most}
}

// queueBytes bounds the unanswered requests of a line.
func (c Config) queueBytes(purpose wire.Purpose) int {
	switch {
	case purpose == wire.Requests:
		return c.QueueBytes
	case isLane(purpose):
		return c.QueueBytes / 2 / c.DataConnections
	}
	return 2 * (c.ControlBytes + 2*wire.ControlKindMax)
}

// frameSlack is what a frame may exceed its largest item by: header, and acks
// packed behind it.
const frameSlack = 512 << 10

// largestFrame bounds any frame that this node reads.
func (c Config) largestFrame() int {
	return max(c.RequestBytes, c.AnswerBytes, c.ControlBytes+2*wire.ControlKindMax) + frameSlack + wire.LengthSize
}
