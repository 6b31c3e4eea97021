package node

import (
	"context"
	"fmt"
	"io"
	"path/filepath"
	"strings"
	"time"

	"github.com/dunlindb/dunlin/catalog"
	"github.com/dunlindb/dunlin/catalog/document"
	"github.com/dunlindb/dunlin/catalog/invite"
	"github.com/dunlindb/dunlin/client"
	"github.com/dunlindb/dunlin/internal/input/textfile"
	"github.com/dunlindb/dunlin/internal/input/units"
	"github.com/dunlindb/dunlin/ring"
	"github.com/dunlindb/dunlin/schema"
	"github.com/dunlindb/dunlin/storage"
)

// firstInvitation is how long the nodes of a new cluster have to join it.
const firstInvitation = 24 * time.Hour

// token is the join token that this node was given. One from a file is good at this node for
// as long as the file has it: nodes that are all started alike let each other in.
func (n *Node) token() (token string, lasts bool, err error) {
	if n.cfg.JoinTokenFile == "" {
		return n.cfg.JoinToken, false, nil
	}
	token, err = readTokenFile(n.env.FS, n.cfg.JoinTokenFile)
	return token, err == nil, err
}

func readTokenFile(fs storage.FS, path string) (string, error) {
	file, err := fs.Open(path)
	if err != nil {
		return "", fmt.Errorf("node: join_token_file: %w", err)
	}
	defer file.Close()
	text, err := io.ReadAll(io.LimitReader(textfile.NewReader(file, nil), 2*invite.TokenMax))
	if err != nil {
		return "", fmt.Errorf("node: join_token_file %s: %w", path, err)
	}
	token := strings.TrimSpace(string(text))
	if _, err := invite.ReadToken(token); err != nil {
		return "", fmt.Errorf("node: join_token_file %s: %w", path, err)
	}
	return token, nil
}

// found makes a cluster with this node as its first member, and an invitation for the others
// if somebody is there to read it, or this node was given the token. A cluster that other
// machines can reach is protected from its first version on.
func (n *Node) found(ctx context.Context, seeds []string, read bool) (client.Invitation, error) {
	token, lasts, err := n.token()
	if err != nil {
		return client.Invitation{}, err
	}
	i := client.Invitation{Token: token}
	if lasts {
		i.Token, i.TokenFile = "", n.cfg.JoinTokenFile
	}
	var invited []document.Invitation
	exposed := n.cfg.exposed() != ""
	if i.TokenFile == "" && (read || exposed || i.Token != "") {
		first, err := n.invitation(&i, firstInvitation)
		if err != nil {
			return i, err
		}
		invited = append(invited, *first)
	}
	var p protection
	i.Founded, err = n.catalog.Found(ctx, seeds, func(d document.Document) (_ document.Document, err error) {
		d.Invitations = invited
		if width := n.cfg.EventsWindow; width != 0 {
			d.Schema.Table(schema.EventsTable).Window = schema.Seconds(width) // no view shares this schema yet
		}
		if !exposed {
			return d, nil
		}
		if p, err = n.newProtection(); err != nil {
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
	n.address(&i)
	if i.Founded && exposed {
		err = n.publishFirstLogin(&i, &p)
	}
	return i, err
}

// address says in an invitation where it leads.
func (n *Node) address(i *client.Invitation) {
	d := n.catalog.Document()
	i.Cluster, i.Join, i.Insecure = d.Name, n.cfg.catalog().Addresses.Internode, !d.Protected() && n.cfg.reachable() != ""
	i.Locations = locationsOf(d)
}

// publishFirstLogin puts a new cluster's secrets into a file, and only its name into the log: logs
// are copied everywhere.
func (n *Node) publishFirstLogin(i *client.Invitation, p *protection) error {
	i.First = &client.FirstLogin{
		User: document.FirstAdministrator, Secret: p.secret,
		File: filepath.Join(n.cfg.DataDir, client.FirstLoginFile), CAFile: filepath.Join(n.cfg.DataDir, client.CAFile),
	}
	if err := n.publish(client.FirstLoginFile, i.Text()); err != nil {
		return err
	}
	n.log.Info("authentication is on: the administrator's credentials and the join command were written to a file", "file", i.First.File)
	return nil
}

// invitation is what the catalog keeps of an invitation, which gets a token if it has none.
func (n *Node) invitation(i *client.Invitation, ttl time.Duration) (*document.Invitation, error) {
	if i.Token == "" {
		var err error
		if i.Token, err = invite.NewToken(n.env.Entropy); err != nil {
			return nil, fmt.Errorf("node: %w", err)
		}
	}
	secret, err := invite.ReadToken(i.Token)
	if err != nil {
		return nil, fmt.Errorf("node: %w", err)
	}
	i.Expires = n.wall.Now().Add(ttl).UTC().Truncate(time.Second)
	return &document.Invitation{Secret: secret, Expires: i.Expires}, nil
}

// Init makes this node found a cluster. It has been started to join one, as all others were.
func (n *Node) Init(ctx context.Context) (client.Invitation, error) {
	if n.catalog.Rejoining() {
		return client.Invitation{}, document.Conflictf("this node has started to join a cluster, and will continue as soon as a member responds")
	}
	return n.found(ctx, n.seeds(), true)
}

// The bounds of how long an invitation may be good.
const (
	invitationMin = 10 * time.Second
	invitationMax = 30 * 24 * time.Hour
)

// Invite lets other nodes join for a while.
func (n *Node) Invite(ctx context.Context, ttl time.Duration) (client.Invitation, error) {
	if n.View() == nil {
		return client.Invitation{}, catalog.ErrNoCatalog
	}
	if ttl < invitationMin || ttl > invitationMax {
		return client.Invitation{}, fmt.Errorf("a join token cannot be valid for %s: give %s to %s",
			units.FormatDuration(ttl), units.FormatDuration(invitationMin), units.FormatDuration(invitationMax))
	}
	var i client.Invitation
	n.address(&i)
	if d := n.catalog.Document(); d.Replacing != nil {
		dead, _ := d.Member(*d.Replacing)
		i.Replaces = &client.ReplacedMember{Node: dead.ID.String(), Zone: dead.Zone, Datacenter: dead.Datacenter}
	}
	kept, err := n.invitation(&i, ttl)
	if err != nil {
		return i, err
	}
	return i, n.catalog.Invite(ctx, *kept, n.wall.Now())
}

// RevokeInvitations ends all tokens that are not from a file.
func (n *Node) RevokeInvitations(ctx context.Context) error { return n.catalog.RevokeInvitations(ctx) }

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
