package catalog

import (
	"time"

	"github.com/dunlindb/dunlin/ring"
)

const (
	// callTimeout limits one call to one node.
	callTimeout = 2 * time.Second
	// proposeTimeout limits a proposal whose context has no deadline.
	proposeTimeout = 10 * time.Second
	// backoffMin and backoffMax limit the random pauses between tries. The upper
	// end doubles from one try to the next.
	backoffMin, backoffMax = 10 * time.Millisecond, time.Second
	// pullEvery is how often one other member is asked for a newer document even
	// though nobody told of one.
	pullEvery = 30 * time.Second
	// rememberEvery is how often a risen clock ceiling of a peer is stored. A
	// risen boot number is stored at once.
	rememberEvery = 10 * time.Second
)

// Config is what this node brings to a cluster.
type Config struct {
	// Exposed says why this node may serve a protected cluster only, such as "listen.host is
	// 10.0.0.1"; empty: it may serve any.
	Exposed string
	// Name of a cluster that this node bootstraps.
	Name string
	// ReplicationFactor of the built-in keyspace of a cluster that this node
	// bootstraps.
	ReplicationFactor int
	// Addresses at which others reach this node.
	Addresses ring.Addresses
	// Zone and Datacenter of this node; fixed once it is a member. Empty: where it is a
	// member already, else by document.DefaultLocation.
	Zone, Datacenter string
	// FormerZone and FormerDatacenter are accepted in their place of a node that is a member already.
	FormerZone, FormerDatacenter string
	// JoinBatchSize is how many nodes join a loaded cluster in one step with this one.
	JoinBatchSize int
	// CannotMoveRows is set if this node runs without anti-entropy.
	CannotMoveRows bool
}

// DefaultConfig returns the settings of a node that is told nothing else, without
// addresses.
func DefaultConfig() Config {
	return Config{
		Name:              "dunlin",
		ReplicationFactor: 3,
	}
}
