package cas

import (
	"encoding/binary"
	"fmt"
	"time"

	"github.com/dunlindb/dunlin/internal/model/record"
	"github.com/dunlindb/dunlin/internal/peer/wire"
	"github.com/dunlindb/dunlin/internal/process/hlc"
	"github.com/dunlindb/dunlin/ring"
	"github.com/dunlindb/dunlin/ring/token"
)

// The columns of an acceptor's row. The timestamp of each cell is a ballot.
const (
	// promiseColumn is a tombstone, so that tombstone GC drops it once the write fence refuses
	// all lower ballots anyway.
	promiseColumn = 0
	// proposalColumn has a cell for each scope. That of a finished proposal expires, which lets it
	// win against the pending one of the same ballot, and lets tombstone GC drop it. That of the empty
	// scope has no path, so it hides all older ones: they end even if their datacenter was removed.
	proposalColumn = 1
)

const (
	// AttemptMax is how long a proposer counts on the promises for one ballot.
	AttemptMax = 10 * time.Second
	// memory is how long, by ballots, proposals tell whose updates they include.
	memory = time.Minute

	proposalVersion = 1
)

// Key returns the key of a partition's acceptor state.
func Key(table uint32, t token.Token, partition []byte) []byte {
	key := record.AppendSpacePrefix(make([]byte, 0, 16+len(partition)), table, record.SpacePaxos)
	return record.AppendPartition(key, t, partition)
}

// Scope is the datacenter whose replicas vote, or empty if all do. Anti-entropy copies proposals
// to all datacenters, so each one names its scope.
type Scope string

// sees reports whether a proposer has to respect the proposals of another scope.
func (s Scope) sees(other []byte) bool {
	return s == "" || len(other) == 0 || string(s) == string(other)
}

// State is what an acceptor has for one partition and scope.
type State struct {
	Promised hlc.Timestamp // the highest ballot that it has promised or accepted
	Proposal Proposal      // the highest that it has; the zero value if there is none
}

// Promises reports whether the acceptor may promise a ballot.
func (s *State) Promises(ballot hlc.Timestamp) bool { return ballot > s.Promised }

// Accepts reports whether the acceptor may accept a proposal with a ballot.
func (s *State) Accepts(ballot hlc.Timestamp) bool { return ballot >= s.Promised }

// Settled reports whether the acceptor knows of no attempt that may still take effect.
func (s *State) Settled() bool { return !s.Proposal.Pending() && s.Promised == s.Proposal.Ballot }

// DecodeState reads an acceptor's row, which is empty if there is none. The state aliases it.
func DecodeState(fragment []byte, scope Scope) (State, error) {
	var s State
	if len(fragment) == 0 {
		return s, nil
	}
	var cells [2]record.Cell
	row := record.Row{Cells: cells[:0]}
	if err := record.DecodeRow(fragment, &row); err != nil {
		return s, fmt.Errorf("cas: acceptor state: %w", err)
	}
	for i := range row.Cells {
		cell := &row.Cells[i]
		if !scope.sees(cell.Path) {
			continue
		}
		ballot := hlc.Timestamp(cell.Timestamp)
		s.Promised = max(s.Promised, ballot)
		if cell.Column != proposalColumn || ballot < s.Proposal.Ballot {
			continue
		}
		var err error
		if s.Proposal, err = decodeProposal(cell); err != nil {
			return State{}, err
		}
	}
	return s, nil
}

// Proposals returns those of all scopes in an acceptor's row, or in a fragment of it.
func Proposals(fragment []byte) ([]Proposal, error) {
	var cells [2]record.Cell
	row := record.Row{Cells: cells[:0]}
	if err := record.DecodeRow(fragment, &row); err != nil {
		return nil, fmt.Errorf("cas: acceptor state: %w", err)
	}
	var all []Proposal
	for i := range row.Cells {
		if row.Cells[i].Column != proposalColumn {
			continue
		}
		p, err := decodeProposal(&row.Cells[i])
		if err != nil {
			return nil, err
		}
		all = append(all, p)
	}
	return all, nil
}

// Promise returns the fragment that records the promise of a ballot.
func Promise(ballot hlc.Timestamp) []byte {
	cells := [1]record.Cell{{Column: promiseColumn, Timestamp: int64(ballot), Tombstone: true, Expiry: ballot.Seconds()}}
	row := record.Row{Cells: cells[:]}
	return row.Append(make([]byte, 0, 24))
}

// Proposal is the value of one ballot.
type Proposal struct {
	Ballot hlc.Timestamp
	Scope  Scope
	// Entries are the keys and fragments to commit. A proposal without any is finished.
	Entries []byte
	// Born is the ballot at which the oldest of the entries was first proposed; 0 without entries.
	Born hlc.Timestamp
	// Last is the largest write timestamp of this proposal and those before it.
	Last hlc.Timestamp
	// Included lets a coordinator that tries again find out whether an earlier attempt has taken effect.
	Included []Inclusion
	// Expired says that only the ballot is left of a finished proposal.
	Expired bool
}

