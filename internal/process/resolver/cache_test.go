package resolver

import (
	"context"
	"errors"
	"fmt"
	"net"
	"net/netip"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"
)

// failover is how long the system waits for a dead name server.
const failover = 5 * time.Second

var (
	errDown    = &net.DNSError{Err: "i/o timeout", IsTimeout: true}
	errDeleted = &net.DNSError{Err: "no such host", IsNotFound: true}
)

// servers are the name servers of a test, which give every name the same response.
type servers struct {
	mu        sync.Mutex
	delay     time.Duration
	addresses string
	err       error
	asked     int
}

func (s *servers) set(delay time.Duration, addresses string, err error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.delay, s.addresses = delay, addresses
	s.err = err
}

func (s *servers) questions() int {
	synctest.Wait()
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.asked
}

func (s *servers) lookup(ctx context.Context, _ string) (found []netip.Addr, err error) {
	s.mu.Lock()
	s.asked++
	for address := range strings.FieldsSeq(s.addresses) {
		found = append(found, netip.MustParseAddr(address))
	}
	delay, err := s.delay, s.err
	s.mu.Unlock()
	select {
	case <-time.After(delay):
		return found, err
	case <-ctx.Done():
		return nil, ctx.Err()
	}
}

func withCache(t *testing.T, test func(t *testing.T, c *Cache, dns *servers)) {
	synctest.Test(t, func(t *testing.T) {
		dns := new(servers)
		c := New(dns.lookup)
		defer c.Close()
		test(t, c, dns)
	})
}

// expect looks a name up with a deadline of two seconds.
func expect(t *testing.T, c *Cache, want string, wait time.Duration) {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), 2*time.Second)
	defer cancel()
	began := time.Now()
	found, err := c.Lookup(ctx, "db")
	if got := fmt.Sprint(found, err); !strings.Contains(got, want) || time.Since(began) != wait {
		t.Errorf("got %s after %s, want %s after %s", got, time.Since(began), want, wait)
	}
}

func TestALookupOutlivesItsCallers(t *testing.T) {
	withCache(t, func(t *testing.T, c *Cache, dns *servers) {
		dns.set(failover, "10.0.0.1", nil)
		expect(t, c, "not responded yet", 2*time.Second)
		expect(t, c, "not responded yet", 2*time.Second)
		expect(t, c, "[10.0.0.1] <nil>", time.Second)
		if n := dns.questions(); n != 1 {
			t.Errorf("%d lookups", n)
		}
	})
}

func TestAResultIsKeptUntilANewerOne(t *testing.T) {
	withCache(t, func(t *testing.T, c *Cache, dns *servers) {
		const quick = time.Millisecond
		dns.set(quick, "10.0.0.1", nil)
		expect(t, c, "[10.0.0.1] <nil>", quick)
		dns.set(quick, "10.0.0.2", nil)
		expect(t, c, "[10.0.0.1] <nil>", 0)
		time.Sleep(freshFor)
		expect(t, c, "[10.0.0.2] <nil>", quick)

		dns.set(4*failover, "", errDown)
		time.Sleep(freshFor)
		expect(t, c, "[10.0.0.2] <nil>", quickLookup)
		expect(t, c, "[10.0.0.2] <nil>", 0)
		time.Sleep(time.Hour)

		dns.set(failover, "10.0.0.3", nil)
		expect(t, c, "[10.0.0.2] <nil>", 0)
		time.Sleep(failover + quick)
		dns.set(quick, "", errDeleted)
		expect(t, c, "[10.0.0.3] <nil>", 0)
		time.Sleep(2 * quick)
		expect(t, c, "no such host", quick)
		if found := c.LastFound(t.Context(), "db"); fmt.Sprint(found) != "[10.0.0.3]" {
			t.Errorf("the deleted name was last at %v", found)
		}

		dns.set(quick, "10.0.0.4", nil)
		expect(t, c, "[10.0.0.4] <nil>", quick)
	})
}

func TestLookupAgainReturnsNoKeptResult(t *testing.T) {
	withCache(t, func(t *testing.T, c *Cache, dns *servers) {
		dns.set(0, "10.0.0.1", nil)
		expect(t, c, "[10.0.0.1] <nil>", 0)
		dns.set(failover, "", errDown)
		if found, err := c.LookupAgain(t.Context(), "db"); !errors.Is(err, errDown) {
			t.Errorf("got %v, %v", found, err)
		}
	})
}

