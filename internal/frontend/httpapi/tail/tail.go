package tail

import (
	"context"
	"log/slog"
	"net/http"
	"runtime"
	"sync"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/dunlindb/dunlin/coordinator"
	"github.com/dunlindb/dunlin/internal/frontend/httpapi/problem"
	"github.com/dunlindb/dunlin/internal/model/schema"
	"github.com/dunlindb/dunlin/internal/process/bounds"
	"github.com/dunlindb/dunlin/internal/process/extsort"
	"github.com/dunlindb/dunlin/internal/process/hlc"
	"github.com/dunlindb/dunlin/internal/process/panics"
	"github.com/dunlindb/dunlin/internal/query/recheck"
	"github.com/dunlindb/dunlin/internal/quorum"
	"github.com/dunlindb/dunlin/ring"
	"github.com/dunlindb/dunlin/ring/token"
)

// Source tells what was written: *coordinator.Coordinator.
type Source interface {
	Changes(ctx context.Context, q *coordinator.ChangesRequest) (*coordinator.ChangesPage, error)
	// Clock is 0 while the node distrusts its clock, or most peers refuse the node.
	Clock() hlc.Timestamp
}

// ErrNoTime refuses or ends a tail while Source.Clock is 0. Taken for a time, that 0 would put every
// cursor in the future, and would begin a tail from "now" at the oldest event.
var ErrNoTime error = &problem.UnavailableError{
	Detail: "this node distrusts its clock, or its peers refuse it: use another node, and run dunlin doctor",
}

// Env is what readers use of the node around them. Every field but Physical, Self, Space and Panics is needed.
type Env struct {
	Source Source
	View   func() *schema.View
	// Physical is the wall clock, by which TTLs end. Nil: the system's.
	Physical   func() time.Time
	Self       ring.NodeID // local levels count the replicas of its datacenter
	Logger     *slog.Logger
	Registerer prometheus.Registerer
	// Space has the temporary files of sortings. Nil: the system's directory has them.
	Space *extsort.Space
	// Panics recovers the panics of requests. Nil: they are not recovered.
	Panics *panics.Guard
}

// Tailer serves readers of events.
type Tailer struct {
	cfg     Config
	env     Env
	metrics *metrics
	readers *bounds.Bound

	queryReaders *bounds.Bound // of the readers, those with a query
	turns        *bounds.Turns // for their pipelines

	sorted  sortCache
	checker recheck.Checker // of sortings and logs

	stopping context.Context // until Stop
	stop     context.CancelFunc
	running  sync.WaitGroup // followers, and detached readers

	mu        sync.Mutex // guards followers
	followers map[quorum.Level]*follower
}

// New checks the configuration and registers metrics. It starts nothing.
func New(cfg Config, env Env) (*Tailer, error) {
	if env.Space == nil {
		env.Space = extsort.TempSpace()
	}
	if env.Physical == nil {
		env.Physical = time.Now
	}
	t := &Tailer{
		checker: recheck.Checker{Source: env.Source, View: env.View},
		cfg:     cfg, env: env, followers: map[quorum.Level]*follower{},
		readers: bounds.NewPlaces("readers that follow events", int64(cfg.Readers), bounds.Patience),

		queryReaders: bounds.NewPlaces("tails with a query", queryReadersMax, bounds.Patience),
		turns:        bounds.NewTurns("pipelines of tails", runtime.GOMAXPROCS(0)),
	}
	t.stopping, t.stop = context.WithCancel(context.Background())
	var err error
	t.metrics, err = newMetrics(env.Registerer, t)
	return t, err
}

// Stop ends all answers, each with a mark.
func (t *Tailer) Stop() {
	t.stop()
	t.sorted.close()
}

// Wait returns when nothing is followed any more.
func (t *Tailer) Wait() { t.running.Wait() }

// Detach is for a reader that takes its connection from the server, which then no longer waits for
// the reader. Wait does, until done is called. The context ends with Stop.
func (t *Tailer) Detach() (stopping context.Context, done func(), err error) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.stopping.Err() != nil {
		return nil, nil, coordinator.ErrStopping
	}
	t.running.Add(1)
	return t.stopping, t.running.Done, nil
}

// join makes a reader of some ranges known to the follower of its level, and starts that if
// there is none. leave must follow.
func (t *Tailer) join(l quorum.Level, ranges token.Set, at *bookmark) (*follower, error) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.stopping.Err() != nil {
		return nil, coordinator.ErrStopping
	}
	f := t.followers[l]
	if f == nil {
		f = &follower{t: t, level: l, bookmarks: map[*bookmark]struct{}{}, news: make(chan struct{}), failed: make(chan struct{})}
		t.followers[l] = f
		t.running.Go(func() { f.run(t.stopping) })
	}
	f.want(ranges, 1)
	f.locked(func(f *follower) { f.bookmarks[at] = struct{}{} })
	return f, nil
}

func (f *follower) leave(ranges token.Set, at *bookmark) {
	f.want(ranges, -1)
	f.locked(func(f *follower) { delete(f.bookmarks, at) })
}

// forget ends a follower unless a reader has come meanwhile.
func (t *Tailer) forget(f *follower) bool {
	t.mu.Lock()
	defer t.mu.Unlock()
	if wanted := f.wanted(t.env.Source.Clock()); !wanted.Empty() {
		return false
	}
	delete(t.followers, f.level)
	return true
}

// abandon ends a follower and its readers with an error. The next reader starts a new follower.
func (t *Tailer) abandon(f *follower, why error) {
	t.mu.Lock()
	defer t.mu.Unlock()
	delete(t.followers, f.level)
	f.failure = why
	close(f.failed)
}

// keptBytes is the part of each follower.
func (t *Tailer) keptBytes() int64 {
	t.mu.Lock()
	defer t.mu.Unlock()
	return t.cfg.KeptBytes / int64(max(1, len(t.followers)))
}

// Answer is what the frontend gives a reader. Its writes end when the client does not read.
type Answer interface {
	http.ResponseWriter
	// Push sends on what was written.
	Push() error
	// Hold takes memory for what is on its way to the client, or gives it back.
	Hold(ctx context.Context, bytes int) error
}
