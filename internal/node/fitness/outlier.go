package fitness

import (
	"context"
	"encoding/json"
	"sync/atomic"
	"time"

	"github.com/dunlindb/dunlin/internal/peer/members"
	"github.com/dunlindb/dunlin/internal/process/panics"
	"github.com/dunlindb/dunlin/ring"
)

// CallSyncTime is the kind of control call that Outlier.Respond serves. It needs no feature level.
const CallSyncTime = "disk.sync_time"

const (
	// CompareEvery is how often Outlier.Compare is to be called.
	CompareEvery   = 500 * time.Millisecond
	compareTimeout = time.Second

	// betterBy is how many times faster a peer's disk must be to count as better.
	//
	// With the default clock.max_skew, a node begins a sync at least every 1.6 s. If all disks slow down
	// together, each peer's sync has therefore lasted 0.4 s when the first node stalls, after 2 s. With
	// a lower factor, that node would step aside until its peers' syncs had aged.
	betterBy = 5
)

// OutlierEnv is what an Outlier uses of the node around it.
type OutlierEnv struct {
	Ceiling *Ceiling
	// Peers lists the reachable members to which this node's clients would fail over.
	Peers  func() []ring.NodeID
	Call   func(ctx context.Context, to ring.NodeID, kind string, body []byte) ([]byte, error)
	Panics *panics.Guard
}

// Outlier decides whether a stalled node steps aside: whether it also refuses reads, and fails its
// readiness check (ADR 10). That helps only if its clients find better nodes. If all nodes share a slow
// volume, or there is only one node, stepping aside would end the reads that still work.
type Outlier struct {
	env   OutlierEnv
	worse atomic.Bool // than its peers, at the last comparison
}

// NewOutlier makes an Outlier.
func NewOutlier(env OutlierEnv) *Outlier { return &Outlier{env: env} }

// Err is Ceiling.Stalled while the node steps aside, and otherwise nil. It is cheap enough for each request.
func (o *Outlier) Err() error {
	if !o.worse.Load() {
		return nil
	}
	return o.env.Ceiling.Stalled()
}

// syncTime is the response to a CallSyncTime.
type syncTime struct {
	Took time.Duration `json:"took"`
}

// Respond serves a member's CallSyncTime.
func (o *Outlier) Respond() ([]byte, error) {
	return json.Marshal(syncTime{Took: o.env.Ceiling.SyncTime()})
}

// Compare asks the peers how long their syncs take, but only while this node is stalled. It is a job.
func (o *Outlier) Compare(ctx context.Context) (idle bool, err error) {
	if o.env.Ceiling.Stalled() == nil {
		o.worse.Store(false)
		return true, nil
	}
	own := o.env.Ceiling.SyncTime()
	poll := members.Poll{Timeout: compareTimeout, Panics: o.env.Panics}
	replies := members.Ask(ctx, poll, o.env.Peers(), func(ctx context.Context, id ring.NodeID) (syncTime, error) {
		return members.Decode[syncTime](o.env.Call(ctx, id, CallSyncTime, nil))
	})
	var others []time.Duration
	for _, reply := range replies {
		response, _ := reply.Get() // a peer that does not respond counts as healthy
		others = append(others, response.Took)
	}
	o.worse.Store(isOutlier(own, others))
	return true, nil
}

// isOutlier reports whether at least half of all nodes, this one included, have a better disk. Fewer
// might not bear the load of all clients.
func isOutlier(own time.Duration, others []time.Duration) bool {
	better := 0
	for _, took := range others {
		if took < own/betterBy {
			better++
		}
	}
	return 2*better >= len(others)+1
}
