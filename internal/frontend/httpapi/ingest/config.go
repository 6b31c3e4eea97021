package ingest

import "time"

const (
	// pipelineDepth is how many batches of one request may be filled, written or answered at once.
	pipelineDepth = 3
	// reportPeriod is the time between two reports of progress.
	reportPeriod = time.Second
	// answerTimeout is how long a client may leave its answers unread.
	answerTimeout = 10 * time.Second
)

// Config bounds bulk ingest.
type Config struct {
	Requests    int           // bulk requests in flight, each with a chunk
	ChunkBytes  int           // read from a body at a time
	BatchLines  int           // lines of a batch, unless it grows
	BatchBytes  int           // bytes of a batch, unless it grows or one line is larger
	Linger      time.Duration // wait for more input before a batch is sent that is not full
	Batches     int           // of all requests, that are being filled, written or answered
	Errors      int           // errors listed in a summary
	BadLines    int           // in a row, after which a request ends
	ReportLines int           // lines between two reports of progress
	// Growth is how many times as large a batch may become if its streams repeat.
	Growth int
	// GrowthBytes is what all batches together may have beyond BatchBytes. One batch can always grow.
	GrowthBytes int
	// GrowthTime is how long a batch may wait for input in order to grow. After twice the default, the
	// coordinator would have to rewrite its rows with a later ingest time.
	GrowthTime time.Duration
	// DropTimeout is how long a body is read past after an answer that came before
	// its end.
	DropTimeout time.Duration
}

// DefaultConfig returns bounds that fit a node with default memory.
func DefaultConfig() Config {
	return Config{
		Requests:    512,
		ChunkBytes:  32 << 10,
		BatchLines:  512,
		BatchBytes:  128 << 10,
		Linger:      time.Millisecond,
		Batches:     128,
		Errors:      100,
		BadLines:    10_000,
		ReportLines: 1000,
		Growth:      16,
		GrowthBytes: 3 << 20,
		GrowthTime:  50 * time.Millisecond,
		DropTimeout: 3 * time.Second,
	}
}
