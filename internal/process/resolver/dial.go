package resolver

import (
	"cmp"
	"context"
	"net"
	"net/netip"
	"time"
)

// nextAddressAfter is how long an address may be silent before the next is dialled too, as in package net.
const nextAddressAfter = 300 * time.Millisecond

// DialFunc has the form of net.Dialer.DialContext.
type DialFunc func(ctx context.Context, network, address string) (net.Conn, error)

// Dialer makes a function that dials names, from one that need only dial IP addresses. A timeout of
// that one thus excludes the lookup.
func (c *Cache) Dialer(dialIP DialFunc) DialFunc {
	return func(ctx context.Context, network, address string) (net.Conn, error) {
		host, port, err := net.SplitHostPort(address)
		if err != nil || !isName(host) {
			return dialIP(ctx, network, address)
		}
		ips, err := c.Lookup(ctx, host)
		if err != nil {
			// An error of a dial tells callers that nothing was sent.
			return nil, &net.OpError{Op: "dial", Net: network, Err: err}
		}
		conn, err := dialAny(ctx, ips, func(ctx context.Context, ip netip.Addr) (net.Conn, error) {
			return dialIP(ctx, network, net.JoinHostPort(ip.String(), port))
		})
		if err != nil {
			c.Refresh(host)
		}
		return conn, err
	}
}

// dialAny returns the first connection that is made, or else the first error. Each address is
// dialled when an earlier one has failed or is slow, so a silent one does not use up the deadline.
func dialAny(ctx context.Context, ips []netip.Addr, dial func(context.Context, netip.Addr) (net.Conn, error)) (net.Conn, error) {
	type outcome struct {
		conn net.Conn
		err  error
	}
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	outcomes := make(chan outcome)
	var winner net.Conn
	var firstErr error
	for pending := 0; pending > 0 || len(ips) > 0; {
		var slow <-chan time.Time
		if len(ips) > 0 {
			ip := ips[0]
			ips = ips[1:]
			pending++
			slow = time.After(nextAddressAfter)
			go func() {
				conn, err := dial(ctx, ip)
				outcomes <- outcome{conn, err}
			}()
		}
		select {
		case <-slow:
		case o := <-outcomes:
			pending--
			switch {
			case o.err != nil:
				firstErr = cmp.Or(firstErr, o.err)
			case winner != nil:
				_ = o.conn.Close() // nothing was sent
			default:
				winner, ips = o.conn, nil
				cancel() // the loop goes on until the other dials have ended
			}
		}
	}
	if winner == nil {
		return nil, firstErr
	}
	return winner, nil
}
