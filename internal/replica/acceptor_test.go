package replica

import (
	"errors"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/dunlindb/dunlin/internal/model/record"
	"github.com/dunlindb/dunlin/internal/peer/cas"
	"github.com/dunlindb/dunlin/internal/peer/wire"
	"github.com/dunlindb/dunlin/internal/process/hlc"
	"github.com/dunlindb/dunlin/internal/test/crashfs"
	"github.com/dunlindb/dunlin/internal/test/kit"
	"github.com/dunlindb/dunlin/ring/token"
	"github.com/dunlindb/dunlin/storage"
)

var (
	votedToken = token.Of([]byte("p"))
	votedKey   = cas.Key(kit.Rows.ID, votedToken, []byte("p"))
)

func pendingAt(ballot hlc.Timestamp) cas.Proposal {
	return cas.Proposal{Ballot: ballot, Born: ballot, Entries: entry("p", 1)}
}

// vote sends a request about partition "p". An accept is of pendingAt.
func (f *fixture) vote(t *testing.T, phase cas.Phase, ballot hlc.Timestamp) (cas.Response, wire.Code) {
	t.Helper()
	q := &cas.Request{Phase: phase, Ballot: ballot, Read: wire.ReadRequest{Version: 1, Table: kit.Rows.ID, Partition: []byte("p")}}
	if p := pendingAt(ballot); phase == cas.Accept {
		q.Proposal = p.Fragment()
	}
	response, err := f.Vote(t.Context(), peer, q)
	if refused, ok := errors.AsType[*wire.Error](err); ok {
		return response, refused.Verdict.Code
	}
	if err != nil {
		t.Fatal(err)
	}
	return response, wire.OK
}

func (f *fixture) expectVote(t *testing.T, phase cas.Phase, ballot, refused hlc.Timestamp) {
	t.Helper()
	if response, code := f.vote(t, phase, ballot); code != wire.OK || response.Refused != refused {
		t.Fatalf("phase %d at ballot %d: %v, refused for %d; want %d", phase, ballot, code, response.Refused, refused)
	}
}

func (f *fixture) expectNoVote(t *testing.T, ballot hlc.Timestamp, want wire.Code) {
	t.Helper()
	for _, phase := range []cas.Phase{cas.Prepare, cas.Accept} {
		if _, code := f.vote(t, phase, ballot); code != want {
			t.Fatalf("phase %d at ballot %d: %v, want %v", phase, ballot, code, want)
		}
	}
}

func (f *fixture) store(t *testing.T, p cas.Proposal) {
	t.Helper()
	g := group(record.AppendEntry(nil, votedKey, p.Fragment()))
	g.Born = p.Ballot
	f.mustApply(t, g)
}

func TestAcceptorKeepsItsPromises(t *testing.T) {
	f := start(t, 2, nil)
	f.expectVote(t, cas.Prepare, 10, 0)
	f.expectVote(t, cas.Prepare, 10, 10)
	f.expectVote(t, cas.Accept, 9, 10)
	f.expectVote(t, cas.Accept, 10, 0)
	f.expectVote(t, cas.Accept, 20, 0)
	f.expectVote(t, cas.Prepare, 15, 20)
	f.expectVote(t, cas.Inspect, 0, 0)
	f.expectVote(t, cas.Prepare, 21, 0)
}

func periodic(_ *Config, s *storage.Config) {
	s.Durability, s.SyncInterval = storage.Periodic, time.Minute
}

func TestVotesAreSyncedWithPeriodicDurability(t *testing.T) {
	fs := crashfs.New()
	f := newFixture(t, fs, 2, periodic)
	f.expectVote(t, cas.Accept, 10, 0)
	crashed := fs.CrashClone(vfs.CrashCloneCfg{})
	f.stop(t)

	f = newFixture(t, crashed, 2, periodic)
	defer f.stop(t)
	f.expectVote(t, cas.Prepare, 5, 10)
	if limit := f.Proposals.Before(100); limit != 0 {
		t.Errorf("before the pending proposals are known, fences may rise to %d", limit)
	}
	if unfinished, err := f.Proposals.Unfinished(t.Context(), 0); err != nil || len(unfinished) != 1 || f.Proposals.Before(100) != 9 {
		t.Errorf("after a start %v are unfinished (%v), and fences may rise to %d", unfinished, err, f.Proposals.Before(100))
	}
}

