package node

import "github.com/dunlindb/dunlin/internal/node/reopen"

// newReopener builds what moves retention cutoffs back.
func (n *Node) newReopener() *reopen.Reopener {
	return reopen.New(reopen.Env{
		Cluster: n.cluster, Clock: n.clock, Delay: n.fitness.Delay, Grace: n.cfg.Timeouts.Write + n.cfg.Clock.MaxSkew,
		Sync: n.engine.Sync, Promise: n.custody.PromiseAll, Fence: n.replica.Fence,
		Propose: n.catalog.Proposer.Propose, Logger: n.log,
	})
}
