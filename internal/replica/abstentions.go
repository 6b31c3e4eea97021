package replica

import (
	"encoding/binary"
	"fmt"
	"maps"
	"slices"
	"sync/atomic"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/dunlindb/dunlin/internal/peer/cas"
	"github.com/dunlindb/dunlin/ring/token"
	"github.com/dunlindb/dunlin/storage"
)

// This file keeps the ranges in which a replica does not vote on conditional writes.
//
// In those it has lost data to a damaged block or log, and with it perhaps a promise or a proposal. A gap is
// filled from the replicas that are alive, which is not enough for an acceptor: the only other one that has a
// vote may be down. So the replica abstains until it has all that every other replica had once the attempts
// of before the drop were over.

// abstentionsKey holds, in the meta store, the ranges in which this replica does not vote: two bytes each.
const abstentionsKey = "replica/abstentions"

// lostLogKey is in the meta store from a start with a damaged log until the replica votes in all ranges again.
const lostLogKey = "replica/lost-log"

// Abstentions is the ranges in which one replica abstains. Load comes before any other call.
type Abstentions struct {
	meta   *storage.Meta
	ranges prometheus.Gauge

	turn chan struct{} // one slot, held while the set is changed and persisted
	// since has when each range was last dropped, or else when this process started. A map is
	// replaced, never changed.
	since atomic.Pointer[map[token.RangeID]time.Time]
	// lostLog says that the abstentions follow a damaged log that an operator has accepted.
	lostLog atomic.Bool
}

// Has reports whether the replica abstains in a range.
func (a *Abstentions) Has(id token.RangeID) bool {
	_, ok := (*a.since.Load())[id]
	return ok
}

// Load reads the stored set, and adds all ranges if the engine has lost writes. ranges gets their number.
func (a *Abstentions) Load(engine *storage.Engine, ranges prometheus.Gauge) error {
	a.meta, a.ranges = engine.Meta(), ranges
	since := map[token.RangeID]time.Time{}
	a.turn = make(chan struct{}, 1)
	a.since.Store(&since)
	value, _, err := a.meta.Get(abstentionsKey)
	if err != nil {
		return err
	}
	for ; len(value) >= 2; value = value[2:] {
		since[token.RangeID(binary.BigEndian.Uint16(value))] = time.Now()
	}
	a.ranges.Set(float64(len(since)))
	return engine.HandleLostWrites(a.addAll)
}

// addAll follows a damaged log, of which nobody knows what it had.
func (a *Abstentions) addAll() error {
	return a.change(func(since map[token.RangeID]time.Time) {
		for id := range token.RangeID(token.Ranges) {
			since[id] = time.Now()
		}
	})
}

// change changes a copy of the set, persists it if its ranges differ, and publishes it.
func (a *Abstentions) change(edit func(since map[token.RangeID]time.Time)) error {
	a.turn <- struct{}{}
	defer func() { <-a.turn }()
	before := *a.since.Load()
	since := maps.Clone(before)
	edit(since)
	if len(since) != len(before) {
		var value []byte
		for _, id := range slices.Sorted(maps.Keys(since)) {
			value = binary.BigEndian.AppendUint16(value, uint16(id))
		}
		if err := a.meta.Set(abstentionsKey, value); err != nil {
			return fmt.Errorf("replica: persist the ranges that do not vote: %w", err)
		}
	}
	a.since.Store(&since)
	a.ranges.Set(float64(len(since)))
	return nil
}

// Add stops voting in the ranges of a gap's parts, before these are dropped.
func (a *Abstentions) Add(parts []storage.Gap) error {
	return a.change(func(since map[token.RangeID]time.Time) {
		for _, p := range parts {
			since[p.Leaf.Range] = time.Now()
		}
	})
}

// Until returns the time after which a comparison must begin to end the abstention in a range, if there is one.
func (a *Abstentions) Until(id token.RangeID) (after time.Time, abstains bool) {
	dropped, abstains := (*a.since.Load())[id]
	return dropped.Add(cas.AttemptMax), abstains
}

// Resume ends the abstentions in the ranges that are verified by comparisons after their times.
func (a *Abstentions) Resume(verified func(id token.RangeID, after time.Time) bool) error {
	if len(*a.since.Load()) == 0 {
		return a.endLostLog()
	}
	return a.change(func(since map[token.RangeID]time.Time) {
		maps.DeleteFunc(since, func(id token.RangeID, dropped time.Time) bool {
			return verified(id, dropped.Add(cas.AttemptMax))
		})
	})
}

// NoteLostLog stores that the abstentions follow a damaged log. LoadLostLog must follow.
func (a *Abstentions) NoteLostLog() error { return a.meta.Set(lostLogKey, []byte{1}) }

// LoadLostLog finds out whether the abstentions follow a damaged log.
func (a *Abstentions) LoadLostLog() error {
	_, lost, err := a.meta.Get(lostLogKey)
	a.lostLog.Store(lost)
	return err
}

// LostLog reports whether the abstention in a range follows a damaged log. The replica may then lack rows
// outside its gaps: a leaf whose only rows were in that log has no gap.
func (a *Abstentions) LostLog(id token.RangeID) bool { return a.lostLog.Load() && a.Has(id) }

// endLostLog keeps later abstentions, for damaged blocks, from counting as a lost log.
func (a *Abstentions) endLostLog() error {
	if !a.lostLog.Load() || len(*a.since.Load()) > 0 {
		return nil
	}
	if err := a.meta.Set(lostLogKey, nil); err != nil {
		return err
	}
	a.lostLog.Store(false)
	return nil
}
