package cql

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"net"
	"slices"
	"sync"
	"time"

	"github.com/dunlindb/dunlin/internal/frontend/cql/exec"
	"github.com/dunlindb/dunlin/internal/frontend/cql/system"
	"github.com/dunlindb/dunlin/internal/frontend/cql/wire"
	"github.com/dunlindb/dunlin/internal/process/bounds"
	"github.com/dunlindb/dunlin/internal/process/panics"
	"github.com/dunlindb/dunlin/internal/process/workers"
)

// Server is the frontend. Run serves it.
type Server struct {
	cfg     Config
	env     Env
	metrics *metrics

	connections, statements     *bounds.Bound
	segments, requests, answers memory
	bulkRequests                memory
	waiting                     memory       // large rows that wait for the memory of answers
	delayed                     memory       // requests that wait for their user's write rate limit
	calls                       sync.Pool    // of *call
	buffers                     sync.Pool    // of *buffer
	workers                     workers.Pool // for jobs; open during Run

	mu    sync.Mutex // guards conns
	conns map[*conn]struct{}
}

// memory is a bound of bytes.
type memory struct {
	*bounds.Bound
	size int64
}

func newMemory(what string, size int64) memory { return memory{bounds.NewStrict(what, size), size} }

// cost is what so many bytes count. What is larger than the bound can pass, one at a time, and
// leaves room for what is small.
func (m memory) cost(bytes int) int64 { return min(int64(bytes), m.size/4*3) }

// New checks the configuration and registers metrics. It starts nothing.
func New(cfg Config, env Env) (_ *Server, err error) {
	if env.Panics == nil {
		env.Panics = panics.New(env.Logger)
	}
	s := &Server{
		cfg: cfg, env: env, conns: map[*conn]struct{}{},
		connections:  bounds.New("connections", int64(cfg.Connections), bounds.Patience),
		statements:   bounds.NewStrict("statements", int64(cfg.Statements)),
		segments:     newMemory("bytes of large segments", cfg.MemoryBytes/5),
		requests:     newMemory("bytes of requests", cfg.MemoryBytes/5*2),
		bulkRequests: newMemory("bytes of large requests", cfg.MemoryBytes/5*4),
		answers:      newMemory("bytes of answers", cfg.MemoryBytes/5*2),
		waiting:      newMemory("bytes of waiting answers", int64(cfg.Statements)*waitingBytes),
		delayed:      newMemory("bytes of rate-limited requests", cfg.MemoryBytes/10),
		calls:        sync.Pool{New: func() any { return new(call) }},
		buffers:      sync.Pool{New: func() any { return new(buffer) }},
	}
	limiters := []*bounds.Bound{s.connections, s.statements, s.segments.Bound, s.requests.Bound, s.bulkRequests.Bound, s.answers.Bound, s.waiting.Bound, s.delayed.Bound}
	if e, ok := env.Executor.(*exec.Executor); ok {
		limiters = append(limiters, e.Limiters()...)
	}
	if s.metrics, err = newMetrics(env.Registerer, limiters...); err != nil {
		return nil, fmt.Errorf("cql: register metrics: %w", err)
	}
	return s, nil
}

// errStopping has drivers try the next node.
var errStopping = wire.Errorf(wire.CodeOverloaded, "Server is shutting down")

// Run serves connections of l until ctx ends. Then it refuses new requests, answers those that
// run, and returns, within Config.StopTimeout. It may be called once.
func (s *Server) Run(ctx context.Context, l net.Listener) error {
	defer context.AfterFunc(ctx, func() { l.Close() })()
	work, abort := context.WithCancel(context.WithoutCancel(ctx))
	defer abort()
	s.workers.Open()
	defer s.workers.Close()
	var served sync.WaitGroup
	err := s.accept(ctx, s.connections.Listen(l), func(socket net.Conn) {
		c := s.open(work, socket)
		served.Go(func() {
			c.serve()
			s.forget(c)
		})
	})
	for _, c := range s.all() {
		c.retire(errStopping)
	}
	defer time.AfterFunc(s.cfg.StopTimeout, abort).Stop()
	served.Wait()
	return err
}

// acceptPause follows an error such as too many open files.
const acceptPause = 100 * time.Millisecond

func (s *Server) accept(ctx context.Context, l net.Listener, serve func(net.Conn)) error {
	for {
		switch socket, err := l.Accept(); {
		case err == nil:
			serve(socket)
		case ctx.Err() != nil:
			return nil
		case errors.Is(err, net.ErrClosed):
			return fmt.Errorf("cql: serve %s: %w", l.Addr(), err)
		default:
			s.env.Logger.Warn("cannot accept a CQL connection", "error", err)
			time.Sleep(acceptPause)
		}
	}
}

func (s *Server) open(ctx context.Context, socket net.Conn) *conn {
	c := newConn(ctx, s, socket)
	s.mu.Lock()
	defer s.mu.Unlock()
	s.conns[c] = struct{}{}
	return c
}

func (s *Server) forget(c *conn) {
	s.mu.Lock()
	defer s.mu.Unlock()
	delete(s.conns, c)
}

func (s *Server) all() []*conn {
	s.mu.Lock()
	defer s.mu.Unlock()
	return slices.Collect(maps.Keys(s.conns))
}

// Clients lists the connections.
func (s *Server) Clients() (all []system.Client) {
	for _, c := range s.all() {
		all = append(all, c.client())
	}
	return all
}
