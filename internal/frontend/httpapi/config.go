package httpapi

import (
	"time"

	"github.com/dunlindb/dunlin/internal/frontend/httpapi/ingest"
	"github.com/dunlindb/dunlin/internal/frontend/httpapi/tail"
	engine "github.com/dunlindb/dunlin/internal/query"
)

const (
	// maxTimeout bounds the timeout that a request may ask for.
	maxTimeout = 10 * time.Minute
	// answerTimeout is how long a client may leave a piece of its answer unread. Bulk requests have their own.
	answerTimeout = 10 * time.Second
	// headerTimeout bounds the time to send a request's header.
	headerTimeout = 10 * time.Second
	// bodyTimeout bounds the time to send a body that is not bulk.
	bodyTimeout = time.Minute
	// idleTimeout bounds the pause between two requests.
	idleTimeout = 2 * time.Minute
)

// Config holds the frontend's bounds.
type Config struct {
	// Version is the binary's, for GET /.
	Version string
	// Hosts are the names, without ports, that requests may be addressed to, beside
	// localhost and every address.
	Hosts []string

	EventBytes int // the JSON of one event
	ValueBytes int // one value
	KeyBytes   int // a stream's name, a bucket, a key
	// MaxSeries is the limit of Env.Queries, which Grafana asks for.
	MaxSeries int
	// MaxFuture is how far ahead an event's own time may lie.
	MaxFuture time.Duration
	// WriteTimeout is the coordinator's: how long a batch of bulk lines may take.
	WriteTimeout time.Duration

	Connections int // open at once
	Requests    int // requests in flight, of which a whole bulk body is one
	Bulk        ingest.Config
	Tail        tail.Config
	// MemoryBytes is for bodies that are on their way in, and for answers until their
	// clients have read them; the first few KiB of each are not counted.
	MemoryBytes int64
	// ZstdBodies is how many bodies with Content-Encoding: zstd may be in flight; each
	// may ask for 8 MiB of memory.
	ZstdBodies int

	// StopTimeout bounds the wait for requests in flight when Run is stopped.
	StopTimeout time.Duration
}

// DefaultConfig returns bounds that fit a node with default memory.
func DefaultConfig() Config {
	return Config{
		EventBytes:   1 << 20,
		ValueBytes:   1 << 20,
		KeyBytes:     1 << 10,
		MaxSeries:    engine.DefaultMaxSeries,
		MaxFuture:    time.Hour,
		WriteTimeout: 5 * time.Second,
		Connections:  4096,
		Requests:     4096,
		MemoryBytes:  20 << 20,
		Bulk:         ingest.DefaultConfig(),
		Tail:         tail.DefaultConfig(),
		ZstdBodies:   8,
		StopTimeout:  15 * time.Second,
	}
}
