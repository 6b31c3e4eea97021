package sim

import (
	"context"
	"math/bits"
	"slices"
	"time"

	api "github.com/dunlindb/dunlin/client"
	"github.com/dunlindb/dunlin/internal/model/schema"
	"github.com/dunlindb/dunlin/internal/node"
	"github.com/dunlindb/dunlin/ring/token"
)

// loseMajority burns so many machines that no majority is left, but a replica of everything,
// and has an operator recover with the others, whom new nodes join. All replicas must be equal
// before. It returns how many have burnt; 0 if that cannot be had.
func (c *Cluster) loseMajority(x *client) int {
	up := c.holders()
	survivors := someReplicaOfAll(up)
	if len(survivors) == 0 {
		return 0
	}
	request := api.RecoverRequest{ClusterName: "sim", Reason: "a majority has burnt"}
	var first *node.Node
	var burnt []int
	for _, i := range c.present() {
		h, ok := c.holder(i)
		if ok && slices.Contains(survivors, h) {
			request.Survivors = append(request.Survivors, h.Self().String())
			first = h
			continue
		}
		c.Absent(i)
		c.Kill(i, true, 0)
		c.machines[i].disk.Wipe()
		burnt = append(burnt, i)
	}
	var err error
	for range 12 { // until then they may still count as alive
		time.Sleep(10 * time.Second)
		if err = first.Topology.Recover(context.Background(), request); err == nil {
			break
		}
	}
	if err != nil {
		c.problem("recover with %d of %d: %v", len(survivors), len(up), err)
	}
	for _, i := range burnt {
		c.Enter(i)
	}
	c.awaitReady(x)
	return len(burnt)
}

// someReplicaOfAll finds nodes that are no majority and together have every range, the
// fewest; nil if there are none.
func someReplicaOfAll(up []*node.Node) (best []*node.Node) {
	v := up[0].View()
	for set := 1; set < 1<<len(up); set++ {
		size := bits.OnesCount(uint(set))
		if 2*size > v.Ring.Members() || best != nil && size >= len(best) {
			continue
		}
		var some []*node.Node
		var members []uint16
		for i, h := range up {
			if set&(1<<i) != 0 {
				me, _ := v.Ring.Index(h.Self())
				some, members = append(some, h), append(members, me)
			}
		}
		if haveAll(v, members) {
			best = some
		}
	}
	return best
}

// haveAll reports whether each range has a replica among some members.
func haveAll(v *schema.View, members []uint16) bool {
	for p := range v.Ring.Placements() {
		for id := range token.RangeID(token.Ranges) {
			if !slices.ContainsFunc(v.Ring.Current(p, id), func(m uint16) bool { return slices.Contains(members, m) }) {
				return false
			}
		}
	}
	return true
}
