package query

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"math/rand/v2"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/dunlindb/dunlin/event"
	"github.com/dunlindb/dunlin/internal/model/record"
	"github.com/dunlindb/dunlin/internal/model/schema"
	"github.com/dunlindb/dunlin/internal/peer/round"
	"github.com/dunlindb/dunlin/internal/peer/tally"
	"github.com/dunlindb/dunlin/internal/quorum"
	"github.com/dunlindb/dunlin/internal/replica"
	"github.com/dunlindb/dunlin/internal/test/kit"
	"github.com/dunlindb/dunlin/ring/token"
	"github.com/dunlindb/dunlin/storage"
)

// verify does what anti-entropy does once it has found all replicas equal. The caller knows that they are.
func (c *cluster) verify() { c.verifyRanges(token.AllRanges()) }

func (c *cluster) verifyRanges(ranges token.Set) {
	v, ctx := c.view.Load(), c.t.Context()
	q := &tally.Query{Generation: v.Version.Generation, Placement: v.Ring.PlacementName(c.table.Placement)}
	for id := range ranges.All() {
		q.Ranges = append(q.Ranges, tally.Range{ID: id, Changed: v.Ring.ChangedAt(id)})
	}
	readings := make([][]tally.Reading, len(c.nodes))
	for i, n := range c.nodes {
		readings[i] = must(n.Sums.Read(ctx, kit.Node(1), q))
	}
	for own, n := range c.nodes {
		for peer := range c.nodes {
			var advances []tally.Advance
			for i, r := range q.Ranges {
				advances = append(advances, tally.Advance{Range: r, Epoch: readings[own][i].Epoch, Mark: readings[peer][i].Mark})
			}
			if err := n.Sums.AdvanceBaselines(ctx, v.Ring.Member(uint16(peer)).ID, q, advances); err != nil {
				c.t.Fatal(err)
			}
		}
	}
}

func (c *cluster) confirmedRounds() int {
	return int(kit.Metric(c.t, c.metrics, "dunlin_coordinator_query_confirmed_rounds_total"))
}

// traffic is what a query has asked of replicas.
type traffic struct {
	mu       sync.Mutex
	reports  int
	followed token.Set
	oldest   time.Time // of the events that a follower was asked for
}

func (c *cluster) watch() *traffic {
	seen := &traffic{oldest: event.MaxTime}
	c.before = func(_ context.Context, _ int, call *round.Call) error {
		seen.mu.Lock()
		defer seen.mu.Unlock()
		switch call.Role {
		case round.Report:
			seen.reports++
		case round.Follower:
			seen.followed = seen.followed.Or(call.Ranges)
			if first := call.Span.First.Time(); first.Before(seen.oldest) {
				seen.oldest = first
			}
		}
		return nil
	}
	return seen
}

// wantAtEachQuorum counts with each replica down in turn, so a replica that lacks a write soon leads.
func (c *cluster) wantAtEachQuorum(want int) {
	c.t.Helper()
	for _, n := range c.nodes {
		n.dead = true
		for range 5 { // leaders are chosen by chance
			c.wantCount(everything, c.options(), want)
		}
		n.dead = false
	}
}

func inVerifiedCluster(t *testing.T, nodes int, test func(*testing.T, *cluster)) {
	inCluster(t, nodes, 20_000, func(t *testing.T, c *cluster) {
		c.fill(40, 200)
		c.seal()
		c.verify()
		test(t, c)
	})
}

func TestVerifiedReplicasNeedNoFollower(t *testing.T) {
	for _, nodes := range []int{3, 5} {
		inVerifiedCluster(t, nodes, func(t *testing.T, c *cluster) {
			o := c.options()
			for _, o.Level = range []quorum.Level{quorum.Quorum, quorum.LocalQuorum, quorum.All} {
				seen := c.watch()
				c.wantCount(everything, o, 200)
				if !seen.followed.Empty() || seen.reports > nodes || c.confirmedRounds() != c.rounds() {
					t.Errorf("at %s: %d reports, and followers in %d ranges", o.Level, seen.reports, seen.followed.Len())
				}
			}
		})
	}
}

