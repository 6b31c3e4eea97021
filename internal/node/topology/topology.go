// Package topology serves an operator's commands about the layout: it describes the layout, plans
// and begins changes and recoveries, and reports their progress.
//
// It keeps no state and starts no goroutine. The catalog records a change, and package rebalance
// carries it out.
package topology

import (
	"errors"
	"time"

	"github.com/dunlindb/dunlin/internal/cluster/catalog"
	"github.com/dunlindb/dunlin/internal/cluster/rebalance"
	"github.com/dunlindb/dunlin/ring"
)

// Env is what a Manager uses of the node around it.
type Env struct {
	Catalog *catalog.Catalog
	// Driver is nil if anti-entropy is turned off.
	Driver *rebalance.Driver
	// Alive reports whether a member responds, this node included.
	Alive func(ring.NodeID) bool
	Now   func() time.Time
}

// Manager is a node's part in those commands. It is safe for concurrent use.
type Manager struct{ env Env }

// New makes a Manager.
func New(env Env) *Manager { return &Manager{env: env} }

// ErrStill refuses changes where nothing can be moved.
var ErrStill = errors.New("node: data cannot be moved while anti-entropy is turned off: set antientropy.enabled to true")
