package membership

import (
	"context"
	"fmt"
	"net/netip"
	"slices"
	"time"

	"github.com/dunlindb/dunlin/internal/process/conc"
)

// Gossip carries IP addresses, so a node that advertises a name has to look itself up. A node starts
// when that is least reliable: the record of a new pod or machine may be missing for a while, or
// still have the address of its predecessor.
const (
	lookupEvery = time.Second
	// movedAfter is how many lookups in a row must lack the address in use. Servers with caches of
	// different ages answer in turns for a while.
	movedAfter = 3
	// warnEvery is how many failed lookups share a line in the log.
	warnEvery = 30
)

// Unresolved says why gossip has no address for this node yet; nil: it has one.
func (m *Membership) Unresolved() error {
	if err := m.unresolved.Load(); err != nil {
		return *err
	}
	return nil
}

func (m *Membership) setUnresolved(cause error) {
	m.unresolved.Store(new(fmt.Errorf("this node waits for DNS to know its advertised address %s; check advertise.host if that lasts: %w", m.cfg.advertise(), cause)))
}

func (m *Membership) advertisesName() bool {
	_, err := netip.ParseAddrPort(m.cfg.advertise())
	return err != nil
}

// awaitAddress looks the advertised address up until that succeeds. It returns the zero value if ctx ends.
func (m *Membership) awaitAddress(ctx context.Context) netip.AddrPort {
	for failures := 0; ctx.Err() == nil; failures++ {
		found, err := resolve(ctx, m.env.Resolver.Lookup, m.cfg.advertise())
		if err == nil {
			m.unresolved.Store(nil)
			return found[0]
		}
		m.setUnresolved(err)
		if failures%warnEvery == 0 && ctx.Err() == nil {
			m.env.Logger.Warn("gossip has not started", "error", m.Unresolved())
		}
		_ = conc.Sleep(ctx, lookupEvery) // the loop checks ctx
	}
	return netip.AddrPort{}
}

// awaitMove returns the advertised name's new address, once DNS has dropped the current one. It
// returns the zero value if ctx ends. A lookup that fails says nothing against the current address.
func (m *Membership) awaitMove(ctx context.Context, current netip.AddrPort) netip.AddrPort {
	if !m.advertisesName() {
		<-ctx.Done()
		return netip.AddrPort{}
	}
	for elsewhere := 0; conc.Sleep(ctx, lookupEvery) == nil; {
		found, err := resolve(ctx, m.env.Resolver.LookupAgain, m.cfg.advertise())
		if err != nil || slices.Contains(found, current) {
			elsewhere = 0
			continue
		}
		elsewhere++
		if elsewhere == movedAfter {
			m.env.Logger.Info("the advertised name has a new address; restarting gossip", "name", m.cfg.advertise(), "from", current, "to", found[0])
			return found[0]
		}
	}
	return netip.AddrPort{}
}
