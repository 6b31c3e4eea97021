package coordinator

import (
	"context"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/dunlindb/dunlin/internal/peer/wire"
	"github.com/dunlindb/dunlin/internal/process/watchdog"
	"github.com/dunlindb/dunlin/internal/quorum"
	"github.com/dunlindb/dunlin/internal/test/kit"
	"github.com/dunlindb/dunlin/ring"
)

// hang outlasts the timeout of a read, and ends within the wait of expectIdle.
const hang = 30 * time.Second

// slowDisk delays the reads of a node's own replica. As with a real disk, no context ends the wait.
type slowDisk struct {
	Peers
	c      *Coordinator
	delay  time.Duration
	inline atomic.Int32 // reads that had no goroutine of their own, which is known only while one runs at a time
}

func slowDown(c *Coordinator, delay time.Duration) *slowDisk {
	d := &slowDisk{Peers: c.env.Peers, c: c, delay: delay}
	c.env.Peers = d
	return d
}

func (d *slowDisk) Read(ctx context.Context, to ring.NodeID, q *wire.ReadRequest) (wire.ReadAnswer, error) {
	if d.c.admission.Open() == 1 {
		d.inline.Add(1)
	}
	if to == d.c.env.Self {
		time.Sleep(d.delay)
	}
	return d.Peers.Read(ctx, to, q)
}

// pointRead is a client's request with a frontend that can take it over.
type pointRead struct {
	c     *Coordinator
	level quorum.Level
	start time.Time

	responses int
	took      time.Duration
	err       error
}

func (p *pointRead) serve(ctx context.Context, standby watchdog.Standby) {
	_, err := p.c.Read(ctx, &ReadRequest{
		Table: p.c.env.View().Table(kit.Rows.ID), Partition: []byte("p"), Options: ReadOptions{Level: p.level}, Standby: standby,
	})
	if err != watchdog.ErrTakenOver {
		p.responses++
		p.took, p.err = time.Since(p.start), err
	}
}

func (p *pointRead) TakeOver(deadline time.Time) {
	ctx, cancel := context.WithDeadline(context.Background(), deadline)
	defer cancel()
	p.serve(ctx, nil)
}

func readPoint(t *testing.T, c *Coordinator, level quorum.Level) *pointRead {
	p := &pointRead{c: c, level: level, start: time.Now()}
	p.serve(t.Context(), p)
	if p.responses != 1 {
		t.Errorf("a read has %d responses", p.responses)
	}
	return p
}

func TestOnlyAReadOfThisNodeAloneIsInline(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		inline := 0
		for _, n := range newCluster(t, 4, 3, nil).nodes {
			disk := slowDown(n.coordinator, 0)
			readPoint(t, n.coordinator, quorum.Quorum)
			synctest.Wait()
			if _, err := n.read(t, quorum.One, "p"); err != nil || disk.inline.Load() != 0 {
				t.Fatalf("%d reads at quorum or without a standby are inline: %v", disk.inline.Load(), err)
			}
			synctest.Wait()
			readPoint(t, n.coordinator, quorum.One)
			inline += int(disk.inline.Load())
		}
		if inline != 3 {
			t.Errorf("%d of four nodes read inline, want the three replicas", inline)
		}
	})
}

// A crowd meets a disk that hangs. Only a limited part of it is stuck, and that is taken over.
// Later reads are hedged as if none ran inline.
func TestInlineReadsOfADiskThatHangs(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const crowd, limit = 20, 8
		c := newCluster(t, 3, 3, func(cfg *Config, _ *Env) { cfg.Reads = limit * inlineShare }).nodes[0].coordinator
		slowDown(c, hang)
		var mu sync.Mutex
		took := map[time.Duration]int{}
		var clients sync.WaitGroup
		read := func() {
			p := readPoint(t, c, quorum.One)
			if p.err != nil {
				t.Errorf("a read beside two healthy replicas: %v", p.err)
			}
			mu.Lock()
			defer mu.Unlock()
			took[p.took]++
		}
		for range crowd {
			clients.Go(read)
		}
		clients.Wait()
		hedged, takenOver := c.cfg.HedgeDelay, watchdog.Patience+c.cfg.HedgeDelay
		if took[takenOver] != limit || took[hedged] != crowd-limit {
			t.Errorf("the crowd's latencies are %v, want %d of %s and the others of %s", took, limit, takenOver, hedged)
		}
		expectIdle(t, c)
	})
}

func TestReadsAreHedgedWhileAnInlineReadIsOverdue(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newCluster(t, 3, 3, nil).nodes[0].coordinator
		slowDown(c, hang)
		go readPoint(t, c, quorum.One)
		time.Sleep(c.cfg.HedgeDelay + 1)
		if p := readPoint(t, c, quorum.One); p.err != nil || p.took != c.cfg.HedgeDelay {
			t.Errorf("the read took %s: %v", p.took, p.err)
		}
		expectIdle(t, c)
	})
}

// A disk that is slow, but does not hang, delays too few reads to change their p99.
func TestReadsOfASlowDiskAreHedged(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const reads, delay = 6000, 20 * time.Millisecond
		c := newCluster(t, 3, 3, func(cfg *Config, _ *Env) { cfg.HedgeDelay = cfg.HedgeMin }).nodes[0].coordinator
		slowDown(c, delay)
		late := 0
		for range reads {
			if readPoint(t, c, quorum.One).took >= delay {
				late++
			}
		}
		if late == 0 || late >= reads/100 {
			t.Errorf("%d of %d reads have waited for the disk", late, reads)
		}
		expectIdle(t, c)
	})
}

func TestAStuckReadOfTheOnlyReplicaEndsByItsDeadline(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newCluster(t, 1, 1, nil).nodes[0].coordinator
		slowDown(c, hang)
		if p := readPoint(t, c, quorum.One); !isTimeout(p.err) || p.took != c.cfg.ReadTimeout {
			t.Errorf("the read took %s: %v", p.took, p.err)
		}
		expectIdle(t, c)
	})
}

func TestAnInlineReadFailsOver(t *testing.T) {
	for name, fault := range map[string]func(*testing.T, *node){
		"refusal": func(_ *testing.T, n *node) { n.refuses = &wire.Verdict{Code: wire.Failed} },
		"panic": func(t *testing.T, n *node) {
			c := guard(t, n.coordinator)
			c.env.Peers = faultyPeers{Peers: c.env.Peers, read: new(fuse)}
		},
	} {
		synctest.Test(t, func(t *testing.T) {
			n := newCluster(t, 3, 3, nil).nodes[0]
			fault(t, n)
			disk := slowDown(n.coordinator, 0)
			p := readPoint(t, n.coordinator, quorum.One)
			expectIdle(t, n.coordinator)
			if p.err != nil || p.took != 0 || p.responses != 1 || disk.inline.Load() != 1 {
				t.Errorf("%s: %d inline reads and %d responses after %s: %v", name, disk.inline.Load(), p.responses, p.took, p.err)
			}
		})
	}
}
