package headroom

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"sync"
	"sync/atomic"
	"time"

	"github.com/dunlindb/dunlin/client/nodehttp"
	"github.com/dunlindb/dunlin/internal/process/conc"
)

const (
	checkPause = time.Second
	// failedChecksMax is how many checks in a row may fail while the load goes on.
	failedChecksMax = 10

	// An event has a key and a header beside its data. It is on disk twice while it is sealed.
	eventOverheadBytes = 128
	copiesOnDisk       = 2
)

// Config says which cluster a load writes to.
type Config struct {
	Nodes     []string // URLs of the HTTP API
	Transport http.RoundTripper
	Login     nodehttp.Login // a protected cluster tells only its users of a size limit
	Admins    []Admin
	// Cleanup tells the user how to remove the load's data.
	Cleanup string
}

// Stop is the error of a load that must not write.
type Stop struct {
	reason, cleanup string
}

func (s *Stop) Error() string {
	return fmt.Sprintf("this load could push real data out for good, because %s\n"+
		"Use another cluster, or give --ignore-size-limit. %s", s.reason, s.cleanup)
}

// Guard protects the data of one cluster from one load. A nil Guard permits everything.
type Guard struct {
	cfg       Config
	written   atomic.Int64 // estimated bytes on one disk
	allowance atomic.Pointer[allowance]
	stop      context.CancelCauseFunc // of the running load

	// Only one check at a time uses the fields below.
	disks   disks
	settled int64 // written at the previous check; later writes may still be on their way
	failed  int
	port    int // index in cfg.Admins
}

// New checks the cluster before the first write. Its error is a *Stop, unless no node responds.
func New(ctx context.Context, cfg Config) (*Guard, error) {
	g := &Guard{cfg: cfg}
	g.allowance.Store(&unlimited)
	nodes, err := g.askNodes(ctx, firstTimeout)
	if nodes == silent {
		return nil, err
	}
	if err := g.check(ctx, nodes, 0); err != nil {
		return nil, err
	}
	return g, nil
}

// Notice is for the user of a load that begins under a size limit, and is otherwise empty.
func (g *Guard) Notice() string {
	if g == nil {
		return ""
	}
	l := g.allowance.Load().limit
	if l == (limit{}) {
		return ""
	}
	return fmt.Sprintf("The load stops before it reaches %s. Its data takes room from real data until you remove it. %s", l, g.cfg.Cleanup)
}

// Run calls load, and ends its context as soon as it must not write. It then returns a *Stop.
func (g *Guard) Run(ctx context.Context, load func(context.Context) error) error {
	if g == nil {
		return load(ctx)
	}
	ctx, g.stop = context.WithCancelCause(ctx)
	var watcher sync.WaitGroup
	watcher.Go(func() { g.stop(g.watch(ctx)) })
	err := load(ctx)
	g.stop(nil)
	watcher.Wait()
	if stop, ok := errors.AsType[*Stop](context.Cause(ctx)); ok {
		return stop
	}
	return err
}

// Admit is called within Run before each write of events, with the bytes of their data. If they do
// not fit, it ends the load's context, and returns context.Canceled.
func (g *Guard) Admit(events, bytes int) error {
	if g == nil {
		return nil
	}
	cost := int64(events*eventOverheadBytes+bytes) * copiesOnDisk
	a := g.allowance.Load()
	if g.written.Add(cost) <= a.bytes {
		return nil
	}
	g.stop(g.stopFor(a.reason))
	return context.Canceled
}

func (g *Guard) stopFor(reason string) error { return &Stop{reason: reason, cleanup: g.cfg.Cleanup} }

func (g *Guard) watch(ctx context.Context) error {
	for {
		if err := conc.Sleep(ctx, checkPause); err != nil {
			return err
		}
		// An outage must not end a load that is there to measure it. Silent nodes take no writes either.
		nodes, _ := g.askNodes(ctx, nodeTimeout)
		if nodes == silent {
			continue
		}
		if err := g.check(ctx, nodes, failedChecksMax); err != nil {
			return err
		}
	}
}

// check renews the allowance, and returns a *Stop if it is used up. patience is how many checks in a
// row may leave the last allowance in place.
func (g *Guard) check(ctx context.Context, nodes claim, patience int) error {
	settled := g.settled
	g.settled = g.written.Load()
	next, err := g.measure(ctx, nodes, settled)
	if ctx.Err() != nil {
		return ctx.Err()
	}
	if err != nil {
		return g.checkFailed(nodes, err, patience)
	}
	g.failed = 0
	g.allowance.Store(&next)
	if g.written.Load() >= next.bytes {
		return g.stopFor(next.reason)
	}
	return nil
}

func (g *Guard) measure(ctx context.Context, nodes claim, written int64) (allowance, error) {
	if nodes == noLimit {
		return unlimited, nil
	}
	s, err := g.askAdmins(ctx, nodes)
	if err != nil {
		return allowance{}, err
	}
	g.disks = g.disks.with(s, written)
	if l := s.lowestLimit(); l != (limit{}) {
		return g.disks.allow(l), nil
	}
	return unlimited, nil
}

// checkFailed has no patience with a limit whose room was never measured.
func (g *Guard) checkFailed(nodes claim, cause error, patience int) error {
	g.failed++
	measured := g.allowance.Load().limit != (limit{})
	switch {
	case nodes == someLimit && (!measured || g.failed > patience):
		return g.stopFor(fmt.Sprintf("a size limit is in force, and the room under it is unknown: %v", cause))
	case g.failed > patience:
		return g.stopFor(fmt.Sprintf("the nodes do not say whether a size limit is in force, and %v", cause))
	}
	return nil
}
