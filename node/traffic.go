package node

import (
	"context"
	"encoding/json"
	"errors"
	"sync"
	"time"

	"github.com/dunlindb/dunlin/internal/measure/traffic"
	"github.com/dunlindb/dunlin/internal/panics"
	"github.com/dunlindb/dunlin/ring"
	"github.com/dunlindb/dunlin/wire"
)

// callTraffic asks a member for its traffic.Counters. It needs no feature level: release 0.2 refuses it.
const callTraffic = "traffic.counters"

// trafficTimeout is below the interval at which the console polls.
const trafficTimeout = 1500 * time.Millisecond

// answerTraffic serves callTraffic.
func (n *Node) answerTraffic(from wire.Hello) ([]byte, error) {
	v := n.View()
	if v == nil {
		return nil, wire.Refuse("refused", "this node is not a member yet")
	}
	if err := onlyMembers(v, from); err != nil {
		return nil, err
	}
	counters, err := n.metrics.traffic.Read(time.Since(n.started))
	if err != nil {
		return nil, err
	}
	return json.Marshal(counters)
}

// trafficSource implements admin.TrafficSource.
type trafficSource struct{ n *Node }

// Traffic asks all members at once.
func (s trafficSource) Traffic(ctx context.Context) (*traffic.Cluster, error) {
	v := s.n.View()
	if v == nil {
		return nil, errors.New("this node has not joined a cluster yet")
	}
	ctx, cancel := context.WithTimeout(ctx, trafficTimeout)
	defer cancel()
	readings := make([]*traffic.Counters, v.Ring.Members())
	var calls sync.WaitGroup
	for i := range readings {
		calls.Go(func() {
			_ = s.n.panics.Run(panics.Admin, func() { // after a panic the member counts as silent
				if counters, err := s.ask(ctx, v.Ring.Member(uint16(i)).ID); err == nil {
					readings[i] = counters
				}
			})
		})
	}
	calls.Wait()

	cluster := &traffic.Cluster{Members: map[string]*traffic.Counters{}, Silent: []string{}}
	for i, counters := range readings {
		id := v.Ring.Member(uint16(i)).ID.String()
		if counters == nil {
			cluster.Silent = append(cluster.Silent, id)
		} else {
			cluster.Members[id] = counters
		}
	}
	return cluster, nil
}

func (s trafficSource) ask(ctx context.Context, member ring.NodeID) (*traffic.Counters, error) {
	n := s.n
	if member == n.Self() {
		return n.metrics.traffic.Read(time.Since(n.started))
	}
	if !(liveness{n}).Reachable(member) {
		return nil, errors.New("the member is not connected")
	}
	body, err := n.transport.ControlTo(ctx, member, callTraffic, nil)
	if err != nil {
		return nil, err
	}
	counters := new(traffic.Counters)
	return counters, json.Unmarshal(body, counters)
}
