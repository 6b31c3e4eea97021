package console

import (
	"context"
	"sync"
	"time"
)

// stopTimeout limits the wait for canceled requests. One that is blocked on its client has no more
// use for the node, and the admin server closes its connection.
const stopTimeout = 2 * time.Second

// gate admits requests while the node serves data. The admin port starts before the coordinator,
// and stops after it.
type gate struct {
	mu       sync.Mutex      // guards serving
	serving  context.Context // nil: the gate is closed
	requests sync.WaitGroup
}

// Open starts to serve data and CQL. The function that it returns waits until its context ends,
// then cancels the requests in progress and waits for them.
func (c *Console) Open() (run func(context.Context) error) {
	serving, cancel := context.WithCancel(context.Background())
	c.gate.open(serving)
	return func(ctx context.Context) error {
		<-ctx.Done()
		c.gate.close()
		cancel()
		c.gate.wait(stopTimeout)
		return nil
	}
}

func (g *gate) open(serving context.Context) {
	g.mu.Lock()
	defer g.mu.Unlock()
	g.serving = serving
}

func (g *gate) close() {
	g.mu.Lock()
	defer g.mu.Unlock()
	g.serving = nil
}

// enter admits a request, unless the gate is closed. Its context ends when the gate closes.
func (g *gate) enter(request context.Context) (ctx context.Context, leave func(), ok bool) {
	g.mu.Lock()
	defer g.mu.Unlock()
	if g.serving == nil {
		return nil, nil, false
	}
	g.requests.Add(1)
	ctx, cancel := context.WithCancel(request)
	stop := context.AfterFunc(g.serving, cancel)
	return ctx, func() {
		stop()
		cancel()
		g.requests.Done()
	}, true
}

func (g *gate) wait(timeout time.Duration) {
	done := make(chan struct{})
	go func() { // ends with the last request
		g.requests.Wait()
		close(done)
	}()
	select {
	case <-done:
	case <-time.After(timeout):
	}
}
