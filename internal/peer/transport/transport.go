package transport

import (
	"context"
	"errors"
	"fmt"
	"net"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/dunlindb/dunlin/internal/peer/wire"
	"github.com/dunlindb/dunlin/internal/process/bounds"
	"github.com/dunlindb/dunlin/internal/process/panics"
	"github.com/dunlindb/dunlin/internal/process/workers"
	"github.com/dunlindb/dunlin/ring"
)

const (
	// sweepInterval is how exactly deadlines are kept.
	sweepInterval = 10 * time.Millisecond
	// maxBudget bounds a request's remaining time on the wire (µs in a u32).
	maxBudget = time.Hour
)

// Transport carries requests to and from the peers of a node. All its methods
// may be called from any goroutine.
type Transport struct {
	cfg                       Config
	env                       Env
	metrics                   *metrics
	pool                      *wire.BufferPool
	base                      time.Time           // where ns count from
	endpoints                 [kindsMax]*endpoint // by the kind of request; constant from Run on
	readers                   *readers            // execute peers' reads, listings and scans
	writers                   *readers            // execute peers' requests to methods that write
	queuers                   *readers            // execute peers' requests to methods with a limiter of their own
	own                       *permits            // for the reads that this node asks of itself
	workers                   workers.Pool        // on which peers' requests run
	running                   sync.WaitGroup      // every goroutine of Run
	accepted                  sync.WaitGroup      // of them, those that accept and serve connections
	conns                     conns
	arriving, strangers       *bounds.Lobby
	requestsRoom, answersRoom *room
	desk                      *desk
	dials                     chan struct{} // permits to open a connection to a peer
	onceRoom                  *room         // of calls by address: a member may make any number, and hold up no lines
	sweep                     chan struct{} // a table has an open request
	drained                   chan struct{} // a closing peer may have none any more
	stopping                  chan struct{} // closed when draining begins
	peers                     atomic.Pointer[peerSet]
	askers                    askers

	read *stub[wire.ReadRequest, wire.ReadAnswer]
	list func(context.Context, ring.NodeID, *wire.ListRequest) (wire.ListAnswer, error)
	scan func(context.Context, ring.NodeID, *wire.ScanRequest) (wire.ScanAnswer, error)

	randMu panics.Mutex // guards env.Rand

	mu   panics.Mutex           // guards the rest, and changes of peers
	life context.Context        // of the peers; nil before Run
	over bool                   // no peer is started any more
	told map[ring.NodeID]string // where peers say that they are
}

// peerSet is an immutable set of peers; this node is one of them.
type peerSet struct {
	byID map[ring.NodeID]*peer
	list []*peer // by id
}

func newPeerSet(byID map[ring.NodeID]*peer) *peerSet {
	set := &peerSet{byID: byID}
	for _, p := range byID {
		set.list = append(set.list, p)
	}
	slices.SortFunc(set.list, func(a, b *peer) int { return slices.Compare(a.ID[:], b.ID[:]) })
	return set
}

