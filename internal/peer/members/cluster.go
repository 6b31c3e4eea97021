package members

import (
	"context"

	"github.com/dunlindb/dunlin/internal/model/schema"
	"github.com/dunlindb/dunlin/ring"
)

// Cluster is how a part of a node sees the members, and reaches them. The part embeds it in its Env.
type Cluster struct {
	Self ring.NodeID
	// View returns nil before this node is a member.
	View func() *schema.View
	// Alive reports whether another member can be expected to respond. It is false for Self.
	Alive func(ring.NodeID) bool
	// Call makes a control call to another member, at most until ctx ends.
	Call func(ctx context.Context, to ring.NodeID, kind string, body []byte) ([]byte, error)
}

// AliveOrSelf is Alive, but counts this node too.
func (c *Cluster) AliveOrSelf(id ring.NodeID) bool { return id == c.Self || c.Alive(id) }

// Responder serves the control calls of one kind.
type Responder func(ctx context.Context, body []byte) ([]byte, error)

// AskAll makes one control call, whose response is JSON, to all members of a view. This node has no
// connection to itself, so local responds for it.
func (c *Cluster) AskAll[T any](ctx context.Context, p Poll, v *schema.View, kind string, body []byte, local Responder) Replies[T] {
	return Ask(ctx, p, Of(v.Ring), func(ctx context.Context, id ring.NodeID) (T, error) {
		if id == c.Self {
			return Decode[T](local(ctx, body))
		}
		return Decode[T](c.Call(ctx, id, kind, body))
	})
}
