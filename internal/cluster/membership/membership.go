package membership

import (
	"context"
	"errors"
	"fmt"
	"log"
	"log/slog"
	"net"
	"net/netip"
	"sync"
	"sync/atomic"
	"time"

	"github.com/google/uuid"
	"github.com/hashicorp/memberlist"
	"github.com/prometheus/client_golang/prometheus"

	"github.com/dunlindb/dunlin/internal/model/schema"
	"github.com/dunlindb/dunlin/internal/process/conc"
	"github.com/dunlindb/dunlin/internal/process/resolver"
)

// Network is how gossip reaches other nodes. Addresses are "host:port".
type Network interface {
	Listen(address string) (net.Listener, error)
	ListenPacket(address string) (net.PacketConn, error)
	Dial(ctx context.Context, address string) (net.Conn, error)
}

// Peer is a node to be in touch with.
type Peer struct {
	ID      uuid.UUID
	Address string // of its gossip port, "host:port"
}

// Status is what gossip says about a node.
type Status struct {
	Alive bool
	Since time.Time // of the last change; zero for a node never heard of
	// Start is the run of the node's process that a death is about; zero: that is not known. A node
	// that returns at a new address is still probed at the old one, and declared dead for that.
	Start uuid.UUID
}

// Dead reports whether gossip has declared a given run of the node dead.
func (s Status) Dead(start uuid.UUID) bool {
	return !s.Alive && !s.Since.IsZero() && (s.Start == uuid.Nil || s.Start == start)
}

// Env is what a Membership uses.
type Env struct {
	Self    uuid.UUID // this node
	Cluster uuid.UUID
	Key     []byte         // gossip key of the catalog: 16, 24 or 32 bytes
	Since   schema.Version // nodes that have this catalog have the key
	Network Network
	// Resolver looks up the addresses that have host names.
	Resolver *resolver.Cache
	// OnNotice is called when a node tells a notice other than its last one. It may
	// be nil.
	OnNotice   func(uuid.UUID, Notice)
	Logger     *slog.Logger
	Registerer prometheus.Registerer
}

// Membership is this node's view of who is alive. Make it with New.
type Membership struct {
	cfg       Config
	env       Env
	label     string // the cluster's UUID, in clear before every packet and stream
	metrics   *metrics
	log       *limitedLog
	transport *transport
	table     *table
	keys      *keys

	unresolved atomic.Pointer[error] // nil: gossip has this node's address

	mu     sync.Mutex // guards notice and peers
	notice Notice
	peers  []Peer

	noticeSet chan struct{} // signal: the own notice changed
	peersSet  chan struct{} // signal: the peers changed, or which of them are alive
	keySet    chan struct{} // signal: there is another key
}

// New opens the sockets and starts no goroutine. Run must be called, if only
// with an ended context: it closes the sockets.
func New(cfg Config, env Env) (*Membership, error) {
	if env.Self == uuid.Nil || env.Cluster == uuid.Nil {
		return nil, errors.New("membership: the UUIDs of node and cluster must be known before gossip starts")
	}
	keys, err := newKeys(env.Key, env.Since, string(env.Cluster[:]))
	if err != nil {
		return nil, err
	}
	metrics, err := newMetrics(env.Registerer)
	if err != nil {
		return nil, fmt.Errorf("membership: register metrics: %w", err)
	}
	lines := newLimitedLog(env.Logger, metrics)
	lines.self = env.Self.String()
	t, err := newTransport(cfg, env.Network, keys.auth, metrics, lines)
	if err != nil {
		return nil, err
	}
	m := &Membership{
		cfg:       cfg,
		env:       env,
		label:     string(env.Cluster[:]),
		metrics:   metrics,
		log:       lines,
		transport: t,
		keys:      keys,
		table:     newTable(env.Self, env.Cluster, metrics),
		noticeSet: make(chan struct{}, 1),
		peersSet:  make(chan struct{}, 1),
		keySet:    make(chan struct{}, 1),
	}
	if m.advertisesName() {
		m.setUnresolved(errors.New("there is no response yet"))
	}
	return m, nil
}

// SetNotice sets what this node tells of itself. It does not block.
func (m *Membership) SetNotice(f Notice) {
	m.mu.Lock()
	m.notice = f
	m.mu.Unlock()
	conc.Signal(m.noticeSet)
}

// SetPeers sets the nodes to be in touch with; those that are not alive are
// tried again and again, with pauses. This node itself may be among them.
func (m *Membership) SetPeers(peers []Peer) {
	m.mu.Lock()
	m.peers = append([]Peer(nil), peers...)
	m.mu.Unlock()
	conc.Signal(m.peersSet)
}

