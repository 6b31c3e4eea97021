package catalog

import (
	"cmp"
	"context"
	"fmt"
	"io"
	"log/slog"
	"math/rand/v2"
	"sync"
	"time"

	"github.com/google/uuid"
	"github.com/prometheus/client_golang/prometheus"

	"github.com/dunlindb/dunlin/internal/cluster/document"
	"github.com/dunlindb/dunlin/internal/model/schema"
	"github.com/dunlindb/dunlin/internal/peer/wire"
	"github.com/dunlindb/dunlin/internal/process/hlc"
	"github.com/dunlindb/dunlin/internal/process/panics"
	"github.com/dunlindb/dunlin/ring"
)

// Meta is the durable store of small values: *storage.Meta. Set returns after the
// value is synced.
type Meta interface {
	Get(key string) ([]byte, bool, error)
	Set(key string, value []byte) error
	SetAll(values map[string][]byte) error // all or none; nil removes a key
}

// Caller makes control calls by the node's transport.
type Caller interface {
	Control(ctx context.Context, address, kind string, body []byte) ([]byte, error)
	Probe(ctx context.Context, address string) (wire.Hello, error)
	// Knock is Control with a body that is made for the node that answers.
	Knock(ctx context.Context, address, kind string, body func(theirs wire.Hello) ([]byte, error)) ([]byte, error)
	// Where is the address of a member: where it was met last, or else its recorded one.
	Where(m ring.Member) string
}

// Env is what a Catalog uses of the node around it. Every field is needed.
type Env struct {
	Meta   Meta
	Caller Caller
	// Store, Boot and Ceiling are what storage found and made at this start.
	Store   uuid.UUID
	Boot    uint64
	Ceiling hlc.Timestamp
	// Key is this node's own, by which others know it.
	Key ring.Key
	// Token returns the join token that this node was given, empty if none was. One that lasts
	// is good at this node for as long as it is given it, whatever the document says.
	Token func() (token string, lasts bool, err error)
	// Entropy makes UUIDs and keys: crypto/rand.Reader, or the simulator's.
	Entropy io.Reader
	// Rand spreads retries; Catalog guards it, nobody else may use it.
	Rand *rand.Rand
	// Passed reports whether a time has passed by this node's clock, but for what clocks
	// may be apart.
	Passed func(hlc.Timestamp) bool
	// Now is this node's clock, which dates a loss of events. It may be nil: the system's.
	Now func() time.Time
	// OnAdopt makes the rest of the node serve by a new document, which is durable
	// by then and becomes visible in View when OnAdopt returns. Calls come one at
	// a time, in rising order. It is not called for the document found on disk by
	// Open: the node begins with View. When it fails the document is adopted
	// again at the next occasion.
	OnAdopt func(*schema.View) error
	// Space returns an error while the disk has no free space at all. It may be nil: there always is some.
	Space func() error
	// Stalled returns an error while the disk hangs. It may be nil: it never does.
	Stalled func() error
	// Hold returns an error while nothing confirms this node's time. It may be nil: the time is always confirmed.
	Hold func() error
	// StalledAdoption takes the place of Stalled for a request that needs a newer version. Such a request
	// waits for a disk that is slow, if no other node has a better one. It may be nil: requests always wait.
	StalledAdoption func() error
	// Alive reports whether another member can be expected to answer. It may be nil: all can.
	Alive func(ring.NodeID) bool
	// OnGone hears, once, that this node is no member any more, with a *document.GoneError. It
	// must not wait for the catalog. It may be nil.
	OnGone func(error)
	// OnJoin hears that this node has let another one in, or why its token has not. It may be nil.
	OnJoin     func(ring.Member, error)
	Logger     *slog.Logger
	Registerer prometheus.Registerer
	// Panics recovers a panic in the function that is passed to Propose. Nil: it is not recovered.
	Panics *panics.Guard
	// MaxFeatureLevel makes this node support no higher level, as an older release does; 0: no limit.
	MaxFeatureLevel schema.FeatureLevel
}

