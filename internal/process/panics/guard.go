package panics

import (
	"errors"
	"fmt"
	"log/slog"
	"net/http"
	"runtime/debug"
	"sync/atomic"
	"time"

	"github.com/prometheus/client_golang/prometheus"
)

// ErrRecovered is the error of work that has panicked. It does not quote the panic, since clients see it.
var ErrRecovered = errors.New("the request hit a bug in Dunlin: the node's log has the stack trace, please report it")

// LogMessage is the message of the log line that has a recovered panic's stack.
const LogMessage = "recovered from a panic"

// Kind says which kind of goroutine has panicked. It is the metric's label.
type Kind string

// The kinds.
const (
	HTTP        Kind = "http"        // a handler of the data API
	Ingest      Kind = "ingest"      // a stage of a bulk request
	Tail        Kind = "tail"        // the reader that the tails of one level share
	CQL         Kind = "cql"         // a connection or a statement
	Admin       Kind = "admin"       // a handler of the admin API or the console, or its call to a member
	Coordinator Kind = "coordinator" // a call to a replica, a Paxos proposer, or a part of a request
	Replica     Kind = "replica"     // a coordinator's request, from this node or another
	Catalog     Kind = "catalog"     // the function that makes a change, before the change is proposed
)

// Guard recovers the panics of one node, and is the collector of their metric.
// A nil Guard recovers nothing.
type Guard struct {
	log       *slog.Logger
	recovered *prometheus.CounterVec
	count     atomic.Int64
	last      atomic.Pointer[Recovered]
}

// Recovered describes a recovered panic.
type Recovered struct {
	Time  time.Time
	Cause string // the first line of the panic's value
	Place string // the file and line in Dunlin's source
}

// New returns a Guard that logs to log.
func New(log *slog.Logger) *Guard {
	g := &Guard{log: log}
	g.recovered = prometheus.NewCounterVec(prometheus.CounterOpts{
		Name: "dunlin_recovered_panics_total",
		Help: "Panics that failed a request without ending the node, by kind of goroutine. Each is a bug in Dunlin, and is logged with its stack.",
	}, []string{"kind"})
	// A series that starts at 1 shows no increase, so the first panic would raise no alert.
	for _, kind := range []Kind{HTTP, Ingest, Tail, CQL, Admin, Coordinator, Replica, Catalog} {
		g.recovered.WithLabelValues(string(kind))
	}
	return g
}

// Describe implements prometheus.Collector.
func (g *Guard) Describe(to chan<- *prometheus.Desc) { g.recovered.Describe(to) }

// Collect implements prometheus.Collector.
func (g *Guard) Collect(to chan<- prometheus.Metric) { g.recovered.Collect(to) }

// Last returns the latest recovered panic, or nil, and how many there were.
func (g *Guard) Last() (last *Recovered, count int64) { return g.last.Load(), g.count.Load() }

// Do calls work and returns its error, or ErrRecovered if it panics.
// It passes on http.ErrAbortHandler, with which a handler breaks off its response on purpose.
func (g *Guard) Do(kind Kind, work func() error) (err error) {
	if g == nil {
		return work()
	}
	defer func() {
		if value := recover(); value != nil {
			g.handle(kind, value)
			err = ErrRecovered
		}
	}()
	return work()
}

// Run is Do for work that has no error of its own.
func (g *Guard) Run(kind Kind, work func()) error {
	return g.Do(kind, func() error {
		work()
		return nil
	})
}

// handle runs in a deferred call, so the stack still has the frames that have panicked.
func (g *Guard) handle(kind Kind, value any) {
	if value == http.ErrAbortHandler {
		panic(value)
	}
	frames := unwoundFrames()
	if name := culprit(frames); name != "" {
		crash(value, name)
	}
	place, cause := placeOf(frames), fmt.Sprint(value)
	g.count.Add(1)
	g.last.Store(&Recovered{Time: time.Now(), Cause: firstLine(cause), Place: place})
	g.recovered.WithLabelValues(string(kind)).Inc()
	// The node's log drops repeated lines by their first attribute, so each place keeps its own stack.
	g.log.Error(LogMessage, "at", place, "kind", string(kind), "panic", cause, "stack", string(debug.Stack()))
}

// crash ends the process. The panic needs a goroutine of its own: on this one, net/http would recover it.
func crash(value any, culprit string) {
	go panic(fmt.Sprintf("%v [not recovered: %s may have left shared state inconsistent]\n\n%s", value, culprit, debug.Stack()))
	select {}
}
