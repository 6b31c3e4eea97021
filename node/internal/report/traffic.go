package report

import (
	"context"
	"time"

	"github.com/dunlindb/dunlin/internal/measure/traffic"
)

// trafficTimeout is below the interval at which the console polls.
const trafficTimeout = 1500 * time.Millisecond

// Traffic asks all members for their counters.
func (r *Reporter) Traffic(ctx context.Context) (*traffic.Cluster, error) {
	v := r.env.View()
	if v == nil {
		return nil, errNoMember
	}
	cluster := &traffic.Cluster{Members: map[string]*traffic.Counters{}, Silent: []string{}}
	for _, reply := range ask[traffic.Counters](ctx, r, v, trafficTimeout, CallTraffic, nil) {
		if counters, err := reply.Get(); err == nil {
			cluster.Members[reply.Member.String()] = &counters
		} else {
			cluster.Silent = append(cluster.Silent, reply.Member.String())
		}
	}
	return cluster, nil
}
