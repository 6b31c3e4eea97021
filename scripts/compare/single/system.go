package single

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"time"

	"github.com/dunlindb/dunlin/scripts/compare/internal/servers"
)

// retryPause is the time between attempts to reach a server that is starting.
const retryPause = 200 * time.Millisecond

// senders has a sender for each operation that a system offers.
type senders map[operation]sender

// system is three nodes, and the clients for them.
type system struct {
	name string
	// start launches the nodes in a directory, and connects. It adds each node as soon as it runs.
	start func(ctx context.Context, s *system, dir string) error
	peer  bool // it has only goClient

	nodes     servers.Group
	urls      []string // of Dunlin's nodes
	senders   map[protocol]senders
	idleCores float64
}

func allSystems(o *options) []*system {
	all := []*system{{name: "Dunlin", start: dunlinSetup{binary: o.dunlin, network: 68, budget: o.budget}.start}}
	if o.baseline != "" {
		all = append(all, &system{name: "Baseline", start: dunlinSetup{binary: o.baseline, network: 69, budget: o.budget}.start})
	}
	return append(all,
		&system{name: "JetStream", start: startJetStream(filepath.Join(o.servers, "nats-server")), peer: true},
		&system{name: "etcd", start: startEtcd(filepath.Join(o.servers, "etcd")), peer: true},
	)
}

func (s *system) launch(ctx context.Context, parent string) error {
	fmt.Fprintln(os.Stderr, "starting", s.name)
	dir, err := filepath.Abs(filepath.Join(parent, s.name))
	if err != nil {
		return err
	}
	if err := os.Mkdir(dir, 0o700); err != nil {
		return err
	}
	ctx, cancel := context.WithTimeout(ctx, 2*time.Minute)
	defer cancel()
	s.senders = map[protocol]senders{}
	return s.start(ctx, s, dir)
}

func (s *system) stop() { s.nodes.Kill() }

// senderFor returns nil if the system lacks the load's operation, or if a library sends the load.
func (s *system) senderFor(l load) sender {
	if s.peer && !l.protocol.isLibrary() {
		return s.senders[goClient][l.op]
	}
	return s.senders[l.protocol][l.op]
}
