package replica

import (
	"encoding/binary"
	"fmt"
	"maps"
	"slices"
	"sync/atomic"
	"time"

	"github.com/dunlindb/dunlin/internal/replication/cas"
	"github.com/dunlindb/dunlin/storage"
	"github.com/dunlindb/dunlin/token"
)

// abstentionsKey holds, in the meta store, the ranges in which this replica does not vote: two bytes each.
const abstentionsKey = "replica/abstentions"

// abstentions are the ranges in which this replica has lost data to a damaged block or log, and with it perhaps a
// promise or a proposal. A gap is filled from the replicas that are alive, which is not enough for
// an acceptor: the only other one that has a vote may be down. So the replica abstains until it has
// all that every other replica had once the attempts of before the drop were over.
type abstentions struct {
	turn chan struct{} // one slot, held while the set is changed and persisted
	// since has when each range was last dropped, or else when this process started. A map is
	// replaced, never changed.
	since atomic.Pointer[map[token.RangeID]time.Time]
	// lostLog says that the abstentions follow a damaged log that an operator has accepted.
	lostLog atomic.Bool
}

func (a *abstentions) has(id token.RangeID) bool {
	_, ok := (*a.since.Load())[id]
	return ok
}

func (r *Replica) loadAbstentions() error {
	since := map[token.RangeID]time.Time{}
	r.abstentions.turn = make(chan struct{}, 1)
	r.abstentions.since.Store(&since)
	value, _, err := r.engine.Meta().Get(abstentionsKey)
	if err != nil {
		return err
	}
	for ; len(value) >= 2; value = value[2:] {
		since[token.RangeID(binary.BigEndian.Uint16(value))] = time.Now()
	}
	r.metrics.abstaining.Set(float64(len(since)))
	return r.engine.HandleLostWrites(r.abstainEverywhere)
}

// abstainEverywhere follows a damaged log, of which nobody knows what it had.
func (r *Replica) abstainEverywhere() error {
	return r.changeAbstentions(func(since map[token.RangeID]time.Time) {
		for id := range token.RangeID(token.Ranges) {
			since[id] = time.Now()
		}
	})
}

// Abstains reports whether this replica may have forgotten a vote in a range, and so casts none.
// Only comparisons that begin after the returned time are sure to bring the vote back.
func (r *Replica) Abstains(id token.RangeID) (after time.Time, abstains bool) {
	dropped, abstains := (*r.abstentions.since.Load())[id]
	return dropped.Add(cas.AttemptMax), abstains
}

// changeAbstentions changes a copy of the set, persists it if its ranges differ, and publishes it.
func (r *Replica) changeAbstentions(change func(since map[token.RangeID]time.Time)) error {
	a := &r.abstentions
	a.turn <- struct{}{}
	defer func() { <-a.turn }()
	before := *a.since.Load()
	since := maps.Clone(before)
	change(since)
	if len(since) != len(before) {
		var value []byte
		for _, id := range slices.Sorted(maps.Keys(since)) {
			value = binary.BigEndian.AppendUint16(value, uint16(id))
		}
		if err := r.engine.Meta().Set(abstentionsKey, value); err != nil {
			return fmt.Errorf("replica: persist the ranges that do not vote: %w", err)
		}
	}
	a.since.Store(&since)
	r.metrics.abstaining.Set(float64(len(since)))
	return nil
}

// abstain stops voting in the ranges of a gap's parts, before these are dropped.
func (r *Replica) abstain(parts []storage.Gap) error {
	return r.changeAbstentions(func(since map[token.RangeID]time.Time) {
		for _, p := range parts {
			since[p.Leaf.Range] = time.Now()
		}
	})
}

// ResumeVoting lets the replica take part in conditional writes again in ranges that were damaged.
// verified reports whether anti-entropy has verified a range with all its other replicas, in
// sessions that began after a time.
func (r *Replica) ResumeVoting(verified func(id token.RangeID, after time.Time) bool) error {
	if len(*r.abstentions.since.Load()) == 0 {
		return r.endLostLog()
	}
	return r.changeAbstentions(func(since map[token.RangeID]time.Time) {
		maps.DeleteFunc(since, func(id token.RangeID, dropped time.Time) bool {
			return !r.quarantine.has(id) && verified(id, dropped.Add(cas.AttemptMax))
		})
	})
}
