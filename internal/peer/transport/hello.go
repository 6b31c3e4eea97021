package transport

import (
	"context"
	"errors"
	"fmt"
	"net"

	"github.com/google/uuid"

	"github.com/dunlindb/dunlin/internal/peer/transport/slot"
	"github.com/dunlindb/dunlin/internal/peer/wire"
	"github.com/dunlindb/dunlin/ring"
)

// ownHello is what this node says now on a connection for some purpose.
func (t *Transport) ownHello(purpose wire.Purpose) wire.Hello {
	h := t.env.Hello()
	h.Node = t.env.Self
	h.Version = max(h.Version, t.env.CatalogVersion()) // a joiner has stored a version before it serves any
	h.Protocol, h.Features, h.Limits = wire.Protocol, wire.Features|featureLanes, t.cfg.limits(purpose)
	h.Purpose = purpose
	return h
}

// isMember reports whether a hello is of a member: the key that its sender has proven is
// the one that the catalog has of the node that it names.
func (t *Transport) isMember(h wire.Hello) bool {
	holder, ok := t.env.Member(h.Key)
	return ok && holder == h.Node
}

// errOwnAddress is why a peer cannot be reached whose address this node has taken over, as the
// replacement of a dead node may.
var errOwnAddress = errors.New("this node itself responds at that address")

// isSelf reports whether a hello is from this very process. A copy of its data directory has the
// same id and key, but another start.
func (t *Transport) isSelf(h wire.Hello) bool {
	return h.Node == t.env.Self && h.Start != uuid.Nil && h.Start == t.env.Hello().Start
}

// admit decides whether a connection with the node that said theirs is wanted.
func (t *Transport) admit(theirs wire.Hello) error {
	if t.isSelf(theirs) {
		return errOwnAddress
	}
	if theirs.Node == t.env.Self {
		return fmt.Errorf("node %s has this node's id: two nodes share one identity, probably through a copy of the data directory", theirs.Node)
	}
	l := theirs.Limits
	if l.Slots == 0 || l.Slots > 1<<slot.IndexBits || l.RequestBytes == 0 || l.AnswerBytes == 0 {
		return fmt.Errorf("node %s announced invalid limits: %+v", theirs.Node, l)
	}
	if err := t.env.Hello().SameCluster(theirs); err != nil {
		return err
	}
	return t.env.Admit(theirs)
}

// dial opens a connection to whoever listens at an address, and exchanges hellos. ctx
// bounds only that.
func (t *Transport) dial(ctx context.Context, address string, purpose wire.Purpose, wanted ring.NodeID) (*conn, wire.Hello, error) {
	return t.dialWith(ctx, nil, address, purpose, wanted)
}

// dialWith is dial under a permit, which may be nil.
func (t *Transport) dialWith(ctx context.Context, permit *dialPermit, address string, purpose wire.Purpose, wanted ring.NodeID) (*conn, wire.Hello, error) {
	under, err := t.env.Dial(ctx, address)
	if err != nil {
		return nil, wire.Hello{}, err
	}
	permit.connected()
	stop := context.AfterFunc(ctx, func() { under.Close() })
	c, theirs, err := t.introduce(under, purpose, wanted)
	if !stop() {
		err = errors.Join(err, context.Cause(ctx))
	}
	if err != nil {
		if c != nil {
			c.close()
		}
		under.Close()
		return nil, theirs, endOf(ctx, err)
	}
	return c, theirs, nil
}

func (t *Transport) introduce(under net.Conn, purpose wire.Purpose, wanted ring.NodeID) (*conn, wire.Hello, error) {
	channel, err := t.env.Handshake.Dial(under)
	if err != nil {
		return nil, wire.Hello{}, err
	}
	c := t.newConn(context.Background(), channel)
	ours := t.ownHello(purpose)
	ours.Wanted = wanted
	if err := c.writeHello(ours); err != nil {
		return c, wire.Hello{}, err
	}
	theirs, err := c.readHello()
	return c, theirs, err
}
