package node

import (
	"context"

	"github.com/dunlindb/dunlin/internal/node/fitness"
	"github.com/dunlindb/dunlin/internal/peer/transport"
	"github.com/dunlindb/dunlin/internal/process/hlc"
	"github.com/dunlindb/dunlin/ring"
)

// openClock makes the clock, above the ceiling that is found on disk. It stamps nothing
// until the next one is reserved.
func (n *Node) openClock() (found hlc.Timestamp, err error) {
	found, err = fitness.StoredCeiling(n.engine.Meta())
	if err != nil {
		return 0, err
	}
	n.wall = hlc.NewWall(n.env.Physical, n.cfg.Clock.MaxSkew)
	n.clock = hlc.New(n.wall.Now, found, n.cfg.Clock.MaxSkew)
	// The transport and the replica do not exist yet, so their methods are looked up at each call.
	n.fitness, err = fitness.New(fitness.Env{
		Machine: n.env.Physical, Wall: n.wall, Clock: n.clock, MaxSkew: n.cfg.Clock.MaxSkew, Trust: n.cfg.Clock.Trust,
		Slept: n.env.Slept, Slewed: n.env.Slewed, Started: n.started, Meta: n.engine.Meta(),
		Members: func() int { return n.View().Ring.Members() },
		Peers:   func() []transport.PeerStatus { return n.transport.Status() },
		Call: func(ctx context.Context, to ring.NodeID, kind string, body []byte) ([]byte, error) {
			return n.transport.ControlTo(ctx, to, kind, body)
		},
		Fence:       func() hlc.Timestamp { return n.replica.Fence.At() },
		ReopenTails: func(ctx context.Context) error { return n.replica.Watermark.Reopen(ctx) },
		Logger:      n.log, Registerer: n.env.Registry,
	})
	if err != nil {
		return 0, err
	}
	n.ceiling = fitness.NewCeiling(n.clock, n.engine.Meta(), n.cfg.DataDir, n.fitness.Hold)
	return found, nil
}

// afterHold delays a part that stores times or writes rows, until a hold at the start has ended (ADR 95).
func (n *Node) afterHold(run func(context.Context) error) func(context.Context) error {
	return func(ctx context.Context) error {
		if err := n.fitness.AwaitRelease(ctx); err != nil {
			return err
		}
		return run(ctx)
	}
}

func (n *Node) jobAfterHold(j job) func(context.Context) error { return n.afterHold(n.job(j)) }