func TestMarksAreAskedForOnlyWhereTheyHelp(t *testing.T) {
	inVerifiedCluster(t, 3, func(t *testing.T, c *cluster) {
		seen := c.watch()
		c.wantCount(everything, Options{Table: c.table, Level: quorum.One}, 200)
		c.wantCount(`{stream="s1"}`, c.options(), 5)
		recent := c.logs(everything, 10)
		recent.From = time.Now().Add(-time.Second).UnixNano()
		c.allPages(recent)
		if seen.reports > 0 {
			t.Errorf("%d reports", seen.reports)
		}
	})
}

func TestWritesAfterAVerificationAreSeen(t *testing.T) {
	deletion := record.Deletion{Timestamp: 2, Seconds: 1}
	deleteIn := func(c *cluster, head record.Head) {
		c.write(c.table.Shape.AppendHeadKey(nil, token.Of([]byte("s1")), []byte("s1")), head.Append(nil), 0)
	}
	for name, test := range map[string]struct {
		write func(*cluster)
		want  int
	}{
		"late event":   {func(c *cluster) { c.put("s1", idAt(500), 1, "1", 0) }, 201},
		"recent event": {func(c *cluster) { c.put("s1", event.KeyID(time.Now().Add(-time.Second), nil), 1, "1", 0) }, 201},
		"row tombstone": {func(c *cluster) {
			c.write(c.rowKey("s1", idAt(1)), (&record.Row{Deletion: deletion}).Append(nil), 0)
		}, 199},
		"partition tombstone": {func(c *cluster) { deleteIn(c, record.Head{Deletion: deletion}) }, 195},
		"range tombstone": {func(c *cluster) {
			deleteIn(c, record.Head{Ranges: []record.RangeTombstone{{Deletion: deletion}}})
		}, 195},
	} {
		t.Run(name, func(t *testing.T) {
			inVerifiedCluster(t, 3, func(t *testing.T, c *cluster) {
				test.write(c)
				c.flush()
				seen := c.watch()
				c.wantAtEachQuorum(test.want)
				if old := seen.oldest.Before(time.Now().Add(-verifiedAge)); old && seen.followed.Len() > 1 {
					t.Errorf("a write in one range has cost followers in %d ranges", seen.followed.Len())
				}
				time.Sleep(2 * verifiedAge)
				c.wantAtEachQuorum(test.want)
			})
		})
	}
}

func TestAppendsLeaveOldEventsToTheLeader(t *testing.T) {
	inVerifiedCluster(t, 3, func(t *testing.T, c *cluster) {
		appendNow := func(missing ...int) {
			for i := range 40 {
				c.put(fmt.Sprint("s", i), event.KeyID(time.Now(), nil), time.Now().UnixMicro(), "1", missing...)
			}
			c.flush()
			time.Sleep(10 * time.Second)
		}
		for range 30 {
			appendNow()
			c.verify()
		}
		appendNow(0)
		appendNow(1)
		seen := c.watch()
		c.wantAtEachQuorum(200 + 32*40)
		if age := time.Since(seen.oldest); age > verifiedAge {
			t.Errorf("a follower has scanned events of the last %s", age)
		}
	})
}

// The first slice of a page ends about where the old events begin.
func TestNoSliverIsCutOffASpan(t *testing.T) {
	now := idAt(0).Time()
	ago := func(from, to time.Duration) round.Span {
		return round.Between(now.Add(-from*time.Second).UnixNano(), now.Add(-to*time.Second).UnixNano())
	}
	for span, want := range map[round.Span]round.Span{
		ago(600, 0): ago(600, 60), ago(600, 59): ago(600, 59), ago(600, 300): ago(600, 300), ago(61, 1): {}, ago(30, 0): {},
	} {
		if old, found := oldPart(span, now); found != (want != round.Span{}) || found && old != want {
			t.Errorf("from %s to %s: found %v, up to %s", span.First.Time(), span.Last.Time(), found, old.Last.Time())
		}
	}
}

