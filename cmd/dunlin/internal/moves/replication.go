package moves

import (
	"context"
	"fmt"
	"io"
	"maps"
	"slices"

	"github.com/dunlindb/dunlin/client"
	"github.com/dunlindb/dunlin/cmd/dunlin/internal/text"
	"github.com/dunlindb/dunlin/internal/frontend/admin"
	"github.com/dunlindb/dunlin/internal/process/conc"
)

// PrintReplication lists the changes of replication that are not complete.
func PrintReplication(out io.Writer, changes []client.ReplicationChange) {
	for _, c := range changes {
		fmt.Fprintf(out, "replication of %s\n", text.Plain(c.String()))
		if c.State == client.ReplicationBlocked {
			fmt.Fprintf(out, "WARNING: that change is not being made: give keyspace %s another replication, or its present one to cancel the change\n", c.Keyspace)
		}
	}
}

// ReplicationOf finds a keyspace's incomplete change of replication; nil if it has none.
func ReplicationOf(s admin.Status, keyspace string) *client.ReplicationChange {
	for i := range s.ReplicationChanges {
		if s.ReplicationChanges[i].Keyspace == keyspace {
			return &s.ReplicationChanges[i]
		}
	}
	return nil
}

// Busy reports whether a topology change is in progress, or a queued one is to begin by itself.
func Busy(s admin.Status) bool {
	goesOn := func(c client.ReplicationChange) bool { return c.State != client.ReplicationBlocked }
	return s.Change != nil || slices.ContainsFunc(s.ReplicationChanges, goesOn)
}

// FollowWhile shows one topology change after the other, for as long as the status says so. Between
// two, it shows what the queue waits for.
func (c *Cluster) FollowWhile(ctx context.Context, busy func(admin.Status) bool, show Show) (admin.Status, error) {
	defer show(nil)
	for {
		s, err := patiently(ctx, c, c.Status, show)
		if err != nil || !busy(s) {
			return s, err
		}
		show(progressOf(s))
		if err := conc.Sleep(ctx, c.every); err != nil {
			return s, err
		}
	}
}

// progressOf is the topology change of a status, or else its queue in the form of one.
func progressOf(s admin.Status) *client.ChangeProgress {
	if s.Change != nil {
		return s.Change
	}
	p := &client.ChangeProgress{Kind: client.KindReplication, Phase: client.ReplicationQueued}
	for _, c := range s.ReplicationChanges {
		if c.State == client.ReplicationQueued && c.Detail != "" && !slices.Contains(p.Waiting, c.Detail) {
			p.Waiting = append(p.Waiting, c.Detail)
		}
	}
	return p
}

// waitReplication follows a change of replication through the queue and all its steps.
func (c *Cluster) waitReplication(ctx context.Context, r client.ChangeRequest, id uint64, show Show) error {
	asked := func(p *client.ReplicationChange) bool {
		return p.To.Strategy == r.Strategy && maps.Equal(p.To.Factors, r.Factors)
	}
	s, err := c.FollowWhile(ctx, func(s admin.Status) bool {
		if p := ReplicationOf(s, r.Keyspace); p != nil {
			return asked(p) && p.State != client.ReplicationBlocked
		}
		// A member that lags may not list the change yet, and one that places missing replicas is never listed.
		return s.CatalogVersion < id || s.Change != nil && s.Change.ID == id
	}, show)
	switch p := ReplicationOf(s, r.Keyspace); {
	case ctx.Err() != nil:
		return errInterrupted(ctx)
	case err != nil:
		return err
	case p != nil && asked(p):
		return fmt.Errorf("the change is blocked, and stays in the queue: %s", p.Detail)
	case p != nil:
		return fmt.Errorf("a later change of keyspace %s, to %s, has taken the place of this one", r.Keyspace, p.To)
	}
	done, err := c.done(ctx, r, s)
	if err == nil && !done {
		err = fmt.Errorf(`the change was aborted or replaced: "dunlin layout" shows the replication that keyspace %s has now`, r.Keyspace)
	}
	return err
}
