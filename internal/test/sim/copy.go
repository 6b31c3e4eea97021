package sim

import (
	"context"
	"errors"
	"log/slog"
	"math/rand/v2"
	"net/netip"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/dunlindb/dunlin/internal/cluster/copyguard"
	"github.com/dunlindb/dunlin/internal/test/sim/disk"
)

// snapshot is a copy of a machine's disk, which can be started like a node: beside the original
// or in its place, and any number of times. Its methods belong to one goroutine.
type snapshot struct {
	c     *Cluster
	of    *machine
	disk  *disk.Disk
	clock *Clock
	id    uint64 // among all snapshots of the cluster

	boots int
	boot  *boot // nil while it is not started
	err   error // with which the boot ended; valid once that is done
}

// snapshot copies the disk of a machine, whose node may be running.
func (c *Cluster) snapshot(i int) *snapshot {
	s := &snapshot{c: c, of: c.machines[i], clock: c.machines[i].clock, id: c.snapshots.Add(1)}
	s.disk = disk.New(c.seed<<16 + s.id)
	s.disk.Restore(s.of.disk.Copy())
	return s
}

// spareAddress is an address that no machine has.
func spareAddress(i int) netip.Addr { return netip.AddrFrom4([4]byte{10, 0, 8, byte(i + 1)}) }

// env is the world of the snapshot's next boot, without a host.
func (s *snapshot) env() Env {
	s.boots++
	m := s.of
	return Env{
		Index: m.index, FS: s.disk.FS(), Clock: s.clock.Now, Slept: s.clock.Slept, MaxSkew: s.c.maxSkew, Zone: m.zone, Datacenter: m.datacenter,
		Rand:     rand.New(rand.NewPCG(s.c.seed, 1<<63|s.id<<32|uint64(s.boots))),
		Logger:   slog.New(s.c.log).With("copy", m.index, "boot", s.boots),
		Registry: prometheus.NewRegistry(),
		Fatal:    func(err error) { s.c.problem("the store of a copy of node %d fails: %v", m.index, err) },
	}
}

// start runs a node on the snapshot, at an address where none runs.
func (s *snapshot) start(address netip.Addr, join ...netip.Addr) {
	env := s.env()
	env.Host = s.c.net.Boot(address)
	env.Join = join
	ctx, cancel := context.WithCancel(context.Background())
	b := &boot{host: env.Host, registry: env.Registry, cancel: cancel, done: make(chan struct{})}
	s.boot = b
	b.node, s.err = s.c.launch(env)
	s.c.boots.Go(func() {
		defer close(b.done)
		defer b.host.Kill()
		if s.err == nil {
			s.err = b.node.Run(ctx)
		}
	})
}

// refusal waits for the node to end as a copy, and stops it if it does not: then the result is nil.
func (s *snapshot) refusal(patience time.Duration) *copyguard.CopyError {
	select {
	case <-s.boot.done:
	case <-time.After(patience):
	}
	var refused *copyguard.CopyError
	errors.As(s.stop(), &refused)
	return refused
}

// stop ends the node, if it is started, and returns the error with which it has ended.
func (s *snapshot) stop() error {
	if s.boot == nil {
		return nil
	}
	s.boot.cancel()
	<-s.boot.done
	s.boot = nil
	return s.err
}

// copyPatience is how long a copy may take to end.
const copyPatience = 30 * time.Second

// tryCopy is the fault Copy: it takes a snapshot of a node, and starts that when the fault is
// nearly over. The schedule keeps other faults away, since a copy is rightly admitted if nobody
// can be reached who knows better.
func (c *Cluster) tryCopy(f Fault) {
	i := f.Nodes[0]
	if _, ok := c.holder(i); !ok {
		return
	}
	if f.Cold {
		c.Stop(i)
	}
	s := c.snapshot(i)
	c.Start(i)
	time.Sleep(f.Hold - copyPatience)
	address := spareAddress(i)
	if f.InPlace {
		c.Kill(i, f.Power, f.Keep)
		defer c.Start(i)
		address = c.machines[i].address
	}
	s.start(address)
	if s.refusal(copyPatience) == nil {
		c.problem("a copy of node %d is not refused (%v): %v", i, f, s.err)
	}
}
