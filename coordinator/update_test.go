package coordinator

import (
	"errors"
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/dunlindb/dunlin/internal/model/record"
	"github.com/dunlindb/dunlin/internal/process/hlc"
	"github.com/dunlindb/dunlin/internal/quorum"
	"github.com/dunlindb/dunlin/internal/test/kit"
	"github.com/dunlindb/dunlin/ring/token"
)

// Clients of all coordinators append to one register over a network that delays and loses messages.
// The register then is the order of all updates, and every answer must be the part of it before its own.
func TestUpdatesOfOneRegisterHaveOneOrder(t *testing.T) {
	paxosTest(t, 3, func(t *testing.T, p *paxosCluster) {
		var mu sync.Mutex // guards draw, found and refused
		draw := rand.New(rand.NewPCG(1, 2))
		p.follow(func(paxosMessage) fate {
			mu.Lock()
			delay, luck := time.Duration(draw.IntN(1000))*time.Microsecond, draw.IntN(20)
			mu.Unlock()
			time.Sleep(delay)
			return fate(max(0, luck-17))
		})
		found, refused := map[string]string{}, map[string]bool{}
		var clients sync.WaitGroup
		for client := range 18 {
			clients.Go(func() {
				for i := range 15 {
					name := fmt.Sprintf("<%d.%d>", client, i)
					q := p.appending(name)
					q.Write.Timeout = time.Second
					result, err := p.nodes[client%3].coordinator.Update(t.Context(), q)
					failure, _ := errors.AsType[*SerialError](err)
					mu.Lock()
					switch {
					case err == nil:
						found[name] = result.Answer.(string)
					case failure == nil:
						t.Error(err)
					case !failure.Proposed:
						refused[name] = true
					}
					mu.Unlock()
				}
			})
		}
		clients.Wait()
		time.Sleep(time.Second)
		p.follow(nil)
		result, err := p.nodes[0].coordinator.Update(t.Context(), p.appending(""))
		if err != nil {
			t.Fatal(err)
		}
		final := result.Answer.(string)
		for name, before := range found {
			if !strings.HasPrefix(final, before+name) || strings.Count(final, name) != 1 {
				t.Fatalf("%s has found %s, but the register is %s", name, before, final)
			}
		}
		for name := range refused {
			if strings.Contains(final, name) {
				t.Errorf("%s was refused, and has taken effect", name)
			}
		}
		ballots, updates := p.metric(0, "paxos_attempts_total", "decided"), p.metric(0, "paxos_statements_total")
		if len(found) < 150 || updates < 2*ballots {
			t.Errorf("%d of 270 updates have succeeded; on one node %v have shared %v ballots", len(found), updates, ballots)
		}
	})
}

func TestSerialReadOfASettledPartitionWritesNothing(t *testing.T) {
	paxosTest(t, 3, func(t *testing.T, p *paxosCluster) {
		p.shows(1, "")
		p.succeeds(0, p.appending("a"), "")
		p.follow(func(m paxosMessage) fate { return dropIf(m.step != inspecting) })
		p.shows(1, "a")
	})
}

// Updates with different rows share a ballot, and each sees its own rows as the one before has left them.
func TestUpdatesShareABallot(t *testing.T) {
	paxosTest(t, 3, func(t *testing.T, p *paxosCluster) {
		p.follow(func(paxosMessage) fate {
			time.Sleep(time.Millisecond)
			return delivered
		})
		var all sync.WaitGroup
		for i := range 10 {
			all.Go(func() {
				q := &UpdateRequest{Read: p.rows(i-1+10, i+10)}
				q.Decide = func(current *ReadResult, w *Write) (any, error) {
					put(t, w, "p", i+10, "v")
					return len(current.Rows), nil
				}
				result, err := p.nodes[0].coordinator.Update(t.Context(), q)
				if err != nil || result.Answer != min(i, 1) {
					t.Errorf("update %d: %+v, %v", i, result, err)
				}
			})
			synctest.Wait()
		}
		all.Wait()
		if n := p.metric(0, "paxos_attempts_total"); n != 2 {
			t.Errorf("%v ballots, want one for the first update and one for the others", n)
		}
	})
}