func TestEventsOnBothSidesOfTheCutCountOnce(t *testing.T) {
	inVerifiedCluster(t, 3, func(t *testing.T, c *cluster) {
		cut := time.Now().Add(time.Hour)
		for i := range 5 {
			at := cut.Add(time.Duration(i-2) * 100)
			c.put("s1", event.FirstID(at), 1, "1")
			c.put("s1", event.LastID(at), 1, "1")
		}
		c.flush()
		c.verify()
		c.put("s1", event.FirstID(cut.Add(verifiedAge/2)), 1, "1", 0)
		c.flush()
		time.Sleep(time.Until(cut.Add(verifiedAge)))
		seen := c.watch()
		c.wantCount(everything, c.options(), 211)
		if !seen.oldest.Equal(cut) {
			t.Errorf("followers have scanned from %s, want %s", seen.oldest, cut)
		}
	})
}

// A restart forgets what has arrived, so a baseline from before it proves nothing.
func TestRestartVoidsEarlierBaselines(t *testing.T) {
	inVerifiedCluster(t, 3, func(t *testing.T, c *cluster) {
		c.put("s1", idAt(500), 1, "1", 0)
		c.flush()
		lacking := c.view.Load().Ring.Writers(c.table.Placement, token.Of([]byte("s1")).Range())[0]
		for i, n := range c.nodes {
			if i != int(lacking) {
				c.nodes[i] = c.start(i, replica.DefaultConfig(), n.Engine())
			}
		}
		c.wantAtEachQuorum(201)
	})
}

func TestRestoredCopyIsNotCoveredByEarlierBaselines(t *testing.T) {
	inCluster(t, 3, 20_000, func(t *testing.T, c *cluster) {
		change := func(change schema.Change) {
			c.catalog = c.catalog.WithSchema(change(c.catalog.Schema))
			c.view.Store(c.catalog.View())
			for _, n := range c.nodes {
				if err := n.Adopt(t.Context(), c.view.Load()); err != nil {
					t.Fatal(err)
				}
			}
		}
		copied := *c.table.Table
		change(schema.CreateKeyspace("shop", c.catalog.Schema.Keyspace(schema.BuiltinKeyspace).Replication))
		copied.Keyspace, copied.Name = "shop", "events_then"
		id := c.catalog.Schema.NextTable
		change(schema.CreateOffline(copied, "l", time.Now()))
		c.verify()
		c.table = c.view.Load().Table(id)
		c.put("s1", idAt(1), 1, "1")
		c.put("s1", idAt(2), 1, "1", 0)
		c.flush()
		change(schema.BringOnline(id, schema.Naming{Keyspace: schema.BuiltinKeyspace, Name: "events", Replaces: schema.EventsTable}))
		c.table = c.view.Load().Table(id)
		c.wantAtEachQuorum(2)
	})
}

// lead makes node 0 the leader of all ranges, with the marks of node 1.
func (c *cluster) lead() round.Reply {
	ctx, peer := c.t.Context(), c.view.Load().Ring.Member(1).ID
	call := round.Call{Version: c.view.Load().Version.Number, Table: c.table.ID, Role: round.Report, Program: c.logs(everything, 1).Program.Encode()}
	call.Scope = round.Scope{Ranges: token.AllRanges(), Span: round.Between(0, time.Now().UnixNano())}
	report := must(c.nodes[1].Query(ctx, kit.Node(1), &call))
	call.Role, call.Marks = round.Leader, []round.ReplicaMarks{{Node: peer, Ranges: call.Ranges, Marks: report.Marks}}
	return must(c.nodes[0].Query(ctx, kit.Node(1), &call))
}

