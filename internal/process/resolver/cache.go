// Package resolver looks up host names for nodes, commands and the Go client, and dials them.
//
// If the first name server is down, the system asks the next one after 5 s, which is longer than
// most limits on a connection. A lookup that ended with its caller would never get that far. So:
//
//   - A lookup runs to its end, whoever still waits for it. A name has one lookup at a time.
//   - Its result is kept until a newer one replaces it. "No such host" is a result, and a failure of
//     the name servers is none.
//   - Using a result that is a second old starts a lookup, and so does a failed dial. The caller
//     waits for it only while the name servers are quick. Only a name's first lookup holds callers up.
//
// Goroutines: one for each lookup, which ends after lookupTimeout or with Cache.Close, and one for
// each address that Dial tries beside others.
package resolver

import (
	"context"
	"errors"
	"net"
	"net/netip"
	"net/url"
	"sync"
	"time"
)

const (
	// freshFor is how long after the start of a lookup no other is needed.
	freshFor = time.Second
	// quickLookup is how long callers that have an older result wait for a lookup. So they find a name
	// that has moved without first dialling its old address, which may be silent.
	quickLookup = 250 * time.Millisecond
	// lookupTimeout is far above the system's own limits, which apply to each server and search domain.
	lookupTimeout = 2 * time.Minute
	namesMax      = 4096
)

// LookupFunc asks the name servers for a host's addresses.
type LookupFunc func(ctx context.Context, host string) ([]netip.Addr, error)

// System is the cache of all clients in this process. A command's probes and requests thus share a lookup.
var System = New(nil)

// Cache keeps the results of lookups. Callers must not change the slices that it returns.
type Cache struct {
	ask     LookupFunc
	ctx     context.Context // ends with Close
	cancel  context.CancelFunc
	running sync.WaitGroup

	mu    sync.Mutex // guards names and their fields, and orders Close with new lookups
	names map[string]*name
}

// name is what is known of one host.
type name struct {
	latest *lookup // it may be running
	ended  *lookup // the last one that has ended; nil during the first
	// found is the result of the last lookup that had addresses.
	found []netip.Addr
	// err says why found is empty, or that the name has been deleted since.
	err error
}

// lookup is one question to the name servers. The fields after done are set before it is closed.
type lookup struct {
	began time.Time
	done  chan struct{}
	took  time.Duration
	found []netip.Addr
	err   error
}

// New makes a cache that asks a function, or the system if that is nil.
func New(ask LookupFunc) *Cache {
	if ask == nil {
		ask = askSystem
	}
	ctx, cancel := context.WithCancel(context.Background())
	return &Cache{ask: ask, ctx: ctx, cancel: cancel, names: map[string]*name{}}
}

func askSystem(ctx context.Context, host string) ([]netip.Addr, error) {
	ips, err := net.DefaultResolver.LookupIPAddr(ctx, host)
	var found []netip.Addr
	for _, ip := range ips {
		if address, ok := netip.AddrFromSlice(ip.IP); ok {
			found = append(found, address.Unmap().WithZone(ip.Zone))
		}
	}
	return found, err
}

// Close ends the lookups, and waits for them. Later ones fail.
func (c *Cache) Close() {
	defer c.running.Wait() // after the unlock, since a lookup takes the mutex as it ends
	c.mu.Lock()
	defer c.mu.Unlock()
	c.cancel()
}

// Lookup returns at least one address of a host name, or an error.
func (c *Cache) Lookup(ctx context.Context, host string) ([]netip.Addr, error) {
	found, err := c.result(ctx, host)
	if err != nil {
		return nil, err
	}
	return found, nil
}

// LastFound is Lookup, except that a deleted name keeps its addresses. It returns none for a name
// that was never found.
func (c *Cache) LastFound(ctx context.Context, host string) []netip.Addr {
	found, _ := c.result(ctx, host)
	return found
}

// LookupAgain waits for a lookup, and returns what that one has found. It never returns a kept result.
func (c *Cache) LookupAgain(ctx context.Context, host string) ([]netip.Addr, error) {
	_, l, _ := c.refresh(host, 0)
	select {
	case <-l.done:
		return l.found, l.err
	case <-ctx.Done():
		return nil, unfinished(ctx, host)
	}
}

