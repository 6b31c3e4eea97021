package cas

import (
	"bytes"
	"fmt"
	"slices"
	"testing"

	"pgregory.net/rapid"

	"github.com/dunlindb/dunlin/internal/model/record"
	"github.com/dunlindb/dunlin/internal/peer/wire"
	"github.com/dunlindb/dunlin/internal/process/hlc"
	"github.com/dunlindb/dunlin/ring"
)

func genBytes(t *rapid.T, least int) []byte {
	return rapid.SliceOfN(rapid.Byte(), least, 20).Draw(t, "bytes")
}

func genProposal(t *rapid.T, ballot hlc.Timestamp) Proposal {
	p := Proposal{Ballot: ballot, Scope: rapid.SampledFrom([]Scope{"", "dc1", "dc2"}).Draw(t, "scope"), Last: ballot + 3}
	for i := range rapid.IntRange(1, 3).Draw(t, "coordinators") {
		p.Include(ring.NodeID{byte(i)})
	}
	p.Entries = genBytes(t, 1)
	return p
}

// Whatever order promises, proposals and finishes are merged in, the state has the highest ballot
// and the highest proposal that its scope sees, as finished if it ever was.
func TestStateIsTheHighestOfWhatWasMerged(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		var fragments [][]byte
		var want State
		scope := rapid.SampledFrom([]Scope{"", "dc1"}).Draw(t, "reader")
		for i := range rapid.IntRange(0, 6).Draw(t, "ballots") {
			ballot := hlc.Timestamp(i+1) * 700_000
			if rapid.Bool().Draw(t, "promised") {
				fragments = append(fragments, Promise(ballot))
				want.Promised = ballot
			}
			if !rapid.Bool().Draw(t, "accepted") {
				continue
			}
			p := genProposal(t, ballot)
			fragments = append(fragments, p.Fragment())
			if rapid.Bool().Draw(t, "finished") {
				p = p.Finished()
				fragments = append(fragments, p.Fragment())
			}
			if scope == "" || p.Scope != "dc2" {
				want = State{Promised: ballot, Proposal: p}
			}
		}
		var row []byte
		for _, fragment := range rapid.Permutation(fragments).Draw(t, "order") {
			row = merge(record.SpacePaxos, row, fragment)
		}
		if got, err := DecodeState(row, scope); err != nil || fmt.Sprint(got) != fmt.Sprint(want) {
			t.Fatalf("the state is %+v, %v; want %+v", got, err, want)
		}
	})
}

func TestProposalsForgetInclusionsOnlyWhenTheyCannotTell(t *testing.T) {
	const since = 1_999_999
	p := Proposal{Ballot: since}
	p.Include(ring.NodeID{1})
	for ballot := hlc.Timestamp(since); ballot < since+70e6; ballot += 250_000 {
		next := p.Next(ballot, "")
		if p.Tells(since, ballot) && next.IncludedOf(ring.NodeID{1}) != since {
			t.Fatalf("at ballot %d the inclusion is gone, and is relied on", ballot)
		}
		if ballot > since+60e6 && len(next.Included) > 0 {
			t.Fatalf("at ballot %d the inclusion is still kept", ballot)
		}
	}
	if expired := (Proposal{Ballot: since, Expired: true}); expired.Tells(since, since+1) {
		t.Error("a proposal whose value is gone is relied on")
	}
}

func TestMessagesComeBackAsTheyWere(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		q := Request{Phase: Phase(rapid.IntRange(0, 2).Draw(t, "phase")), Scope: Scope(genBytes(t, 0))}
		q.Read = wire.ReadRequest{Version: 7, Table: 3, Partition: genBytes(t, 1), Spans: []record.Span{{Start: genBytes(t, 1)}}, MaxRows: 1}
		if q.Phase != Inspect {
			q.Ballot = hlc.Timestamp(rapid.Int64Min(1).Draw(t, "ballot"))
		}
		if q.Phase == Accept {
			q.Proposal = genBytes(t, 1)
		}
		encoded := AppendRequest(nil, &q)
		var got Request
		if err := DecodeRequest(encoded, &got); err != nil || fmt.Sprint(got) != fmt.Sprint(q) || len(encoded) != RequestSize(&q) {
			t.Fatalf("%+v came back as %+v, %v", q, got, err)
		}
		if DecodeRequest(encoded[:rapid.IntRange(0, len(encoded)-1).Draw(t, "cut")], &got) == nil {
			t.Fatal("a request that was cut short is read")
		}

		a := Response{Refused: q.Ballot, State: genBytes(t, 0), Changed: rapid.Bool().Draw(t, "changed")}
		a.Read = wire.ReadAnswer{Head: genBytes(t, 0), Rows: genBytes(t, 0), Live: 1, More: true}
		if back, err := DecodeResponse(EncodeResponse(a)); err != nil || fmt.Sprint(back) != fmt.Sprint(a) {
			t.Fatalf("%+v came back as %+v, %v", a, back, err)
		}
	})
}

// A partition holds for each suffix what a store would that had been given the same fragments.
func TestPartitionMergesAsAStoreDoes(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		var p Partition
		newest := map[byte]int64{}
		fragment := func(timestamp int64) []byte {
			return (&record.Row{Liveness: record.Liveness{Timestamp: timestamp}}).Append(nil)
		}
		for range rapid.IntRange(0, 4).Draw(t, "slices") {
			var entries []byte
			for _, suffix := range rapid.SliceOfN(rapid.ByteMax(5), 0, 6).Draw(t, "suffixes") {
				timestamp := rapid.Int64Range(1, 9).Draw(t, "timestamp")
				entries = record.AppendEntry(entries, []byte{suffix}, fragment(timestamp))
				newest[suffix] = max(newest[suffix], timestamp)
			}
			other, err := FromSlice(nil, entries)
			if err != nil {
				t.Fatal(err)
			}
			p.Merge(other)
		}
		var suffixes []byte
		for suffix, got := range p.Rows(true) {
			suffixes = append(suffixes, suffix[0])
			if !bytes.Equal(got, fragment(newest[suffix[0]])) {
				t.Fatalf("row %d is %x, want the timestamp %d", suffix[0], got, newest[suffix[0]])
			}
		}
		if slices.Reverse(suffixes); len(suffixes) != len(newest) || !slices.IsSorted(suffixes) {
			t.Fatalf("the suffixes are %v, of %v", suffixes, newest)
		}
	})
}
