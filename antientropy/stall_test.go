package antientropy

import (
	"bytes"
	"context"
	"fmt"
	"log/slog"
	"strings"
	"testing"
	"time"

	"github.com/dunlindb/dunlin/antientropy/internal/message"
	"github.com/dunlindb/dunlin/internal/model/record"
	"github.com/dunlindb/dunlin/internal/test/kit"
	"github.com/dunlindb/dunlin/ring"
	"github.com/dunlindb/dunlin/ring/token"
)

// TestRoundDoesNotWaitForEqualHorizons: a topology change finds one replica with a horizon above a
// tombstone, and the other still below it. Their roots cannot be compared until the second horizon rises,
// which needs a round. The change has also dropped the offsets and baselines, so only a session helps.
func TestRoundDoesNotWaitForEqualHorizons(t *testing.T) {
	fast := func(cfg *Config) {
		cfg.Purge.Lag, cfg.Purge.Every, cfg.Purge.Pace = 40*time.Second, 8*time.Second, 20*time.Second
	}
	bubble(t, fast, func(t *testing.T, c *cluster, a, b *node) {
		now, id := time.Now(), rangeOf("p")
		for _, n := range c.nodes {
			n.apply(t, kit.Rows.HeadEntry("p", record.Head{Deletion: record.Deletion{Timestamp: now.UnixMicro(), Seconds: now.Unix()}}))
			n.close(t) // the sums of a replica that began empty need no offset
			c.open(t, n)
		}
		b.purge = now.Add(4 * time.Second) // the two take turns
		passed := func(n *node) bool { return n.ae.Horizon(id) >= now.Unix() }
		c.until(t, time.Hour, func() bool { return passed(a) || passed(b) })
		if passed(a) == passed(b) {
			t.Fatal("the horizons have risen together")
		}
		moved := c.catalog.Move(id).View()
		for _, n := range c.nodes {
			n.view = moved
			if err := n.Adopt(t.Context(), moved); err != nil {
				t.Fatal(err)
			}
		}
		took := c.until(t, time.Hour, func() bool { return !a.verified(id, 1).IsZero() && !b.verified(id, 0).IsZero() })
		if took > time.Minute {
			t.Errorf("the range was verified after %s", took)
		}
		c.until(t, 3*time.Minute, func() bool { return passed(a) && passed(b) })
	})
}

// TestRestartBetweenTwoHorizons: the replica whose horizon has passed a tombstone restarts. Its fence
// waits for a round, and the other's horizon for that fence. A session ends the wait, and brings nothing back.
func TestRestartBetweenTwoHorizons(t *testing.T) {
	fast := func(cfg *Config) {
		cfg.Purge.Lag, cfg.Purge.Every, cfg.Purge.Pace = 40*time.Second, 8*time.Second, 20*time.Second
	}
	bubble(t, fast, func(t *testing.T, c *cluster, a, b *node) {
		now, id := time.Now(), rangeOf("p")
		for _, n := range c.nodes {
			n.apply(t, kit.Rows.Entry("p", 1, now.UnixMicro(), "old"))
			n.apply(t, kit.Rows.HeadEntry("p", record.Head{Deletion: record.Deletion{Timestamp: now.UnixMicro() + 1, Seconds: now.Unix()}}))
		}
		b.purge = now.Add(4 * time.Second) // the two take turns
		passed := func(n *node) bool { return n.ae.Horizon(id) >= now.Unix() }
		c.until(t, time.Hour, func() bool { return passed(a) || passed(b) })
		if passed(a) == passed(b) {
			t.Fatal("the horizons have risen together")
		}
		ahead := a
		if passed(b) {
			ahead = b
		}
		ahead.close(t)
		c.open(t, ahead)
		c.until(t, 5*time.Minute, func() bool { return passed(a) && passed(b) })
		c.run(t, 20*time.Minute)
		for _, n := range c.nodes {
			if left := len(n.stored(t)); left > 0 {
				t.Errorf("node %d still stores %d keys", n.number, left)
			}
		}
	})
}