// Refresh starts a lookup, unless the last one is running or has only just begun. It does not wait.
func (c *Cache) Refresh(host string) { c.refresh(host, freshFor) }

// Await waits until the names in some addresses have had their first lookups, or until ctx ends. An
// address is HOST, HOST:PORT or a URL. Work that has a short deadline and no retry calls it first.
func (c *Cache) Await(ctx context.Context, addresses ...string) {
	var first []*lookup
	for _, address := range addresses {
		host := hostOf(address)
		if !isName(host) {
			continue
		}
		if _, l, ended := c.refresh(host, freshFor); ended == nil {
			first = append(first, l)
		}
	}
	for _, l := range first {
		l.await(ctx)
	}
}

func hostOf(address string) string {
	if u, err := url.Parse(address); err == nil && u.Host != "" {
		return u.Hostname()
	}
	if host, _, err := net.SplitHostPort(address); err == nil {
		return host
	}
	return address
}

func isName(host string) bool {
	_, err := netip.ParseAddr(host)
	return err != nil && host != ""
}

// result returns the fields found and err of a name, after the wait that the package's comment describes.
func (c *Cache) result(ctx context.Context, host string) ([]netip.Addr, error) {
	n, l, ended := c.refresh(host, freshFor)
	switch {
	case ended == nil:
		l.await(ctx)
	case ended != l && ended.took < quickLookup:
		briefly, cancel := context.WithDeadline(ctx, l.began.Add(quickLookup))
		l.await(briefly)
		cancel()
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	if n.ended == nil {
		return nil, unfinished(ctx, host)
	}
	return n.found, n.err
}

func (l *lookup) await(ctx context.Context) {
	select {
	case <-l.done:
	case <-ctx.Done():
	}
}

// unfinished is the error of a caller that can wait no longer.
func unfinished(ctx context.Context, host string) error {
	return &net.DNSError{
		Name: host, Err: "the name servers have not responded yet",
		UnwrapErr: ctx.Err(), IsTimeout: errors.Is(ctx.Err(), context.DeadlineExceeded),
	}
}

// refresh starts a lookup, unless one is running or there are addresses younger than maxAge. It
// returns the name with its fields latest and ended.
func (c *Cache) refresh(host string, maxAge time.Duration) (n *name, latest, ended *lookup) {
	c.mu.Lock()
	defer c.mu.Unlock()
	n = c.names[host]
	if n == nil {
		c.makeRoom()
		n = &name{}
		c.names[host] = n
	}
	isRunning := n.latest != n.ended
	isFresh := n.ended != nil && n.err == nil && time.Since(n.ended.began) < maxAge
	if !isRunning && !isFresh {
		c.start(host, n)
	}
	return n, n.latest, n.ended
}

// makeRoom forgets the name that was looked up longest ago, if the cache is full.
func (c *Cache) makeRoom() {
	if len(c.names) < namesMax {
		return
	}
	var oldest string
	var began time.Time
	for host, n := range c.names {
		if began.IsZero() || n.latest.began.Before(began) {
			oldest, began = host, n.latest.began
		}
	}
	delete(c.names, oldest)
}

// start begins a lookup. The caller holds c.mu.
func (c *Cache) start(host string, n *name) {
	n.latest = &lookup{began: time.Now(), done: make(chan struct{})}
	if c.ctx.Err() != nil {
		n.end(nil, unfinished(c.ctx, host))
		return
	}
	c.running.Go(func() {
		ctx, cancel := context.WithTimeout(c.ctx, lookupTimeout)
		defer cancel()
		found, err := c.ask(ctx, host)
		if err == nil && len(found) == 0 {
			err = &net.DNSError{Name: host, Err: "the host has no address", IsNotFound: true}
		}
		c.mu.Lock()
		defer c.mu.Unlock()
		n.end(found, err)
	})
}

// end takes the outcome of the latest lookup.
func (n *name) end(found []netip.Addr, err error) {
	l := n.latest
	l.found, l.err = found, err
	l.took = time.Since(l.began)
	n.ended = l
	close(l.done)

	refusal, ok := errors.AsType[*net.DNSError](err)
	isDeleted := ok && refusal.IsNotFound
	switch {
	case err == nil:
		n.found, n.err = found, nil
	case isDeleted, len(n.found) == 0:
		n.err = err
	}
}
