package system

import (
	"context"
	"net/netip"
	"time"

	"github.com/dunlindb/dunlin/access"
	"github.com/dunlindb/dunlin/internal/model/schema"
	"github.com/dunlindb/dunlin/internal/process/panics"
	"github.com/dunlindb/dunlin/ring"
)

// What drivers are told that they speak to. From release 4.0.0 on they use version 5 of the
// protocol, and cqlsh leaves DESCRIBE to the server; 5.0 is the one whose rules Dunlin follows.
const (
	ReleaseVersion = "5.0.0"
	CQLVersion     = "3.4.7"
)

// Env is what the tables know besides a view. Every field is needed, unless said otherwise.
type Env struct {
	// CQL and Internode are this node's own addresses, which the catalog may not have yet. Empty: the catalog's.
	CQL, Internode string

	Self    ring.NodeID
	Started time.Time
	Cluster func() string // its name
	Users   func() access.Users
	// LastFound has the addresses of a host that is advertised by its name. The name of a node that is
	// down may well be gone, and then keeps them.
	LastFound func(ctx context.Context, host string) []netip.Addr
	// Size estimates what one range of a table holds.
	Size func(context.Context, *schema.View, *schema.TableView) (Size, error)

	Clients func() []Client
	Hints   func() []Hints
	Repair  func() []Repair
	// IndexProgress is how far this node has built an index, from 0 to 1. Nil: no index is listed as built.
	IndexProgress func(*schema.TableView, schema.Index) float64
	// Panics recovers the panics of address lookups. Nil: they are not recovered.
	Panics *panics.Guard
}

// Size is what a range holds of a table, on average.
type Size struct{ Partitions, Bytes float64 }

// Client is a connection to this node.
type Client struct {
	Address  netip.AddrPort
	Ready    bool              // it has logged in, or need not
	Version  int               // of the protocol
	Options  map[string]string // of STARTUP; nil: that has not come yet
	User     string
	Keyspace string
	Requests int64
	TLS      bool
}

// Hints is a queue of hints that this node keeps for another.
type Hints struct {
	Target             ring.NodeID
	Counted            bool // else plain
	Hints, Rows, Bytes int64
	Oldest             time.Time // zero: there is none
	Replaying          bool
	LastError          string
}

// Repair is how far anti-entropy is with a table on this node.
type Repair struct {
	Keyspace, Table             string
	OldestUnverified            time.Duration
	NeverVerified               int
	CleanLeaves, DirtyLeaves    int
	RowsRepaired, BytesRepaired int64
}
