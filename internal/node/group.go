package node

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
)

// group runs long-lived parts that start in order and stop in reverse order.
// It owns their goroutines: stop returns after the last has ended.
type group struct {
	parts  []*part
	failed chan struct{} // closed at the first failure
	once   sync.Once
}

// part is one started component.
type part struct {
	name   string
	cancel context.CancelFunc
	done   chan struct{}
	err    error // valid after done is closed
}

func newGroup() *group {
	return &group{failed: make(chan struct{})}
}

// start runs a component until stop. The component's context is independent
// of its neighbours', so that each stops only when its turn comes; a component
// that returns early with an error ends the whole group.
func (g *group) start(name string, run func(context.Context) error) {
	ctx, cancel := context.WithCancel(context.Background())
	p := &part{name: name, cancel: cancel, done: make(chan struct{})}
	g.parts = append(g.parts, p)
	go func() {
		defer close(p.done)
		err := run(ctx)
		if err != nil && !errors.Is(err, context.Canceled) {
			p.err = fmt.Errorf("%s: %w", name, err)
			g.once.Do(func() { close(g.failed) })
		}
	}()
}

// stopBeside tells an earlier part to stop together with the part that was started last. Two parts that
// may each drain for stop_timeout then share that time, and do not use up the margin of the stop's limit.
func (g *group) stopBeside(earlier string) {
	other := g.parts[slices.IndexFunc(g.parts, func(p *part) bool { return p.name == earlier })]
	last := g.parts[len(g.parts)-1]
	cancel := last.cancel
	last.cancel = func() {
		cancel()
		other.cancel()
	}
}

// until is a context that ends with ctx, and when a part fails.
func (g *group) until(ctx context.Context) context.Context {
	inner, cancel := context.WithCancel(ctx)
	g.start("watch", func(stopped context.Context) error {
		defer cancel()
		select {
		case <-stopped.Done():
		case <-g.failed:
		}
		return nil
	})
	return inner
}

// wait blocks until ctx ends or a part fails; stop returns its error.
func (g *group) wait(ctx context.Context) {
	select {
	case <-ctx.Done():
	case <-g.failed:
	}
}

// stop ends the parts, last started first, waiting for each, and returns their
// errors. await hears each part's name before the wait.
func (g *group) stop(await func(name string)) error {
	var errs []error
	for i := len(g.parts) - 1; i >= 0; i-- {
		p := g.parts[i]
		await(p.name)
		p.cancel()
		<-p.done
		if p.err != nil {
			errs = append(errs, p.err)
		}
	}
	return errors.Join(errs...)
}

// hasFailed reports whether a part has ended with an error, which stop will return.
func (g *group) hasFailed() bool {
	select {
	case <-g.failed:
		return true
	default:
		return false
	}
}
