// Package credentials issues what lets nodes and clients into a cluster: join tokens, users' secrets
// and certificate authorities. It founds a cluster with the first of each, and writes the files in
// the data directory from which an operator's commands read theirs.
//
// Packages catalog and login check credentials. This one starts no goroutine; PublishCA is a job.
package credentials

import (
	"io"
	"log/slog"
	"time"

	"github.com/dunlindb/dunlin/internal/cluster/catalog"
)

// Env is what an Issuer uses of the node around it.
type Env struct {
	Catalog *catalog.Catalog
	Token   JoinToken
	// ClusterName and EventsWindow are the settings of those names.
	ClusterName  string
	EventsWindow time.Duration
	// Internode is the address that this node advertises to other nodes.
	Internode string
	// Seeds are the addresses of the nodes that this one was started to join.
	Seeds []string
	// Reachable says that other machines can reach this node.
	Reachable bool
	// Insecure says that a cluster that this node founds is open.
	Insecure bool
	// InsecureInDoubt says that Insecure comes from a variable that may be meant for clients.
	InsecureInDoubt bool
	DataDir         string
	// Publish writes or removes a file as WriteFile does. If it is nil, no files are written.
	Publish func(path, text string) error
	// Unfit says why this node coordinates no writes, such as a wrong clock; nil if it does.
	Unfit   func() error
	Now     func() time.Time
	Entropy io.Reader
	Logger  *slog.Logger
}

// Issuer hands out credentials. PublishCA belongs to one goroutine; the other methods are safe for
// concurrent use.
type Issuer struct {
	env Env

	publishedCA string // the text that PublishCA last wrote
}

// New makes an Issuer.
func New(env Env) *Issuer { return &Issuer{env: env} }
