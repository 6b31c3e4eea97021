package tempnode

import (
	"fmt"
	"net"
	"strconv"

	"github.com/dunlindb/dunlin/internal/node"
)

// gossipAttempts limits the search for a port that is free for both TCP and UDP.
const gossipAttempts = 20

// sockets is a node.Network whose sockets are open before the node has its ports. If they were closed in
// between, another process could take a port.
type sockets struct {
	node.SystemNetwork
	host      string
	listeners map[string]net.Listener // by address; unchanged after reserve
	gossip    net.PacketConn
}

// reserve opens the sockets on the host of listen, and sets its ports.
func reserve(listen *node.Listen) (*sockets, error) {
	s := &sockets{host: listen.Host, listeners: map[string]net.Listener{}}
	var err error
	listen.GossipPort, err = s.openGossip()
	for _, port := range []*int{&listen.HTTPPort, &listen.InternodePort, &listen.AdminPort, &listen.CQLPort} {
		if err == nil {
			*port, err = s.openTCP()
		}
	}
	if err != nil {
		s.close()
		return nil, err
	}
	return s, nil
}

func (s *sockets) address(port int) string { return net.JoinHostPort(s.host, strconv.Itoa(port)) }

func (s *sockets) openTCP() (port int, err error) {
	listener, err := net.Listen("tcp", s.address(0))
	if err != nil {
		return 0, err
	}
	port = listener.Addr().(*net.TCPAddr).Port
	s.listeners[s.address(port)] = listener
	return port, nil
}

func (s *sockets) openGossip() (port int, err error) {
	for range gossipAttempts {
		if port, err = s.openTCP(); err != nil {
			return 0, err
		}
		if s.gossip, err = net.ListenPacket("udp", s.address(port)); err == nil {
			return port, nil
		}
	}
	return 0, err
}

// close may follow the node's own Close of a socket.
func (s *sockets) close() {
	for _, listener := range s.listeners {
		_ = listener.Close()
	}
	if s.gossip != nil {
		_ = s.gossip.Close()
	}
}

// Listen implements node.Network.
func (s *sockets) Listen(address string) (net.Listener, error) {
	if listener, found := s.listeners[address]; found {
		return listener, nil
	}
	return nil, fmt.Errorf("%s was not reserved", address)
}

// ListenPacket implements node.Network. Only gossip uses UDP.
func (s *sockets) ListenPacket(string) (net.PacketConn, error) { return s.gossip, nil }
