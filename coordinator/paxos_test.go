package coordinator

import (
	"errors"
	"slices"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/dunlindb/dunlin/internal/model/record"
	"github.com/dunlindb/dunlin/internal/peer/cas"
	"github.com/dunlindb/dunlin/internal/peer/wire"
	"github.com/dunlindb/dunlin/internal/process/hlc"
	"github.com/dunlindb/dunlin/internal/quorum"
	"github.com/dunlindb/dunlin/internal/test/kit"
	"github.com/dunlindb/dunlin/ring"
	"github.com/dunlindb/dunlin/ring/token"
)

// Each test here is the shortest schedule that needs one rule of the protocol. scripts/planted.sh
// takes the rules out.

func noCommits(m paxosMessage) fate { return dropIf(m.step == committing) }

func TestPaxosInheritsWhatIsNotCommitted(t *testing.T) {
	paxosTest(t, 3, func(t *testing.T, p *paxosCluster) {
		p.follow(noCommits)
		p.fails(0, p.appending("a"), true, true)
		p.follow(nil)
		p.succeeds(1, p.appending("b"), "a")
		p.shows(2, "ab")
	})
}

func TestPaxosSerialReadCompletesAPendingProposal(t *testing.T) {
	paxosTest(t, 3, func(t *testing.T, p *paxosCluster) {
		p.follow(noCommits)
		p.fails(0, p.appending("a"), true, true)
		p.follow(nil)
		p.shows(1, "a")
		if got, err := p.nodes[2].read(t, 0, "p"); err != nil || got[0] != "a" {
			t.Errorf("a plain read after the serial one shows %v, %v", got, err)
		}
	})
}

// The responses to an accept are lost, and another coordinator builds on it before the retry.
func TestPaxosRetryAppliesOnce(t *testing.T) {
	paxosTest(t, 3, func(t *testing.T, p *paxosCluster) {
		retry := p.holdRetry(p.appending("a"))
		p.succeeds(1, p.appending("b"), "a")
		if result, err := retry(); err != nil || result.Answer != "" {
			t.Errorf("the retry has %+v, %v; want the answer of the first attempt", result, err)
		}
		p.shows(2, "ab")
	})
}

// A write is accepted by one replica. Whoever has not seen it must rule it out.
func TestPaxosWhatWasMissedNeverAppears(t *testing.T) {
	for name, miss := range map[string]func(p *paxosCluster){
		"serial read":      func(p *paxosCluster) { p.shows(1, "") },
		"failed condition": func(p *paxosCluster) { p.succeeds(1, p.appending(""), "") },
	} {
		t.Run(name, func(t *testing.T) {
			paxosTest(t, 3, func(t *testing.T, p *paxosCluster) {
				p.strand(p.appending("a"), []int{0, 1}, []int{2})
				p.follow(only(0, 1))
				miss(p)
				p.follow(only(1, 2))
				p.shows(1, "")
			})
		})
	}
}

// All replicas of a read are settled, but the empty proposal that two of them have is not decided.
func TestPaxosSerialReadNeedsOneBallot(t *testing.T) {
	paxosTest(t, 5, func(t *testing.T, p *paxosCluster) {
		p.strand(p.appending("a"), []int{0, 1, 2}, []int{4})
		p.strand(p.appending(""), []int{0, 1, 2}, []int{0, 1})
		p.follow(only(0, 1, 3))
		p.shows(1, "")
		p.follow(only(2, 3, 4))
		p.shows(1, "")
	})
}

// Replica 1 answers a prepare before a commit reaches it. Replica 0 answers after the finish, but has
// missed the commit.
func TestPaxosReadsAgainIfProposalsDiffer(t *testing.T) {
	paxosTest(t, 3, func(t *testing.T, p *paxosCluster) {
		commit, finished := make(chan struct{}), make(chan struct{})
		p.follow(func(m paxosMessage) fate {
			switch {
			case m.from == 0 && m.step == committing:
				<-commit
				return dropIf(m.to == 0)
			case m.from == 0:
				return dropIf(m.to == 1)
			case m.to == 0 && m.step == preparing:
				<-finished
			}
			return dropIf(m.to == 2)
		})
		var second sync.WaitGroup
		go func() {
			defer close(finished)
			if _, err := p.nodes[0].coordinator.Update(t.Context(), p.appending("a")); err != nil {
				t.Error(err)
			}
			time.Sleep(time.Millisecond)
		}()
		time.Sleep(time.Millisecond)
		second.Go(func() {
			result, err := p.nodes[1].coordinator.Update(t.Context(), p.appending("b"))
			if err != nil || result.Answer != "a" {
				t.Errorf("the second update has %+v, %v; want it to find the first", result, err)
			}
		})
		time.Sleep(time.Millisecond)
		close(commit)
		second.Wait()
	})
}