// Keys in Meta.
const (
	nodeKey     = "catalog/node"      // this node's UUID, as text
	documentKey = "catalog/document"  // the root of the adopted document, as decided
	partPrefix  = "catalog/part/"     // + hash: a part that it names
	acceptorKey = "catalog/acceptor"  // acceptorRecord
	abortedKey  = "catalog/aborted"   // its presence: the joining of this node was once aborted
	goneKey     = "catalog/gone"      // how this node left the cluster
	peerPrefix  = "catalog/identity/" // + UUID: Identity last heard of a peer
)

// slot is a lock that may be held over I/O: a mutex may not (see doc.go).
type slot chan struct{}

func newSlot() slot { return make(slot, 1) }

func (s slot) acquire(ctx context.Context) error {
	select {
	case s <- struct{}{}:
		return nil
	case <-ctx.Done():
		return ctx.Err()
	}
}

func (s slot) release() { <-s }

// Catalog is what a node uses of the document: it reads and edits it, answers control calls, and
// runs the background work. Its parts have the state, and none of them refers to the Catalog.
type Catalog struct {
	Identities *Identities
	Admission  *Admission
	Learner    *Learner
	Proposer   *Proposer
	Joiner     *Joiner
	Recovery   *Recovery

	local    *localCopy
	acceptor *acceptor
	joins    *joinServer
	jitter   *jitter

	cfg      Config
	env      Env
	self     ring.NodeID
	identity Identity
	log      *slog.Logger
	metrics  *metrics

	refreshing coalescer // looks for the newest version
	publishing coalescer // tells the others of a schema change
	obstacle   lastError // what keeps the feature level from rising
}

// Open loads what an earlier run left in Meta. The first start gives the node its
// UUID. It refuses a document that this version cannot read, and a zone or
// datacenter other than the one the node joined with.
func Open(cfg Config, env Env) (*Catalog, error) {
	if env.OnJoin == nil {
		env.OnJoin = func(ring.Member, error) {}
	}
	if env.Now == nil {
		env.Now = time.Now
	}
	if env.Alive == nil {
		env.Alive = func(ring.NodeID) bool { return true }
	}
	id, err := loadIdentity(env)
	if err != nil {
		return nil, err
	}
	c := &Catalog{
		cfg: cfg, env: env, self: id.Node, identity: id, log: env.Logger, metrics: newMetrics(env.Registerer),
		jitter:     &jitter{rand: env.Rand},
		refreshing: coalescer{turn: newSlot()}, publishing: coalescer{turn: newSlot()},
	}
	c.local = newLocalCopy(c.self, env, c.metrics)
	c.acceptor = &acceptor{identity: id, local: c.local, meta: env.Meta, passed: env.Passed, metrics: c.metrics, voting: newSlot()}
	for _, load := range []func() error{c.local.load, c.checkMembership, c.acceptor.load} {
		if err := load(); err != nil {
			return nil, err
		}
	}
	c.Identities = &Identities{meta: env.Meta, writing: newSlot(), known: map[ring.NodeID]*peer{}}
	if err := c.Identities.load(c.local.lastDocument()); err != nil {
		return nil, err
	}
	c.connectParts()
	return c, nil
}

// connectParts makes the parts that load nothing. Some copy c.cfg, so checkMembership comes first.
func (c *Catalog) connectParts() {
	env := c.env
	c.Admission = &Admission{local: c.local, identities: c.Identities, log: c.log, metrics: c.metrics, newerClaimed: make(chan struct{}, 1)}
	c.Learner = &Learner{
		identity: c.identity, local: c.local, acceptor: c.acceptor, admission: c.Admission, identities: c.Identities,
		caller: env.Caller, stalled: env.StalledAdoption, jitter: c.jitter, log: c.log, metrics: c.metrics,
		pulling: newSlot(), queue: make(chan announcement, announcementsMax),
		decidedHere: make(chan struct{}, 1), removalClaimed: make(chan struct{}, 1),
	}
	c.Proposer = &Proposer{
		self: c.self, local: c.local, acceptor: c.acceptor, learner: c.Learner, identities: c.Identities,
		caller: env.Caller, entropy: env.Entropy, now: env.Now, stalled: env.Stalled, hold: env.Hold, panics: env.Panics,
		jitter: c.jitter, metrics: c.metrics, proposing: newSlot(),
	}
	c.Joiner = &Joiner{
		cfg: c.cfg, member: c.member(), format: document.FormatOf(c.supportedLevel()), local: c.local, learner: c.Learner,
		caller: env.Caller, token: env.Token, entropy: env.Entropy, jitter: c.jitter, log: c.log,
	}
	c.joins = &joinServer{
		local: c.local, learner: c.Learner, proposer: c.Proposer, caller: env.Caller,
		token: env.Token, passed: env.Passed, onJoin: env.OnJoin, log: c.log, queue: joinQueue{turn: newSlot()},
	}
	c.Recovery = &Recovery{
		cfg: c.cfg, self: c.self, local: c.local, learner: c.Learner, caller: env.Caller, entropy: env.Entropy, log: c.log, arbitrating: newSlot(),
	}
}