func TestBallotFromTheFutureIsRefused(t *testing.T) {
	f := start(t, 2, nil)
	f.env.Clock = hlc.New(time.Now, 0, time.Second)
	f.expectNoVote(t, hlc.FromTime(time.Now().Add(time.Hour)), wire.Failed)
}

// Tombstone GC drops promises and finished proposals, and the fence takes their place. It never
// drops a pending proposal, nor does a deletion of the partition hide one.
func TestCollectedVotesAreReplacedByTheFence(t *testing.T) {
	const ballot, horizon = 5e6, 1000
	f := start(t, 2, nil)
	purge := func() []byte {
		t.Helper()
		form := record.PurgeForm{Horizon: horizon, Expired: horizon, Dropped: record.Columns{0, 1}}
		_, err := f.Purger.PurgeRows(t.Context(), votedToken.Range(), [][]byte{votedKey}, form)
		stored, failed := f.engine.Get(votedKey)
		if err = errors.Join(err, failed); err != nil {
			t.Fatal(err)
		}
		return stored
	}
	f.expectVote(t, cas.Prepare, ballot, 0)
	f.expectVote(t, cas.Accept, ballot, 0)
	f.mustApply(t, group(kit.Rows.HeadEntry("p", record.Head{Deletion: record.Deletion{Timestamp: 2 * ballot, Seconds: 2 * horizon}})))
	if state, err := cas.DecodeState(purge(), ""); err != nil || !state.Proposal.Pending() {
		t.Fatalf("of a pending proposal is left %+v, %v", state, err)
	}
	f.store(t, pendingAt(ballot).Finished())
	if err := f.Fence.Raise(t.Context(), (horizon+1)*1e6); err != nil {
		t.Fatal(err)
	}
	if left := purge(); left != nil {
		t.Errorf("of a finished proposal is left %x", left)
	}
	f.expectNoVote(t, ballot-1, wire.Fenced)
	f.expectVote(t, cas.Inspect, 0, 0)
}

// Anti-entropy may bring a proposal after its finish.
func TestOnlyWhatIsStillPendingIsUnfinished(t *testing.T) {
	f := start(t, 2, nil)
	f.store(t, pendingAt(10).Finished())
	f.store(t, pendingAt(10))
	if unfinished, err := f.Proposals.Unfinished(t.Context(), 0); err != nil || len(unfinished) > 0 || f.Proposals.Before(100) != 100 {
		t.Errorf("%v are unfinished (%v), and fences may rise to %d", unfinished, err, f.Proposals.Before(100))
	}
}

func TestErasureWaitsForInheritedEntries(t *testing.T) {
	f := start(t, 2, nil)
	heir := pendingAt(30)
	heir.Born = 10
	for _, p := range []cas.Proposal{heir, heir.Finished()} {
		f.store(t, p)
		left, spans, err := f.Eraser.Left(t.Context(), kit.Rows.ID, []byte("p"), 20)
		hasVote := func(s storage.Span) bool { return storage.Gaps{s}.Has(votedKey) }
		if err != nil || left != p.Pending() || !slices.ContainsFunc(spans, hasVote) {
			t.Errorf("pending %v: left %v, %v, in %v", p.Pending(), left, err, spans)
		}
	}
}

func TestDamagedRangeAbstainsUntilItIsVerified(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		fs := vfs.NewMem()
		f := newFixture(t, fs, 2, nil)
		f.expectVote(t, cas.Accept, 10, 0)
		leaf, _ := record.LeafOf(votedKey)
		damaged := f.addGap(t, gap(storage.Dropping, leaf))
		f.expectNoVote(t, 5, wire.Quarantined)
		if _, err := f.Quarantine.Drop(t.Context(), damaged); err != nil {
			t.Fatal(err)
		}
		if err := f.Quarantine.Filled(f.Quarantine.All()[0]); err != nil {
			t.Fatal(err)
		}
		f.stop(t)

		f = newFixture(t, fs, 2, nil)
		defer f.stop(t)
		verifyNow := func() {
			t.Helper()
			if err := f.ResumeVoting(func(_ token.RangeID, after time.Time) bool { return time.Now().After(after) }); err != nil {
				t.Fatal(err)
			}
		}
		time.Sleep(cas.AttemptMax / 2)
		verifyNow()
		f.expectNoVote(t, 5, wire.Quarantined)
		time.Sleep(cas.AttemptMax)
		verifyNow()
		f.expectVote(t, cas.Prepare, 20, 0)
	})
}
