package system

import (
	"context"

	"github.com/dunlindb/dunlin/access"
	"github.com/dunlindb/dunlin/ring"
	"github.com/dunlindb/dunlin/ring/token"
)

func (q *query) roles(context.Context) error {
	for _, u := range q.env.Users() {
		var memberOf any
		if len(u.Roles) > 0 {
			memberOf = u.Roles
		}
		q.add(u.Name, !u.NoLogin, u.Administrator(), memberOf, nil)
	}
	return nil
}

func (q *query) members(context.Context) error {
	for _, u := range q.env.Users() {
		for _, role := range u.Roles {
			q.add(role, u.Name)
		}
	}
	return nil
}

func (q *query) permissions(context.Context) error {
	for _, u := range q.env.Users() {
		granted := map[string][]string{}
		for _, g := range u.Grants {
			if on := g.On.Resource(); g.Right != access.Admin && g.Right != access.Monitor {
				granted[on] = append(granted[on], g.Right.Permissions()...)
			}
		}
		for on, permissions := range granted {
			q.add(u.Name, on, permissions)
		}
	}
	return nil
}

func (q *query) clients(context.Context) error {
	for _, c := range q.env.Clients() {
		stage := "established"
		if c.Ready {
			stage = "ready"
		} else if c.Options != nil {
			stage = "authenticating"
		}
		ip := c.Address.Addr().Unmap()
		q.add(ip, int(c.Address.Port()), ip.String(), stage, orNull(c.Version),
			c.Options, orNull(c.Options["DRIVER_NAME"]), orNull(c.Options["DRIVER_VERSION"]),
			orNull(c.User), orNull(c.Keyspace), c.Requests, c.TLS, nil, nil)
	}
	return nil
}

func (q *query) hints(context.Context) error {
	for _, h := range q.env.Hints() {
		kind := "plain"
		if h.Counted {
			kind = "counted"
		}
		q.add(h.Target, kind, h.Hints, h.Rows, h.Bytes, orNull(h.Oldest), h.Replaying, orNull(h.LastError))
	}
	return nil
}

func (q *query) repair(context.Context) error {
	for _, r := range q.env.Repair() {
		q.add(r.Keyspace, r.Table, int64(r.OldestUnverified.Seconds()), r.NeverVerified,
			r.CleanLeaves, r.DirtyLeaves, r.RowsRepaired, r.BytesRepaired)
	}
	return nil
}

func (q *query) ranges(ctx context.Context) error {
	r := q.view.Ring
	for _, k := range q.view.Keyspaces() {
		if !q.wants(k.Name) || ctx.Err() != nil {
			continue
		}
		placement, _ := q.view.PlacementOf(k.Name)
		for id := range token.RangeID(token.Ranges) {
			var next any
			if r.Changes(placement, id) {
				next = hostIDs(r, r.Next(placement, id))
			}
			q.add(k.Name, int(id), int64(id.First()), int64(id.Last()), hostIDs(r, r.Replicas(placement, id)), next)
		}
	}
	return ctx.Err()
}

func hostIDs(r *ring.Ring, members []uint16) []ring.NodeID {
	ids := make([]ring.NodeID, len(members))
	for i, m := range members {
		ids[i] = r.Member(m).ID
	}
	return ids
}
