package transport

import (
	"context"
	"log/slog"
	"math/rand/v2"
	"net"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/dunlindb/dunlin/internal/peer/wire"
	"github.com/dunlindb/dunlin/internal/process/hlc"
	"github.com/dunlindb/dunlin/internal/process/panics"
	"github.com/dunlindb/dunlin/ring"
)

// Handler is this node as a server.
type Handler interface {
	// Apply stores a group and tells sink. It is called from a receive loop and
	// must not block: it queues, or refuses by calling sink at once. g.Entries
	// are valid until sink has heard; they must not be changed.
	Apply(from ring.NodeID, g wire.Group, deadline time.Time, sink wire.Sink, tag uint32)
	// Read answers a slice of one partition. The request's slices are valid until
	// it returns. ctx ends at the deadline and when the asking peer is gone.
	Read(ctx context.Context, from ring.NodeID, r *wire.ReadRequest) wire.ReadAnswer
	// List answers with names of partitions, under the rules of Read.
	List(ctx context.Context, from ring.NodeID, r *wire.ListRequest) wire.ListAnswer
	// Scan answers with rows of many partitions, under the rules of Read.
	Scan(ctx context.Context, from ring.NodeID, r *wire.ScanRequest) wire.ScanAnswer
	// Control answers a rare call of a member. It may keep the body.
	Control(ctx context.Context, from wire.Hello, kind string, body []byte) ([]byte, error)
	// Stranger answers a rare call of a node that has shown a key which belongs to no member:
	// all else that its hello says may be wrong, but for the binding.
	Stranger(ctx context.Context, from wire.Hello, kind string, body []byte) ([]byte, error)
}

// Clock is what transport needs of the hybrid logical clock: *hlc.Clock.
type Clock interface {
	Last() hlc.Timestamp
	Observe(remote hlc.Timestamp) error
	ObservePhysical(remote hlc.Timestamp)
	Physical() time.Time
}

// Env is what a Transport uses of the node around it. Every field is needed
// unless said otherwise.
type Env struct {
	// Machine reads this machine's clock for peers to judge theirs by, whether this node
	// believes it or not: one that goes by the time of others is no witness of it. Nil:
	// Clock.Physical.
	Machine func() time.Time
	// Wall reads this node's time, from which the offsets of peers count. Nil: Clock.Physical.
	Wall func() time.Time
	// Self is this node: requests to it take the local short cut.
	Self ring.NodeID
	// Listener accepts the peers' connections; Run closes it.
	Listener net.Listener
	// Dial connects to a peer; it honours ctx.
	Dial func(ctx context.Context, address string) (net.Conn, error)
	// Handshake proves to each end of a connection which key the other one has.
	Handshake Handshake
	Handler   Handler
	// Member is the member that a key belongs to, by the catalog.
	Member func(ring.Key) (ring.NodeID, bool)
	// Admit decides whether a peer's connection with this node is wanted. It is asked at both
	// ends and must not block. Protocol, and equality of two set clusters, are checked before.
	// It is also asked about strangers, only for why they are none: they are not let in, and
	// nothing that they say of themselves but the key is true for certain.
	Admit func(wire.Hello) error
	// Unavailable says why this node accepts no connections for requests, so that its peers take it for
	// down. Single control calls still arrive. It must not block. May be nil.
	Unavailable func() error
	// Transient reports whether a refusal, by Admit or by a peer, means only that a node is starting
	// or joining. Those are not logged as warnings. May be nil.
	Transient func(error) bool
	// Screen may refuse whoever responds to a Control call by address, before the call is sent.
	// It must not block. May be nil.
	Screen func(wire.Hello) error
	// Hello describes this node; asked for each connection.
	Hello func() wire.Hello
	Clock Clock
	// CatalogVersion of this node travels in every frame.
	CatalogVersion func() uint64
	// OnPeerVersion hears a peer's catalog version when it differs from the last
	// one on that connection. It is called from receive loops and must not block.
	// May be nil.
	OnPeerVersion func(from ring.NodeID, version uint64)
	// Compresses reports whether a large message may be compressed now, which all peers must then
	// understand. call is the kind of the control call that the message responds to. It is empty for a
	// group, and for the response of a Method. Compresses must not block. Nil: nothing is compressed.
	Compresses func(call string) bool
	// Synced returns the position up to which this node has synced its rows. It must not block. May be nil.
	Synced func() uint64
	// Rand spreads reconnects; Transport guards it, nobody else may use it.
	Rand       *rand.Rand
	Logger     *slog.Logger
	Registerer prometheus.Registerer
	// Panics recovers the panics of handlers, except Handler.Apply. Nil: they are not recovered.
	Panics *panics.Guard
}

// Peer is a node to keep a connection to.
type Peer struct {
	ID      ring.NodeID
	Address string // host:port of its internode listener
}

// PeerState is what the coordinator asks for every replica of a request; it is
// read without a lock.
type PeerState struct {
	// Connected: the line for requests is open and both ends have admitted each other.
	Connected bool
	// OwesWrites is how long the peer has owed answers to groups, timed out or not, and
	// taken none; 0 if it owes none. Reads do not count: one may take long where all is well.
	OwesWrites time.Duration
	// Latency is a moving average over all answers, 0 before the first.
	Latency time.Duration
}

// PeerStatus describes a connection for people and for readiness.
type PeerStatus struct {
	Peer
	Connected bool
	// Dialled: at least one attempt to connect has ended, well or not.
	Dialled bool
	// Err is why the last attempt or connection ended, nil while connected.
	Err error
	// Hello is what the peer last said; zero before.
	Hello wire.Hello
	// Offset of its physical clock from ours, one-way delay included, if it is Timed: some
	// frame has told.
	Offset time.Duration
	Timed  bool
	// Ahead is how far the peer's hybrid logical clock was ahead of its physical one.
	Ahead time.Duration
	// Skewed: its last frame's clock was too far ahead to be merged.
	Skewed bool
}
