package livetail

import (
	"context"
	"errors"
	"io"
	"net/http"
	"sync"
	"time"

	"github.com/coder/websocket"

	"github.com/dunlindb/dunlin/coordinator"
	"github.com/dunlindb/dunlin/internal/frontend/httpapi/problem"
	"github.com/dunlindb/dunlin/internal/process/bounds"
	"github.com/dunlindb/dunlin/internal/process/conc"
	"github.com/dunlindb/dunlin/internal/process/panics"
)

const (
	// pingInterval is below the idle timeouts of common proxies.
	pingInterval = 20 * time.Second
	// clientPatience is how long a client may take to read a message, or to answer a ping.
	clientPatience = time.Minute
	// closeGrace is how long a client has to read the last messages and the reason for the end.
	closeGrace = time.Second
)

// errGone is a client that has left, or has been given up. Nobody is there to be told.
var errGone = errors.New("the client of a live tail is gone")

// socket is a WebSocket that only sends. Its methods are for the request's goroutine.
type socket struct {
	holder   *bounds.Holder
	panics   *panics.Guard
	stopping context.Context // of the node
	endTail  func()

	conn    *websocket.Conn // nil before accept
	ctx     context.Context // its end closes the connection, and interrupts all reads and writes
	abort   context.CancelFunc
	running sync.WaitGroup
}

func newSocket(holder *bounds.Holder, guard *panics.Guard, stopping context.Context, endTail func()) *socket {
	s := &socket{holder: holder, panics: guard, stopping: stopping, endTail: endTail}
	s.ctx, s.abort = context.WithCancel(context.Background())
	holder.OnEnd(func() {
		endTail()
		s.abortSoon()
	})
	holder.Endless()
	return s
}

func (s *socket) abortSoon() { time.AfterFunc(closeGrace, s.abort) }

func (s *socket) isOpen() bool { return s.conn != nil }

// accept completes the handshake.
func (s *socket) accept(w http.ResponseWriter, r *http.Request) error {
	// The API's guard has refused the pages of other sites. The library's own check of the origin
	// would also refuse a page of Grafana, whose proxy changes the host.
	conn, err := websocket.Accept(w, r, &websocket.AcceptOptions{InsecureSkipVerify: true})
	if err != nil {
		return errGone // Accept has responded
	}
	s.conn = conn
	for _, watch := range []func(){s.discardInput, s.ping} {
		s.running.Go(func() {
			defer s.endTail()
			defer s.abort()
			_ = s.panics.Run(panics.Tail, watch) // the guard has logged a panic
		})
	}
	return nil
}

// discardInput returns when the connection ends. The library handles control frames only during a read.
func (s *socket) discardInput() {
	defer context.AfterFunc(s.stopping, s.abortSoon)()
	for {
		_, message, err := s.conn.Reader(s.ctx)
		if err != nil {
			return
		}
		if _, err := io.Copy(io.Discard, message); err != nil {
			return
		}
	}
}

// ping returns when the client does not answer. A tail without matches writes nothing else, and
// would never notice a client whose machine is gone.
func (s *socket) ping() {
	for silent := false; !silent && conc.Sleep(s.ctx, pingInterval) == nil; {
		ctx, cancel := context.WithTimeout(s.ctx, clientPatience)
		// A ping also fails early if it waits behind a slow write. That write has its own deadline.
		silent = s.conn.Ping(ctx) != nil && ctx.Err() != nil
		cancel()
	}
}

func (s *socket) write(message []byte) error {
	ctx, cancel := context.WithTimeout(s.ctx, clientPatience)
	defer cancel()
	s.holder.Wait()
	err := s.conn.Write(ctx, websocket.MessageText, message)
	if ended := s.holder.Work(); ended != nil {
		return ended
	}
	if err != nil {
		return errGone
	}
	return nil
}

// close tells the client why its tail has ended; nil: the node stops. It returns the error that
// the API must still report.
func (s *socket) close(why error) error {
	defer s.running.Wait()
	defer s.abort()
	isGone := errors.Is(why, errGone) || s.isOpen() && s.ctx.Err() != nil
	if evicted := s.holder.Work(); evicted != nil {
		why = evicted
	}
	s.holder.Wait() // undoes Work
	if s.isOpen() {
		s.abortSoon()
		_ = s.conn.Close(closeFrame(why)) // a client that is gone hears nothing
	}
	if isGone {
		return nil
	}
	return why
}

func closeFrame(why error) (code websocket.StatusCode, reason string) {
	if why == nil || errors.Is(why, coordinator.ErrStopping) {
		return websocket.StatusGoingAway, "the node stops: connect to another node"
	}
	switch p := problem.Of(why); {
	case p.Retryable():
		return websocket.StatusTryAgainLater, p.Detail
	case p.Status < http.StatusInternalServerError:
		return websocket.StatusPolicyViolation, p.Detail
	default:
		return websocket.StatusInternalError, p.Detail
	}
}