func TestLeaderWantsTheBaselinesThatItLacks(t *testing.T) {
	inVerifiedCluster(t, 3, func(t *testing.T, c *cluster) {
		v, id := c.view.Load(), token.Of([]byte("s1")).Range()
		wanted := func() token.Set {
			return c.nodes[0].Sums.WantedBaselines(v.Ring.Member(1).ID, v.Ring.PlacementName(c.table.Placement))
		}
		if !c.lead().Confirmed || !wanted().Empty() {
			t.Error("a verified leader has not confirmed the marks")
		}
		c.put("s1", idAt(500), 1, "1")
		c.flush()
		if one := token.Between(id, id); c.lead().Behind != one || wanted() != one || !wanted().Empty() {
			t.Error("the leader is not behind in just the range that was written, or does not say so once")
		}
		c.nodes[1] = c.start(1, replica.DefaultConfig(), c.nodes[1].Engine())
		if reply := c.lead(); reply.Confirmed || !reply.Behind.Empty() || wanted() != token.AllRanges() {
			t.Error("after its peer's restart, the leader does not fall back to digests in all ranges")
		}
	})
}

// The damaged replica may have lost a write that only it and the third replica had.
func TestDamagedReplicaVouchesForNothing(t *testing.T) {
	inVerifiedCluster(t, 3, func(t *testing.T, c *cluster) {
		id := token.Of([]byte("s1")).Range()
		gap := storage.Gap{Span: storage.Span{Lower: c.rowKey("s1", idAt(0)), Upper: c.rowKey("s1", idAt(90))}, Stage: storage.Damaged, Ranges: []token.RangeID{id}}
		store := c.nodes[1].Engine()
		if err := store.Meta().Set("replica/gaps", must(json.Marshal([]storage.Gap{gap}))); err != nil {
			t.Fatal(err)
		}
		c.nodes[1] = c.start(1, replica.DefaultConfig(), store)
		call := round.Call{Version: c.view.Load().Version.Number, Table: c.table.ID, Role: round.Report}
		call.Scope = round.Scope{Ranges: token.Between(id, id), Span: round.Between(0, time.Now().UnixNano())}
		if report := must(c.nodes[1].Query(t.Context(), kit.Node(1), &call)); report.Marks[0] != round.NoMark {
			t.Errorf("the mark is %d", report.Marks[0])
		}
	})
}

func TestMarksSurviveFailingReplicas(t *testing.T) {
	inVerifiedCluster(t, 3, func(t *testing.T, c *cluster) {
		for _, failing := range []round.Role{round.Report, round.Leader} {
			for failures := range int64(3) {
				var calls atomic.Int64
				c.before = func(ctx context.Context, to int, call *round.Call) error {
					if call.Role == failing && (to == 0 || failing == round.Report) && calls.Add(1) <= failures {
						<-ctx.Done()
					}
					return ctx.Err()
				}
				c.wantCount(everything, c.options(), 200)
				time.Sleep(time.Minute) // the coordinator forgets the failures
			}
		}
		c.nodes[1].dead, c.nodes[2].dead = true, true
		if n, err := c.count(t.Context(), everything, c.options()); !errors.As(err, new(*quorum.UnavailableError)) {
			t.Errorf("without a quorum: %d events, and error %v", n, err)
		}
	})
}

// Each phase makes writes that reach all replicas, verifies, and then makes a few that one replica misses.
// A range that has missed a write is never verified again.
func TestConfirmedQueriesEqualTheModel(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		m := &model{Rand: rand.New(rand.NewPCG(9, 41)), origin: time.Now(), rows: map[modelKey]*modelRow{}}
		m.cluster = newCluster(t, 3, func(c *replica.Config) { c.MaxLooked = pick(m.Rand, 200, 20_000) })
		for i := range 30 {
			m.ids = append(m.ids, event.KeyID(m.origin.Add(-time.Duration(i*i*i*i)*time.Second), nil))
		}
		equal := token.AllRanges()
		for range 3 {
			for range 150 {
				m.mutate(1 << 20)
			}
			m.flush()
			m.seal()
			m.verifyRanges(equal)
			for range 3 {
				m.mutate(1)
			}
			for _, n := range m.nodes {
				for _, entry := range n.pending {
					at, _ := record.KeyToken(entry[0])
					equal = equal.Without(token.Between(at.Range(), at.Range()))
				}
			}
			m.flush()
			for _, query := range modelQueries[:min(8, len(modelQueries))] {
				m.check(query)
			}
		}
		if m.confirmedRounds() == 0 {
			t.Error("no round was confirmed by baselines")
		}
	})
}
