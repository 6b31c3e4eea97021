package copyguard

import (
	"encoding/json"
	"fmt"

	"github.com/dunlindb/dunlin/internal/cluster/catalog"
	"github.com/dunlindb/dunlin/internal/process/hlc"
	"github.com/dunlindb/dunlin/ring"
)

// Keys in the meta store. Releases without this package ignore them, and leave them valid: their
// starts take no steps.
const (
	stateKey   = "admission/state"
	markPrefix = "admission/mark/" // + node id: the latest Mark seen of a peer
)

// state is what a node keeps about itself.
type state struct {
	History history `json:"history,omitempty"`
	// Horizon is the highest GC horizon known here, in Unix seconds. A new member takes it over
	// from its peers, so that it outlives the members that found it.
	Horizon int64 `json:"horizon,omitempty"`
	// FenceFloor is shown in place of a lower write fence: an operator has accepted that deleted
	// rows may come back from this directory.
	FenceFloor hlc.Timestamp `json:"fence_floor,omitempty"`
	// Joined is when the node entered the cluster. It stands in for the fence until there is one:
	// a node that is given no ranges may miss the version of the catalog that has its first fence.
	Joined hlc.Timestamp `json:"joined,omitempty"`
	// Refused keeps an older copy from serving at a later start, when no peer can be reached.
	Refused    *refusal   `json:"refused,omitempty"`
	LostWrites LostWrites `json:"lost_writes,omitzero"`
}

type refusal struct {
	Evidence  string `json:"evidence"`
	Permanent bool   `json:"permanent,omitempty"`
}

func (r *refusal) err() *CopyError {
	return &CopyError{Older: true, Evidence: "at an earlier start, " + r.Evidence, permanent: r.Permanent}
}

func loadState(meta catalog.Meta) (state, error) {
	var s state
	text, ok, err := meta.Get(stateKey)
	if err == nil && ok {
		err = json.Unmarshal(text, &s)
	}
	if err != nil {
		return s, fmt.Errorf("admission: read this node's start history: %w", err)
	}
	return s, nil
}

func markKey(node ring.NodeID) string { return markPrefix + node.String() }

// loadMark reads what was seen of a member. A mark that is damaged proves nothing, and is as
// good as none.
func loadMark(meta catalog.Meta, member ring.Member) (Mark, error) {
	text, ok, err := meta.Get(markKey(member.ID))
	if err != nil {
		return Mark{}, fmt.Errorf("admission: read the start history of node %s: %w", member.ID, err)
	}
	var m Mark
	if !ok || json.Unmarshal(text, &m) != nil || !m.signedBy(member.Key) {
		return Mark{}, nil
	}
	return m, nil
}

// save writes the marks that have changed, and the state after change, which may be nil. The new
// state is visible only once it is on disk.
func (g *Guard) save(change func(*state)) error {
	g.saving <- struct{}{}
	defer func() { <-g.saving }()

	g.mu.Lock()
	next := g.state
	marks := map[ring.NodeID]Mark{}
	for id, p := range g.peers {
		if p.mark.Step != p.saved {
			marks[id] = p.mark
		}
	}
	g.mu.Unlock()

	values := map[string][]byte{}
	var err error
	for id, m := range marks {
		if values[markKey(id)], err = json.Marshal(m); err != nil {
			return fmt.Errorf("admission: encode the start history of node %s: %w", id, err)
		}
	}
	if change != nil {
		change(&next)
		if values[stateKey], err = json.Marshal(next); err != nil {
			return fmt.Errorf("admission: encode the history: %w", err)
		}
	}
	if len(values) == 0 {
		return nil
	}
	if err := g.env.Meta.SetAll(values); err != nil {
		return fmt.Errorf("admission: store the history: %w", err)
	}
	signed := sign(next.History, g.env.Key).encode()

	g.mu.Lock()
	defer g.mu.Unlock()
	g.state = next
	g.lineage = signed
	for id, m := range marks {
		g.peers[id].saved = m.Step
	}
	return nil
}

// Restoration is what Restored does to a directory.
type Restoration struct {
	// Forget are the members whose marks go: their copies may be older than this one.
	Forget []ring.Member
	// FenceFloor is as in state; zero leaves it.
	FenceFloor hlc.Timestamp
}

// Restored returns the changes to the meta store that let a directory start in a restored
// cluster. The horizon stays, and with it the rule of the fence.
func Restored(meta catalog.Meta, r Restoration) (map[string][]byte, error) {
	s, err := loadState(meta)
	if err != nil {
		return nil, err
	}
	s.Refused = nil
	s.FenceFloor = max(s.FenceFloor, r.FenceFloor)
	text, err := json.Marshal(s)
	if err != nil {
		return nil, fmt.Errorf("admission: encode the history: %w", err)
	}
	values := map[string][]byte{stateKey: text}
	for _, m := range r.Forget {
		values[markKey(m.ID)] = nil
	}
	return values, nil
}
