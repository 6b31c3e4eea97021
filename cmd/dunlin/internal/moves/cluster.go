package moves

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"time"

	"github.com/dunlindb/dunlin/client"
	"github.com/dunlindb/dunlin/client/nodehttp"
	"github.com/dunlindb/dunlin/internal/frontend/admin"
	"github.com/dunlindb/dunlin/internal/process/conc"
)

// Cluster is the admin ports of a cluster's members.
type Cluster struct {
	ports    []*client.Admin // the first is asked first
	Lacking  error           // why some members are not among them
	every    time.Duration   // between two looks at a change
	patience time.Duration   // with ports of which none answers
}

// Connect asks a port for the cluster's confirmed status, and remembers the other members.
func Connect(ctx context.Context, c *client.Admin) (*Cluster, admin.Status, error) {
	cluster := &Cluster{ports: []*client.Admin{c}, every: time.Second, patience: 30 * time.Second}
	s, err := cluster.Status(ctx)
	if err != nil {
		return nil, s, err
	}
	for _, m := range s.Members {
		if m.Self || m.Admin == "" {
			continue
		}
		if other, err := c.At(m.Admin, s.Protected); err == nil {
			cluster.ports = append(cluster.ports, other)
		} else {
			cluster.Lacking = err
		}
	}
	return cluster, s, nil
}

// Status is the cluster as the first port sees it that can confirm its catalog.
func (c *Cluster) Status(ctx context.Context) (admin.Status, error) {
	return nodehttp.Decode[admin.Status](c.ask(ctx, (*client.Admin).ConfirmedStatus))
}

// Progress is how far the change on its way is; nil if there is none.
func (c *Cluster) Progress(ctx context.Context) (*client.ChangeProgress, error) {
	raw, err := c.ask(ctx, (*client.Admin).Progress)
	if err != nil || raw == nil {
		return nil, err
	}
	return nodehttp.Decode[*client.ChangeProgress](raw, nil)
}

// ask goes round the ports until one answers, and stays with that one.
func (c *Cluster) ask(ctx context.Context, question func(*client.Admin, context.Context) (json.RawMessage, error)) (json.RawMessage, error) {
	var first error
	for i, port := range c.ports {
		raw, err := question(port, ctx)
		var p *client.Problem
		if err == nil || ctx.Err() != nil || errors.As(err, &p) && !p.Retryable() {
			c.ports[0], c.ports[i] = c.ports[i], c.ports[0]
			return raw, err
		}
		if first == nil || IsUnconfirmed(err) { // that says more than a port that is down
			first = err
		}
	}
	return nil, errors.Join(first, c.Lacking)
}

// IsUnconfirmed reports whether a node has refused because it cannot confirm its catalog.
func IsUnconfirmed(err error) bool {
	p, ok := errors.AsType[*client.Problem](err)
	return ok && p.Reason == client.ReasonCatalogUnconfirmed
}

// patiently repeats a question while the nodes may be restarting. A change outlasts the loss of a
// majority, so the wait has no limit while that is the only obstacle.
func patiently[T any](ctx context.Context, c *Cluster, question func(context.Context) (T, error), show Show) (T, error) {
	for since := time.Now(); ; { // when a port answered last
		answer, err := question(ctx)
		switch {
		case ctx.Err() != nil:
			return answer, ctx.Err()
		case IsUnconfirmed(err):
			since = time.Now()
			c.showUnconfirmed(ctx, show)
		case err == nil || time.Since(since) > c.patience:
			return answer, err
		}
		if err := conc.Sleep(ctx, c.every); err != nil {
			return answer, err
		}
	}
}

// showUnconfirmed shows the change as a node last knew it, and why nothing newer can be told.
func (c *Cluster) showUnconfirmed(ctx context.Context, show Show) {
	s, err := nodehttp.Decode[admin.Status](c.ask(ctx, (*client.Admin).Status))
	if err != nil || !Busy(s) {
		return
	}
	p := progressOf(s)
	p.Waiting = append(p.Waiting, "no majority of the voters confirms the catalog, so this progress may be outdated")
	show(p)
}

// Follow shows how far a change is until it is not on its way any more. Without an
// id it is the one that is found first.
func (c *Cluster) Follow(ctx context.Context, id uint64, show Show) error {
	defer show(nil)
	for {
		p, err := patiently(ctx, c, c.Progress, show)
		if err != nil || p == nil || (id != 0 && p.ID != id) {
			return err
		}
		id = p.ID
		show(p)
		if err := conc.Sleep(ctx, c.every); err != nil {
			return err
		}
	}
}

// ErrAborted ends a wait for a change that was dropped.
var ErrAborted = errors.New("the change was aborted; the layout is as it was before")

// Wait follows a change until it is done.
func (c *Cluster) Wait(ctx context.Context, r client.ChangeRequest, id uint64, show Show) error {
	if r.Queue {
		return c.waitReplication(ctx, r, id, show)
	}
	for {
		err := c.Follow(ctx, id, show)
		switch {
		case ctx.Err() != nil:
			return errInterrupted(ctx)
		case err != nil:
			return err
		}
		s, err := patiently(ctx, c, c.Status, show)
		if err != nil {
			return err
		}
		if s.Change != nil && s.Change.ID == id {
			continue // the port that answers now has not seen its end yet
		}
		done, err := c.done(ctx, r, s)
		if err == nil && !done {
			err = ErrAborted
		}
		return err
	}
}

func errInterrupted(ctx context.Context) error {
	return fmt.Errorf("interrupted (%w); the change continues. Watch it with: dunlin layout status --watch", ctx.Err())
}

// done reports whether the cluster is as a request wanted it.
func (c *Cluster) done(ctx context.Context, r client.ChangeRequest, s admin.Status) (bool, error) {
	m := Member(s.Members, r.Node)
	switch r.Kind {
	case client.KindDecommission, client.KindRemove:
		for _, id := range r.Nodes {
			if Member(s.Members, id) != nil {
				return false, nil
			}
		}
		return m == nil, nil
	case client.KindZone:
		return m != nil && m.Zone == r.Zone, nil
	}
	raw, err := c.ask(ctx, func(a *client.Admin, ctx context.Context) (json.RawMessage, error) { return a.Plan(ctx, r) })
	plan, err := nodehttp.Decode[client.LayoutPlan](raw, err)
	return plan.Done, err
}
