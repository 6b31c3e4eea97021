package node

import (
	"context"
	"net"

	"github.com/dunlindb/dunlin/internal/cluster/catalog"
	"github.com/dunlindb/dunlin/internal/model/schema"
)

// upgradeWait holds back the start of a node whose cluster is below schema.OldestFeatureLevel (ADR 103).
type upgradeWait struct {
	catalog *catalog.Catalog
	listen  func(port int, key string) (net.Listener, error)
	closed  []*closedPort
}

// closedPort has no listener until the wait is over. An open port would queue the requests of
// clients, which would time out and then take effect much later.
type closedPort struct {
	net.Listener
	port int
	key  string
}

// listenForClients opens a port at once, unless the node has to wait.
func (u *upgradeWait) listenForClients(port int, key string) (net.Listener, error) {
	if u.catalog.AwaitsUpgrade() == nil {
		return u.listen(port, key)
	}
	p := &closedPort{port: port, key: key}
	u.closed = append(u.closed, p)
	return p, nil
}

// await returns once a member may serve, and its ports are open.
func (u *upgradeWait) await(ctx context.Context) (err error) {
	for v := u.catalog.View(); v.Features < schema.OldestFeatureLevel; v = u.catalog.View() {
		if !u.catalog.AwaitOther(ctx, v) {
			return ctx.Err()
		}
	}
	for _, p := range u.closed {
		if p.Listener, err = u.listen(p.port, p.key); err != nil {
			return err
		}
	}
	return nil
}
