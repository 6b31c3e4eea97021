package replica

import "github.com/dunlindb/dunlin/internal/replica/late"

// LateResolver brings to tails the events that have reached a replica after it answered for their
// ingest time. Its Step is a job, and its Respond answers LateCall.
type LateResolver = late.Resolver

// LatePeers is how a LateResolver reaches the other replicas.
type LatePeers = late.Peers

// The kind of a LateResolver's control calls, and the pause between its idle steps.
const (
	LateCall  = late.Call
	LateEvery = late.Every
)

// NewLateResolver makes the resolver of a replica that has Env.Clock and Env.Horizon.
func NewLateResolver(r *Replica, peers LatePeers) *LateResolver {
	return late.NewResolver(late.Env{Peers: peers, Notes: r.notes, View: r.View, InQuarantine: r.Quarantine.Has, Logger: r.env.Logger})
}
