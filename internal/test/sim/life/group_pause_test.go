package life

import (
	"fmt"
	"slices"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/dunlindb/dunlin/client"
)

func TestPausedGroupSpendsNoAttempt(t *testing.T) {
	tellGroupStory(t, 2, func(s *groupStory) {
		var down atomic.Bool
		var calls atomic.Int64
		s.startParker(client.ConsumeOptions{Attempts: 1}, func(*storyWorker, client.Batch, int) error {
			calls.Add(1)
			if down.Load() {
				return errFlaky
			}
			return nil
		})
		s.append(10)
		s.awaitHandled(time.Minute, 10, 1)
		_, err := s.c.PauseGroup(s.ctx, "g", 2*time.Minute)
		s.check(err)
		time.Sleep(6 * time.Second)
		down.Store(true)
		s.append(10)
		s.awaitGroupMetric(time.Minute, `dunlin_group_paused{consumer_group="g"} 1`)
		time.Sleep(40 * time.Second) // longer than a lease
		if g, _ := s.c.Group(s.ctx, "g"); g.Workers != 1 || g.UnownedParts != 2 || calls.Load() != 10 {
			s.violate(BrokenPromise, "the handler has had %d events, and the paused group is %s", calls.Load(), mustJSON(g))
		}
		down.Store(false)
		s.awaitHandled(2*time.Minute, 20, 1)
		s.wantLetters(0)
		s.want("POST /g/unpause", `{}`, 200, "was not paused")
		s.want("POST /g/pause", `{"seconds":-1}`, 400, "give 1 to")
	})
}

func TestWorkerWaitsForTheHandlersDelay(t *testing.T) {
	tellGroupStory(t, 1, func(s *groupStory) {
		s.appendInOrder(1)
		var mu sync.Mutex
		var calls []time.Time
		s.startParker(client.ConsumeOptions{Attempts: 1}, func(_ *storyWorker, b client.Batch, _ int) error {
			mu.Lock()
			defer mu.Unlock()
			calls = append(calls, time.Now())
			if b.Attempt == 1 {
				return fmt.Errorf("billing: %w", client.RetryAfter(90*time.Second, errFlaky)) // longer than a lease
			}
			return nil
		})
		s.awaitStall("retry_later", "")
		s.awaitHandled(3*time.Minute, 1, 1)
		s.wantLetters(0)
		mu.Lock()
		defer mu.Unlock()
		if waited := calls[1].Sub(calls[0]); len(calls) != 2 || waited < 90*time.Second || waited > 95*time.Second {
			s.violate(BrokenPromise, "the handler was called at %v", calls)
		}
	})
}

// wantCount takes the waiting, replayed and dismissed letters.
func (s *groupStory) wantCount(want ...int64) *client.GroupDeadLetters {
	g, err := s.c.Group(s.ctx, "g")
	s.check(err)
	if c := g.DeadLetters.Count; c == nil || !slices.Equal([]int64{c.Waiting, c.Replayed, c.Dismissed}, want) || c.Accuracy != client.WaitingCounted {
		s.violate(WrongData, "the group has the dead letters %s, want %v", mustJSON(g.DeadLetters), want)
	}
	return g.DeadLetters
}

func TestGroupCountsItsDeadLetters(t *testing.T) {
	tellGroupStory(t, 1, func(s *groupStory) {
		s.wantCount(0, 0, 0)
		s.appendInOrder(6)
		w := s.startParker(client.ConsumeOptions{}, func(_ *storyWorker, _ client.Batch, number int) error {
			if number < 5 {
				return fmt.Errorf("%w: kind %d", client.ErrPark, number%2)
			}
			return nil
		})
		s.awaitHandled(time.Minute, 1, 1)
		s.check(w.stop())
		s.awaitGroupMetric(time.Minute, `dunlin_group_dead_letters{consumer_group="g",state="waiting"} 5`)
		if d := s.wantCount(5, 0, 0); len(d.Newest) != 5 || d.Newest[1].Error != "park the event: kind 1" || d.Count.OldestAgeSeconds <= 0 {
			s.violate(WrongData, "the group lists %s", mustJSON(d))
		}

		plan, err := s.c.PlanReplay(s.ctx, "g", client.ReplayOptions{Error: "kind 1"})
		s.check(err)
		_, err = plan.Dismiss(s.ctx)
		s.check(err)
		s.wantCount(3, 0, 2)
		_, err = s.planReplay(client.ReplayOptions{Again: true}).Append(s.ctx)
		s.check(err)
		s.wantCount(0, 5, 0)
	})
}