func TestPaxosCountsCurrentAndNextReplicas(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		join := ring.Plan{Kind: "join", Join: []ring.Member{kit.Member(4)}}
		view := kit.Cluster(t, kit.Members(3), 3, kit.Rows).Announce(join).Advance().View()
		p := newPaxosCluster(t, view)
		q := p.appending("")
		for placement := q.Read.Table.Placement; !view.Ring.Changes(placement, token.Of(q.Read.Partition).Range()); {
			q.Read.Partition = append(q.Read.Partition, 'p')
		}
		id := token.Of(q.Read.Partition).Range()
		current, next := view.Ring.Current(q.Read.Table.Placement, id), view.Ring.Next(q.Read.Table.Placement, id)
		leaves := slices.IndexFunc(current, func(i uint16) bool { return !slices.Contains(next, i) })
		stays := int(current[(leaves+1)%3])
		p.follow(only(int(current[leaves]), stays))
		p.fails(0, q, false, false)
		p.follow(only(3, stays))
		p.fails(0, q, false, false)
		p.follow(only(int(current[leaves]), 3, stays))
		p.succeeds(0, q, "")
	})
}

func TestPaxosWritesAboveWhatItHasRead(t *testing.T) {
	paxosTest(t, 3, func(t *testing.T, p *paxosCluster) {
		ahead := hlc.FromTime(time.Now().Add(4 * time.Second))
		p.plain(WriteOptions{Timestamp: ahead}, func(w *Write) { put(t, w, "p", 0, "z") })
		first := p.succeeds(1, p.appending("a"), "z")
		p.shows(2, "za")

		blind := &UpdateRequest{Read: p.rows(1), Decide: func(_ *ReadResult, w *Write) (any, error) {
			put(t, w, "p", 1, "v")
			return nil, nil
		}}
		if second := p.succeeds(2, blind, nil); second.Timestamp <= first.Timestamp {
			t.Errorf("the timestamp %d follows %d", second.Timestamp, first.Timestamp)
		}
	})
}

// A proposal is committed and not finished. Then a plain write deletes its row.
func TestPaxosInheritedRowsStayDeleted(t *testing.T) {
	paxosTest(t, 3, func(t *testing.T, p *paxosCluster) {
		p.follow(func(m paxosMessage) fate { return dropIf(m.step == finishing) })
		p.succeeds(0, p.appending("a"), "")
		time.Sleep(time.Second)
		p.plain(WriteOptions{}, func(w *Write) {
			addRow(t, w, "p", 0, &record.Row{Deletion: record.Deletion{Timestamp: int64(w.Timestamp()), Seconds: w.Born().Seconds()}})
		})
		p.succeeds(1, p.appending("b"), "")
	})
}

// A node whose clock is ahead has seen a lease expire. No other may show it afterwards.
func TestPaxosExpiredStaysExpired(t *testing.T) {
	paxosTest(t, 3, func(t *testing.T, p *paxosCluster) {
		fast := hlc.New(func() time.Time { return time.Now().Add(4 * time.Second) }, 0, 5*time.Second)
		fast.Raise(hlc.FromTime(time.Now().Add(time.Hour)))
		p.nodes[1].coordinator.env.Clock = fast
		p.succeeds(0, &UpdateRequest{Read: p.rows(0), Decide: func(current *ReadResult, w *Write) (any, error) {
			cell := record.Cell{Column: kit.Column, Timestamp: int64(w.Timestamp()), TTL: 30, Expiry: current.Now + 30, Value: []byte("held")}
			addRow(t, w, "p", 0, &record.Row{Cells: []record.Cell{cell}})
			return nil, nil
		}}, nil)
		time.Sleep(10 * time.Second)
		p.shows(1, "held")
		time.Sleep(17 * time.Second)
		p.shows(1, "")
		p.shows(2, "")
	})
}

