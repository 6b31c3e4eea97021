package node

import (
	"github.com/dunlindb/dunlin/hinted"
	"github.com/dunlindb/dunlin/hlc"
)

// undeliveredUntil is survey.Env.Undelivered.
func (n *Node) undeliveredUntil(until hlc.Timestamp) (why string, err error) {
	if oldest := n.undelivered(); (oldest != 0 && oldest <= until) || n.batches.HoldsUntil(until) {
		return "has hints, logged batches or a conditional write from before the deletion", nil
	}
	if n.hints != nil {
		return "", nil
	}
	stored, err := hinted.Stored(n.engine.Hints()) // a scan does not need the writers' handle
	if !stored || err != nil {
		return "", err
	}
	return "has stored hints, which it does not deliver while hints.enabled is false: restart it with hints enabled", nil
}
