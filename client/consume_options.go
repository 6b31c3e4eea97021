package client

import (
	"cmp"
	"errors"
	"fmt"
	"strings"
	"time"

	"github.com/dunlindb/dunlin/client/groupsync"
)

// ConsumeOptions adapt Consume. The zero value is ready to use.
type ConsumeOptions struct {
	// Worker names this worker for people; empty: the host name. A random suffix makes it unique.
	Worker string
	// StopTimeout is how long handlers may go on after the context has ended; 0: 20 seconds.
	StopTimeout time.Duration
	// Serial runs one handler at a time. Prefer it to a lock in the handler, where a batch that only
	// waits counts as begun, and delays a stop or a handover.
	Serial bool
	// Parallel is the most handlers that run at once, each for another part; 0: one for each part.
	// Serial overrides it.
	Parallel int
	// OnError is told the errors after which Consume goes on, one at a time. It must not block.
	OnError func(error)

	// BatchSize is the most events of a batch: 1 to 1,000, which is the default.
	BatchSize int
	// BatchTimeout ends the context of a handler that takes longer; 0: none. If the handler then fails,
	// the part's batches are halved, and they grow again when they are quick.
	BatchTimeout time.Duration
	// Attempts is how often a batch may fail before it is split to find its bad event, and how often
	// that event may then fail alone. The part stays at that event, and keeps trying it.
	// 0: a batch is never split, or 5 with DeadLetter.
	Attempts int
	// DeadLetter is the stream to which a bad event is appended, so that its part can go on. The user
	// needs the right to append to it. Empty: no event is passed.
	DeadLetter string
	// DeadLetterLimit is how many events of a part may be dead-lettered within DeadLetterPeriod, or in a
	// row; 0: 10. After that, the handler itself is suspect. The part keeps trying its next bad event, and
	// writes no dead letter until that event succeeds, or until ResumeGroup.
	DeadLetterLimit int
	// DeadLetterPeriod is from a second to 30 days; 0: an hour.
	DeadLetterPeriod time.Duration
}

const (
	stopTimeoutDefault      = 20 * time.Second
	batchSizeMax            = 1000
	attemptsDefault         = 5
	deadLetterLimitDefault  = 10
	deadLetterPeriodDefault = time.Hour
	deadLetterPeriodMax     = groupsync.PeriodSecondsMax * time.Second
)

func (o *ConsumeOptions) validate() error {
	switch {
	case o.BatchSize < 0 || o.BatchSize > batchSizeMax:
		return fmt.Errorf("client: BatchSize is %d: give 1 to %d", o.BatchSize, batchSizeMax)
	case o.Parallel < 0, o.Attempts < 0, o.DeadLetterLimit < 0, o.BatchTimeout < 0:
		return errors.New("client: Parallel, Attempts, DeadLetterLimit and BatchTimeout cannot be negative")
	case o.DeadLetter == "" && o.DeadLetterLimit > 0:
		return errors.New("client: DeadLetterLimit has no effect without DeadLetter: name a stream")
	case o.DeadLetter == "" && o.DeadLetterPeriod != 0:
		return errors.New("client: DeadLetterPeriod has no effect without DeadLetter: name a stream")
	case o.DeadLetterPeriod != 0 && (o.DeadLetterPeriod < time.Second || o.DeadLetterPeriod > deadLetterPeriodMax):
		return fmt.Errorf("client: DeadLetterPeriod is %s: give a second to 30 days", o.DeadLetterPeriod)
	case strings.HasSuffix(o.DeadLetter, "*"):
		return fmt.Errorf("client: DeadLetter is %q: name one stream, not a prefix", o.DeadLetter)
	}
	return nil
}

func (o *ConsumeOptions) setDefaults() {
	o.StopTimeout = cmp.Or(o.StopTimeout, stopTimeoutDefault)
	o.BatchSize = cmp.Or(o.BatchSize, batchSizeMax)
	if o.Serial {
		o.Parallel = 1
	}
	if o.DeadLetter != "" {
		o.Attempts = cmp.Or(o.Attempts, attemptsDefault)
		o.DeadLetterLimit = cmp.Or(o.DeadLetterLimit, deadLetterLimitDefault)
		o.DeadLetterPeriod = cmp.Or(o.DeadLetterPeriod, deadLetterPeriodDefault)
	}
}