// loadIdentity gives this start a random id, and the node one if it is its first start.
func loadIdentity(env Env) (id Identity, err error) {
	id = Identity{Store: env.Store, Boot: env.Boot, Ceiling: env.Ceiling}
	if id.Start, err = uuid.NewRandomFromReader(env.Entropy); err != nil {
		return id, fmt.Errorf("catalog: generate an id for this start: %w", err)
	}
	text, ok, err := env.Meta.Get(nodeKey)
	if err != nil {
		return id, fmt.Errorf("catalog: read this node's id: %w", err)
	}
	if ok {
		if id.Node, err = uuid.ParseBytes(text); err != nil {
			return id, fmt.Errorf("catalog: this node's stored id is not a UUID: %w", err)
		}
		return id, nil
	}
	if id.Node, err = uuid.NewRandomFromReader(env.Entropy); err != nil {
		return id, fmt.Errorf("catalog: generate this node's id: %w", err)
	}
	if err := env.Meta.Set(nodeKey, []byte(id.Node.String())); err != nil {
		return id, fmt.Errorf("catalog: store this node's id: %w", err)
	}
	return id, nil
}

// checkMembership refuses settings that contradict the stored document.
func (c *Catalog) checkMembership() error {
	d := c.local.lastDocument()
	if d == nil {
		return nil
	}
	me, _ := d.Member(c.self)
	if err := c.place(zoneOf(d, me), me.Datacenter); err != nil {
		return err
	}
	return d.CheckExposed(c.cfg.Exposed)
}

// place takes from the document where this node is, if the configuration leaves it open,
// and refuses one that says otherwise.
func (c *Catalog) place(zone, datacenter string) error {
	keepFormer := func(setting string, configured *string, former, actual string) {
		if former != actual {
			return
		}
		c.log.Warn("an earlier release read this name as a number or a date, and the node keeps that value: put it in the settings file, in quotes",
			"setting", setting, "configured", *configured, "kept", actual)
		*configured = actual
	}
	keepFormer("zone", &c.cfg.Zone, c.cfg.FormerZone, zone)
	keepFormer("datacenter", &c.cfg.Datacenter, c.cfg.FormerDatacenter, datacenter)
	c.cfg.Zone, c.cfg.Datacenter = cmp.Or(c.cfg.Zone, zone), cmp.Or(c.cfg.Datacenter, datacenter)
	remedy := "set zone and datacenter to those values"
	switch {
	case datacenter != c.cfg.Datacenter:
		remedy += "; a member cannot change its datacenter"
	case zone != c.cfg.Zone:
		remedy += fmt.Sprintf(", or change the zone with: dunlin node zone %s %s", c.self, c.cfg.Zone)
	default:
		return nil
	}
	return fmt.Errorf("catalog: this node is configured for zone %q in datacenter %q but is a member in zone %q of %q: %s",
		c.cfg.Zone, c.cfg.Datacenter, zone, datacenter, remedy)
}

// Rejoining reports whether this node was joining a cluster when it stopped, and has not
// been confirmed yet: Joiner.Join does that, without seeds too.
func (c *Catalog) Rejoining() bool { return c.local.unconfirmed != nil && c.local.current() == nil }

// zoneOf is the zone that a member is in or on its way to.
func zoneOf(d *document.Document, m ring.Member) string {
	if c := d.Layout.Change; c != nil && c.Zones[m.ID] != "" {
		return c.Zones[m.ID]
	}
	return m.Zone
}

// Self is this node's UUID. It never changes.
func (c *Catalog) Self() ring.NodeID { return c.self }

