package servers

import "net/http"

// Placement puts the nodes of a cluster into a network of their own.
type Placement struct {
	// Enter calls a function in the network namespace of a host.
	Enter func(host string, do func() error) error
	// Client reaches all hosts.
	Client *http.Client
	// Flags are those that only one host gets.
	Flags map[string][]string

	shared bool // other programs may have servers in this network
}

// local is the machine's own network.
var local = Placement{Enter: func(_ string, do func() error) error { return do() }, Client: adminClient, shared: true}

func (p Placement) checkFree(hosts ...string) error {
	if !p.shared {
		return nil
	}
	return CheckFree(hosts, AdminPort)
}

// StartAgain starts a node that was stopped, and does not wait for it.
func (d *Dunlin) StartAgain(node int) error {
	p, err := d.launch(node, nil)
	if err == nil {
		d.Group[node] = p
	}
	return err
}
