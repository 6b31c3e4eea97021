package credentials

import (
	"context"
	"fmt"
	"path/filepath"
	"slices"
	"time"

	"github.com/dunlindb/dunlin/client"
	"github.com/dunlindb/dunlin/internal/cluster/catalog"
	"github.com/dunlindb/dunlin/internal/cluster/document"
	"github.com/dunlindb/dunlin/internal/cluster/invite"
	"github.com/dunlindb/dunlin/internal/input/units"
	"github.com/dunlindb/dunlin/internal/model/schema"
)

// firstInvitation is how long the nodes of a new cluster have to join it.
const firstInvitation = 24 * time.Hour

var errInsecureInDoubt = document.Conflictf("no cluster was created: DUNLIN_INSECURE would turn authentication off, but the node's environment " +
	"also has a client's login, for which that variable may be meant. Start the node with --insecure=false for a protected cluster, or with --insecure for an open one")

// Init makes this node found a cluster. It has been started to join one, as all others were.
func (s *Issuer) Init(ctx context.Context) (client.Invitation, error) {
	if s.env.Catalog.Rejoining() {
		return client.Invitation{}, document.Conflictf("this node has started to join a cluster, and will continue as soon as a member responds")
	}
	return s.Found(ctx, s.env.Seeds, true)
}

// Found makes a cluster with this node as its first member, and an invitation for the others
// if somebody is there to read it, or this node was given the token. Unless the node is
// insecure, the cluster is protected from its first version on. That holds on a loopback address
// too, which every account on the machine can reach.
func (s *Issuer) Found(ctx context.Context, seeds []string, read bool) (client.Invitation, error) {
	token, lasts, err := s.env.Token.Read()
	if err != nil {
		return client.Invitation{}, err
	}
	i := client.Invitation{Token: token}
	if lasts {
		i.Token, i.TokenFile = "", s.env.Token.File
	}
	var invited []document.Invitation
	if i.TokenFile == "" && (read || !s.env.Insecure || i.Token != "") {
		first, err := s.invitation(&i, firstInvitation)
		if err != nil {
			return i, err
		}
		invited = append(invited, *first)
	}
	var p protection
	i.Founded, err = s.env.Catalog.Joiner.Bootstrap(ctx, seeds, func(d document.Document) (_ document.Document, err error) {
		d.Invitations = invited
		if width := s.env.EventsWindow; width != 0 {
			d.Schema.Table(schema.EventsTable).Window = schema.Seconds(width) // no view shares this schema yet
		}
		if s.env.InsecureInDoubt {
			return d, errInsecureInDoubt
		}
		if s.env.Insecure {
			return d, nil
		}
		if p, err = s.newProtection(); err != nil {
			return d, err
		}
		return p.apply(d)
	})
	if err != nil {
		return i, err
	}
	if !i.Founded {
		i = client.Invitation{}
	}
	s.address(&i)
	switch {
	case !i.Founded:
	case s.env.Insecure:
		s.env.Logger.Info(`authentication is off: anyone who reaches a node can read, write and delete all data; "dunlin auth on" turns it on`)
	default:
		err = s.publishFirstLogin(&i, &p)
	}
	return i, err
}

// address says in an invitation where it leads.
func (s *Issuer) address(i *client.Invitation) {
	d := s.env.Catalog.Document()
	i.Cluster, i.Join, i.Insecure = d.Name, s.env.Internode, !d.Protected() && s.env.Reachable
	i.Locations = locationsOf(d)
}

// publishFirstLogin puts a new cluster's secrets into a file, and only its name into the log: logs
// are copied everywhere.
func (s *Issuer) publishFirstLogin(i *client.Invitation, p *protection) error {
	dir, err := filepath.Abs(s.env.DataDir) // the reader may be in another directory
	if err != nil {
		return fmt.Errorf("node: %w", err)
	}
	i.First = &client.FirstLogin{
		User: document.FirstAdministrator, Secret: p.secret,
		File: filepath.Join(dir, client.FirstLoginFile), CAFile: filepath.Join(dir, client.CAFile),
	}
	if err := s.publish(client.FirstLoginFile, i.Text()); err != nil {
		return err
	}
	s.env.Logger.Info("authentication is on: the commands to log in as the administrator and to join other nodes were written to a file", "file", i.First.File)
	return nil
}

// invitation is what the catalog keeps of an invitation, which gets a token if it has none.
func (s *Issuer) invitation(i *client.Invitation, ttl time.Duration) (*document.Invitation, error) {
	if i.Token == "" {
		var err error
		if i.Token, err = invite.NewToken(s.env.Entropy); err != nil {
			return nil, fmt.Errorf("node: %w", err)
		}
	}
	secret, err := invite.ReadToken(i.Token)
	if err != nil {
		return nil, fmt.Errorf("node: %w", err)
	}
	i.Expires = s.env.Now().Add(ttl).UTC().Truncate(time.Second)
	return &document.Invitation{Secret: secret, Expires: i.Expires}, nil
}

// The bounds of how long an invitation may be good.
const (
	invitationMin = 10 * time.Second
	invitationMax = 30 * 24 * time.Hour
)

// Invite lets other nodes join for a while.
func (s *Issuer) Invite(ctx context.Context, ttl time.Duration) (client.Invitation, error) {
	if s.env.Catalog.View() == nil {
		return client.Invitation{}, catalog.ErrNoCatalog
	}
	if ttl < invitationMin || ttl > invitationMax {
		return client.Invitation{}, fmt.Errorf("a join token cannot be valid for %s: give %s to %s",
			units.FormatDuration(ttl), units.FormatDuration(invitationMin), units.FormatDuration(invitationMax))
	}
	var i client.Invitation
	s.address(&i)
	if d := s.env.Catalog.Document(); d.Replacing != nil {
		dead, _ := d.Member(*d.Replacing)
		i.Replaces = &client.ReplacedMember{Node: dead.ID.String(), Zone: dead.Zone, Datacenter: dead.Datacenter}
	}
	kept, err := s.invitation(&i, ttl)
	if err != nil {
		return i, err
	}
	return i, s.env.Catalog.Invite(ctx, *kept, s.env.Now())
}

// locationsOf lists the zones and datacenters that a new node has to choose from; nil if all members
// are where a node goes by default. A node that does not choose would open a zone or datacenter of its own.
func locationsOf(d *document.Document) *client.Locations {
	var zones, datacenters []string
	for _, m := range d.Layout.Members {
		zones = append(zones, m.Zone)
		datacenters = append(datacenters, m.Datacenter)
	}
	zone, datacenter := d.DefaultLocation()
	l := &client.Locations{Zones: unlessAllAre(zone, zones), Datacenters: unlessAllAre(datacenter, datacenters)}
	if l.Zones == nil && l.Datacenters == nil {
		return nil
	}
	return l
}

// unlessAllAre returns the distinct names in order, or nil if the default is the only one.
func unlessAllAre(byDefault string, names []string) []string {
	slices.Sort(names)
	names = slices.Compact(names)
	if slices.Equal(names, []string{byDefault}) {
		return nil
	}
	return names
}

// RevokeInvitations ends all tokens that are not from a file.
func (s *Issuer) RevokeInvitations(ctx context.Context) error {
	return s.env.Catalog.RevokeInvitations(ctx)
}