// Inclusion is the last ballot at which a coordinator added updates that a proposal builds on.
type Inclusion struct {
	Coordinator ring.NodeID
	Ballot      hlc.Timestamp
}

// anyCoordinator is that of an inclusion which says that those up to its ballot were lost, because a
// replica purged them early.
var anyCoordinator ring.NodeID

// Pending reports whether the entries may be missing from a quorum.
func (p *Proposal) Pending() bool { return len(p.Entries) > 0 }

// IncludedOf returns the ballot of a coordinator's inclusion, or 0.
func (p *Proposal) IncludedOf(coordinator ring.NodeID) hlc.Timestamp {
	for _, in := range p.Included {
		if in.Coordinator == coordinator {
			return in.Ballot
		}
	}
	return 0
}

// Tells reports whether a proposer that finds p at some ballot can rely on p.Included for what it has
// proposed since an earlier one. A second is taken off because expiry counts in whole seconds.
func (p *Proposal) Tells(since, ballot hlc.Timestamp) bool {
	if p.Expired && p.Ballot >= since || p.IncludedOf(anyCoordinator) >= since {
		return false // the clock of a replica is ahead
	}
	return ballot-since < hlc.Timestamp((memory - time.Second).Microseconds())
}

// Next returns the proposal of a later ballot that builds on p and adds nothing.
func (p *Proposal) Next(ballot hlc.Timestamp, scope Scope) Proposal {
	next := Proposal{Ballot: ballot, Scope: scope, Entries: p.Entries, Born: p.Born, Last: p.Last}
	included := p.Included
	if p.Expired {
		included = []Inclusion{{anyCoordinator, p.Ballot}}
	}
	for _, in := range included {
		if ballot-in.Ballot < hlc.Timestamp(memory.Microseconds()) {
			next.Included = append(next.Included, in)
		}
	}
	return next
}

// Include records that a coordinator has added updates at the proposal's ballot.
func (p *Proposal) Include(coordinator ring.NodeID) {
	if p.Born == 0 {
		p.Born = p.Ballot
	}
	for i := range p.Included {
		if p.Included[i].Coordinator == coordinator {
			p.Included[i].Ballot = p.Ballot
			return
		}
	}
	p.Included = append(p.Included, Inclusion{coordinator, p.Ballot})
}

// Finished returns the proposal as it is once a quorum stores its entries.
func (p Proposal) Finished() Proposal {
	p.Entries, p.Born = nil, 0
	return p
}

// inclusionSize is the length of an encoded Inclusion.
const inclusionSize = len(ring.NodeID{}) + 8

// Fragment returns the fragment that records the proposal. Its cell's value is
// version u8 | born i64 | last i64 | count uvarint | for each: coordinator, ballot i64 | entries.
func (p *Proposal) Fragment() []byte {
	value := make([]byte, 0, 24+len(p.Included)*inclusionSize+len(p.Entries))
	value = append(value, proposalVersion)
	value = binary.BigEndian.AppendUint64(value, uint64(p.Born))
	value = binary.BigEndian.AppendUint64(value, uint64(p.Last))
	value = binary.AppendUvarint(value, uint64(len(p.Included)))
	for _, in := range p.Included {
		value = append(value, in.Coordinator[:]...)
		value = binary.BigEndian.AppendUint64(value, uint64(in.Ballot))
	}
	value = append(value, p.Entries...)

	cells := [1]record.Cell{{Column: proposalColumn, Path: []byte(p.Scope), Timestamp: int64(p.Ballot), Value: value}}
	if !p.Pending() {
		cells[0].TTL = uint32(memory / time.Second)
		cells[0].Expiry = p.Ballot.Seconds() + int64(cells[0].TTL)
	}
	row := record.Row{Cells: cells[:]}
	return row.Append(make([]byte, 0, 40+len(p.Scope)+len(value)))
}

func decodeProposal(cell *record.Cell) (Proposal, error) {
	p := Proposal{Ballot: hlc.Timestamp(cell.Timestamp), Scope: Scope(cell.Path), Expired: cell.Hashed}
	if p.Expired {
		return p, nil
	}
	d := wire.Decoder{B: cell.Value}
	d.Require(d.Uint8() == proposalVersion)
	p.Born = hlc.Timestamp(d.Uint64())
	p.Last = hlc.Timestamp(d.Uint64())
	for range d.Count(inclusionSize) {
		var in Inclusion
		copy(in.Coordinator[:], d.Take(len(in.Coordinator)))
		in.Ballot = hlc.Timestamp(d.Uint64())
		p.Included = append(p.Included, in)
	}
	if len(d.B) > 0 {
		p.Entries = d.Rest()
	}
	if !d.Whole() || p.Pending() != (cell.TTL == 0) {
		return Proposal{}, fmt.Errorf("cas: the proposal of ballot %d: %w", p.Ballot, record.ErrCorrupt)
	}
	return p, nil
}

// Unfinished names a partition with a pending proposal.
type Unfinished struct {
	Table     uint32
	Partition []byte
	Scope     Scope
}