// MemberOf is the member that a key belongs to, by the adopted document.
func (c *Catalog) MemberOf(key ring.Key) (ring.NodeID, bool) {
	d := c.Document()
	if d == nil {
		return ring.NodeID{}, false
	}
	m, ok := d.MemberOf(key)
	return m.ID, ok
}

// View is what to serve by; nil before the node is a member.
func (c *Catalog) View() *schema.View {
	if e := c.local.current(); e != nil {
		return e.view
	}
	return nil
}

// AwaitOther returns true once this node serves by another view than v, and false when ctx ends before.
func (c *Catalog) AwaitOther(ctx context.Context, v *schema.View) bool {
	return c.local.await(ctx, func(*document.Document) bool { return c.View() != v })
}

// LastDocument is the adopted document, or the one by which this node was joining when it
// stopped; nil if it belongs to no cluster. It is shared and must not be changed.
func (c *Catalog) LastDocument() *document.Document { return c.local.lastDocument() }

// Document is the adopted document, nil before the node is a member. It is shared
// and must not be changed.
func (c *Catalog) Document() *document.Document {
	if e := c.local.current(); e != nil {
		return e.doc
	}
	return nil
}

// Version is the adopted document's version; 0 before the node is a member.
func (c *Catalog) Version() uint64 {
	if e := c.local.current(); e != nil {
		return e.doc.Number
	}
	return 0
}

// Durable is which catalog version this node has on disk, and the hash of its document:
// during OnAdopt it is the new one.
func (c *Catalog) Durable() (schema.Version, document.Hash) {
	if d := c.local.stored(); d != nil {
		return d.at(), d.hash
	}
	return schema.Version{}, document.Hash{}
}

// GossipKey is that of the document on disk, whose version Durable tells.
func (c *Catalog) GossipKey() []byte {
	if d := c.local.stored(); d != nil {
		return d.doc.GossipKey
	}
	return nil
}

// versionOf is the catalog version of which a node speaks.
func versionOf(h wire.Hello) schema.Version {
	return schema.Version{Generation: h.Generation, Number: h.Version}
}

// Hello is what this node says of itself to others.
func (c *Catalog) Hello() wire.Hello {
	h := wire.Hello{
		Node: c.self, Key: c.env.Key, Store: c.env.Store, Boot: c.env.Boot, Start: c.identity.Start, Ceiling: c.env.Ceiling, Addresses: c.cfg.Addresses,
	}
	// A joiner dials its peers from its first OnAdopt, when the document is stored but not served yet.
	confirmed := c.local.current()
	if confirmed == nil {
		confirmed = c.local.stored()
	}
	h.Version = confirmed.at().Number
	if known := cmp.Or(confirmed, c.local.unconfirmed); known != nil {
		h.Cluster, h.ClusterName, h.Generation = known.doc.Cluster, known.doc.Name, known.doc.Generation
	}
	return h
}

// member is this node as it wants to be a member.
func (c *Catalog) member() ring.Member {
	return ring.Member{
		ID: c.self, Key: c.env.Key, Addresses: c.cfg.Addresses, State: ring.Normal, Voter: true,
		Zone: cmp.Or(c.cfg.Zone, document.DefaultZone), Datacenter: cmp.Or(c.cfg.Datacenter, document.DefaultDatacenter),
	}
}

// Run learns newer documents, tells others of those decided here, keeps this node's
// addresses up to date, takes back that it is to be replaced, has the gossip key changed
// that a node knows which is gone, finds out when all members are upgraded, and begins queued
// changes of replication, until ctx ends. It returns when its goroutines have.
func (c *Catalog) Run(ctx context.Context) error {
	var wg sync.WaitGroup
	for _, loop := range []func(context.Context){c.Learner.run, c.Learner.runAnnouncer, c.runUpgrade} {
		wg.Go(func() { loop(ctx) })
	}
	// These propose changes, which an older cluster must not get.
	if c.local.await(ctx, func(d *document.Document) bool { return d.CheckLevel() == nil }) {
		for _, loop := range []func(context.Context){c.runAddresses, c.runReplaced, c.runKeys, c.runVotes, c.runQueued} {
			wg.Go(func() { loop(ctx) })
		}
	}
	wg.Wait()
	return nil
}
