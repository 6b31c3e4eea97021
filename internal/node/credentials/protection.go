package credentials

import (
	"context"
	"errors"
	"slices"
	"time"

	"github.com/dunlindb/dunlin/access"
	"github.com/dunlindb/dunlin/client"
	"github.com/dunlindb/dunlin/internal/cluster/certs"
	"github.com/dunlindb/dunlin/internal/cluster/document"
)

// protection is what an open cluster needs to be protected.
type protection struct {
	authority certs.Authority
	secret    string
	hash      access.Hash
}

func (s *Issuer) newProtection() (p protection, err error) {
	p.secret, p.hash = access.Generate()
	p.authority, err = certs.NewAuthority(s.env.ClusterName)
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
func (s *Issuer) Protect(ctx context.Context) (client.AccessChanged, error) {
	p, err := s.newProtection()
	if err == nil {
		err = s.env.Catalog.Proposer.Propose(ctx, p.apply)
	}
	if err != nil {
		return client.AccessChanged{}, err
	}
	done := client.AccessChanged{Protected: true, User: p.administrator(s.env.Catalog.Document()), Unreached: s.unreached(ctx)}
	if done.User != nil {
		done.Secret = p.secret
	}
	return done, nil
}

var errOpen = document.Conflictf(`this cluster has authentication off, and so has no certificate authority: "dunlin auth on" creates one`)

// Authority is what clients trust.
func (s *Issuer) Authority() (client.Authority, error) {
	all := s.env.Catalog.Authorities().At(s.env.Now())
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
func (s *Issuer) RotateAuthority(ctx context.Context, after time.Duration) (client.Authority, error) {
	if after < 0 || after > 365*24*time.Hour {
		return client.Authority{}, errors.New("the delay before a new certificate authority takes over is out of range: give 0s to 8760h")
	}
	// By a wrong clock it would take over before clients trust it.
	if err := s.env.Unfit(); err != nil && after > 0 {
		return client.Authority{}, document.Conflictf("run the command on another node: %v", err)
	}
	next, err := certs.NewAuthority(s.env.ClusterName)
	if err != nil {
		return client.Authority{}, err
	}
	err = s.env.Catalog.Proposer.Propose(ctx, func(d document.Document) (document.Document, error) {
		if !d.Protected() {
			return d, errOpen
		}
		d.Authorities = d.Authorities.Rotate(next, s.env.Now(), after)
		return d, nil
	})
	if err != nil {
		return client.Authority{}, err
	}
	a, err := s.Authority()
	a.Unreached = s.unreached(ctx)
	return a, err
}
