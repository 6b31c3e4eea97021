package servers

import (
	"context"
	"net/http"
)

// Placement puts the nodes of a cluster into a network of their own.
type Placement struct {
	// Enter calls a function in the network namespace of a host.
	Enter func(host string, do func() error) error
	// Client reaches all hosts.
	Client *http.Client
	// Flags are those that only one host gets.
	Flags map[string][]string
}

// local is the machine's own network.
var local = Placement{Enter: func(_ string, do func() error) error { return do() }, Client: adminClient}

// StartDunlinOn creates a cluster in dir, with a node on each host. It returns when the cluster
// uses the newest formats of its binary.
func StartDunlinOn(ctx context.Context, binary, dir string, hosts []string, flags ...string) (*Dunlin, error) {
	return local.StartDunlin(ctx, binary, dir, hosts, flags...)
}

// StartAgain starts a node that was stopped, and does not wait for it.
func (d *Dunlin) StartAgain(node int) error {
	p, err := d.launch(node, nil)
	if err == nil {
		d.Group[node] = p
	}
	return err
}