// TestBusySessionKeepsItsTurn: a deferred range whose session was refused is not deferred again.
func TestBusySessionKeepsItsTurn(t *testing.T) {
	cfg, now := DefaultConfig(), time.Now()
	r := shared{id: 7}
	p := newPeer(kit.Node(2))
	p.deferred[r] = cfg.Deferrals
	s := schedule{cfg: &cfg, open: map[token.RangeID]struct{}{}}
	for attempt := range 2 {
		s.compared(now, p, []shared{r}, []message.Likeness{message.Unsettled})
		session, ok := s.session(p, false, now)
		if !ok {
			t.Fatalf("attempt %d opens no session", attempt)
		}
		s.ended(now, session, refusal(reasonBusy, "the range has a session already"))
	}
}

// delayCalls gives all calls a round trip.
func (c *cluster) delayCalls(oneWay time.Duration) {
	for _, n := range c.nodes {
		call := n.ae.env.Call
		n.ae.env.Call = func(ctx context.Context, to ring.NodeID, kind string, body []byte) ([]byte, error) {
			time.Sleep(oneWay)
			defer time.Sleep(oneWay)
			return call(ctx, to, kind, body)
		}
	}
}

// TestSessionsInStepDoNotRefuseEachOtherForEver: each replica gets a write a second time, as from a
// repeated merge. The rows are equal, but the sums are not, and the leaves are not hashed again for long.
// Each session offers the repeated row, so it needs the peer to have no session. The rounds of the two are in step.
func TestSessionsInStepDoNotRefuseEachOtherForEver(t *testing.T) {
	bubble(t, nil, func(t *testing.T, c *cluster, a, b *node) {
		id := rangeOf("p")
		var rows [][]byte
		for i := range 200 {
			rows = append(rows, kit.Rows.Entry("p", i, 1, "value"))
		}
		a.apply(t, rows...)
		b.apply(t, rows...)
		for _, n := range c.nodes {
			n.close(t) // so that the rows are in a file, and do not count as arrivals
			c.open(t, n)
		}
		c.run(t, time.Minute)
		a.apply(t, rows[2]) // the start may have asked for one more hash of the leaf
		b.apply(t, rows[2])
		c.run(t, time.Minute)

		a.apply(t, rows[0])
		b.apply(t, rows[1])
		repeated := time.Now()
		c.delayCalls(time.Millisecond)
		c.until(t, 2*time.Minute, func() bool { return a.verified(id, 1).After(repeated) && b.verified(id, 0).After(repeated) })
		if a.counter(a.ae.metrics.refused.WithLabelValues(reasonBusy)) == 0 {
			t.Error("the sessions have not met")
		}
	})
}

// TestOverdueRangeIsLogged: a peer refuses every session as busy, which is no failure.
func TestOverdueRangeIsLogged(t *testing.T) {
	bubble(t, func(cfg *Config) { cfg.Deferrals = 2 }, func(t *testing.T, c *cluster, a, b *node) {
		var log bytes.Buffer
		a.ae.env.Logger = slog.New(slog.NewTextHandler(&log, nil))
		if c.run(t, 3*time.Minute); log.Len() > 0 {
			t.Fatalf("equal replicas log %s", &log)
		}
		c.intercept = func(_, _ int, kind string, _ []byte) error {
			if kind == message.Leaves {
				return refusal(reasonBusy, "there is no room")
			}
			return nil
		}
		a.apply(t, kit.Rows.Entry("p", 1, 1, "value"))
		c.run(t, 3*time.Minute)
		for _, want := range []string{fmt.Sprintf("peer=%s ranges=1 oldest_range=%d ", b.id, rangeOf("p")), "there is no room"} {
			if !strings.Contains(log.String(), want) {
				t.Errorf("the log lacks %q: %s", want, &log)
			}
		}
	})
}

// TestOnlyTheLastSessionExplainsAStall: the range becomes urgent during its second session, which
// therefore succeeds without ending the work on it.
func TestOnlyTheLastSessionExplainsAStall(t *testing.T) {
	cfg, now := DefaultConfig(), time.Now()
	r := shared{id: 7}
	p := newPeer(kit.Node(2))
	s := schedule{cfg: &cfg, open: map[token.RangeID]struct{}{}}
	open := func() task {
		p.enqueue(r)
		session, _ := s.session(p, false, now)
		return session
	}
	s.ended(now, open(), refusal(reasonBusy, "there is no room"))
	second := open()
	p.urgent[r] = struct{}{}
	s.ended(now, second, nil)
	if reason := s.obstacle(now, p, r); strings.Contains(reason, "there is no room") {
		t.Errorf("after a session has succeeded, the reason is %q", reason)
	}
}
