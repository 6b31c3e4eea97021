//go:build linux

package e2e

import (
	"context"
	"flag"
	"fmt"
	"math/rand/v2"
	"net/http"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"github.com/dunlindb/dunlin/internal/test/sickfs"
)

var (
	powerCuts = flag.Int("cuts", 4, "how often TestDiskLosesPower cuts the power of each cluster")
	powerSeed = flag.Uint64("cuts-seed", 1, "fixes its moments, its kinds of loss and its writes, but not the nodes' schedule")
)

const diskPatience = 2 * time.Minute

// TestDiskLosesPower cuts the power of all nodes at once: after a response, under writes, while
// files come and go, during a stop, and during the next start. The disks then lose what was not
// synced. Every node must start again, no acknowledged write may be lost, and no deleted key may
// come back.
func TestDiskLosesPower(t *testing.T) {
	parallelFirst(t)
	for i, setup := range []struct {
		nodes      int
		durability string
	}{{1, "sync"}, {1, "periodic"}, {3, "sync"}} {
		t.Run(fmt.Sprintf("%d-%s", setup.nodes, setup.durability), func(t *testing.T) {
			nodes := newDiskNodes(t, setup.nodes, "--storage-durability", setup.durability)
			p := newPowerTest(t, rand.New(rand.NewPCG(*powerSeed, uint64(i))), nodes, setup.durability == "periodic")
			if setup.durability == "sync" {
				p.cutAfterAResponse("rows", p.writers[0].appendRows)
				p.cutAfterAResponse("a block", p.writers[0].appendBlock)
			}
			for cut := 0; cut < *powerCuts && !t.Failed(); cut++ {
				p.cutAndCheck(cut)
			}
			acked, _ := p.events.counts()
			t.Logf("%d cuts, %d acknowledged events, %v sealed runs", *powerCuts, acked, metric(p.nodes[0], "dunlin_storage_sealed_runs"))
		})
	}
}

type powerTest struct {
	t       *testing.T
	r       *rand.Rand
	nodes   []*node
	disks   []*sickfs.Disk
	events  *journal
	writers []*diskWriter
}

func newPowerTest(t *testing.T, r *rand.Rand, nodes []*node, periodic bool) *powerTest {
	p := &powerTest{t: t, r: r, nodes: nodes, events: newJournal()}
	for _, n := range nodes {
		p.disks = append(p.disks, mountDisk(n))
	}
	awaitNewestFeatures(t, startAll(nodes))
	for i := range 3 {
		p.writers = append(p.writers, newDiskWriter(t, p.r.Uint64(), fmt.Sprint("writer-", i), nodes[i%len(nodes)], p.events, periodic))
	}
	return p
}

// cutAfterAResponse has the power fail as soon as a lone append is acknowledged. The other cuts can
// miss a response that precedes its sync, because a concurrent conditional write syncs the same log.
func (p *powerTest) cutAfterAResponse(what string, write func(context.Context) ([]*entry, error)) {
	entries, err := write(p.t.Context())
	if err != nil {
		p.t.Fatal(err)
	}
	p.powerOff()
	p.events.acknowledge(entries...)
	p.killAll()
	p.restartAndCheck("a cut after a response to "+what, sickfs.LoseAll)
}

func (p *powerTest) cutAndCheck(number int) {
	// The first cuts have each moment and each kind of loss. Later ones have the other pairs.
	moments := []func() string{p.cutUnderWrites, p.cutAtAFile, p.cutDuringStop, p.cutDuringStart}
	loss := sickfs.Losses[(1+number+number/len(moments))%len(sickfs.Losses)]
	after := fmt.Sprintf("cut %d %s, losing %s", number, moments[number%len(moments)](), loss)
	p.restartAndCheck(after, loss)
}

func (p *powerTest) restartAndCheck(after string, loss sickfs.Loss) {
	p.t.Log(after)
	p.powerOn(loss)
	for _, n := range p.nodes {
		n.start()
	}
	for _, n := range p.nodes {
		n.awaitReady()
	}
	for _, w := range p.writers {
		await(p.t, diskPatience, "a write after "+after, func() bool { return w.round(p.t.Context()) == nil })
		w.check(p.t, after)
	}
	for _, n := range p.nodes {
		if metric(n, lostSyncsMetric) != 0 {
			p.t.Errorf("%s blames its honest disk after %s", n.host, after)
		}
	}
}

