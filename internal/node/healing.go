package node

import (
	"context"
	"errors"
	"strings"
	"time"

	"github.com/dunlindb/dunlin/antientropy"
	"github.com/dunlindb/dunlin/hinted"
	"github.com/dunlindb/dunlin/internal/model/schema"
	"github.com/dunlindb/dunlin/internal/replica"
	"github.com/dunlindb/dunlin/internal/replica/scrub"
	"github.com/dunlindb/dunlin/ring"
	"github.com/dunlindb/dunlin/ring/token"
)

// Healing is what makes this node's replicas equal to its peers', as operators and other parts
// see it. It responds also for the parts that are switched off.
type Healing struct {
	self  ring.NodeID
	view  func() *schema.View
	alive func(ring.NodeID) bool

	// These are set before the node runs.
	replica     *replica.Replica
	hints       *hinted.Handoff          // nil: switched off
	antientropy *antientropy.AntiEntropy // nil: switched off
	scrub       *scrub.Scrub

	wasAlive map[ring.NodeID]bool // belongs to noticeReturns
}

var errNoAntiEntropy = errors.New("anti-entropy is turned off: set antientropy.enabled to true")

// returnsEvery is how often peers are looked at for whether they are back.
const returnsEvery = time.Second

// noticeReturns is a job that has the ranges of a peer compared as soon as it is back.
func (h *Healing) noticeReturns(context.Context) (idle bool, err error) {
	v := h.view()
	if v == nil {
		return true, nil
	}
	me, member := v.Ring.Index(h.self)
	selfJoins := member && v.Ring.Member(me).State == ring.Joining
	for i := range v.Ring.Members() {
		m := v.Ring.Member(uint16(i))
		if m.ID == h.self {
			continue
		}
		alive := h.alive(m.ID)
		if alive && !h.wasAlive[m.ID] {
			h.onReturn(m.ID, selfJoins || m.State == ring.Joining)
		}
		h.wasAlive[m.ID] = alive
	}
	return true, nil
}

// onReturn makes a peer that is back equal. Where one of the two only joins, the change
// says what is urgent, and the rest would keep it waiting.
func (h *Healing) onReturn(id ring.NodeID, joining bool) {
	if h.hints != nil {
		h.hints.Wake()
	}
	if h.antientropy != nil && !joining {
		h.antientropy.Prioritize(antientropy.Scope{Peer: id, Hinted: h.hints != nil})
	}
}

// onDroppedHints hears of writes that no hint carries to a replica: its ranges are
// repaired urgently, once the hints that were kept have arrived. No ranges means all.
func (h *Healing) onDroppedHints(target ring.NodeID, ranges []token.RangeID, _ []uint32) {
	if h.antientropy != nil {
		h.antientropy.Prioritize(antientropy.Scope{Peer: target, Ranges: ranges, Hinted: true})
	}
}

// ReplayHints makes replay look at once whether targets are alive.
func (h *Healing) ReplayHints() error {
	if h.hints == nil {
		return errors.New("hints are turned off: set hints.enabled to true")
	}
	h.hints.Wake()
	return nil
}

// RepairNow has anti-entropy compare at once: for one table, or all if it is empty. The error
// may be a *schema.NotFoundError.
func (h *Healing) RepairNow(table string) error {
	v := h.view()
	switch {
	case h.antientropy == nil:
		return errNoAntiEntropy
	case v == nil:
		return errors.New("this node has not joined a cluster yet")
	}
	scope := antientropy.Scope{Full: true}
	if table != "" {
		keyspace, name, _ := strings.Cut(table, ".")
		t := v.TableNamed(keyspace, name)
		if t == nil {
			return &schema.NotFoundError{Table: table}
		}
		scope.Table = t.ID
	}
	h.antientropy.Prioritize(scope)
	return nil
}

// AcceptLoss gives up the damaged rows that no replica can read. Rows that the damaged blocks had
// deleted or overwritten may then reappear.
func (h *Healing) AcceptLoss(ctx context.Context) error {
	if h.antientropy == nil {
		return errNoAntiEntropy
	}
	return h.antientropy.AcceptLoss(ctx)
}

// Horizon is up to when deletions and expired data of a range may be gone here, in Unix
// seconds; 0: nothing is.
func (h *Healing) Horizon(id token.RangeID) int64 {
	if h.antientropy == nil {
		return 0
	}
	return h.antientropy.Horizon(id)
}

func (h *Healing) highestHorizon() (highest int64) {
	for id := range token.RangeID(token.Ranges) {
		highest = max(highest, h.Horizon(id))
	}
	return highest
}

func (h *Healing) verifiedSince(id token.RangeID, after time.Time) bool {
	v := h.replica.View()
	return v != nil && h.antientropy != nil && h.antientropy.VerifiedByAll(v, id, after)
}
