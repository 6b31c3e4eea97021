package node

import (
	"context"
	"slices"
	"sync"
	"time"

	"github.com/dunlindb/dunlin/internal/peer/cas"
	"github.com/dunlindb/dunlin/internal/peer/transport"
)

// voteMethod carries the requests of Paxos proposers to acceptors.
var voteMethod = transport.Method[cas.Request, cas.Response]{
	Kind: 6, Name: "paxos", Writes: true,
	RequestSize: cas.RequestSize, AppendRequest: cas.AppendRequest, DecodeRequest: cas.DecodeRequest,
	EncodeResponse: cas.EncodeResponse, DecodeResponse: cas.DecodeResponse,
}

const (
	proposalsEvery = time.Second
	// proposalGrace is how long a proposal is left to its coordinator.
	proposalGrace = 2 * time.Second
	// recoveriesAtOnce bounds the proposals that are completed side by side.
	recoveriesAtOnce = 32
)

// tendProposals completes the proposals that were left pending here, and lets ranges vote again
// that were damaged; it is a job.
func (n *Node) tendProposals(ctx context.Context) (idle bool, err error) {
	if err := n.replica.ResumeVoting(n.Healing.verifiedSince); err != nil {
		return false, err
	}
	unfinished, err := n.replica.Proposals.Unfinished(ctx, proposalGrace)
	for some := range slices.Chunk(unfinished, recoveriesAtOnce) {
		var all sync.WaitGroup
		for _, p := range some {
			all.Go(func() {
				// Without a majority this fails for as long as that lasts. The age of the oldest is a metric.
				if err := n.coordinator.FinishProposal(ctx, p); err != nil {
					n.log.Debug("cannot complete a pending conditional write", "table", p.Table, "error", err)
				}
			})
		}
		all.Wait()
		if ctx.Err() != nil {
			break
		}
	}
	return true, err
}
