package catalog

import (
	"context"
	"encoding/json"
	"fmt"
	"slices"

	"github.com/dunlindb/dunlin/internal/cluster/document"
	"github.com/dunlindb/dunlin/internal/peer/wire"
	"github.com/dunlindb/dunlin/ring"
)

// ConfirmDead returns nil if no member reaches any of the given ones, and a majority of the
// voters has answered. It guards changes that lose data: this node alone may be cut off from a
// live member, or may just have started.
func (c *Catalog) ConfirmDead(ctx context.Context, ids []ring.NodeID) error {
	d := c.Document()
	if d == nil {
		return ErrNoCatalog
	}
	body, err := json.Marshal(ids)
	if err != nil {
		return fmt.Errorf("catalog: encode %s: %w", callReaches, err)
	}
	ctx, cancel := context.WithTimeout(ctx, callTimeout)
	defer cancel()
	ask := func(ctx context.Context, m ring.Member) (reached []ring.NodeID, err error) {
		if m.ID == c.self {
			return c.reached(ctx, ids), nil
		}
		text, err := control(ctx, c.env.Caller, m, callReaches, body)
		if err != nil {
			return nil, err
		}
		err = parse(callReaches, text, &reached)
		return reached, err
	}
	voters := d.Layout.Voters()
	witnesses := slices.DeleteFunc(slices.Clone(voters), func(m ring.Member) bool { return slices.Contains(ids, m.ID) })
	count := document.NoMajorityError{Voters: len(voters), Need: len(voters)/2 + 1}
	for got := range askAll(ctx, witnesses, ask) {
		switch {
		case got.err != nil:
			count.Cause = got.err
		case len(got.answer) > 0:
			return document.Conflictf("node %s is alive: node %s can reach it; decommission it, or stop it first", got.answer[0], got.from.ID)
		default:
			count.Alive++
		}
	}
	if count.Alive < count.Need {
		return &count
	}
	return nil
}

func (c *Catalog) handleReaches(ctx context.Context, from wire.Hello, body []byte) ([]byte, error) {
	var ids []ring.NodeID
	if err := parse(callReaches, body, &ids); err != nil {
		return nil, err
	}
	if err := c.Admission.Admit(from); err != nil {
		return nil, err
	}
	return json.Marshal(c.reached(ctx, ids))
}

// reached returns those of some members that are connected, or answer at their address. One
// that is starting answers there before it connects.
func (c *Catalog) reached(ctx context.Context, ids []ring.NodeID) (alive []ring.NodeID) {
	ctx, cancel := context.WithTimeout(ctx, callTimeout/2)
	defer cancel()
	members := slices.DeleteFunc(slices.Clone(c.Document().Layout.Members), func(m ring.Member) bool { return !slices.Contains(ids, m.ID) })
	probe := func(ctx context.Context, m ring.Member) (bool, error) {
		if c.env.Alive(m.ID) {
			return true, nil
		}
		h, _ := c.env.Caller.Probe(ctx, c.env.Caller.Where(m)) // a refusal comes with a hello too
		return h.Node == m.ID && h.Key == m.Key, nil
	}
	for got := range askAll(ctx, members, probe) {
		if got.answer {
			alive = append(alive, got.from.ID)
		}
	}
	return alive
}