func TestAwaitWaitsForFirstLookupsTogether(t *testing.T) {
	withCache(t, func(t *testing.T, c *Cache, dns *servers) {
		dns.set(failover, "10.0.0.1", nil)
		began := time.Now()
		c.Await(t.Context(), "db:7481", "https://db:7480", "http://[::1]", "other", "10.0.0.2:7481", "[::1]:7481", "::1", ":7481", "")
		if n := dns.questions(); n != 2 {
			t.Errorf("%d lookups", n)
		}
		c.Await(t.Context(), "db")
		if took := time.Since(began); took != failover {
			t.Errorf("it took %s", took)
		}
		expect(t, c, "[10.0.0.1] <nil>", 0)
	})
}

func TestCloseEndsLookups(t *testing.T) {
	withCache(t, func(t *testing.T, c *Cache, dns *servers) {
		dns.set(time.Minute, "10.0.0.1", nil)
		c.Refresh("db")
		c.Close()
		expect(t, c, "not responded yet", 0)
	})
}

func TestAFullCacheForgetsTheOldestName(t *testing.T) {
	withCache(t, func(t *testing.T, c *Cache, dns *servers) {
		dns.set(0, "10.0.0.1", nil)
		for i := range namesMax + 1 {
			c.Await(t.Context(), fmt.Sprint("db", i))
			time.Sleep(time.Millisecond)
		}
		if len(c.names) != namesMax || c.names["db0"] != nil {
			t.Errorf("%d names, and the oldest is %v", len(c.names), c.names["db0"])
		}
	})
}

// stubConn is a connection to an address.
type stubConn struct {
	net.Conn
	address string
	closed  chan<- string
}

func (c stubConn) Close() error {
	c.closed <- c.address
	return nil
}

// dialStub connects to addresses by their last number: 1 is silent, 2 refuses, and 3 accepts late.
func dialStub(closed chan<- string) DialFunc {
	return func(ctx context.Context, _, address string) (net.Conn, error) {
		ctx, cancel := context.WithTimeout(ctx, 2*time.Second)
		defer cancel()
		switch address {
		case "10.0.0.1:80":
			<-ctx.Done()
			return nil, errors.New("silent")
		case "10.0.0.2:80":
			return nil, errors.New("refused")
		case "10.0.0.3:80":
			<-ctx.Done()
		}
		return stubConn{address: address, closed: closed}, nil
	}
}

func TestDialTriesEachAddress(t *testing.T) {
	for _, c := range []struct {
		addresses, want string
		took            time.Duration
		closed          int
	}{
		{"10.0.0.4 10.0.0.5", "10.0.0.4:80", 0, 0},
		{"10.0.0.2 fd00::1", "[fd00::1]:80", 0, 0},
		{"10.0.0.1 10.0.0.2 10.0.0.4", "10.0.0.4:80", nextAddressAfter, 0},
		{"10.0.0.3 10.0.0.4", "10.0.0.4:80", nextAddressAfter, 1},
		{"10.0.0.2 10.0.0.1", "refused", 2 * time.Second, 0},
		{"", "dial tcp: lookup db: the host has no address", 0, 0},
	} {
		withCache(t, func(t *testing.T, cache *Cache, dns *servers) {
			dns.set(failover, c.addresses, nil)
			closed := make(chan string, 10)
			began := time.Now()
			conn, err := cache.Dialer(dialStub(closed))(t.Context(), "tcp", "db:80")
			got := fmt.Sprint(err)
			if err == nil {
				got = conn.(stubConn).address
			}
			if took := time.Since(began) - failover; got != c.want || took != c.took || len(closed) != c.closed {
				t.Errorf("%q: got %s after %s, and %d connections were closed", c.addresses, got, took, len(closed))
			}
		})
	}
}

func TestAFailedDialStartsALookup(t *testing.T) {
	withCache(t, func(t *testing.T, c *Cache, dns *servers) {
		dns.set(0, "10.0.0.1", nil)
		c.Await(t.Context(), "db")
		dns.set(failover, "10.0.0.4", nil)
		dial := c.Dialer(dialStub(nil))
		if _, err := dial(t.Context(), "tcp", "db:80"); err == nil {
			t.Fatal("the old address has responded")
		}
		time.Sleep(failover + time.Millisecond)
		if _, err := dial(t.Context(), "tcp", "db:80"); err != nil {
			t.Errorf("after the name has moved: %v", err)
		}
	})
}
