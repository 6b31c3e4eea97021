package report

import (
	"context"
	"encoding/json"
	"errors"
	"time"

	"github.com/dunlindb/dunlin/antientropy"
	"github.com/dunlindb/dunlin/client"
	"github.com/dunlindb/dunlin/hinted"
	"github.com/dunlindb/dunlin/internal/cluster/copyguard"
	"github.com/dunlindb/dunlin/internal/cluster/document"
	"github.com/dunlindb/dunlin/internal/cluster/membership"
	"github.com/dunlindb/dunlin/internal/cluster/rebalance"
	"github.com/dunlindb/dunlin/internal/diagnose/diskwatch"
	"github.com/dunlindb/dunlin/internal/diagnose/doctor"
	"github.com/dunlindb/dunlin/internal/diagnose/rejects"
	"github.com/dunlindb/dunlin/internal/diagnose/staleness"
	"github.com/dunlindb/dunlin/internal/diagnose/traffic"
	"github.com/dunlindb/dunlin/internal/frontend/admin"
	"github.com/dunlindb/dunlin/internal/model/schema"
	"github.com/dunlindb/dunlin/internal/peer/members"
	"github.com/dunlindb/dunlin/internal/peer/transport"
	"github.com/dunlindb/dunlin/internal/process/panics"
	"github.com/dunlindb/dunlin/internal/query/running"
	"github.com/dunlindb/dunlin/internal/replica"
	"github.com/dunlindb/dunlin/ring"
	"github.com/dunlindb/dunlin/ring/token"
	"github.com/dunlindb/dunlin/storage"
)

// The kinds of control calls that Respond serves.
const (
	CallDoctor     = "doctor.report"
	CallStaleness  = "staleness.report"
	CallTraffic    = "traffic.counters"
	CallQueries    = "queries.running"
	CallRejections = "shippers.rejections"
)

// reportTimeout limits the wait for a member that is connected, but hangs.
const reportTimeout = 3 * time.Second

var errNoMember = errors.New("this node has not joined a cluster yet")

// Disk is this node's volume. Its methods give the last figures if the disk holds them up.
type Disk interface {
	DiskUsage() (storage.DiskUsage, error)
	CorruptReads() int
	UnreadableFiles() (needed, replaced []string)
}

// Env is what a Reporter reads of the node around it.
type Env struct {
	Self             ring.NodeID
	Version, DataDir string
	Started          time.Time
	EventsWindow     time.Duration    // the setting events.window
	Physical         func() time.Time // the system time
	Now              func() time.Time // the time that the node trusts
	View             func() *schema.View
	Document         func() *document.Document
	Panics           *panics.Guard

	// The other members.
	Call             func(ctx context.Context, to ring.NodeID, kind string, body []byte) ([]byte, error)
	Peers            func() []transport.PeerStatus
	Gossip           func(ring.NodeID) membership.Status
	Reachable, Alive func(ring.NodeID) bool
	Progress         func(context.Context) (*client.ChangeProgress, error)

	// This node.
	Moved       func() *document.Moved
	Unready     func() []string
	Stalled     func() error
	Insecurity  func() string
	Clock       func() doctor.Clock
	Future      func() replica.FutureFindings
	Certificate func() *doctor.Certificate
	LastCrash   func() *panics.Crash // it returns nil if there is none to report
	LostWrites  func() copyguard.LostWrites
	Disk        Disk
	DiskSpeed   func() diskwatch.State
	Stored      func() uint64
	Quarantined func() []admin.Quarantined
	Abstains    func(token.RangeID) (time.Time, bool)
	Retention   func() doctor.Retention
	Groups      func() []client.Group
	Samples     *staleness.Recorder
	Traffic     *traffic.Meter
	Rejects     *rejects.Recorder
	Settings    map[string]string // that should be equal on all members

	// Labels keeps the count of labels, which reads the disk through Cursor.
	Labels *diskwatch.Figure[doctor.Label]
	Cursor func(lower, upper []byte) (*storage.Cursor, error)

	// These are nil if the part is turned off.
	Hints       func() []hinted.TargetStatus
	AntiEntropy func() antientropy.Status
	Move        func() rebalance.State
}

// Reporter responds for this node, and asks the other members. It is safe for concurrent use.
type Reporter struct {
	env     Env
	history history

	rejections peerRejections

	// Running has the queries that this node coordinates.
	Running running.Registry
}

// New makes a Reporter.
func New(env Env) *Reporter { return &Reporter{env: env} }

// Respond serves a member's call. This node must be a member too.
func (r *Reporter) Respond(kind string, body []byte) (_ []byte, err error) {
	var response any
	switch kind {
	case CallDoctor:
		response = r.Local()
	case CallStaleness:
		response, err = r.localStaleness(body)
	case CallTraffic:
		response, err = r.localTraffic(body)
	case CallQueries:
		response, err = r.localQueries(body)
	case CallRejections:
		response = r.env.Rejects.Tallies()
	}
	if err != nil {
		return nil, err
	}
	return json.Marshal(response)
}

func (r *Reporter) poll(timeout time.Duration) members.Poll {
	return members.Poll{Timeout: timeout, Panics: r.env.Panics}
}

// ask has all members of a view respond to one call.
func ask[T any](ctx context.Context, r *Reporter, v *schema.View, timeout time.Duration, kind string, body []byte) members.Replies[T] {
	return members.Ask(ctx, r.poll(timeout), members.Of(v.Ring), func(ctx context.Context, id ring.NodeID) (none T, _ error) {
		switch {
		case id == r.env.Self:
			return members.Decode[T](r.Respond(kind, body))
		case !r.env.Reachable(id):
			return none, errors.New("it is not reachable")
		}
		return members.Decode[T](r.env.Call(ctx, id, kind, body))
	})
}
