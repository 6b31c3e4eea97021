package node

import (
	"github.com/dunlindb/dunlin/hlc"
	"github.com/dunlindb/dunlin/node/internal/reopen"
)

// newReopener builds what moves retention cutoffs back.
func (n *Node) newReopener() *reopen.Reopener {
	return reopen.New(reopen.Env{
		Self: n.Self(), View: n.View, Clock: n.clock, Delay: n.fitness.Delay, Grace: n.cfg.Timeouts.Write + n.cfg.Clock.MaxSkew,
		Sync: n.engine.Sync, Promise: n.promiseAll, Fence: n.replica,
		Alive: n.peers.AliveOrSelf, Call: n.transport.ControlTo, Propose: n.catalog.Propose, Logger: n.log,
	})
}

// promiseAll is what a fence on any member may pass, as far as this node is concerned. That leaves
// out its best-effort hints too, which a fence would waste.
func (n *Node) promiseAll(limit hlc.Timestamp) (hlc.Timestamp, error) {
	held := holdings{n}
	promised, err := held.Promise(limit)
	if err != nil {
		return 0, err
	}
	members := n.View().Ring
	for i := range uint16(members.Members()) {
		if oldest, ok := held.Oldest(members.Member(i).ID); ok {
			promised = min(promised, oldest-1)
		}
	}
	// A proposal that was inherited may have arrived after an earlier promise.
	return n.replica.BeforePending(promised), nil
}
