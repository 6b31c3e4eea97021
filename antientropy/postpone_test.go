package antientropy

import (
	"context"
	"sync/atomic"
	"testing"
	"time"

	"github.com/dunlindb/dunlin/antientropy/internal/message"
	"github.com/dunlindb/dunlin/antientropy/internal/verify"
	"github.com/dunlindb/dunlin/internal/peer/tally"
	"github.com/dunlindb/dunlin/internal/replica"
	"github.com/dunlindb/dunlin/ring"
	"github.com/dunlindb/dunlin/ring/token"
)

// lagging is a replica that is behind when the test says so. It has no clock by which to tell.
type lagging struct {
	*replica.Sums
	behind *atomic.Bool
}

func (l lagging) Read(ctx context.Context, peer ring.NodeID, q *tally.Query) ([]tally.Reading, error) {
	readings, err := l.Sums.Read(ctx, peer, q)
	for i := range readings {
		readings[i].Behind = l.behind.Load()
	}
	return readings, err
}

// fallBehind writes two rows a second, and returns the rows that the second node has missed: every
// other one. Now and then each node finds the other dead and alive again, as happens to a slow node.
func (s *steady) fallBehind(d time.Duration) (missed [][]byte) {
	s.nodes[1].behind.Store(true)
	for second := range d / time.Second {
		row := s.row()
		s.nodes[0].apply(s.t, row)
		missed = append(missed, row)
		if second%15 == 3 {
			s.welcome()
		}
		s.write(time.Second)
	}
	return missed
}

func (s *steady) welcome() {
	for _, n := range s.nodes {
		n.ae.Prioritize(Scope{Peer: s.nodes[1-n.number].id, Hinted: true})
	}
}

// replay gives the second node its missed rows as hints, one a second.
func (s *steady) replay(missed [][]byte) {
	for _, row := range missed {
		s.nodes[1].apply(s.t, row)
		s.write(time.Second)
	}
}

func TestHintsSpareSessions(t *testing.T) {
	steadily(t, func(s *steady, a, _ *node) {
		missed := s.fallBehind(time.Minute)
		if peers := a.counter(a.ae.metrics.postponed); peers != 1 {
			s.t.Errorf("sessions with %d peers are postponed", peers)
		}
		s.replay(missed)
		s.expectRepair()
		s.write(30 * time.Second)
		if read, peers := s.rowsRead(), a.counter(a.ae.metrics.postponed); read > 0 || peers > 0 {
			s.t.Errorf("%d rows were read, and sessions with %d peers are still postponed", read, peers)
		}
	})
}

func TestWritesWithoutHintsAreRepairedAfterThePostponement(t *testing.T) {
	steadily(t, func(s *steady, _, _ *node) {
		missed := s.fallBehind(time.Minute)
		s.replay(missed[1:])
		s.expectRepair()
	})
}

// TestReadRepairsPostponeNothing: they unbalance the sums in each round, but no hint is on its way.
func TestReadRepairsPostponeNothing(t *testing.T) {
	steadily(t, func(s *steady, a, b *node) {
		for range 40 {
			a.apply(s.t, s.row())
			s.write(time.Second)
		}
		if b.counter(b.ae.metrics.rowsPulled) == 0 || a.counter(a.ae.metrics.postponed) > 0 {
			s.t.Error("the sessions were postponed")
		}
	})
}

func TestPeersHearOfALag(t *testing.T) {
	bubble(t, func(*Config) {}, func(t *testing.T, c *cluster, a, b *node) {
		b.behind.Store(true)
		r := shared{b.view.Ring.PlacementName(0), 0}
		samples, err := a.ae.sample(t.Context(), b.id, a.ae.queryOf(b.view, []shared{r}))
		if err != nil || !samples[0].Peer.Behind {
			t.Errorf("%+v, %v", samples, err)
		}
	})
}