// The last rows are deleted on one replica only, and by a pending proposal.
func TestUpdateReadsOnBehindDeletedRows(t *testing.T) {
	paxosTest(t, 3, func(t *testing.T, p *paxosCluster) {
		remove := func(w *Write, number int) {
			addRow(t, w, "p", number, &record.Row{Deletion: record.Deletion{Timestamp: int64(w.Timestamp()), Seconds: w.Born().Seconds()}})
		}
		p.plain(WriteOptions{Level: quorum.All}, func(w *Write) {
			for i := range 5 {
				put(t, w, "p", i, fmt.Sprint(i))
			}
		})
		p.follow(only(0))
		p.plain(WriteOptions{Level: quorum.One}, func(w *Write) { remove(w, 4) })
		p.strand(&UpdateRequest{Read: p.rows(3), Decide: func(_ *ReadResult, w *Write) (any, error) {
			remove(w, 3)
			return nil, nil
		}}, []int{0, 1}, []int{0, 1})
		p.follow(only(0, 1))
		last := &UpdateRequest{Read: p.rows()}
		last.Read.Reverse, last.Read.MaxRows = true, 1
		last.Decide = func(current *ReadResult, _ *Write) (any, error) {
			return fmt.Sprint(numbers(t, last.Read.Table, current.Rows), current.More), nil
		}
		p.succeeds(1, last, "map[2:2] true")
	})
}

// An update passes far more dead rows than an attempt may hold, and writes above all of them.
func TestUpdatePassesAnyAmountOfDeadRows(t *testing.T) {
	const dead = 100 * snapshotPages
	for name, kill := range map[string]func(timestamp, now int64) *record.Row{
		"deleted": func(timestamp, now int64) *record.Row {
			return &record.Row{Deletion: record.Deletion{Timestamp: timestamp, Seconds: now}}
		},
		"expired": func(timestamp, now int64) *record.Row {
			return &record.Row{Cells: []record.Cell{{Column: kit.Column, Timestamp: timestamp, TTL: 1, Expiry: now, Value: make([]byte, 100)}}}
		},
	} {
		paxosTest(t, 3, func(t *testing.T, p *paxosCluster) {
			p.nodes[0].coordinator.cfg.PageBytes = 300
			ahead := int64(hlc.FromTime(time.Now().Add(4 * time.Second)))
			p.plain(WriteOptions{Level: quorum.All}, func(w *Write) {
				put(t, w, "p", 0, "live")
				for i := 1; i < dead; i++ {
					addRow(t, w, "p", i, kill(int64(w.Timestamp()), w.Born().Seconds()))
				}
				addRow(t, w, "p", dead, kill(ahead, w.Born().Seconds()))
			})
			q := &UpdateRequest{Read: p.rows()}
			q.Read.Reverse, q.Read.MaxRows = true, 1
			q.Decide = func(current *ReadResult, w *Write) (any, error) {
				put(t, w, "p", dead, name)
				return fmt.Sprint(numbers(t, q.Read.Table, current.Rows)), nil
			}
			p.succeeds(0, q, "map[0:live]")
			p.succeeds(0, q, fmt.Sprint(map[int]string{dead: name}))
		})
	}
}

// Live rows count toward the limit with their visible cells only, and survive the pages that follow.
func TestUpdateKeepsLiveRowsAmongDeadCells(t *testing.T) {
	paxosTest(t, 3, func(t *testing.T, p *paxosCluster) {
		const rows = 4 * snapshotPages
		p.nodes[0].coordinator.cfg.PageBytes = 1000
		p.plain(WriteOptions{Level: quorum.All}, func(w *Write) {
			for i := range rows {
				put(t, w, "p", i, "v")
				expired := record.Cell{Column: kit.Column + 1, Timestamp: int64(w.Timestamp()), TTL: 1, Expiry: w.Born().Seconds(), Value: make([]byte, 600)}
				addRow(t, w, "p", i, &record.Row{Cells: []record.Cell{expired}})
			}
		})
		q := &UpdateRequest{Read: p.rows()}
		q.Decide = func(current *ReadResult, _ *Write) (any, error) {
			return strings.Count(fmt.Sprint(numbers(t, q.Read.Table, current.Rows)), ":v"), nil
		}
		p.succeeds(0, q, rows)
	})
}

func TestSerialReadPages(t *testing.T) {
	paxosTest(t, 3, func(t *testing.T, p *paxosCluster) {
		p.follow(only(0, 1))
		p.plain(WriteOptions{}, func(w *Write) {
			for i := range 7 {
				put(t, w, "p", i, "v")
			}
		})
		p.follow(func(m paxosMessage) fate { return dropIf(m.to == 0) })
		q, seen := p.rows(), map[int]string{}
		q.MaxRows, q.Options.Serial = 3, true
		for pages := 1; ; pages++ {
			result, err := p.nodes[1].coordinator.Read(t.Context(), &q)
			if err != nil || len(result.Rows) > 3 || pages > 3 {
				t.Fatalf("page %d: %+v, %v", pages, result, err)
			}
			maps.Copy(seen, numbers(t, q.Table, result.Rows))
			if !result.More {
				break
			}
			q.Start = append(result.End, 0)
		}
		if repaired, err := p.nodes[2].read(t, quorum.One, "p"); len(seen) != 7 || len(repaired) != 7 {
			t.Errorf("the pages have %v; the replica that was behind has %v, %v", seen, repaired, err)
		}
	})
}

