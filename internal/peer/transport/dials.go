package transport

import (
	"context"
	"sync"
	"time"
)

// When many nodes start at once, each dials all the others, and a handshake costs both ends
// milliseconds of CPU. Begun all together on a busy machine, handshakes time out together, and
// their retries keep it busy for good. So a node has only a few in progress, and the timeout of
// each begins when it gets its permit.
const dialsMax = 4

// A peer that does not respond costs no CPU, and must not keep others from being dialled: a permit
// goes back early if the TCP connection, or then the handshake, takes longer than this.
const (
	connectHold   = 500 * time.Millisecond
	handshakeHold = 2 * time.Second
)

// dialPermit is the right to open one connection to a peer.
type dialPermit struct {
	timer   *time.Timer
	release func() // may be called more than once
	reached bool   // the TCP connection was made
}

// awaitDialPermit fails only when ctx ends. A peer that was not reached at the last attempt is
// probably still down, and is dialled without waiting.
func (t *Transport) awaitDialPermit(ctx context.Context, to *peer) (*dialPermit, error) {
	release := func() {}
	if !to.unreachable.Load() {
		select {
		case t.dials <- struct{}{}:
			release = sync.OnceFunc(func() { <-t.dials })
		case <-ctx.Done():
			return nil, context.Cause(ctx)
		}
	}
	return &dialPermit{timer: time.AfterFunc(connectHold, release), release: release}, nil
}

// connected extends the permit for the handshake. A nil permit is that of a dial without a limit.
func (p *dialPermit) connected() {
	if p != nil {
		p.reached = true
		p.timer.Reset(handshakeHold)
	}
}

func (p *dialPermit) done() {
	p.timer.Stop()
	p.release()
}

// handshakePause is the least pause after a handshake that was refused or timed out. It grows with
// the cluster, so that retries cost a node about the same at any size. Waiting loses little: a peer
// that has caught up dials this node, which then dials back at once.
func (t *Transport) handshakePause() time.Duration {
	const perPeer, most = 250 * time.Millisecond, 10 * time.Second
	others := len(t.peers.Load().list) - 1
	return min(time.Duration(others-dialsMax)*perPeer, most)
}