// New checks the configuration and registers the metrics. It starts nothing:
// until Run, requests to peers are refused as Unreachable.
func New(cfg Config, env Env) (*Transport, error) {
	if err := cfg.Validate(); err != nil {
		return nil, err
	}
	if env.Wall == nil {
		env.Wall = env.Clock.Physical
	}
	if env.Machine == nil {
		env.Machine = env.Clock.Physical
	}
	m, err := newMetrics(env.Registerer)
	if err != nil {
		return nil, err
	}
	t := &Transport{
		cfg: cfg, env: env, metrics: m,
		pool:         new(wire.BufferPool),
		base:         time.Now().Add(-1), // so that no time is 0
		requestsRoom: newRoom(cfg.LargeBytes),
		answersRoom:  newRoom(cfg.LargeBytes),
		onceRoom:     newRoom(cfg.largestFrame()),
		desk:         newDesk(),
		dials:        make(chan struct{}, dialsMax),
		sweep:        make(chan struct{}, 1),
		drained:      make(chan struct{}, 1),
		stopping:     make(chan struct{}),
		told:         map[ring.NodeID]string{},
	}
	t.readers = t.newReaders(cfg.Readers, cfg.ReadQueue, "reads", verdictReads)
	t.own = newPermits(cfg.Readers)
	// They wait for a group commit and use little else, so all run at once: that makes the groups.
	t.writers = t.newReaders(cfg.Readers+cfg.ReadQueue, 0, "writes", verdictWrites)
	t.queuers = t.newReaders(cfg.Readers+cfg.ReadQueue, 0, "reads", verdictReads)
	t.registerReads()
	t.registerControl()
	lostPlace := func(a net.Addr) { t.refusedConnection(a, refusedFull, nil) }
	t.arriving = bounds.NewLobby(cfg.Arriving, lostPlace)
	t.strangers = bounds.NewLobby(cfg.Strangers, lostPlace)
	self := newPeer(t, Peer{ID: env.Self, Address: env.Listener.Addr().String()})
	t.peers.Store(newPeerSet(map[ring.NodeID]*peer{env.Self: self}))
	if err := env.Registerer.Register(newPeerCollector(t)); err != nil {
		return nil, fmt.Errorf("transport: register metrics: %w", err)
	}
	return t, nil
}

// Run serves and keeps the connections until ctx ends. Then it refuses new
// requests, lets those that are open end for at most Config.DrainTimeout, and
// returns after its last goroutine. It is called once.
func (t *Transport) Run(ctx context.Context) error {
	life, cancel := context.WithCancel(context.WithoutCancel(ctx))
	defer cancel()
	t.mu.Lock()
	if t.life != nil {
		t.mu.Unlock()
		return errors.New("transport: Run was called twice")
	}
	t.life = life
	for _, p := range t.peers.Load().list {
		t.start(p)
	}
	t.mu.Unlock()

	t.workers.Open()
	defer t.workers.Close()
	serving, stop := context.WithCancelCause(context.WithoutCancel(ctx))
	defer stop(nil)
	accepting := make(chan error, 1)
	t.accepted.Go(func() { accepting <- t.accept(serving) })
	t.running.Go(func() { t.sweepDeadlines(life) })
	t.running.Go(func() { t.keepBeat(life) })
	var failure error
	select {
	case <-ctx.Done():
	case failure = <-accepting:
		failure = fmt.Errorf("transport: accept: %w", failure)
	}
	t.shutdown(cancel, stop)
	t.running.Wait()
	return failure
}

// shutdown drains both directions at once, within one timeout.
func (t *Transport) shutdown(cancel context.CancelFunc, stop context.CancelCauseFunc) {
	expired := make(chan struct{})
	timer := time.AfterFunc(t.cfg.DrainTimeout, func() { close(expired) })
	defer timer.Stop()

	t.mu.Lock()
	t.over = true
	t.mu.Unlock()
	close(t.stopping)
	if err := t.env.Listener.Close(); err != nil && !errors.Is(err, net.ErrClosed) {
		t.env.Logger.Warn("could not close the internode port", "error", err)
	}
	served := make(chan struct{})
	t.running.Go(func() {
		t.accepted.Wait()
		close(served)
	})
	t.drain(expired)
	cancel()
	for _, p := range t.peers.Load().list {
		if p.local {
			p.requests.disconnected(errors.New(verdictClosing.Detail))
		}
	}
	select {
	case <-served:
	case <-expired:
		stop(errStopping)
		t.arriving.Empty()
		t.strangers.Empty()
		<-served
	}
}

// drain waits until no caller waits for an answer, or expired is closed.
func (t *Transport) drain(expired <-chan struct{}) {
	for {
		open := false
		for _, p := range t.peers.Load().list {
			for _, l := range p.lines {
				open = l.close() || open
			}
		}
		if !open {
			return
		}
		select {
		case <-t.drained:
		case <-expired:
			return
		}
	}
}

