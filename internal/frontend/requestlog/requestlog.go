// Package requestlog writes one log line for each request that is slow, or that too few replicas have
// served. Both frontends use it.
//
// No erasure reaches a log, so a line has no key, stream name, path, statement or error text. Its only
// text from the request is an id of plain characters.
package requestlog

import (
	"context"
	"log/slog"
	"sync"
	"time"

	"github.com/dunlindb/dunlin/internal/quorum"
)

// Request is what a frontend knows of a request.
type Request struct {
	Protocol  string // "http" or "cql"
	Operation string // a route's pattern or a statement's kind, and never the client's own text
	User      string
	ID        string // from ID
}

// Log is safe for concurrent use. A nil Log writes nothing.
type Log struct {
	logger    *slog.Logger
	threshold time.Duration

	// Slow requests cannot use up the lines of failed ones.
	slow, failed, contended allowance
}

// New returns a Log of the requests that exceed a threshold; 0 logs only failures. The Log limits
// its own lines, so the logger must not suppress repeats.
func New(logger *slog.Logger, threshold time.Duration) *Log {
	return &Log{logger: logger, threshold: threshold}
}

func (l *Log) isSlow(took time.Duration) bool {
	return l != nil && l.threshold > 0 && took > l.threshold
}

// line is what is logged of one request.
type line struct {
	Request
	took      time.Duration
	shortfall string          // empty: the request was only slow
	contended bool            // the shortfall is a timeout behind other writers
	receipt   *quorum.Receipt // may be nil
}

func (l *Log) write(x line) {
	level, message, lines := slog.LevelInfo, "slow request", &l.slow
	switch {
	case x.contended:
		level, message, lines = slog.LevelWarn, "request timed out behind other writers of its key", &l.contended
	case x.shortfall != "":
		level, message, lines = slog.LevelWarn, "request failed for lack of replicas", &l.failed
	}
	leftOut, ok := lines.take(time.Now())
	if !ok {
		return
	}
	attrs := x.attrs()
	if leftOut > 0 {
		attrs = append(attrs, slog.Int("left_out", leftOut))
	}
	l.logger.LogAttrs(context.Background(), level, message, attrs...)
}

func (x *line) attrs() (attrs []slog.Attr) {
	add := func(key, value string) {
		if value != "" {
			attrs = append(attrs, slog.String(key, value))
		}
	}
	add("protocol", x.Protocol)
	add("op", x.Operation)
	add("id", x.ID)
	add("user", x.User)
	add("outcome", x.shortfall)
	attrs = append(attrs, slog.Duration("took", x.took.Round(100*time.Microsecond)))
	r := x.receipt
	if r == nil {
		return attrs
	}
	if r.Table != nil {
		add("table", r.Table.FullName())
	}
	attrs = append(attrs, slog.Int("range", int(r.Range)))
	add("consistency", r.Level.String()) // the logger has the key "level"
	add("replicas", r.Outcomes())
	return attrs
}

// An allowance has burstLines lines, and regains one in each lineInterval.
const (
	burstLines   = 20
	lineInterval = 10 * time.Second
)

// allowance limits the lines of one message. The zero value is full.
type allowance struct {
	mu      sync.Mutex // guards the fields below
	full    time.Time  // when it has all its lines again
	leftOut int        // since the last line
}

// take reports whether a line may be written, and how many were left out before it.
func (a *allowance) take(now time.Time) (leftOut int, ok bool) {
	a.mu.Lock()
	defer a.mu.Unlock()
	owed := max(a.full.Sub(now), 0) + lineInterval
	if owed > burstLines*lineInterval {
		a.leftOut++
		return 0, false
	}
	leftOut = a.leftOut
	a.full, a.leftOut = now.Add(owed), 0
	return leftOut, true
}
