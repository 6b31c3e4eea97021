package node

import (
	"context"
	"time"

	"github.com/dunlindb/dunlin/client/apitypes"
	"github.com/dunlindb/dunlin/internal/cluster/document"
	"github.com/dunlindb/dunlin/internal/node/credentials"
	"github.com/dunlindb/dunlin/ring"
	"github.com/dunlindb/dunlin/storage"
)

// newIssuer builds what hands out join tokens, passwords and certificate authorities.
func (n *Node) newIssuer() *credentials.Issuer {
	return credentials.New(credentials.Env{
		Catalog: n.catalog, Token: n.cfg.joinToken(n.env.FS), ClusterName: n.cfg.ClusterName, EventsWindow: n.cfg.EventsWindow,
		Internode: n.cfg.addresses().Internode, Reachable: n.cfg.reachable() != "", Exposed: n.cfg.exposed() != "",
		DataDir: n.cfg.DataDir, Publish: n.env.Publish, Unfit: n.unfit, Now: n.wall.Now, Entropy: n.env.Entropy, Logger: n.log,
	})
}

func (c Config) joinToken(fs storage.FS) credentials.JoinToken {
	return credentials.JoinToken{Text: c.JoinToken, File: c.JoinTokenFile, FS: fs}
}

// Init makes this node found a cluster. It has been started to join one, as all others were.
func (n *Node) Init(ctx context.Context) (apitypes.Invitation, error) {
	if n.catalog.Rejoining() {
		return apitypes.Invitation{}, document.Conflictf("this node has started to join a cluster, and will continue as soon as a member responds")
	}
	return n.credentials.Found(ctx, n.seeds(), true)
}

// Invite lets other nodes join for a while.
func (n *Node) Invite(ctx context.Context, ttl time.Duration) (apitypes.Invitation, error) {
	return n.credentials.Invite(ctx, ttl)
}

// RevokeInvitations ends all tokens that are not from a file.
func (n *Node) RevokeInvitations(ctx context.Context) error { return n.catalog.RevokeInvitations(ctx) }

// Protect has clients of an open cluster log in from now on.
func (n *Node) Protect(ctx context.Context) (apitypes.AccessChanged, error) {
	return n.credentials.Protect(ctx)
}

// Authority is what clients trust.
func (n *Node) Authority() (apitypes.Authority, error) { return n.credentials.Authority() }

// RotateAuthority makes a new one, which takes over after a while.
func (n *Node) RotateAuthority(ctx context.Context, after time.Duration) (apitypes.Authority, error) {
	return n.credentials.RotateAuthority(ctx, after)
}

// Users lists all users.
func (n *Node) Users() []apitypes.User { return n.credentials.Users() }

// ChangeUser adds, changes or drops a user.
func (n *Node) ChangeUser(ctx context.Context, c apitypes.UserChange) (done apitypes.AccessChanged, err error) {
	return n.credentials.ChangeUser(ctx, c)
}

// auditJoin audits the one change of the layout that does not come by the admin port.
func (n *Node) auditJoin(m ring.Member, refused error) {
	caller := n.logins.Anonymous(m.Internode)
	if refused != nil {
		_ = caller.Refuse("node join", m.ID.String(), refused) // which the catalog tells it
		return
	}
	caller.Name = "(join token)"
	caller.Audit("node join", m.ID.String(), nil)
}

// insecurity says what the setting insecure gives up; empty: nothing.
func (n *Node) insecurity() string {
	switch {
	case !n.cfg.Insecure || n.cfg.reachable() == "":
		return ""
	case n.logins.Protected():
		return "--insecure: this node accepts credentials without TLS, which exposes passwords and data on the network; remove the flag unless a proxy terminates TLS"
	}
	return `--insecure: authentication and TLS are off, so anyone who can reach this node can read, write and delete all data; "dunlin auth on" turns them on`
}
