package credentials

import (
	"context"
	"fmt"
	"net"
	"slices"
	"time"

	"github.com/dunlindb/dunlin/access"
	"github.com/dunlindb/dunlin/client"
	"github.com/dunlindb/dunlin/internal/cluster/document"
)

// Users lists all users.
func (s *Issuer) Users() []client.User {
	all := []client.User{}
	if d := s.env.Catalog.Document(); d != nil {
		for _, u := range d.Users {
			all = append(all, shown(u))
		}
	}
	return all
}

func shown(u access.User) client.User {
	s := client.User{Name: u.Name, Grants: append([]access.Grant{}, u.Grants...), Roles: u.Roles, NoLogin: u.NoLogin, WriteRate: u.WriteRate, Secrets: []string{}}
	for _, h := range u.Secrets {
		s.Secrets = append(s.Secrets, map[bool]string{false: "generated", true: "chosen"}[h.Slow()])
	}
	return s
}

// ChangeUser adds, changes or drops a user.
func (s *Issuer) ChangeUser(ctx context.Context, c client.UserChange) (done client.AccessChanged, err error) {
	switch {
	case c.NeedsSecret() && c.Password == "":
		done.Secret, c.Secret = access.Generate()
	case c.NeedsSecret():
		c.Secret, err = access.Choose(c.Password)
	case c.Password != "":
		err = fmt.Errorf("the operation %q takes no password", c.Kind)
	}
	if err == nil {
		err = s.env.Catalog.Proposer.Propose(ctx, func(d document.Document) (document.Document, error) { return d.ChangeUser(&c.Change) })
	}
	if err != nil {
		return client.AccessChanged{}, err
	}
	d := s.env.Catalog.Document()
	if at, found := d.Users.Find(c.Name); found {
		done.User = new(shown(d.Users[at]))
	}
	done.Protected, done.Unreached = d.Protected(), s.unreached(ctx)
	return done, nil
}

// unreached tells all members of the present catalog, and returns those that did not hear.
func (s *Issuer) unreached(ctx context.Context) (hosts []string) {
	ctx, cancel := context.WithTimeout(ctx, 2*time.Second)
	defer cancel()
	for _, m := range s.env.Catalog.Learner.Announce(ctx) {
		host, _, _ := net.SplitHostPort(m.Internode) // the catalog has checked it
		hosts = append(hosts, host)
	}
	slices.Sort(hosts)
	return hosts
}
