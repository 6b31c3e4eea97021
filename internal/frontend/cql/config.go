package cql

import (
	"context"
	"log/slog"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/dunlindb/dunlin/internal/frontend/cql/exec"
	"github.com/dunlindb/dunlin/internal/frontend/cql/wire"
	"github.com/dunlindb/dunlin/internal/frontend/login"
	"github.com/dunlindb/dunlin/internal/process/hlc"
	"github.com/dunlindb/dunlin/internal/process/panics"
)

// loginTimeout limits the time from connecting to being ready.
const loginTimeout = 10 * time.Second

// Config holds the frontend's bounds.
type Config struct {
	Connections int // open at once
	Statements  int // that run at once; writes that run together are one, a large page is several
	FrameBytes  int // the body of one request
	// MemoryBytes is for requests until they are answered, and for answers until
	// their clients have read them. Requests of more than 2 MiB have four fifths as much again,
	// and requests that wait for a user's write rate limit have a tenth.
	MemoryBytes int64
	// StatementTimeout bounds the time from a request to its answer. With 0 that goes by the
	// client's driver, and is ReplicaTimeout at least.
	StatementTimeout, ReplicaTimeout time.Duration
	// StopTimeout bounds the wait for the last answers of a connection that ends.
	StopTimeout time.Duration
}

// DefaultConfig returns bounds that fit a node with default memory.
func DefaultConfig() Config {
	return Config{
		Connections: 2560, Statements: 256, FrameBytes: 16 << 20, MemoryBytes: 20 << 20,
		StopTimeout: 15 * time.Second,
	}
}

// Executor runs statements: *exec.Executor.
type Executor interface {
	Do(context.Context, *exec.Session, *wire.Request) exec.Answer
	Blind(*wire.Request) bool
	DoAll(context.Context, *exec.Session, []*wire.Request, []exec.Answer)
}

// Env is what the frontend uses of the node around it. Every field but Clock and Panics is needed.
type Env struct {
	Executor Executor
	Logins   *login.Logins
	// Clock clamps the timestamps of a connection's requests in the order in which they arrive.
	// Without it the Executor does that, in the order in which they happen to run.
	Clock      *hlc.Clock
	Logger     *slog.Logger
	Registerer prometheus.Registerer
	// Panics recovers the panics of requests. Nil: they are recovered, and logged to Logger.
	Panics *panics.Guard
}