func TestUpdateLevels(t *testing.T) {
	paxosTest(t, 3, func(t *testing.T, p *paxosCluster) {
		at := func(level quorum.Level, text string) *UpdateRequest {
			q := p.appending(text)
			q.Write.Level = level
			return q
		}
		if result := p.succeeds(0, at(quorum.All, "a"), ""); result.Acks != 3 {
			t.Errorf("%d replicas have acknowledged at level all", result.Acks)
		}
		p.follow(only(0, 1))
		p.fails(0, at(quorum.All, "b"), true, true)
		p.follow(noCommits)
		p.succeeds(0, at(quorum.Any, "c"), "ab")
		p.follow(nil)

		p.nodes[2].behave(func(n *node) { n.dead = true })
		_, err := p.nodes[0].coordinator.Update(t.Context(), at(quorum.All, "x"))
		if unavailable, ok := err.(*quorum.UnavailableError); !ok || unavailable.Sent {
			t.Errorf("at level all with a replica down: %v", err)
		}
		p.nodes[1].behave(func(n *node) { n.dead = true })
		p.fails(0, at(quorum.One, "x"), false, false)
		p.nodes[1].behave(func(n *node) { n.dead = false })
		p.shows(0, "abc")
	})
}

// A failed condition has no commit, and a commit above the quorum is a second one.
func TestEachUpdateIsOneRequest(t *testing.T) {
	paxosTest(t, 3, func(t *testing.T, p *paxosCluster) {
		p.succeeds(0, p.appending(""), "")
		p.succeeds(0, p.appending(""), "")
		atAll := p.appending("a")
		atAll.Write.Level = quorum.All
		p.succeeds(0, atAll, "")
		p.follow(noCommits)
		p.fails(0, p.appending("b"), true, true)
		ok, failed, rows := p.metric(0, "requests_total", "write", "ok"), p.metric(0, "requests_total", "write", "failed"), p.metric(0, "rows_written_total")
		if ok != 3 || failed != 1 || rows != 1 {
			t.Errorf("%v requests are ok, %v have failed, and %v rows were written; want 3, 1 and 1", ok, failed, rows)
		}
	})
}

// The rows of all updates together are more than an attempt reads, but those of each one are not.
func TestUpdatesThatReadTooMuchTogetherTakeTurns(t *testing.T) {
	paxosTest(t, 3, func(t *testing.T, p *paxosCluster) {
		const updates = 4 * snapshotPages
		value := strings.Repeat("x", 600)
		p.nodes[0].coordinator.cfg.PageBytes = 1000
		p.plain(WriteOptions{Level: quorum.All}, func(w *Write) {
			for i := range updates {
				put(t, w, "p", i, value)
			}
		})
		p.follow(func(paxosMessage) fate {
			time.Sleep(time.Millisecond)
			return delivered
		})
		var all sync.WaitGroup
		for i := range updates {
			all.Go(func() {
				q := &UpdateRequest{Read: p.rows(updates - 1 - i)}
				q.Decide = func(current *ReadResult, _ *Write) (any, error) { return len(current.Rows), nil }
				if result, err := p.nodes[0].coordinator.Update(t.Context(), q); err != nil || result.Answer != 1 {
					t.Errorf("update %d: %+v, %v", i, result, err)
				}
			})
			synctest.Wait()
		}
		all.Wait()
		whole := p.appending("")
		whole.Read = p.rows()
		if _, err := p.nodes[0].coordinator.Update(t.Context(), whole); !errors.As(err, new(*TooLargeError)) {
			t.Errorf("an update that reads them all: %v", err)
		}
	})
}

func TestUpdateRefusals(t *testing.T) {
	paxosTest(t, 3, func(t *testing.T, p *paxosCluster) {
		mine := errors.New("mine")
		for want, decide := range map[string]func(*ReadResult, *Write) (any, error){
			"mine": func(_ *ReadResult, w *Write) (any, error) {
				put(t, w, "p", 0, "x")
				return nil, mine
			},
			"only change the partition": func(_ *ReadResult, w *Write) (any, error) {
				put(t, w, "p", 0, "x")
				put(t, w, "other", 0, "x")
				return nil, nil
			},
			"at most 100 are accepted": func(_ *ReadResult, w *Write) (any, error) {
				_, err := w.Add(p.rows().Table, token.Of([]byte("p")), kit.Rows.Key("p", 0), kit.Fragment(1, strings.Repeat("x", 100)))
				return nil, err
			},
		} {
			q := &UpdateRequest{Read: p.rows(0), Write: WriteOptions{MaxBytes: 100}, Decide: decide}
			if _, err := p.nodes[0].coordinator.Update(t.Context(), q); err == nil || !strings.Contains(err.Error(), want) {
				t.Errorf("the error is %v, want %q", err, want)
			}
		}
		p.shows(0, "")
	})
}

