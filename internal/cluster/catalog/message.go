package catalog

import (
	"encoding/json"

	"github.com/google/uuid"

	"github.com/dunlindb/dunlin/internal/cluster/document"
	"github.com/dunlindb/dunlin/internal/cluster/paxos"
	"github.com/dunlindb/dunlin/internal/model/schema"
	"github.com/dunlindb/dunlin/internal/process/hlc"
	"github.com/dunlindb/dunlin/ring"
)

// Kinds of the control calls that Handle answers. Bodies are JSON: they are rare,
// later versions may add fields, and people read them in captures.
const (
	callPrepare  = "catalog.prepare"  // ballotRequest → ballotAnswer
	callAccept   = "catalog.accept"   // ballotRequest → ballotAnswer
	callPull     = "catalog.pull"     // the schema.Version that the asking node has → pullAnswer
	callStanding = "catalog.standing" // nothing → memberStatus
	callParts    = "catalog.parts"    // partsRequest → partsAnswer
	callLearn    = "catalog.learn"    // a document's bundle → nothing
	callGone     = "catalog.gone"     // nothing → nothing; to a node that may be no member any more, which asks the others
	callKnows    = "catalog.knows"    // knowsRequest → knowsAnswer
	callReaches  = "catalog.reaches"  // the ids of members → those of them that the node reaches
	callRecover  = "catalog.recover"  // the bundle of a document of a later generation → nothing; to the survivor with the smallest id
)

// CallJoin is the control call of a node that wants to join.
const CallJoin = "catalog.join" // joinRequest → joinAnswer

// Identity is a node and the state of its disk, as it shows them to others.
type Identity struct {
	Node    ring.NodeID   `json:"node"`
	Store   uuid.UUID     `json:"store"`
	Boot    uint64        `json:"boot"`
	Start   uuid.UUID     `json:"start"`   // random: two starts with one number are of a directory and its copy
	Ceiling hlc.Timestamp `json:"ceiling"` // of the clock, as found on disk at the start
}

// ballotRequest asks an acceptor about the document that follows Previous.
type ballotRequest struct {
	schema.Version               // to be decided
	Previous       document.Hash `json:"previous"`
	Ballot         paxos.Ballot  `json:"ballot"`
	Value          []byte        `json:"value,omitempty"` // with accept: the bundle of the document
	// Passed, with prepare: the proposal retires what has been kept for long enough at this
	// time. It is asked about before there is a vote on a document: one that some had
	// accepted and others refused would come up again in every later proposal.
	Passed hlc.Timestamp `json:"passed,omitempty"`
}

// ballotAnswer has one of Behind, Decided, Promise and Accepted.
type ballotAnswer struct {
	Self     Identity        `json:"self"`
	Behind   bool            `json:"behind,omitempty"`  // the acceptor lacks Previous: send it, then ask again
	Decided  []byte          `json:"decided,omitempty"` // the document asked about, or a later one
	Promise  *paxos.Promise  `json:"promise,omitempty"`
	Accepted *paxos.Accepted `json:"accepted,omitempty"`
}

type pullAnswer struct {
	Self     Identity `json:"self"`
	Document []byte   `json:"document,omitempty"` // a bundle; empty: none is newer
}

// memberStatus says which version a member has, and which formats it reads.
type memberStatus struct {
	Self   Identity       `json:"self"`
	Has    schema.Version `json:"has"`
	Voted  bool           `json:"voted,omitempty"` // for a document that is to follow
	Format int            `json:"format"`          // the newest that it reads
	CQL    string         `json:"cql,omitempty"`   // its address, which release 0.7 compares with the catalog's
}

// partsRequest asks for parts of the document that a node has.
type partsRequest struct {
	Parts []document.Hash `json:"parts"`
}

type partsAnswer struct {
	Parts [][]byte `json:"parts"` // some of those asked for
}

type joinRequest struct {
	Member   ring.Member `json:"member"`
	Proof    []byte      `json:"proof,omitempty"`    // that the node knows a join token
	Together int         `json:"together,omitempty"` // so many nodes join in one step
	Exposed  string      `json:"exposed,omitempty"`  // its Config.Exposed
	Format   int         `json:"format,omitempty"`   // the newest that it reads
	// AnyZone and AnyDatacenter leave those to the cluster. Member has the former names then, for
	// members that do not know of this.
	AnyZone       bool `json:"any_zone,omitempty"`
	AnyDatacenter bool `json:"any_datacenter,omitempty"`
	// Was is the document by which the node was joining when it stopped. It may have been
	// dropped since; with Only it does not want to join anew.
	Was  *schema.Version `json:"was,omitempty"`
	Only bool            `json:"only,omitempty"`
}

// joinAnswer is what a node gets that is a member now.
type joinAnswer struct {
	Proof    []byte `json:"proof,omitempty"` // that the member knows the same token
	Document []byte `json:"document"`        // a bundle
}

// parse reads a body from another node.
func parse(kind string, body []byte, into any) error {
	if err := json.Unmarshal(body, into); err != nil {
		return document.Invalidf("%s: the message cannot be read: %v", kind, err)
	}
	return nil
}
