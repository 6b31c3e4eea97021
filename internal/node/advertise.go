package node

import (
	"cmp"
	"fmt"
	"net"
	"net/netip"
	"strconv"
	"strings"

	"github.com/dunlindb/dunlin/internal/cluster/document"
	"github.com/dunlindb/dunlin/ring"
)

// Advertise is how other nodes and clients reach this node, where NAT or a port mapping makes
// that differ from Listen.
type Advertise struct {
	Host       string // for other nodes; empty: Listen.Host
	ClientHost string // for HTTP and CQL; empty: Host

	// A port of 0 stands for the one in Listen.
	HTTPPort      int
	InternodePort int
	GossipPort    int
	AdminPort     int // on ClientHost; if 0, the admin API stays on Host
	CQLPort       int
}

func (c Config) advertiseHost() string { return cmp.Or(c.Advertise.Host, c.Listen.Host) }

func (c Config) clientHost() string { return cmp.Or(c.Advertise.ClientHost, c.advertiseHost()) }

// addresses are what the catalog records of this node.
func (c Config) addresses() ring.Addresses {
	join := func(host string, advertised, listening int) string {
		return net.JoinHostPort(host, strconv.Itoa(cmp.Or(advertised, listening)))
	}
	// The admin port is seldom published to clients, so it takes a setting of its own to say so.
	adminHost := c.advertiseHost()
	if c.Advertise.AdminPort != 0 {
		adminHost = c.clientHost()
	}
	return ring.Addresses{
		Internode: join(c.advertiseHost(), c.Advertise.InternodePort, c.Listen.InternodePort),
		Gossip:    join(c.advertiseHost(), c.Advertise.GossipPort, c.Listen.GossipPort),
		HTTP:      join(c.clientHost(), c.Advertise.HTTPPort, c.Listen.HTTPPort),
		Admin:     join(adminHost, c.Advertise.AdminPort, c.Listen.AdminPort),
		CQL:       join(c.clientHost(), c.Advertise.CQLPort, c.Listen.CQLPort),
	}
}

func (c Config) validateAdvertise(bad func(string, string, ...any)) {
	if net.ParseIP(c.advertiseHost()).IsUnspecified() {
		bad("advertise.host", "is %s, which other nodes cannot connect to: set advertise.host to this machine's address", c.advertiseHost())
	}
	if net.ParseIP(c.Advertise.ClientHost).IsUnspecified() {
		bad("advertise.client_host", "is %s, which clients cannot connect to: give the address that they use for this node", c.Advertise.ClientHost)
	}
	if err := checkHost(c.Advertise.Host); err != nil {
		bad("advertise.host", "%v", err)
	}
	if err := checkHost(c.Advertise.ClientHost); err != nil {
		bad("advertise.client_host", "%v", err)
	}
	addresses := c.addresses()
	c.validateAddressLengths(addresses, bad)
	ports := []struct {
		key     string
		port    int
		address string
	}{
		{"advertise.http_port", c.Advertise.HTTPPort, addresses.HTTP},
		{"advertise.internode_port", c.Advertise.InternodePort, addresses.Internode},
		{"advertise.gossip_port", c.Advertise.GossipPort, addresses.Gossip},
		{"advertise.admin_port", c.Advertise.AdminPort, addresses.Admin},
		{"advertise.cql_port", c.Advertise.CQLPort, addresses.CQL},
	}
	users := map[string]int{}
	for _, p := range ports {
		users[p.address]++
	}
	for _, p := range ports {
		switch {
		case p.port < 0 || p.port > 65535:
			bad(p.key, "is %d: give 1 to 65535, or 0 for the port that the node listens on", p.port)
		case p.port != 0 && users[p.address] > 1:
			bad(p.key, "is %d, but %s is advertised for another of this node's ports too: give each its own", p.port, p.address)
		}
	}
}

// validateAddressLengths refuses a host that makes an address too long for the catalog.
func (c Config) validateAddressLengths(a ring.Addresses, bad func(string, string, ...any)) {
	longest := map[string]int{} // by host
	for _, address := range []string{a.Internode, a.Gossip, a.HTTP, a.Admin, a.CQL} {
		host, _, _ := net.SplitHostPort(address) // checkHost reports a host for which this fails
		longest[host] = max(longest[host], len(address))
	}
	for _, h := range []struct{ key, host string }{
		{"listen.host", c.Listen.Host}, {"advertise.host", c.Advertise.Host}, {"advertise.client_host", c.Advertise.ClientHost},
	} {
		if h.host != "" && longest[h.host] > document.NameMax {
			bad(h.key, "has %d bytes with its port: give at most %d", longest[h.host], document.NameMax)
		}
	}
}

// checkHost refuses a URL, a list, or an address with a port, where a bare host belongs.
func checkHost(host string) error {
	_, err := netip.ParseAddr(host)
	isBare := err == nil || !strings.ContainsAny(host, ":/, \t\r\n")
	if !isBare || strings.ContainsAny(host, "[]") { // ParseAddr allows brackets in the zone of an IPv6 address
		return fmt.Errorf("is %q: give one name or IP address, without a scheme, brackets or port; ports have their own settings", host)
	}
	if strings.ContainsAny(host, "${}()<>") {
		return fmt.Errorf("is %q: give a name or an IP address; variables and placeholders are not expanded", host)
	}
	return nil
}
