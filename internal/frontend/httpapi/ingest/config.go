package ingest

import (
	"errors"
	"fmt"
	"time"
)

// Config bounds bulk ingest.
type Config struct {
	Requests     int           // bulk requests in flight, each with a chunk
	ChunkBytes   int           // read from a body at a time
	BatchLines   int           // lines of a batch, unless it grows
	BatchBytes   int           // bytes of a batch, unless it grows or one line is larger
	Linger       time.Duration // wait for more input before a batch is sent that is not full
	Pipeline     int           // batches of one request being filled, written or answered
	Batches      int           // the same of all requests
	Errors       int           // errors listed in a summary
	BadLines     int           // in a row, after which a request ends
	ReportLines  int           // lines between two reports of progress
	ReportPeriod time.Duration // time between two reports of progress
	// Growth is how many times as large a batch may become if its streams repeat.
	Growth int
	// GrowthBytes is what all batches together may have beyond BatchBytes. One batch can always grow.
	GrowthBytes int
	// GrowthTime is how long a batch may wait for input in order to grow. After twice the default, the
	// coordinator would have to rewrite its rows with a later ingest time.
	GrowthTime time.Duration
	// AnswerTimeout is how long a client may leave its answers unread.
	AnswerTimeout time.Duration
	// DropTimeout is how long a body is read past after an answer that came before
	// its end.
	DropTimeout time.Duration
}

// DefaultConfig returns bounds that fit a node with default memory.
func DefaultConfig() Config {
	return Config{
		Requests:      512,
		ChunkBytes:    32 << 10,
		BatchLines:    512,
		BatchBytes:    128 << 10,
		Linger:        time.Millisecond,
		Pipeline:      3,
		Batches:       128,
		Errors:        100,
		BadLines:      10_000,
		ReportLines:   1000,
		ReportPeriod:  time.Second,
		Growth:        16,
		GrowthBytes:   3 << 20,
		GrowthTime:    50 * time.Millisecond,
		AnswerTimeout: 10 * time.Second,
		DropTimeout:   3 * time.Second,
	}
}

// Validate reports every bound that makes no sense.
func (c Config) Validate() error {
	var errs []error
	count := func(name string, value, most int) {
		if value < 1 || value > most {
			errs = append(errs, fmt.Errorf("ingest: %s is %d: give 1 to %d", name, value, most))
		}
	}
	length := func(name string, value time.Duration) {
		if value <= 0 || value > time.Hour {
			errs = append(errs, fmt.Errorf("ingest: %s is %s: give more than 0 and at most 1h", name, value))
		}
	}
	count("Requests", c.Requests, 1<<20)
	count("ChunkBytes", c.ChunkBytes, 64<<20)
	count("BatchLines", c.BatchLines, 1<<16)
	count("BatchBytes", c.BatchBytes, 64<<20)
	count("Pipeline", c.Pipeline, 1<<10)
	count("Batches", c.Batches, 1<<16)
	count("Errors", c.Errors, 1<<16)
	count("BadLines", c.BadLines, 1<<30)
	count("ReportLines", c.ReportLines, 1<<20)
	count("Growth", c.Growth, 16)
	count("GrowthBytes", c.GrowthBytes, 1<<30)
	length("GrowthTime", c.GrowthTime)
	length("Linger", c.Linger)
	length("ReportPeriod", c.ReportPeriod)
	length("AnswerTimeout", c.AnswerTimeout)
	length("DropTimeout", c.DropTimeout)
	return errors.Join(errs...)
}