// drifting is a schedule with one peer and one range, whose sums differ in each round.
type drifting struct {
	schedule
	peer *peer
	now  time.Time
}

func newDrifting() *drifting {
	cfg := DefaultConfig()
	d := &drifting{peer: newPeer(ring.NodeID{1}), now: time.Unix(1e9, 0)}
	d.peer.ranges = []shared{{"three", 7}}
	d.schedule = schedule{cfg: &cfg, order: []*peer{d.peer}, open: map[token.RangeID]struct{}{}}
	return d
}

// rounds compares so many times, and returns the kind of session that could begin after the last.
func (d *drifting) rounds(n int, drift bool) string {
	for range n {
		d.noteOutcomes(d.now, d.peer, d.peer.ranges, []verify.Outcome{{Likeness: message.Different, SumsApply: true, Drift: drift}})
		d.compared(d.now, d.peer, d.peer.ranges, []message.Likeness{message.Different})
		d.now = d.now.Add(d.cfg.Round)
	}
	for kind, urgent := range map[string]bool{"urgent": true, "ordinary": false} {
		if t, ok := d.session(d.peer, urgent, d.now.Add(-d.cfg.Round)); ok {
			d.ended(d.now, t, refusal(reasonBusy, "the range is still to be verified"))
			d.peer.enqueue(t.of)
			return kind
		}
	}
	return "no"
}

func TestPostponedSchedule(t *testing.T) {
	expect := func(t *testing.T, got, want string) {
		t.Helper()
		if got != want {
			t.Errorf("%s session can begin, want %s session", got, want)
		}
	}
	t.Run("a peer returns after a long absence", func(t *testing.T) {
		d := newDrifting()
		expect(t, d.rounds(3, true), "no")
		d.now = d.now.Add(time.Hour)
		d.prioritize(d.now, Scope{Hinted: true}, "")
		expect(t, d.rounds(1, false), "no") // the first hint has not come yet
		expect(t, d.rounds(postponeRounds-1, true), "no")
		expect(t, d.rounds(2, false), "urgent") // the hints have not sufficed
	})
	t.Run("a lull does not renew the limit", func(t *testing.T) {
		d := newDrifting()
		expect(t, d.rounds(postponeRounds-5, true), "no")
		expect(t, d.rounds(3, false), "ordinary")
		expect(t, d.rounds(3, true), "ordinary")
	})
	t.Run("the replica abstains", func(t *testing.T) {
		d := newDrifting()
		d.abstains = func(token.RangeID) (time.Time, bool) { return time.Time{}, true }
		expect(t, d.rounds(3, true), "ordinary")
	})
}

func TestPostponementHasALimit(t *testing.T) {
	long(t)
	steadily(t, func(s *steady, a, b *node) {
		id, began := rangeOf(steadyPartition), time.Now()
		s.fallBehind(postponeRounds*s.cfg.Round + time.Minute)
		if !a.verified(id, 1).After(began.Add(time.Minute)) || b.counter(b.ae.metrics.rowsPulled) == 0 {
			s.t.Errorf("the range was last verified %s after the drift began", a.verified(id, 1).Sub(began))
		}
	})
}

// TestUrgentSessionsAreNotPostponed: an operator has asked, or a restart has made the sums useless.
func TestUrgentSessionsAreNotPostponed(t *testing.T) {
	for name, prioritize := range map[string]func(s *steady, a, b *node){
		"asked": func(_ *steady, a, _ *node) { a.ae.Prioritize(Scope{Ranges: []token.RangeID{rangeOf(steadyPartition)}}) },
		"restarted": func(s *steady, _, b *node) {
			s.restart(b, b.fs)
			s.welcome()
		},
	} {
		t.Run(name, func(t *testing.T) {
			steadily(t, func(s *steady, a, b *node) {
				s.fallBehind(40 * time.Second)
				prioritize(s, a, b)
				time.Sleep(5 * time.Second)
				s.checkEqual(s.t)
			})
		})
	}
}
