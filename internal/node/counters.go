package node

import (
	"context"

	"github.com/dunlindb/dunlin/internal/peer/transport"
	"github.com/dunlindb/dunlin/internal/peer/wire"
	"github.com/dunlindb/dunlin/ring"
)

// incrementMethod asks a replica to lead an increment. The request is a group with amounts, and
// the response its entries with shards.
var incrementMethod = transport.Method[wire.Group, []byte]{
	Kind: 10, Name: "increment", Writes: true,
	RequestSize:   wire.GroupSize,
	AppendRequest: wire.AppendGroup,
	DecodeRequest: func(payload []byte, g *wire.Group) (err error) {
		*g, err = wire.DecodeGroup(payload)
		return err
	},
	EncodeResponse: func(entries []byte) []byte { return entries },
	DecodeResponse: func(payload []byte) ([]byte, error) { return payload, nil },
}

// registerIncrement serves incrementMethod, and returns coordinator.Env.Increment.
func (n *Node) registerIncrement() func(context.Context, ring.NodeID, *wire.Group) ([]byte, error) {
	return transport.Register(n.transport, incrementMethod, n.replica.Increment)
}
