package node

import (
	"github.com/dunlindb/dunlin/internal/node/credentials"
	"github.com/dunlindb/dunlin/ring"
	"github.com/dunlindb/dunlin/storage"
)

// newIssuer builds what hands out join tokens, passwords and certificate authorities.
func (n *Node) newIssuer() *credentials.Issuer {
	return credentials.New(credentials.Env{
		Catalog: n.catalog, Token: n.cfg.joinToken(n.env.FS), ClusterName: n.cfg.ClusterName, EventsWindow: n.cfg.EventsWindow,
		Internode: n.cfg.addresses().Internode, Seeds: n.cfg.seeds(), Reachable: n.cfg.reachable() != "", Insecure: n.cfg.Insecure, InsecureInDoubt: n.cfg.InsecureInDoubt,
		DataDir: n.cfg.DataDir, Publish: n.env.Publish, Unfit: n.Readiness.unfit, Now: n.wall.Now, Entropy: n.env.Entropy, Logger: n.log,
	})
}

func (c Config) joinToken(fs storage.FS) credentials.JoinToken {
	return credentials.JoinToken{Text: c.JoinToken, File: c.JoinTokenFile, FS: fs}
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