// Updates that do not fit one proposal together take turns.
func TestLargeUpdatesTakeTurns(t *testing.T) {
	paxosTest(t, 3, func(t *testing.T, p *paxosCluster) {
		p.nodes[1].coordinator.cfg.MutationBytes = 1000
		large := strings.Repeat("x", 600)
		p.strand(p.appending(large), []int{0, 1, 2}, []int{0, 1, 2})
		p.succeeds(1, p.appending("b"), large)
		if n := p.metric(1, "paxos_attempts_total", "decided"); n != 2 {
			t.Errorf("%v ballots, want one for the inherited proposal and one for the update", n)
		}
	})
}

func TestLocalSerialNeedsOnlyItsDatacenter(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		members := kit.Members(6)
		for i := 3; i < 6; i++ {
			members[i].Datacenter = "dc2"
		}
		p := newPaxosCluster(t, kit.Cluster(t, members, 3, kit.Rows).View())
		local := func(text string) *UpdateRequest {
			q := p.appending(text)
			q.Local, q.Write.Level = true, quorum.LocalQuorum
			return q
		}
		p.follow(only(0, 1))
		p.succeeds(0, local("a"), "")
		p.fails(0, p.appending("x"), false, false)
		p.follow(only(1, 2))
		p.succeeds(2, local("b"), "a")
		time.Sleep(time.Minute)
	})
}

func TestPendingProposalHoldsTheFenceUntilItIsCompleted(t *testing.T) {
	paxosTest(t, 3, func(t *testing.T, p *paxosCluster) {
		time.Sleep(time.Second)
		before := hlc.FromTime(time.Now())
		p.strand(p.appending("a"), []int{0, 1}, []int{2})
		time.Sleep(time.Hour)
		holder, now := p.by[p.nodes[2].id], hlc.FromTime(time.Now())
		unfinished, err := holder.Proposals.Unfinished(t.Context(), time.Second)
		if err != nil || len(unfinished) != 1 || holder.Proposals.Before(now) != before-1 {
			t.Fatalf("unfinished are %v, %v; the fence may rise to %d, want %d", unfinished, err, holder.Proposals.Before(now), before-1)
		}
		p.follow(only(1, 2))
		if err := p.nodes[2].coordinator.FinishProposal(t.Context(), unfinished[0]); err != nil {
			t.Fatal(err)
		}
		synctest.Wait()
		got, err := p.nodes[1].read(t, quorum.One, "p")
		if err != nil || got[0] != "a" || holder.Proposals.Before(now) != now {
			t.Errorf("a plain read shows %v, %v; the fence may rise to %d, want %d", got, err, holder.Proposals.Before(now), now)
		}
	})
}

func TestJoinSpans(t *testing.T) {
	span := func(start, end string) record.Span {
		if end == "" {
			return record.Span{Start: []byte(start)}
		}
		return record.Span{Start: []byte(start), End: []byte(end)}
	}
	got := joinSpans([]record.Span{span("x", "y"), span("b", "c"), span("a", "d"), span("d", "e"), span("g", "h"), span("w", "")})
	want := []record.Span{span("a", "e"), span("g", "h"), span("w", "")}
	if !slices.EqualFunc(got, want, func(a, b record.Span) bool { return fmt.Sprint(a) == fmt.Sprint(b) }) {
		t.Errorf("%q, want %q", got, want)
	}
}

// BenchmarkUpdate counts the work of a coordinator and of three replicas in memory.
func BenchmarkUpdate(b *testing.B) {
	for _, c := range []struct {
		name          string
		clients, keys int
		plain         bool
	}{{"plain write", 1, 1 << 20, true}, {"uncontended", 1, 1 << 20, false}, {"64 clients on one key", 64, 1, false}} {
		b.Run(c.name, func(b *testing.B) {
			p := newPaxosCluster(b, kit.Cluster(b, kit.Members(3), 3, kit.Rows).View())
			for _, n := range p.nodes { // as Run does
				n.coordinator.workers.Open()
				defer n.coordinator.workers.Close()
			}
			b.ReportAllocs()
			b.ResetTimer()
			var clients sync.WaitGroup
			for client := range c.clients {
				clients.Go(func() {
					for i := client; i < b.N; i += c.clients {
						partition := fmt.Sprint(i % c.keys)
						write := func(w *Write) { put(b, w, partition, 0, "value") }
						if c.plain {
							p.plain(WriteOptions{}, write)
							continue
						}
						q := &UpdateRequest{Read: p.rows(0), Decide: func(_ *ReadResult, w *Write) (any, error) {
							write(w)
							return nil, nil
						}}
						q.Read.Partition = []byte(partition)
						if _, err := p.nodes[client%3].coordinator.Update(b.Context(), q); err != nil {
							b.Error(err)
						}
					}
				})
			}
			clients.Wait()
		})
	}
}
