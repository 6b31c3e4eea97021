package transport

import (
	"context"
	"errors"
	"io"
	"log/slog"
	"net"
	"syscall"
	"time"

	"github.com/dunlindb/dunlin/internal/peer/wire"
)

// This file decides which failed connections deserve a warning. Nodes start, join and stop at
// different moments, and the failures that this causes are normal.

// startupGrace is how long a peer may take to accept connections without a warning, after it
// was added or has announced a graceful stop.
const startupGrace = 30 * time.Second

// Reasons to refuse a peer that are gone when it tries again.
var (
	errStopping   = errors.New(verdictStopping.Detail)
	errJustJoined = errors.New("it was not a member when it connected")
)

// errNotHere refuses a peer that looks for the node which had this address before. That peer warns
// of the node that it misses; nothing is wrong with this one.
var errNotHere = errors.New("is not at this address")

// refusedHereError is why this node did not admit the node that it dialled.
type refusedHereError struct{ error }

func (e refusedHereError) Error() string { return "refused by this node: " + e.error.Error() }

func (e refusedHereError) Unwrap() error { return e.error }

// transient reports whether a refusal means only that a node is starting, joining or stopping.
func (t *Transport) transient(err error) bool {
	return errors.Is(err, errStopping) || errors.Is(err, errJustJoined) || t.env.Transient != nil && t.env.Transient(err)
}

// refusalLevel is the level at which to log the refusal of an inbound hello.
func (t *Transport) refusalLevel(err error) slog.Level {
	switch {
	case t.transient(err):
		return slog.LevelDebug
	case errors.Is(err, errNotHere):
		return slog.LevelInfo
	}
	return slog.LevelWarn
}

// hungUp reports whether the other end closed its connection, as a node does that stops while it
// dials, and as a TCP health check does.
func hungUp(err error) bool {
	return errors.Is(err, io.EOF) || errors.Is(err, net.ErrClosed) || errors.Is(err, errHungUp) ||
		errors.Is(err, syscall.ECONNRESET) || errors.Is(err, syscall.EPIPE)
}

// allowStartup begins a period in which the peer need not be reachable.
func (p *peer) allowStartup() { p.graceUntil.Store(p.t.now() + int64(startupGrace)) }

// logEnd logs why an outbound connection ended, or could not be opened.
func (l *line) logEnd(ctx context.Context, address string, err error) {
	level := slog.LevelWarn
	message := "no connection to peer"
	switch {
	case isLane(l.purpose): // the first line warns of a peer that is lost
		level = slog.LevelDebug
		if l.to.requests.connected.Load() && !l.t.isStopping() {
			level = slog.LevelInfo
		}
		message = "an additional connection to peer is closed"
	case peerIsStopping(err):
		l.to.allowStartup()
		level = slog.LevelInfo
		message = "peer is stopping"
	case errors.Is(err, errOwnAddress):
		level = slog.LevelInfo
		message = "this node has taken over the address of a peer"
	case l.t.isStopping():
		level = slog.LevelDebug
	case l.t.now() < l.to.graceUntil.Load() && !l.t.definiteRefusal(err):
		level = slog.LevelInfo
		message = "waiting for peer"
	}
	l.t.env.Logger.Log(ctx, level, message, "peer", l.to.ID, "for", l.purpose, "address", address, "error", err)
}

// definiteRefusal reports whether waiting for a peer to start cannot cure an error. A peer's
// refusal without a kind may mean only that its catalog is behind. If it means more, that peer
// warns at once, and this node when the grace period is over.
func (t *Transport) definiteRefusal(err error) bool {
	if t.transient(err) {
		return false
	}
	kind := wire.RefusalKind(err)
	return errors.As(err, new(refusedHereError)) || kind != "" && kind != kindFailed
}
