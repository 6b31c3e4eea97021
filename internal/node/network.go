package node

import (
	"context"
	"net"
	"time"
)

// Network is how a node reaches others: sockets in production, memory in the
// simulator. Addresses are "host:port". Dial gets only IP addresses.
type Network interface {
	Listen(address string) (net.Listener, error)
	ListenPacket(address string) (net.PacketConn, error)
	Dial(ctx context.Context, address string) (net.Conn, error)
}

// SystemNetwork is the Network of the operating system: TCP and UDP.
type SystemNetwork struct{}

// Listen opens a TCP listener.
func (SystemNetwork) Listen(address string) (net.Listener, error) {
	return net.Listen("tcp", address)
}

// ListenPacket opens a UDP socket.
func (SystemNetwork) ListenPacket(address string) (net.PacketConn, error) {
	return net.ListenPacket("udp", address)
}

// Dial opens a TCP connection; ctx bounds the attempt.
func (SystemNetwork) Dial(ctx context.Context, address string) (net.Conn, error) {
	var d net.Dialer
	return d.DialContext(ctx, "tcp", address)
}

// dial connects to a node by its name or its IP address.
func (n *Node) dial(ctx context.Context, address string) (net.Conn, error) {
	dialIP := func(ctx context.Context, _, address string) (net.Conn, error) {
		return n.env.Network.Dial(ctx, address)
	}
	return n.resolver.Dialer(dialIP)(ctx, "tcp", address)
}

// firstLookupsTimeout limits how long name servers delay a start.
const firstLookupsTimeout = 30 * time.Second

// awaitLookups looks up the names of this node, its seeds and the members. The checks for a copied
// data directory and for foreign seeds wait only a few seconds, and pass if nobody responds. A slow
// lookup must not use up that time.
func (n *Node) awaitLookups(ctx context.Context) {
	own := n.cfg.addresses()
	addresses := append(n.cfg.seeds(), own.Internode, own.CQL)
	if doc := n.catalog.LastDocument(); doc != nil {
		for _, m := range doc.Layout.Members {
			addresses = append(addresses, m.Internode, m.CQL)
		}
	}
	ctx, cancel := context.WithTimeout(ctx, firstLookupsTimeout)
	defer cancel()
	n.resolver.Await(ctx, addresses...)
}
