package transport

import (
	"context"
	"errors"
	"testing"
	"time"

	"github.com/dunlindb/dunlin/internal/peer/wire"
	"github.com/dunlindb/dunlin/ring"
)

func TestStartReadEndsOnce(t *testing.T) {
	cluster(t, func(x *fixture) {
		a, b := x.pair()
		b.handler.read = func(_ context.Context, _ ring.NodeID, q *wire.ReadRequest) wire.ReadAnswer {
			time.Sleep(500 * time.Millisecond)
			return wire.ReadAnswer{Rows: []byte(string(q.Partition))}
		}
		outcomes := func(to byte, timeout time.Duration, abandons bool) []error {
			ended := make(chan error, 2)
			abandon := a.StartRead(id(to), &wire.ReadRequest{Partition: []byte("p")}, time.Now().Add(timeout), func(answer wire.ReadAnswer, err error) {
				if err == nil && string(answer.Rows) != "p" {
					x.Errorf("the response is %+v", answer)
				}
				ended <- err
			})
			if abandons {
				abandon()
			}
			time.Sleep(2 * time.Second)
			abandon()
			var all []error
			for len(ended) > 0 {
				all = append(all, <-ended)
			}
			return all
		}
		if got := outcomes(2, time.Second, false); len(got) != 1 || got[0] != nil {
			x.Errorf("a read: %v", got)
		}
		if got := outcomes(2, 100*time.Millisecond, false); len(got) != 1 || !errors.Is(got[0], context.DeadlineExceeded) {
			x.Errorf("a read that is too slow: %v", got)
		}
		if got := outcomes(9, time.Second, false); len(got) != 1 || !errors.Is(got[0], wire.ErrNotSent) {
			x.Errorf("a read of a stranger: %v", got)
		}
		if got := outcomes(2, time.Second, true); len(got) > 0 {
			x.Errorf("a read that was abandoned: %v", got)
		}
		x.expectValue(a, "peer_slots_in_flight", 0)
	})
}
