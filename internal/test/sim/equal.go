package sim

import (
	"fmt"
	"slices"
	"time"

	"github.com/dunlindb/dunlin/internal/model/record"
	"github.com/dunlindb/dunlin/internal/model/schema"
	"github.com/dunlindb/dunlin/internal/node"
	"github.com/dunlindb/dunlin/ring"
	"github.com/dunlindb/dunlin/ring/token"
)

// place is what replicas must agree on.
type place struct {
	table uint32
	id    token.RangeID
}

// content is what one node holds of a place, in canonical form: the rows, and a
// digest of all of them that does not depend on their order.
type content struct {
	rows int
	sum  record.Digest
}

// holders are the nodes that are up, by machine.
func (c *Cluster) holders() []*node.Node {
	var up []*node.Node
	for i := range c.machines {
		if h, ok := c.holder(i); ok {
			up = append(up, h)
		}
	}
	return up
}

// holder is the node of a machine, if it is up and a member.
func (c *Cluster) holder(i int) (*node.Node, bool) {
	m := c.machines[i]
	m.turn <- struct{}{}
	defer func() { <-m.turn }()
	if m.boot == nil || m.absent.Load() {
		return nil, false
	}
	h, ok := m.boot.node.(*node.Node)
	return h, ok && h.View() != nil
}

// awaitEqual waits until all replicas of everything hold the same, at most for a
// patience. It returns how long that took, and what still differs.
func (c *Cluster) awaitEqual(patience time.Duration) (took time.Duration, differing []string) {
	for began := time.Now(); ; time.Sleep(5 * time.Second) {
		differing = c.differences()
		took = time.Since(began)
		if len(differing) == 0 || took > patience {
			return took, differing
		}
	}
}

// differences compares the replicas of every place on the nodes that are up.
func (c *Cluster) differences() (differing []string) {
	type held struct {
		node ring.NodeID
		content
	}
	found := map[place][]held{}
	up := c.holders()
	for _, h := range up {
		contents, err := contentsOf(h, func(id token.RangeID) (horizon int64) {
			for _, other := range up { // the larger one of two sides counts
				horizon = max(horizon, other.Healing.Horizon(id))
			}
			return horizon
		})
		if err != nil {
			return []string{err.Error()}
		}
		for at, what := range contents {
			found[at] = append(found[at], held{h.Self(), what})
		}
	}
	for at, all := range found {
		for _, h := range all[1:] {
			if h.content != all[0].content {
				differing = append(differing, fmt.Sprintf("table %d, range %d: node %.4s has %d rows, node %.4s %d, or other ones",
					at.table, at.id, all[0].node, all[0].rows, h.node, h.rows))
				break
			}
		}
	}
	slices.Sort(differing)
	return differing
}

// awaitDrained waits until no node keeps hints or logged batches, at most for a patience. It returns
// what is left.
func (c *Cluster) awaitDrained(patience time.Duration) (left string) {
	for began := time.Now(); ; time.Sleep(time.Second) {
		left = ""
		for _, h := range c.holders() {
			if h.Batches() > 0 {
				left = fmt.Sprintf("node %s holds %d logged batches", h.Self(), h.Batches())
			}
			for _, t := range h.Healing.Hints().Targets {
				if n := t.Plain.Hints + t.Counted.Hints; n > 0 {
					left = fmt.Sprintf("node %s keeps %d hints for node %s: %+v", h.Self(), n, t.Node, t)
				}
			}
		}
		if left == "" || time.Since(began) > patience {
			return left
		}
	}
}

// contentsOf reads everything that a node holds as a replica, as seen at horizons.
func contentsOf(h *node.Node, horizon func(token.RangeID) int64) (map[place]content, error) {
	v, contents := h.View(), map[place]content{}
	self, _ := v.Ring.Index(h.Self())
	for _, t := range v.Tables() {
		for id := range token.RangeID(token.Ranges) {
			if !v.Ring.Holds(t.Placement, id, self) {
				continue
			}
			what, err := contentOf(h, t, id, horizon(id))
			if err != nil {
				return nil, fmt.Errorf("node %s, table %d, range %d: %w", h.Self(), t.ID, id, err)
			}
			contents[place{t.ID, id}] = what
		}
	}
	return contents, nil
}

func contentOf(h *node.Node, t *schema.TableView, id token.RangeID, horizon int64) (content, error) {
	var what content
	canon, heads := record.Canon{Horizon: horizon}, map[string][]byte{}
	err := stored(h, t, id, func(k record.Key, key, fragment []byte) (bool, error) {
		var sum record.Digest
		var ok bool
		var err error
		if k.Space == record.SpaceHeads {
			heads[string(k.Partition)] = slices.Clone(fragment)
			sum, ok, err = canon.Head(key, fragment)
		} else if err = canon.SetHead(heads[string(k.Partition)]); err == nil {
			sum, ok, err = canon.Row(key, k.Suffix, fragment)
		}
		if ok {
			what.rows++
			for i := range sum {
				what.sum[i] ^= sum[i]
			}
		}
		return true, err
	})
	return what, err
}
