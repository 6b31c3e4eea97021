package transport

import (
	"context"
	"errors"
	"testing"

	"github.com/dunlindb/dunlin/internal/peer/wire"
	"github.com/dunlindb/dunlin/ring"
)

// TestAskers: one for each node; who is no peer any more loses it, or does not get it.
func TestAskers(t *testing.T) {
	var all askers
	hello := func(node ring.NodeID) wire.Hello { return wire.Hello{Node: node, Purpose: wire.Requests} }
	enter := func(node ring.NodeID, round int) *conn {
		c := new(conn)
		c.ctx, c.cancel = context.WithCancelCause(t.Context())
		all.enter(hello(node), c, round)
		return c
	}
	expect := func(s *conn, why error) {
		t.Helper()
		if got := context.Cause(s.ctx); !errors.Is(got, why) || why == nil && got != nil {
			t.Errorf("ended because of %v, not %v", got, why)
		}
	}
	first := enter(id(1), all.round())
	expect(first, nil)
	second := enter(id(1), all.round())
	expect(first, errTakenOver)
	all.leave(hello(id(1)), first) // it is another's by now
	other := enter(id(2), all.round())

	round := all.round()
	all.keep(func(node ring.NodeID) bool { return node != id(1) })
	expect(second, errNoPeer)
	expect(other, nil)
	expect(enter(id(1), round), errNoPeer) // admitted before
	expect(enter(id(2), round), nil)
	expect(other, errTakenOver)

	again := enter(id(1), all.round()) // admitted since
	expect(again, nil)
	all.leave(hello(id(1)), again)
	all.keep(func(ring.NodeID) bool { return false })
	expect(again, nil)
}
