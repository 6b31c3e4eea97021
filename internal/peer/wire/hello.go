package wire

import (
	"encoding/json"
	"errors"
	"fmt"

	"github.com/google/uuid"

	"github.com/dunlindb/dunlin/internal/process/hlc"
	"github.com/dunlindb/dunlin/ring"
)

const (
	// Protocol changes when frames do in a way that a feature bit cannot tell.
	Protocol = 4
	// Features are the bits of Hello.Features that this release sets, besides transport's own.
	Features = RefusesOlderJoins
	// RefusesOlderJoins says that the node lets nobody join a cluster whose feature level it cannot serve.
	// Releases up to 0.7 lack this bit.
	RefusesOlderJoins = 1 << 1
	// HelloMax bounds an encoded hello.
	HelloMax = 4 << 10
)

// Purpose is what a connection is opened for.
type Purpose string

// The purposes. A node has one connection of each kind to a peer, but for Once.
const (
	Greeting Purpose = ""         // nothing more than hellos
	Requests Purpose = "requests" // groups, reads and listings
	Calls    Purpose = "calls"    // control calls
	Once     Purpose = "once"     // one control call, to whoever listens there; all that a stranger may open
)

// Limits are a node's bounds on what others may send it.
type Limits struct {
	Slots        uint32 `json:"slots"`         // open requests per connection
	RequestBytes uint32 `json:"request_bytes"` // one request, encoded
	AnswerBytes  uint32 `json:"answer_bytes"`  // one answer, encoded
}

// Hello is the first thing that both ends say on a connection. Before a node belongs to a
// cluster, Cluster is the zero UUID.
type Hello struct {
	Cluster     uuid.UUID `json:"cluster"`
	ClusterName string    `json:"cluster_name"`
	Generation  uint64    `json:"generation"`
	Node        uuid.UUID `json:"node"`
	// Key is the node's. Transport passes on only hellos whose sender has proven that it has
	// the key, and of members only those whose node the catalog gives it to.
	Key ring.Key `json:"key"`
	// Binding is set by transport: a secret of the two ends of the channel on which the hello
	// was heard. What is proven with it cannot be passed on from another channel.
	Binding [32]byte      `json:"-"`
	Store   uuid.UUID     `json:"store"`
	Boot    uint64        `json:"boot"`
	Start   uuid.UUID     `json:"start"`   // random, of this start
	Ceiling hlc.Timestamp `json:"ceiling"` // as found on disk at the start
	// Lineage is the signed history of the node's starts, and Fence its write fence: they tell
	// a member from a copy of its directory. Both are empty in what older versions say.
	Lineage string        `json:"lineage,omitzero"`
	Fence   hlc.Timestamp `json:"fence,omitzero"`
	// Addresses are where the node is reached; empty in what older versions say.
	Addresses ring.Addresses `json:"addresses,omitzero"`

	// Set by transport; what Env.Hello puts there is overwritten.
	Version  uint64 `json:"version"` // of the catalog
	Protocol uint32 `json:"protocol"`
	Features uint64 `json:"features"` // bits; both ends use what both have
	Limits   Limits `json:"limits"`
	// Wanted is the node that a connection is for: any other one only says hello.
	Wanted  uuid.UUID `json:"wanted,omitzero"`
	Purpose Purpose   `json:"purpose,omitzero"`
	// Refused is why the answering end does not let the other one in.
	Refused *ControlError `json:"refused,omitzero"`
}

// ToStrangers is what a node that is no member is told: who this is, and of which cluster.
func (h Hello) ToStrangers() Hello {
	h.Addresses = ring.Addresses{}
	h.Store, h.Boot, h.Start, h.Ceiling = uuid.UUID{}, 0, uuid.UUID{}, 0
	h.Lineage = ""
	h.Fence = 0
	return h
}

// Encode writes JSON: a hello is said once per connection, later versions may add
// fields, and people read it in captures.
func (h Hello) Encode() ([]byte, error) {
	b, err := json.Marshal(h)
	if err != nil {
		return nil, fmt.Errorf("encode hello: %w", err)
	}
	if len(b) > HelloMax {
		return nil, fmt.Errorf("this node's hello has %d bytes, at most %d", len(b), HelloMax)
	}
	return b, nil
}

// DecodeHello checks size, form and protocol.
func DecodeHello(b []byte) (Hello, error) {
	var h Hello
	if len(b) > HelloMax {
		return h, fmt.Errorf("hello has %d bytes, at most %d", len(b), HelloMax)
	}
	if err := json.Unmarshal(b, &h); err != nil {
		return h, fmt.Errorf("hello cannot be read: %w", err)
	}
	if h.Protocol != Protocol {
		return h, fmt.Errorf("the peer speaks protocol version %d, this node %d", h.Protocol, Protocol)
	}
	if h.Node == (uuid.UUID{}) {
		return h, errors.New("hello names no node")
	}
	return h, nil
}

// SameCluster refuses another cluster's node; a node without a cluster passes,
// since it may want to join.
func (h Hello) SameCluster(theirs Hello) error {
	if h.Cluster == (uuid.UUID{}) || theirs.Cluster == (uuid.UUID{}) || h.Cluster == theirs.Cluster {
		return nil
	}
	return fmt.Errorf("node %s belongs to cluster %q (%s), this one to %q (%s)",
		theirs.Node, theirs.ClusterName, theirs.Cluster, h.ClusterName, h.Cluster)
}
