package sim

import (
	"context"
	"errors"
	"fmt"
	"net"
	"net/netip"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/dunlindb/dunlin/internal/node"
	"github.com/dunlindb/dunlin/internal/process/conc"
	"github.com/dunlindb/dunlin/storage"
)

// nameServers are two servers of which the first is dead, so that each lookup takes 5 s.
type nameServers struct {
	records sync.Map    // of netip.Addr, by name
	allDown atomic.Bool // the second is dead too
}

func (s *nameServers) lookup(ctx context.Context, host string) ([]netip.Addr, error) {
	if s.allDown.Load() {
		return nil, errors.Join(conc.Sleep(ctx, 20*time.Second), &net.DNSError{Name: host, Err: "i/o timeout", IsTimeout: true})
	}
	if err := conc.Sleep(ctx, 5*time.Second); err != nil {
		return nil, err
	}
	address, ok := s.records.Load(host)
	if !ok {
		return nil, &net.DNSError{Name: host, Err: "no such host", IsNotFound: true}
	}
	return []netip.Addr{address.(netip.Addr)}, nil
}

// nameOf returns the name whose record has an address.
func (s *nameServers) nameOf(address string) string {
	for name, at := range s.records.Range {
		if at.(netip.Addr).String() == address {
			return name.(string)
		}
	}
	return address
}

// runNamedStory founds a cluster of three, whose nodes know each other only as node0, node1 and node2.
func runNamedStory(t *testing.T, story func(*copyStory, *nameServers)) {
	synctest.Test(t, func(t *testing.T) {
		dns := new(nameServers)
		m := everyday.with(func(c *node.Config) {
			c.Advertise.Host = dns.nameOf(c.Listen.Host)
			for i, seed := range c.Join {
				host, _, _ := strings.Cut(seed, ":")
				c.Join[i] = dns.nameOf(host)
			}
		})
		m.lookup = dns.lookup
		o := newOutageOf(t, 3, m)
		for i, address := range o.c.addresses() {
			dns.records.Store(fmt.Sprint("node", i), address)
		}
		defer o.end()
		o.begin()
		s := &copyStory{outage: o}
		s.serving()
		o.write()
		story(s, dns)
	})
}

// servingWithin checks that all replicas respond again in time.
func (s *copyStory) servingWithin(limit time.Duration) {
	s.t.Helper()
	began := time.Now()
	s.serving()
	if took := time.Since(began); took > limit {
		s.t.Errorf("the cluster is whole again after %s, want at most %s", took, limit)
	}
	s.write()
}

func TestNodesRestartAndMoveWithADeadNameServer(t *testing.T) {
	runNamedStory(t, func(s *copyStory, dns *nameServers) {
		s.c.Stop(2)
		s.c.Start(2)
		s.servingWithin(15 * time.Second)

		s.c.Kill(2, true, 0)
		s.move([]int{2}, []netip.Addr{spareAddress(0)})
		dns.records.Store("node2", spareAddress(0))
		s.c.Start(2)
		s.servingWithin(30 * time.Second)
	})
}

func TestNodesReconnectWithoutNameServers(t *testing.T) {
	runNamedStory(t, func(s *copyStory, dns *nameServers) {
		dns.allDown.Store(true)
		mend := s.isolate(s.at(2)[0], 0, 1)
		time.Sleep(2 * time.Minute)
		mend()
		s.servingWithin(30 * time.Second)
	})
}

// A copy that reaches nobody within its inquiry's 3 s is admitted, and counts its start.
func TestSlowLookupsDoNotAdmitACopy(t *testing.T) {
	runNamedStory(t, func(s *copyStory, _ *nameServers) {
		c := s.copyOf(2)
		before := s.bootOf(c)
		c.start(spareAddress(0))
		s.refused(c, duplicate)
		if after := s.bootOf(c); after != before {
			s.t.Errorf("the copy was admitted at first: its boot number went from %d to %d", before, after)
		}
	})
}

// bootOf reads the boot number of a copy that is not running.
func (s *copyStory) bootOf(c *snapshot) uint64 {
	s.t.Helper()
	env := c.env()
	cfg := storage.DefaultConfig()
	cfg.Dir = "/data"
	cfg.Memory = 16 << 20
	engine, err := storage.OpenTentative(cfg, storage.Env{FS: env.FS, Logger: env.Logger, Registerer: env.Registry, Fatal: env.Fatal, Simulated: true})
	if err != nil {
		s.t.Fatal(err)
	}
	defer engine.Close()
	return engine.Identity().Boot
}
