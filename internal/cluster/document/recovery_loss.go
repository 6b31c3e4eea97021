package document

import (
	"slices"
	"time"

	"github.com/dunlindb/dunlin/client"
	"github.com/dunlindb/dunlin/ring"
	"github.com/dunlindb/dunlin/ring/token"
)

// RecoveryLoss records the ranges that recoveries have left without a replica. Those ranges start
// empty, and reads of them succeed, so nothing else shows the loss. An operator clears the record.
type RecoveryLoss struct {
	At        time.Time `json:"at"` // of the last recovery that lost ranges
	Ranges    token.Set `json:"ranges"`
	Keyspaces []string  `json:"keyspaces"` // sorted, and named as in a client.Loss
}

// recordLoss adds the ranges that a recovery loses to the record. A recovery that is repeated without
// one more survivor loses the same ranges again, and the union counts them once.
func (d *Document) recordLoss(r Recovery) error {
	losses, ranges, err := d.lostRanges(d.membersExcept(r.Survivors))
	if err != nil || len(losses) == 0 {
		return err
	}
	var keyspaces []string
	for _, l := range losses {
		keyspaces = append(keyspaces, l.Keyspace)
	}
	if earlier := d.RecoveryLoss; earlier != nil {
		ranges = ranges.Or(earlier.Ranges)
		keyspaces = append(keyspaces, earlier.Keyspaces...)
	}
	slices.Sort(keyspaces)
	d.RecoveryLoss = &RecoveryLoss{At: r.At, Ranges: ranges, Keyspaces: slices.Compact(keyspaces)}
	return nil
}

// PlanRecovery counts what a recovery with some survivors would lose. It fills in only the losses.
func (d Document) PlanRecovery(survivors []ring.NodeID) (plan client.RecoveryPlan, err error) {
	if c := d.Layout.Change; c != nil && c.Phase == ring.Flipped { // as in Recovered, the new replicas count
		d = d.Clone()
		if err := d.Finish(); err != nil {
			return plan, err
		}
	}
	lost := d.membersExcept(survivors)
	losses, ranges, err := d.lostRanges(lost)
	if err != nil {
		return plan, err
	}
	plan.Losses, plan.LostRanges = losses, ranges.Len()
	plan.QuorumLosses, plan.QuorumLostRanges, err = d.QuorumLosses(lost...)
	return plan, err
}

func (d *Document) membersExcept(ids []ring.NodeID) (others []ring.NodeID) {
	for _, m := range d.Layout.Members {
		if !slices.Contains(ids, m.ID) {
			others = append(others, m.ID)
		}
	}
	return others
}