// An update has waited so long that a proposal need not name its earlier attempt any more.
func TestPaxosGivesUpWhenItCannotTell(t *testing.T) {
	paxosTest(t, 3, func(t *testing.T, p *paxosCluster) {
		start := time.Now()
		p.follow(func(m paxosMessage) fate {
			if m.from != 0 || m.step != accepting || time.Since(start) > 80*time.Second {
				return delivered
			}
			if time.Since(start) == 0 {
				return unanswered
			}
			time.Sleep(5 * time.Second)
			return dropped
		})
		var others sync.WaitGroup
		others.Go(func() {
			time.Sleep(72 * time.Second)
			if _, err := p.nodes[1].coordinator.Update(t.Context(), p.appending("b")); err != nil {
				t.Error(err)
			}
		})
		q := p.appending("a")
		q.Write.Timeout = 2 * time.Minute
		p.fails(0, q, true, false)
		others.Wait()
		p.shows(2, "ab")
	})
}

// A replica whose clock is ahead has purged the inclusions of a finished proposal. Another coordinator
// builds on what is left, before the first one tries again.
func TestPaxosPassesOnThatInclusionsAreLost(t *testing.T) {
	paxosTest(t, 3, func(t *testing.T, p *paxosCluster) {
		retry := p.holdRetry(p.appending("a"))
		p.succeeds(1, p.appending(""), "a")
		synctest.Wait()
		tok := token.Of([]byte("p"))
		keys, form := [][]byte{cas.Key(kit.Rows.ID, tok, []byte("p"))}, record.PurgeForm{Expired: time.Now().Add(time.Hour).Unix()}
		for _, replica := range p.by {
			if _, err := replica.Purger.PurgeRows(t.Context(), tok.Range(), keys, form); err != nil {
				t.Fatal(err)
			}
		}
		p.succeeds(1, p.appending("b"), "a")
		_, err := retry()
		if e, ok := errors.AsType[*SerialError](err); !ok || !e.Proposed {
			t.Errorf("the retry ends with %v, want a timeout", err)
		}
		if quorum.ReceiptOf(err) == nil {
			t.Errorf("%v has no receipt", err)
		}
		p.shows(2, "ab")
	})
}

// A proposal is pending in the scope of a datacenter, but the keyspace has no other one any more, or not that one.
func TestPaxosCompletesAProposalOfAFormerScope(t *testing.T) {
	for _, scope := range []cas.Scope{cas.Scope(kit.Member(1).Datacenter), "removed"} {
		paxosTest(t, 3, func(t *testing.T, p *paxosCluster) {
			ballot := hlc.FromTime(time.Now())
			proposal := cas.Proposal{Ballot: ballot, Born: ballot, Scope: scope}
			proposal.Entries = record.AppendEntry(nil, kit.Rows.Key("p", 0), kit.Fragment(int64(ballot), "a"))
			accept := cas.Request{Phase: cas.Accept, Scope: scope, Ballot: ballot, Proposal: proposal.Fragment()}
			accept.Read = wire.ReadRequest{Version: p.current().Version.Number, Table: kit.Rows.ID, Partition: []byte("p")}
			for _, replica := range p.by {
				if _, err := replica.Vote(t.Context(), p.nodes[0].id, &accept); err != nil {
					t.Fatal(err)
				}
			}
			holder := p.by[p.nodes[0].id]
			unfinished, err := holder.Proposals.Unfinished(t.Context(), 0)
			if err != nil || len(unfinished) != 1 {
				t.Fatalf("unfinished are %v, %v", unfinished, err)
			}
			if err := p.nodes[0].coordinator.FinishProposal(t.Context(), unfinished[0]); err != nil {
				t.Fatal(err)
			}
			synctest.Wait()
			if unfinished, err = holder.Proposals.Unfinished(t.Context(), 0); err != nil || len(unfinished) > 0 {
				t.Errorf("scope %q: still unfinished are %v, %v", scope, unfinished, err)
			}
			p.shows(2, "a")
		})
	}
}
