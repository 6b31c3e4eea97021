package node

import "github.com/dunlindb/dunlin/internal/node/reopen"

// newReopener builds what moves retention cutoffs back.
func (n *Node) newReopener() *reopen.Reopener {
	return reopen.New(reopen.Env{
		Self: n.Self(), View: n.View, Clock: n.clock, Delay: n.fitness.Delay, Grace: n.cfg.Timeouts.Write + n.cfg.Clock.MaxSkew,
		Sync: n.engine.Sync, Promise: n.custody.PromiseAll, Fence: n.replica.Fence,
		Alive: n.peers.AliveOrSelf, Call: n.transport.ControlTo, Propose: n.catalog.Proposer.Propose, Logger: n.log,
	})
}