func changesDisk(op sickfs.Op) bool {
	return op.Kind != sickfs.Read && op.Kind != sickfs.Lookup && op.Kind != sickfs.Statfs
}

// changesFiles leaves out the steady writes and syncs, so that cuts fall into flushes, seals and merges.
func changesFiles(op sickfs.Op) bool {
	return changesDisk(op) && op.Kind != sickfs.Write && !strings.HasSuffix(op.Path, ".log")
}

func (p *powerTest) cutUnderWrites() string {
	defer p.write(20)()
	return p.arm(changesDisk, 100).await(nil)
}

func (p *powerTest) cutAtAFile() string {
	defer p.write(20)()
	return p.arm(changesFiles, 40).await(nil)
}

func (p *powerTest) cutDuringStop() string {
	defer p.write(20)()
	cut := p.arm(changesFiles, 20)
	p.nodes[0].signal(syscall.SIGTERM)
	return "during a stop, " + cut.await(func() bool { return p.nodes[0].ended() })
}

// cutDuringStart interrupts the recovery from another cut.
func (p *powerTest) cutDuringStart() string {
	p.cutUnderWrites()
	p.powerOn(sickfs.LosePages)
	cut := p.arm(changesDisk, 80)
	for _, n := range p.nodes {
		n.start()
	}
	return "during a start, " + cut.await(func() bool {
		if p.nodes[0].ended() && cut.at.Load() == nil {
			p.t.Fatalf("%s does not start:\n%s", p.nodes[0].host, p.nodes[0].log)
		}
		status, _ := get(p.nodes[0].admin() + "/readyz")
		return status == http.StatusOK
	})
}

// write starts the writers, and returns once each has had some rounds acknowledged, and each node has stored a block.
func (p *powerTest) write(rounds int64) (stop func()) {
	ctx, cancel := context.WithCancel(p.t.Context())
	var running sync.WaitGroup
	for _, w := range p.writers {
		w.acked.Store(0)
		running.Go(func() { w.run(ctx) })
	}
	for _, w := range p.writers {
		await(p.t, diskPatience, "the writes of "+w.name, func() bool { return w.acked.Load() >= rounds })
	}
	awaitBlocks(p.t, p.nodes...)
	return func() {
		cancel()
		running.Wait()
	}
}

// powerCut is a power loss that waits for an operation of the first node.
type powerCut struct {
	p  *powerTest
	at atomic.Pointer[sickfs.Op]
}

// arm has the power fail just before one of the next matching operations.
func (p *powerTest) arm(matches func(sickfs.Op) bool, within int) *powerCut {
	cut := &powerCut{p: p}
	var left atomic.Int64
	left.Store(1 + int64(p.r.IntN(within)))
	p.disks[0].SetFault(func(_ context.Context, op sickfs.Op) syscall.Errno {
		if matches(op) && left.Add(-1) == 0 {
			cut.at.Store(&op)
			p.powerOff()
		}
		return 0
	})
	return cut
}

// await ends all nodes once the power has failed, and describes the moment. If the phase is over
// before the chosen operation, the power fails then.
func (c *powerCut) await(over func() bool) string {
	await(c.p.t, diskPatience, "the power to fail", func() bool { return c.at.Load() != nil || (over != nil && over()) })
	c.p.powerOff()
	c.p.killAll()
	if op := c.at.Load(); op != nil {
		return fmt.Sprintf("before %s %s", op.Kind, op.Path)
	}
	return "at its end"
}

func (p *powerTest) killAll() {
	for _, n := range p.nodes {
		_ = n.cmd.Process.Kill() // a node may have ended at its disk's first error
		<-n.done
	}
}

func (p *powerTest) powerOff() {
	for _, disk := range p.disks {
		disk.PowerOff()
	}
}

func (p *powerTest) powerOn(loss sickfs.Loss) {
	for _, disk := range p.disks {
		if err := disk.PowerOn(loss, p.r); err != nil {
			p.t.Fatal(err)
		}
	}
}
