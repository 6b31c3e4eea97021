package sim

import (
	"net/http"
	"net/url"
	"testing"
	"time"

	api "github.com/dunlindb/dunlin/client"
)

const lateStream = "late/1"

// clockErasures delete lateStream in each of the three ways, and return the erasure's timestamp.
var clockErasures = map[string]func(s leakStory) (at int64, ask func() ([]api.Waiting, error)){
	"stream": func(s leakStory) (int64, func() ([]api.Waiting, error)) {
		at, err := s.api.EraseStream(s.t.Context(), lateStream, "")
		s.check(err)
		return at, func() ([]api.Waiting, error) { return s.api.Erased(s.t.Context(), lateStream, at) }
	},
	"prefix": func(s leakStory) (int64, func() ([]api.Waiting, error)) {
		plan, err := s.api.PlanErasure(s.t.Context(), "late/")
		s.check(err)
		s.check(s.api.ErasePrefix(s.t.Context(), plan, ""))
		return plan.At, func() ([]api.Waiting, error) { return s.api.PrefixErased(s.t.Context(), "late/", plan.At) }
	},
	"query": func(s leakStory) (int64, func() ([]api.Waiting, error)) {
		plan, err := s.api.PlanEventErasure(s.t.Context(), api.EventSelection{Query: `{stream="late/1"}`}, 10)
		s.check(err)
		return plan.Began, s.erase(plan)
	},
}

// appendLate writes the password through the second node, which the story's client does not use.
func (s leakStory) appendLate(level string, timestamp int64) {
	s.t.Helper()
	got := s.client.do(s.t.Context(), request{
		node: 1, method: http.MethodPost, path: "/v1/stream/events", query: url.Values{"stream": {lateStream}, "w": {level}},
		contentType: "application/json", timestamp: timestamp, body: []byte(`{"data":"` + s.password + `"}`),
	})
	if got.status != http.StatusCreated {
		s.t.Fatalf("the append has failed: %+v", got)
	}
}

// connectFirst joins the first node to the other two, or cuts it off.
func (s leakStory) connectFirst(connected bool) {
	change := s.c.Network().Block
	if connected {
		change = s.c.Network().Unblock
	}
	for other := 1; other < 3; other++ {
		change(s.c.Address(0), s.c.Address(other))
		change(s.c.Address(other), s.c.Address(0))
	}
}

// TestEraseThroughResumedNode: the client's node has stood still, and does not know that its clock is behind.
func TestEraseThroughResumedNode(t *testing.T) {
	for name, erase := range clockErasures {
		t.Run(name, func(t *testing.T) {
			runLeakStory(t, 3, everyday, func(s leakStory) {
				s.connectFirst(false)
				const pause, step = 8 * time.Second, 100 * time.Millisecond
				for range pause / step {
					time.Sleep(step)
					s.c.machines[0].clock.Jump(-step)
				}
				written := time.Now().UnixMicro()
				s.appendLate("quorum", written)
				// The erasure begins before the node can learn the time from its peers.
				time.AfterFunc(step, func() { s.connectFirst(true) })
				at, ask := erase(s)
				s.c.machines[0].clock.Jump(pause)
				if at < written {
					s.t.Errorf("the erasure's timestamp is %d µs before an acknowledged event", written-at)
				}
				s.awaitGone(ask)
			})
		})
	}
}

// TestEraseCoversEventsAheadOfTheClocks: a client's timestamp may lie ahead of every node's clock.
func TestEraseCoversEventsAheadOfTheClocks(t *testing.T) {
	for name, erase := range clockErasures {
		t.Run(name, func(t *testing.T) {
			runLeakStory(t, 3, everyday, func(s leakStory) {
				s.appendLate("one", time.Now().Add(4*time.Second).UnixMicro())
				_, ask := erase(s)
				s.awaitGone(ask)
			})
		})
	}
}

func TestEraseStreamWhileMemberIsDown(t *testing.T) {
	runLeakStory(t, 3, everyday, func(s leakStory) {
		s.c.Stop(2)
		time.Sleep(10 * time.Second)
		s.appendLate("quorum", time.Now().Add(4*time.Second).UnixMicro())
		clockErasures["stream"](s)
		if page, err := s.api.Page(s.t.Context(), lateStream, api.ReadOptions{}, 1, ""); err != nil || len(page.Events) > 0 {
			s.t.Errorf("the stream has %d events: %v", len(page.Events), err)
		}
	})
}
