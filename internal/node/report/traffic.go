package report

import (
	"context"
	"time"

	"github.com/dunlindb/dunlin/internal/diagnose/traffic"
)

// trafficTimeout is below the interval at which the console polls.
const trafficTimeout = 1500 * time.Millisecond

// withHistory is the body of a CallTraffic that asks for earlier readings too.
const withHistory = `{"history":true}`

// Traffic asks all members for their counters.
func (r *Reporter) Traffic(ctx context.Context) (*traffic.Cluster, error) {
	return r.askTraffic(ctx, nil)
}

// TrafficHistory is Traffic with each member's earlier readings.
func (r *Reporter) TrafficHistory(ctx context.Context) (*traffic.Cluster, error) {
	return r.askTraffic(ctx, []byte(withHistory))
}

func (r *Reporter) localTraffic(body []byte) (*traffic.Counters, error) {
	earlier := r.env.Traffic.Earlier() // first, so that none is newer than the present reading
	counters, err := r.env.Traffic.Read(time.Since(r.env.Started))
	if err == nil && string(body) == withHistory {
		counters.Earlier = earlier
	}
	return counters, err
}

func (r *Reporter) askTraffic(ctx context.Context, body []byte) (*traffic.Cluster, error) {
	v := r.env.View()
	if v == nil {
		return nil, errNoMember
	}
	cluster := &traffic.Cluster{Members: map[string]*traffic.Counters{}, Silent: []string{}}
	for _, reply := range ask[traffic.Counters](ctx, r, v, trafficTimeout, CallTraffic, body) {
		if counters, err := reply.Get(); err == nil {
			cluster.Members[reply.Member.String()] = &counters
		} else {
			cluster.Silent = append(cluster.Silent, reply.Member.String())
		}
	}
	return cluster, nil
}
