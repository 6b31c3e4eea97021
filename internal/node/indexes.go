package node

import (
	"context"
	"time"
)

// indexJob builds and cleans secondary indexes, at the pace that the replica asks for.
func (n *Node) indexJob() job {
	var pause time.Duration
	return job{
		name: "indexes", every: time.Minute, wake: n.replica.Indexes.Woken(),
		throttle: func() time.Duration { return pause },
		step: func(ctx context.Context) (idle bool, err error) {
			pause, err = n.replica.TendIndexes(ctx)
			return true, err
		},
	}
}
