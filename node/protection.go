package node

import (
	"context"
	"errors"
	"slices"
	"time"

	"github.com/dunlindb/dunlin/access"
	"github.com/dunlindb/dunlin/catalog/document"
	"github.com/dunlindb/dunlin/certs"
	"github.com/dunlindb/dunlin/client"
)

// protection is what an open cluster needs to be protected.
type protection struct {
	authority certs.Authority
	secret    string
	hash      access.Hash
}

func (n *Node) newProtection() (p protection, err error) {
	p.secret, p.hash = access.Generate()
	p.authority, err = certs.NewAuthority(n.cfg.ClusterName)
	return p, err
}

func (p *protection) apply(d document.Document) (document.Document, error) {
	return d.Protect(p.authority, p.hash)
}

// administrator is the user that was made with the protection; nil: none was.
func (p *protection) administrator(d *document.Document) *client.User {
	for _, u := range d.Users {
		if slices.ContainsFunc(u.Secrets, p.hash.Equal) {
			return new(shown(u))
		}
	}
	return nil
}

// Protect has clients of an open cluster log in from now on.
func (n *Node) Protect(ctx context.Context) (client.AccessChanged, error) {
	p, err := n.newProtection()
	if err == nil {
		err = n.catalog.Propose(ctx, p.apply)
	}
	if err != nil {
		return client.AccessChanged{}, err
	}
	done := client.AccessChanged{Protected: true, User: p.administrator(n.catalog.Document()), Unreached: n.unreached(ctx)}
	if done.User != nil {
		done.Secret = p.secret
	}
	return done, nil
}

var errOpen = document.Conflictf(`this cluster has authentication off, and so has no certificate authority: "dunlin auth on" creates one`)

// Authority is what clients trust.
func (n *Node) Authority() (client.Authority, error) {
	all := n.catalog.Authorities().At(n.wall.Now())
	if len(all) == 0 {
		return client.Authority{}, errOpen
	}
	a := client.Authority{PEM: string(all.PEM())}
	if len(all) > 1 {
		a.Next = all[1].From
	}
	return a, nil
}

// RotateAuthority makes a new one, which takes over after a while.
func (n *Node) RotateAuthority(ctx context.Context, after time.Duration) (client.Authority, error) {
	if after < 0 || after > 365*24*time.Hour {
		return client.Authority{}, errors.New("the delay before a new certificate authority takes over is out of range: give 0s to 8760h")
	}
	// By a wrong clock it would take over before clients trust it.
	if err := n.unfit(); err != nil && after > 0 {
		return client.Authority{}, document.Conflictf("run the command on another node: %v", err)
	}
	next, err := certs.NewAuthority(n.cfg.ClusterName)
	if err != nil {
		return client.Authority{}, err
	}
	err = n.catalog.Propose(ctx, func(d document.Document) (document.Document, error) {
		if !d.Protected() {
			return d, errOpen
		}
		d.Authorities = d.Authorities.Rotate(next, n.wall.Now(), after)
		return d, nil
	})
	if err != nil {
		return client.Authority{}, err
	}
	a, err := n.Authority()
	a.Unreached = n.unreached(ctx)
	return a, err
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