// Status returns what is known of a node.
func (m *Membership) Status(id uuid.UUID) Status { return m.table.status(id) }

// Run gossips until ctx ends, then says farewell, so that the others need no
// failure detection to notice, and closes the sockets. It waits for an advertised
// name to resolve, and follows the name to a new address.
func (m *Membership) Run(ctx context.Context) error {
	defer m.transport.close()
	address := m.awaitAddress(ctx)
	if !address.IsValid() {
		return nil
	}
	var owned sync.WaitGroup
	defer owned.Wait()
	inner, stop := context.WithCancel(context.Background())
	defer stop()
	owned.Go(func() { m.log.run(inner) })
	owned.Go(func() { m.notify(inner) })

	m.transport.start()
	for {
		next, err := m.gossipAt(ctx, address)
		if err != nil || ctx.Err() != nil {
			return err
		}
		address = next
		m.table.forgetLiving()
	}
}

// gossipAt runs a memberlist until ctx ends, or this node has the next address. It leaves in both
// cases, because peers take a new address only of a node that is gone.
func (m *Membership) gossipAt(ctx context.Context, address netip.AddrPort) (next netip.AddrPort, _ error) {
	m.log.leaving.Store(false)
	s := newSession(m.transport, m.table, address)
	list, err := memberlist.Create(m.memberlistConfig(s))
	if err != nil {
		return next, fmt.Errorf("membership: start gossip: %w", err)
	}
	rejoining, endRejoining := context.WithCancel(context.Background())
	var joiner sync.WaitGroup
	joiner.Go(func() { m.rejoin(rejoining, list) })
	joiner.Go(func() { m.spread(rejoining, list) })

	next = m.awaitMove(ctx, address)
	m.log.leaving.Store(true)
	s.mute()
	endRejoining()
	if err := list.Leave(leaveTimeout); err != nil {
		m.env.Logger.Info("left gossip without confirmation from a peer", "error", err)
	}
	err = list.Shutdown() // ends pending joins
	joiner.Wait()
	if err != nil {
		return next, fmt.Errorf("membership: stop gossip: %w", err)
	}
	return next, nil
}

// memberlistConfig is memberlist's LAN profile with our transport.
func (m *Membership) memberlistConfig(s *session) *memberlist.Config {
	c := memberlist.DefaultLANConfig()
	c.Name = m.env.Self.String()
	c.Label = m.label
	c.Transport = s
	c.Keyring = m.keys.ring
	c.GossipVerifyIncoming, c.GossipVerifyOutgoing = true, true
	c.EnableCompression = false // twice the CPU for packets that fit a datagram anyway
	c.RequireNodeNames = true
	c.DeadNodeReclaimTime = time.Millisecond // a dead node may come back at another address at once; 0 would be never
	c.TCPTimeout = streamTimeout
	c.Delegate = delegate{m}
	c.Events = s
	c.Alive = m.table
	c.Logger = log.New(m.log, "", 0)
	return c
}

// delegate supplies this node's meta; there are no user messages.
type delegate struct{ m *Membership }

func (d delegate) NodeMeta(int) []byte {
	d.m.mu.Lock()
	defer d.m.mu.Unlock()
	return appendMeta(nil, d.m.env.Cluster, d.m.notice)
}

func (delegate) NotifyMsg([]byte)                {}
func (delegate) GetBroadcasts(int, int) [][]byte { return nil }
func (delegate) LocalState(bool) []byte          { return nil }
func (delegate) MergeRemoteState([]byte, bool)   {}

// notify calls back after changes in the table, outside memberlist's locks, and changes the
// key once all have it.
func (m *Membership) notify(ctx context.Context) {
	var later <-chan time.Time // nil while there is one key
	for {
		select {
		case <-ctx.Done():
			return
		case <-m.table.changed:
		case <-m.keySet:
		case <-later:
		}
		if later = nil; m.turnKeys() {
			later = time.After(keyGrace / 3)
		}
		liveness, notices := m.table.take()
		if liveness {
			conc.Signal(m.peersSet) // memberlist takes a new address only of a dead node: try it at once
		}
		for _, f := range notices {
			if m.env.OnNotice != nil {
				m.env.OnNotice(f.node, f.notice)
			}
		}
	}
}

// updateWait is how long spread lets memberlist wait until an update is on its
// way; the update stays queued after that.
const updateWait = 10 * time.Millisecond

// spread gossips the own notice each time that it changes.
func (m *Membership) spread(ctx context.Context, list *memberlist.Memberlist) {
	for {
		select {
		case <-ctx.Done():
			return
		case <-m.noticeSet:
			// The error says only that the wait was too short.
			_ = list.UpdateNode(updateWait)
		}
	}
}
