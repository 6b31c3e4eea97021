package sim

import (
	"context"
	"fmt"
	"io"
	"net/http"
	"net/netip"
	"strconv"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	dunlin "github.com/dunlindb/dunlin/client"
	"github.com/dunlindb/dunlin/internal/test/sim/network"
)

// numberedBody writes the events of one request, whose data are their numbers.
type numberedBody struct {
	to   io.Writer
	sent int
}

func (b *numberedBody) send(events int) {
	var lines strings.Builder
	for range events {
		fmt.Fprintf(&lines, `{"type":"%0100d","data":%d}`+"\n", 0, b.sent)
		b.sent++
	}
	_, _ = io.WriteString(b.to, lines.String()) // the response shows a failure
}

// stall delays what the first node sends to the others during the next 100 ms, and all that follows it.
func (o *outage) stall(delay time.Duration) {
	o.links(0, &network.Profile{MinDelay: delay, MaxDelay: delay}, 1, 2)
	time.AfterFunc(100*time.Millisecond, func() { o.links(0, nil, 1, 2) })
}

// postNumbered sends one request through the first node, and returns the number of its events.
func (o *outage) postNumbered(write func(*numberedBody)) int {
	from, to := io.Pipe()
	body := &numberedBody{to: to}
	var writing sync.WaitGroup
	writing.Go(func() {
		defer to.Close()
		write(body)
	})
	address := netip.AddrPortFrom(o.c.Address(0), httpPort)
	response, err := o.client.http.Post("http://"+address.String()+"/v1/streams/orders/events", "application/x-ndjson", from)
	writing.Wait()
	if err != nil {
		o.t.Fatal(err)
	}
	defer response.Body.Close()
	if summary, _ := io.ReadAll(response.Body); response.StatusCode != http.StatusOK {
		o.t.Fatalf("status %d: %.500s", response.StatusCode, summary)
	}
	return body.sent
}

// orderCheck expects each number after all lower ones. A number may come again.
type orderCheck struct{ next, early int }

func (c *orderCheck) take(events ...dunlin.Event) {
	for _, e := range events {
		number, _ := strconv.Atoi(string(e.Data)) // an error leaves a gap
		if number > c.next {
			c.early++
		}
		c.next = max(c.next, number+1)
	}
}

// checkOrder runs a tail and a group's worker, until stop returns what they have seen.
func (c *consumers) checkOrder() (stop func() map[string]*orderCheck) {
	ctx, cancel := context.WithCancel(c.t.Context())
	tail, worker := new(orderCheck), new(orderCheck)
	var running sync.WaitGroup
	running.Go(func() {
		for x, err := range c.library.Tail(ctx, dunlin.TailOptions{Prefix: "orders"}) {
			if err != nil {
				return
			}
			if x.Mark == nil {
				tail.take(x.Event)
			}
		}
	})
	running.Go(func() {
		_ = c.library.Consume(ctx, "g", dunlin.ConsumeOptions{Serial: true}, func(_ context.Context, b dunlin.Batch) error {
			worker.take(b.Events...)
			return nil
		}) // an early end leaves events missing
	})
	return func() map[string]*orderCheck {
		cancel()
		running.Wait()
		return map[string]*orderCheck{"the tail": tail, "the worker": worker}
	}
}

// TestARequestKeepsItsOrder: a batch that arrives behind the watermark gets a new ingest time.
// The batches after it must get later ones.
func TestARequestKeepsItsOrder(t *testing.T) {
	const stall = 2 * time.Second
	for name, write := range map[string]func(*outage, *numberedBody){
		"the next batch is read at the end of a stall": func(o *outage, body *numberedBody) {
			body.send(20)
			time.Sleep(time.Second)
			o.stall(stall)
			body.send(20)
			time.Sleep(stall - 20*time.Millisecond)
			// A tail sorts a stream by id between two watermarks, so one must pass before the retry.
			o.slow(1, time.Second, 0)
			o.slow(2, time.Second, 0)
			time.AfterFunc(time.Second, func() {
				o.slow(1, 0, 0)
				o.slow(2, 0, 0)
			})
			body.send(20)
		},
		"the stalls add up to more than a timeout": func(o *outage, body *numberedBody) {
			o.c.each(func(i int) { o.c.Disk(i).Slow(stall) })
			for range 4 {
				body.send(300)
				time.Sleep(200 * time.Millisecond)
			}
		},
		"a large body arrives at once": func(o *outage, body *numberedBody) {
			o.stall(stall)
			body.send(20_000)
		},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				o := newOutage(t, 3, everyday)
				c := o.newConsumers(1)
				defer c.close()
				stop := c.checkOrder()
				time.Sleep(15 * time.Second)
				sent := o.postNumbered(func(body *numberedBody) { write(o, body) })
				o.c.each(func(i int) { o.c.Disk(i).Slow(0) })
				time.Sleep(30 * time.Second)
				for consumer, got := range stop() {
					if got.next != sent || got.early > 0 {
						t.Errorf("%s has got to event %d of %d, and has skipped ahead %d times", consumer, got.next, sent, got.early)
					}
				}
			})
		})
	}
}
