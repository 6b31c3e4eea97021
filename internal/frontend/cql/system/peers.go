package system

import (
	"context"
	"net"
	"net/netip"
	"slices"
	"strconv"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/dunlindb/dunlin/internal/model/schema"
	"github.com/dunlindb/dunlin/internal/process/panics"
	"github.com/dunlindb/dunlin/ring"
	"github.com/dunlindb/dunlin/ring/token"
)

// Peer is a member as drivers know it.
type Peer struct {
	ring.Member               // in the zone that reads go by
	Tokens      []token.Token // ascending
}

// Peers lists the members that own ranges and have said where they speak CQL, this node too.
//
// A member has one token for each run of its ranges. Drivers walk these tokens as Dunlin walks
// the owners of ranges, and so they find the same replicas.
func Peers(v *schema.View) []Peer {
	return slices.DeleteFunc(everybody(v.Ring), func(p Peer) bool { return len(p.Tokens) == 0 || p.CQL == "" })
}

// everybody is all members, by their indexes.
func everybody(r *ring.Ring) []Peer {
	all := make([]Peer, r.Members())
	for i := range all {
		all[i].Member = member(r, uint16(i))
	}
	for _, run := range runs(r) {
		all[run.owner].Tokens = append(all[run.owner].Tokens, run.last.Last())
	}
	return all
}

// run is neighbouring ranges that have one owner. None goes round the end of the ring.
type run struct {
	first, last token.RangeID
	owner       uint16
}

func runs(r *ring.Ring) (all []run) {
	for id := range token.RangeID(token.Ranges) {
		if n, o := len(all), owner(r, id); n > 0 && all[n-1].owner == o {
			all[n-1].last = id
		} else {
			all = append(all, run{id, id, o})
		}
	}
	return all
}

// owner and member are as reads go by them: once a change has flipped, as it leaves them.
func owner(r *ring.Ring, id token.RangeID) uint16 {
	if r.Flipped() {
		return r.Change().Next[id]
	}
	return r.Owner(id)
}

func member(r *ring.Ring, i uint16) ring.Member {
	m := *r.Member(i)
	if r.Flipped() {
		if zone, ok := r.Change().Zones[m.ID]; ok {
			m.Zone = zone
		}
	}
	return m
}

// The bounds of the wait for lookups, which go on afterwards. Drivers wait two seconds for the list of peers.
const (
	lookupTimeout = time.Second
	lookupsMax    = 32 // at a time, for one list
)

// Locate is where drivers are told that an advertised host:port is: the protocol has no room
// for names. One that cannot be looked up now is where it was last. If it was never found the
// result is not valid.
func (t *Tables) Locate(ctx context.Context, address string) netip.AddrPort {
	name, port := split(address)
	addr, err := netip.ParseAddr(name)
	if err != nil && name != "" {
		addr = t.lookUp(ctx, name)
	}
	return netip.AddrPortFrom(addr.Unmap().WithZone(""), port)
}

// split takes apart an address that the catalog has checked.
func split(address string) (host string, port uint16) {
	host, text, _ := net.SplitHostPort(address)
	n, _ := strconv.ParseUint(text, 10, 16)
	return host, uint16(n)
}

func (t *Tables) lookUp(ctx context.Context, name string) netip.Addr {
	ctx, cancel := context.WithTimeout(ctx, lookupTimeout)
	defer cancel()
	return choose(t.env.LastFound(ctx, name))
}

// choose takes the lowest address, so that all nodes take the same; IPv4 is lower.
func choose(found []netip.Addr) (lowest netip.Addr) {
	for _, a := range found {
		if a = a.Unmap(); !a.IsUnspecified() && (!lowest.IsValid() || a.Less(lowest)) {
			lowest = a
		}
	}
	return lowest
}

// located is a peer with its IP addresses.
type located struct {
	Peer
	at netip.AddrPort // for CQL
	// broadcast is for other nodes. Drivers do not connect to it, but look a node up by it: it
	// tells apart nodes that clients reach at different ports of one address.
	broadcast netip.AddrPort
}

// locate resolves a peer's addresses. If its internode host is not found, that for CQL stands in.
func (t *Tables) locate(ctx context.Context, p Peer) located {
	at := t.Locate(ctx, p.CQL)
	clientHost, _ := split(p.CQL)
	host, port := split(p.Internode)
	if host != clientHost {
		if broadcast := t.Locate(ctx, p.Internode); broadcast.IsValid() {
			return located{p, at, broadcast}
		}
	}
	return located{p, at, netip.AddrPortFrom(at.Addr(), port)}
}

// others lists the peers besides this node that can be located.
func (t *Tables) others(ctx context.Context, v *schema.View) []located {
	ctx, cancel := context.WithTimeout(ctx, lookupTimeout)
	defer cancel()
	peers := slices.DeleteFunc(Peers(v), func(p Peer) bool { return p.ID == t.env.Self })
	all := make([]located, len(peers))
	var lookups errgroup.Group
	lookups.SetLimit(lookupsMax)
	for i, p := range peers {
		lookups.Go(func() error {
			return t.env.Panics.Run(panics.CQL, func() { all[i] = t.locate(ctx, p) })
		})
	}
	_ = lookups.Wait() // a peer whose lookup has panicked is left out, like any that is not found
	return slices.DeleteFunc(all, func(p located) bool { return !p.at.IsValid() })
}
