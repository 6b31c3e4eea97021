package copyguard

import (
	"cmp"
	"crypto/ed25519"
	"log/slog"
	"sync"
	"sync/atomic"
	"time"

	"github.com/google/uuid"

	"github.com/dunlindb/dunlin/internal/cluster/catalog"
	"github.com/dunlindb/dunlin/internal/peer/transport"
	"github.com/dunlindb/dunlin/internal/peer/wire"
	"github.com/dunlindb/dunlin/internal/process/hlc"
	"github.com/dunlindb/dunlin/ring"
)

// Env is what a Guard uses of the node around it. Every field is needed.
type Env struct {
	Key       ed25519.PrivateKey
	Meta      catalog.Meta
	Catalog   *catalog.Catalog
	Transport *transport.Transport
	// Seeds are further addresses at which members may be found.
	Seeds []string
	// Fence is this node's write fence, and Horizon the highest GC horizon that it has found, in
	// Unix seconds.
	Fence   func() hlc.Timestamp
	Horizon func() int64
	// Reachable reports whether a peer is connected and not known to be dead.
	Reachable func(ring.NodeID) bool
	// CountBoot makes the boot number of this start durable.
	CountBoot func() error
	// Recovered is storage.LogPosition.Recovered.
	Recovered uint64
	Now       func() time.Time
	Logger    *slog.Logger
}

// Guard decides whether this node, and each of its peers, is the member that it claims to be.
// Admit and then Run are called once; the other methods are safe for concurrent use.
type Guard struct {
	env  Env
	self wire.Hello // as of Open: only what is fixed for a start is used

	admitted atomic.Bool
	saving   chan struct{} // one slot: an older state never overwrites a newer one

	// Owned by Admit, and then by Run.
	confirmed    bool // some peer has been connected
	reportedLoss bool // see checkSynced
	turn         int  // index of the next peer that is told of a step

	mu        sync.Mutex // guards the fields below
	state     state
	lineage   string // of state.History, encoded
	peers     map[ring.NodeID]*peer
	inherited int64 // GC horizon that is not in state yet
}

// peer is what is known of another member.
type peer struct {
	mark  Mark // the latest seen
	saved Step // the one on disk
	// cleared is the start that has inquired, and whose predecessor was found to be gone.
	cleared uuid.UUID
	// starting is held by the process that has inquired, until it is admitted here.
	starting reservation
	// unmet: it was a member when this node started, and has not accepted this node since.
	unmet bool
}

// Open loads the history of this node, and what it has seen of its peers.
func Open(env Env) (*Guard, error) {
	s, err := loadState(env.Meta)
	if err != nil {
		return nil, err
	}
	g := &Guard{
		env:     env,
		self:    env.Catalog.Hello(),
		saving:  make(chan struct{}, 1),
		state:   s,
		lineage: sign(s.History, env.Key).encode(),
		peers:   map[ring.NodeID]*peer{},
	}
	for _, m := range g.others() {
		mark, err := loadMark(env.Meta, m)
		if err != nil {
			return nil, err
		}
		g.peers[m.ID] = &peer{mark: mark, saved: mark.Step, unmet: true}
	}
	return g, nil
}

// others lists the other members of the cluster that this node belongs to, or was joining.
func (g *Guard) others() (members []ring.Member) {
	doc := g.env.Catalog.LastDocument()
	if doc == nil {
		return nil
	}
	for _, m := range doc.Layout.Members {
		if m.ID != g.self.Node {
			members = append(members, m)
		}
	}
	return members
}

// memberOf finds the member whose key the sender of a hello has proven. It may be this node.
func (g *Guard) memberOf(h wire.Hello) (ring.Member, bool) {
	doc := g.env.Catalog.LastDocument()
	if doc == nil || doc.Cluster != h.Cluster {
		return ring.Member{}, false
	}
	m, ok := doc.Member(h.Node)
	return m, ok && m.Key == h.Key
}

// peer returns the entry of a member, which it makes if there is none. g.mu is held.
func (g *Guard) peer(id ring.NodeID) *peer {
	if g.peers[id] == nil {
		g.peers[id] = &peer{}
	}
	return g.peers[id]
}

// Hello is what this node says of itself. Until it is admitted, that is no more than a stranger
// is told: a start id or an address would make peers of earlier releases follow a copy.
func (g *Guard) Hello() wire.Hello {
	h := g.env.Catalog.Hello()
	if !g.admitted.Load() {
		return h.ToStrangers()
	}
	c := g.credentials()
	h.Lineage = c.Lineage
	h.Fence = c.Fence
	return h
}

// Joined records that this node has just entered the cluster.
func (g *Guard) Joined(now hlc.Timestamp) error {
	return g.save(func(s *state) { s.Joined = now })
}

// Unmet reports whether a peer has yet to accept this node. Gossip must not contact it until then.
func (g *Guard) Unmet(id ring.NodeID) bool {
	connected := g.env.Transport.Peer(id).Connected
	g.mu.Lock()
	defer g.mu.Unlock()
	return !connected && g.peers[id] != nil && g.peers[id].unmet
}

func (g *Guard) met(id ring.NodeID) {
	g.mu.Lock()
	defer g.mu.Unlock()
	g.peer(id).unmet = false
}

// credentials are what a process shows to be judged by.
type credentials struct {
	catalog.Identity
	Address string        `json:"address"`
	Lineage string        `json:"lineage"` // empty: a release without histories
	Fence   hlc.Timestamp `json:"fence"`
}

func credentialsOf(h wire.Hello) credentials {
	return credentials{
		Identity: catalog.Identity{Node: h.Node, Store: h.Store, Boot: h.Boot, Start: h.Start, Ceiling: h.Ceiling},
		Address:  h.Addresses.Internode,
		Lineage:  h.Lineage,
		Fence:    h.Fence,
	}
}

func (g *Guard) credentials() credentials {
	c := credentialsOf(g.self)
	fence := g.env.Fence()
	g.mu.Lock()
	defer g.mu.Unlock()
	c.Lineage = g.lineage
	c.Fence = max(cmp.Or(fence, g.state.Joined), g.state.FenceFloor)
	return c
}

// horizon is the highest GC horizon known here. No true horizon is above this node's own fence,
// so one that is must be damaged, and is not held against anybody.
func (g *Guard) horizon() int64 {
	found := g.env.Horizon()
	fence := g.credentials().Fence.Seconds()
	g.mu.Lock()
	defer g.mu.Unlock()
	var highest int64
	for _, h := range []int64{found, g.state.Horizon, g.inherited} {
		if h <= fence {
			highest = max(highest, h)
		}
	}
	return highest
}

// inherit takes over a peer's horizon, for as long as this node has found none of its own.
func (g *Guard) inherit(horizon int64) {
	if g.env.Horizon() != 0 || horizon > g.credentials().Fence.Seconds() {
		return
	}
	g.mu.Lock()
	defer g.mu.Unlock()
	g.inherited = max(g.inherited, horizon)
}
