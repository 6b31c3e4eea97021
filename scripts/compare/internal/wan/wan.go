// Package wan connects network namespaces by links with a delay, on kernels without netem.
//
// Each host is a namespace with one TUN device. A relay in this process carries IP packets between
// the devices, so the kernel's own TCP sees the delay. The links lose nothing, and limit no bandwidth.
//
// The namespaces have no names and no link to the machine's network. The kernel removes them when
// this process and its children have ended, however they end.
package wan

import (
	"context"
	"errors"
	"fmt"
	"net"
	"net/netip"
	"sync"
	"sync/atomic"
	"time"
)

// Network is some hosts, and a link in each direction between any two.
type Network struct {
	hosts   map[netip.Addr]*host
	links   []*link
	relays  sync.WaitGroup
	dropped atomic.Int64
}

// New makes a host for each IPv4 address. The addresses must share their first 24 bits.
// roundTrip gets two indexes into them. New needs root.
func New(addresses []string, roundTrip func(a, b int) time.Duration) (*Network, error) {
	n := &Network{hosts: map[netip.Addr]*host{}}
	if err := n.build(addresses, roundTrip); err != nil {
		n.Close()
		return nil, err
	}
	for _, h := range n.hosts {
		n.relays.Go(func() { h.forward(&n.dropped) })
	}
	for _, l := range n.links {
		n.relays.Go(l.deliver)
	}
	return n, nil
}

func (n *Network) build(addresses []string, roundTrip func(a, b int) time.Duration) error {
	var hosts []*host
	for _, text := range addresses {
		address, err := netip.ParseAddr(text)
		if err != nil {
			return err
		}
		h, err := newHost(address)
		if err != nil {
			return fmt.Errorf("make a network namespace with a TUN device: %w: run as root, on Linux with /dev/net/tun", err)
		}
		n.hosts[address] = h
		hosts = append(hosts, h)
	}
	for a, from := range hosts {
		for b, to := range hosts {
			if a == b {
				continue
			}
			l, err := newLink(to.device, roundTrip(a, b)/2)
			if err != nil {
				return err
			}
			from.links[to.address] = l
			n.links = append(n.links, l)
		}
	}
	return nil
}

// Close ends the relay, and releases the namespaces.
func (n *Network) Close() {
	for _, h := range n.hosts {
		h.close()
	}
	for _, l := range n.links {
		l.close()
	}
	n.relays.Wait()
}

// Dropped counts the packets that found a link's queue full.
func (n *Network) Dropped() int64 { return n.dropped.Load() }

// Enter calls do in a host's namespace. The sockets that do opens, and the processes that it starts,
// stay there. The goroutines that it starts are outside.
func (n *Network) Enter(address string, do func() error) error {
	parsed, _ := netip.ParseAddr(address) // no host has the zero address
	h := n.hosts[parsed]
	if h == nil {
		return fmt.Errorf("%s is not a host of the benchmark's network", address)
	}
	return onThread(h.enter, do)
}

// DialContext connects to a host from within that host, so that a client's requests cross no link.
func (n *Network) DialContext(ctx context.Context, network, address string) (net.Conn, error) {
	host, _, err := net.SplitHostPort(address)
	if err != nil {
		return nil, err
	}
	return n.dialFrom(ctx, host, network, address)
}

func (n *Network) dialFrom(ctx context.Context, from, network, address string) (conn net.Conn, err error) {
	err = n.Enter(from, func() error {
		// For one literal address, the dialer opens its socket on the caller's goroutine.
		conn, err = new(net.Dialer).DialContext(ctx, network, address)
		return err
	})
	return conn, err
}

// RoundTrips times so many echoes of one byte over TCP between two hosts.
func (n *Network) RoundTrips(ctx context.Context, from, to string, count int) (times []time.Duration, err error) {
	const limit = 30 * time.Second
	ctx, cancel := context.WithTimeout(ctx, limit)
	defer cancel()
	var listener net.Listener
	err = n.Enter(to, func() error {
		listener, err = net.Listen("tcp4", net.JoinHostPort(to, "0"))
		return err
	})
	if err != nil {
		return nil, err
	}
	defer func() { _ = listener.Close() }()
	defer context.AfterFunc(ctx, func() { _ = listener.Close() })()
	near, err := n.dialFrom(ctx, from, "tcp4", listener.Addr().String())
	if err != nil {
		return nil, err
	}
	defer func() { _ = near.Close() }()
	far, err := listener.Accept()
	if err != nil {
		return nil, err
	}
	defer func() { _ = far.Close() }()
	deadline, _ := ctx.Deadline()
	err = errors.Join(near.SetDeadline(deadline), far.SetDeadline(deadline))
	for err == nil && len(times) < count {
		began := time.Now()
		err = errors.Join(passByte(near, far), passByte(far, near), ctx.Err())
		times = append(times, time.Since(began))
	}
	return times, err
}

func passByte(from, to net.Conn) error {
	var one [1]byte
	if _, err := from.Write(one[:]); err != nil {
		return err
	}
	_, err := to.Read(one[:])
	return err
}