// sweepDeadlines times out requests until ctx ends. It has a ticker only while
// a request is open.
func (t *Transport) sweepDeadlines(ctx context.Context) {
	var scratch []caller
	for {
		select {
		case <-ctx.Done():
			return
		case <-t.sweep:
		}
		ticker := time.NewTicker(sweepInterval)
		for open := true; open; {
			select {
			case <-ctx.Done():
				ticker.Stop()
				return
			case <-ticker.C:
			}
			open = false
			t.metrics.sweeps.Inc()
			now := t.now()
			for _, p := range t.peers.Load().list {
				for _, l := range p.lines {
					var some bool
					scratch, some = l.expire(now, scratch)
					open = open || some
				}
			}
		}
		ticker.Stop()
	}
}

// SetPeers replaces the set of peers to keep a connection to; this node is
// ignored. What is open on the connection of a peer that is no longer wanted, or
// has another address, ends as Unreachable. Streams that others have open to this
// node end too, and come back if Admit says so.
func (t *Transport) SetPeers(peers []Peer) {
	t.mu.Lock()
	defer t.mu.Unlock()
	old := t.peers.Load().byID
	byID := map[ring.NodeID]*peer{t.env.Self: old[t.env.Self]}
	for _, want := range peers {
		if want.ID == t.env.Self {
			continue
		}
		p := old[want.ID]
		if p == nil || !p.aim(t.told[want.ID], want.Address) {
			p = t.newPeer(want)
		}
		byID[want.ID] = p
	}
	for id := range t.told {
		if byID[id] == nil {
			delete(t.told, id) // so that it is bounded
		}
	}
	t.replace(byID)
	t.askers.keep(func(id ring.NodeID) bool { return byID[id] != nil })
}

// newPeer begins to keep a peer connected. The caller holds mu.
func (t *Transport) newPeer(want Peer) *peer {
	p := newPeer(t, want)
	p.addresses = addresses(t.told[want.ID], want.Address)
	t.start(p)
	return p
}

// replace makes peers the present ones, and stops those that are none any more. The
// caller holds mu.
func (t *Transport) replace(byID map[ring.NodeID]*peer) {
	old := t.peers.Load().byID
	t.peers.Store(newPeerSet(byID))
	for id, p := range old {
		if byID[id] != p && p.stop != nil {
			p.stop()
		}
	}
}

// start begins to keep a peer connected, if Run has begun. The caller holds mu.
func (t *Transport) start(p *peer) {
	if p.local || t.life == nil || t.over {
		return
	}
	ctx, cancel := context.WithCancel(t.life)
	p.stop = cancel
	t.running.Go(func() {
		p.requests.keepOpen(ctx)
		p.requests.close()
	})
	t.running.Go(func() {
		p.calls.openOnDemand(ctx)
		p.calls.close()
	})
	for _, lane := range p.lanes {
		t.running.Go(func() {
			lane.openWhenWanted(ctx)
			lane.close()
		})
	}
}

func (t *Transport) isStopping() bool {
	select {
	case <-t.stopping:
		return true
	default:
		return false
	}
}

// peer returns a peer by its id, nil if it is none.
func (t *Transport) peer(id ring.NodeID) *peer { return t.peers.Load().byID[id] }

// Peer returns the state of a peer, the zero state if it is none. This node is
// always connected.
func (t *Transport) Peer(id ring.NodeID) PeerState {
	if p := t.peer(id); p != nil {
		return p.state(t.now())
	}
	return PeerState{}
}

// Status describes all peers but this node, in the order of their ids.
func (t *Transport) Status() []PeerStatus {
	var all []PeerStatus
	for _, p := range t.peers.Load().list {
		if !p.local {
			all = append(all, p.status())
		}
	}
	return all
}

// now is the time in ns since base: never 0, monotonic.
func (t *Transport) now() int64 { return int64(time.Since(t.base)) }

// at is a moment in the same terms.
func (t *Transport) at(moment time.Time) int64 { return int64(moment.Sub(t.base)) }
