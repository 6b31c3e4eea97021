package bounds

import (
	"cmp"
	"net"
	"net/netip"
	"slices"
	"sync"
)

// Lobby has a bounded number of connections of which it is not known yet whether they are
// welcome. When it is full, whoever comes takes the place of another: in the network that has
// most, of the address that has most, the one that has been here longest. So a flood from some
// machines, or from one that has many addresses, does not keep others out, and nobody waits.
type Lobby struct {
	size  int
	ended func(net.Addr) // hears of who lost its place

	mu     sync.Mutex // guards guests
	guests []*Guest   // in the order in which they came
}

// Guest is a connection with a place in a lobby.
type Guest struct {
	lobby *Lobby
	conn  net.Conn
	host  string
	net   string
}

// NewLobby makes a lobby of so many places.
func NewLobby(size int, ended func(net.Addr)) *Lobby { return &Lobby{size: size, ended: ended} }

// Len is how many places are taken.
func (l *Lobby) Len() int {
	l.mu.Lock()
	defer l.mu.Unlock()
	return len(l.guests)
}

// Enter gives a connection a place, until Leave.
func (l *Lobby) Enter(c net.Conn) *Guest {
	host := hostOf(c.RemoteAddr().String())
	g := &Guest{l, c, host, networkOf(host)}
	l.mu.Lock()
	var out *Guest
	if len(l.guests) >= l.size {
		i := l.busiest()
		out = l.guests[i]
		l.guests = slices.Delete(l.guests, i, i+1)
	}
	l.guests = append(l.guests, g)
	l.mu.Unlock()
	if out != nil {
		out.conn.Close()
		l.ended(out.conn.RemoteAddr())
	}
	return g
}

// busiest is the oldest guest of the address that has most, in the network that has most. The
// caller holds mu.
func (l *Lobby) busiest() (at int) {
	hosts, nets := map[string]int{}, map[string]int{}
	for _, g := range l.guests {
		hosts[g.host]++
		nets[g.net]++
	}
	for i, g := range l.guests {
		most := l.guests[at]
		if cmp.Or(cmp.Compare(nets[g.net], nets[most.net]), cmp.Compare(hosts[g.host], hosts[most.host])) > 0 {
			at = i
		}
	}
	return at
}

// networkOf is the part of an address of IPv6 that one machine cannot choose. Of others it is
// the whole.
func networkOf(host string) string {
	address, err := netip.ParseAddr(host)
	if err != nil || !address.Is6() || address.Is4In6() {
		return host
	}
	return netip.PrefixFrom(address.WithZone(""), 64).Masked().String()
}

// Leave gives the place back. It may be called twice, and after the place was lost.
func (g *Guest) Leave() {
	l := g.lobby
	l.mu.Lock()
	defer l.mu.Unlock()
	l.guests = slices.DeleteFunc(l.guests, func(o *Guest) bool { return o == g })
}

// Empty closes the connections of all guests.
func (l *Lobby) Empty() {
	l.mu.Lock()
	guests := slices.Clone(l.guests)
	l.mu.Unlock()
	for _, g := range guests {
		g.conn.Close()
	}
}
