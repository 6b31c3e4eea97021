package life

import (
	"context"
	"errors"
	"net/http"
	"testing"
	"time"

	"github.com/dunlindb/dunlin/client"
)

// consumeFor runs a worker with the default StopTimeout, and stops it after some time.
func (s *groupStory) consumeFor(d time.Duration, serial bool, handle func(context.Context, client.Batch) error) error {
	ctx, cancel := context.WithTimeout(s.ctx, d)
	defer cancel()
	return s.c.Consume(ctx, "g", client.ConsumeOptions{Worker: "stopping", Serial: serial}, handle)
}

func TestGroupSerialWorkerBeginsNothingAfterAStop(t *testing.T) {
	tellGroupStory(t, 8, func(s *groupStory) {
		s.append(100)
		calls := 0
		s.check(s.consumeFor(6*time.Second, true, func(_ context.Context, b client.Batch) error {
			calls++
			time.Sleep(8 * time.Second)
			s.endBatch(b)
			return nil
		}))
		if calls != 1 {
			s.violate(BrokenPromise, "%d batches were begun", calls)
		}
		s.startWorker("next", 0)
		s.awaitHandled(5*time.Second, 100, 1)
		s.awaitHandled(0, 0, 2)
	})
}

func TestGroupSerialWorkerPassesAFailingPart(t *testing.T) {
	tellGroupStory(t, 4, func(s *groupStory) {
		s.append(100)
		tried := map[int]bool{}
		s.check(s.consumeFor(6*time.Second, true, func(_ context.Context, b client.Batch) error {
			tried[b.Part] = true
			return errors.New("failing")
		}))
		if len(tried) != 4 {
			s.violate(BrokenPromise, "only the parts %v had a turn", tried)
		}
	})
}

func TestGroupStopTimeoutReleasesNoRunningPart(t *testing.T) {
	tellGroupStory(t, 1, func(s *groupStory) {
		s.append(10)
		for kept, overrun := range []time.Duration{time.Second, 10 * time.Second} {
			err := s.consumeFor(5*time.Second, false, func(ctx context.Context, _ client.Batch) error {
				<-ctx.Done()
				time.Sleep(overrun)
				s.awaitParts(0, "stopping", 1)
				return ctx.Err()
			})
			if err == nil {
				s.violate(BrokenPromise, "the worker has not reported the interrupted batch")
			}
			s.awaitParts(0, "stopping", kept)
		}
	})
}

// losesDrops loses the response to a DELETE that has succeeded.
type losesDrops struct{ http.RoundTripper }

func (l losesDrops) RoundTrip(r *http.Request) (*http.Response, error) {
	response, err := l.RoundTripper.RoundTrip(r)
	if err == nil && r.Method == http.MethodDelete && response.StatusCode == http.StatusOK {
		return nil, errors.Join(errors.New("lost"), response.Body.Close())
	}
	return response, err
}

func TestGroupRetriedDropKeepsThePosition(t *testing.T) {
	tellGroupStory(t, 1, func(s *groupStory) {
		want, err := s.c.SeekGroup(s.ctx, "g", client.GroupSeek{To: "now"})
		s.check(err)
		c := s.connect(losesDrops{s.http.Transport})
		if got, err := c.DropGroup(s.ctx, "g"); err != nil || !got.Complete.Equal(want.Complete) {
			s.violate(BrokenPromise, "the drop has returned %v, not %v: %v", got.Complete, want.Complete, err)
		}
		if _, err := c.DropGroup(s.ctx, "g"); err == nil {
			s.violate(BrokenPromise, "a missing group was dropped")
		}
	})
}
