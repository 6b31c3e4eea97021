package cas

import (
	"encoding/binary"

	"github.com/dunlindb/dunlin/internal/peer/wire"
	"github.com/dunlindb/dunlin/internal/process/hlc"
)

// Phase is what a request asks of an acceptor.
type Phase uint8

// The phases.
const (
	Inspect Phase = iota // tell the state and read the slice; write nothing
	Prepare              // promise the ballot, tell the state, and read the slice
	Accept               // store the proposal
)

// Request is a proposer's message to an acceptor.
type Request struct {
	Phase  Phase
	Scope  Scope
	Ballot hlc.Timestamp // 0 with Inspect
	// Read names the catalog version, table and partition, and except with Accept the slice.
	Read wire.ReadRequest
	// Proposal is the Proposal.Fragment to accept.
	Proposal []byte
}

// Response is an acceptor's answer. All that it tells of the state is on the acceptor's disk.
type Response struct {
	// Refused is the ballot that the acceptor has promised, if that is why it has done nothing; else 0.
	Refused hlc.Timestamp
	// State is the acceptor's row as the request found it. The slice was read after it.
	State []byte
	// Changed says, with Inspect, that the slice may be out of date: the state was another after the slice
	// had been read, or the request's time is far in the past. A serial read then needs a ballot.
	Changed bool
	Read    wire.ReadAnswer
}

const flagChanged = 1 << 0

// RequestSize is the length of what AppendRequest appends.
func RequestSize(q *Request) int {
	return 1 + 8 + wire.BytesSize([]byte(q.Scope)) + wire.BytesSize(q.Proposal) + wire.ReadRequestSize(&q.Read)
}

// AppendRequest appends phase u8 | ballot i64 | scope | proposal | read request.
func AppendRequest(dst []byte, q *Request) []byte {
	dst = append(dst, byte(q.Phase))
	dst = binary.BigEndian.AppendUint64(dst, uint64(q.Ballot))
	dst = wire.AppendBytes(dst, []byte(q.Scope))
	dst = wire.AppendBytes(dst, q.Proposal)
	return wire.AppendReadRequest(dst, &q.Read)
}

// DecodeRequest is the inverse of AppendRequest; slices of q alias b.
func DecodeRequest(b []byte, q *Request) error {
	d := wire.Decoder{B: b}
	q.Phase = Phase(d.Uint8())
	q.Ballot = hlc.Timestamp(d.Uint64())
	q.Scope = Scope(d.Bytes())
	q.Proposal = d.Bytes()
	d.Require(q.Phase <= Accept)
	d.Require(q.Ballot >= 0 && (q.Ballot == 0) == (q.Phase == Inspect))
	d.Require((len(q.Proposal) > 0) == (q.Phase == Accept))
	if d.Bad {
		return wire.ErrPayload
	}
	return wire.DecodeReadRequest(d.Rest(), &q.Read)
}

// EncodeResponse returns flags u8 | refused i64 | state | read answer.
func EncodeResponse(a Response) []byte {
	b := make([]byte, 1, 64+len(a.State)+len(a.Read.Head)+len(a.Read.Rows))
	if a.Changed {
		b[0] = flagChanged
	}
	b = binary.BigEndian.AppendUint64(b, uint64(a.Refused))
	b = wire.AppendBytes(b, a.State)
	return wire.AppendReadAnswer(b, &a.Read)
}

// DecodeResponse is the inverse of EncodeResponse; slices of the response alias b.
func DecodeResponse(b []byte) (a Response, err error) {
	d := wire.Decoder{B: b}
	a.Changed = d.Flags(flagChanged) != 0
	a.Refused = hlc.Timestamp(d.Uint64())
	a.State = d.Bytes()
	if d.Bad {
		return Response{}, wire.ErrPayload
	}
	err = wire.DecodeReadAnswer(d.Rest(), &a.Read)
	return a, err
}
