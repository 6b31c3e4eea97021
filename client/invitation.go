package client

import (
	"context"
	"fmt"
	"net"
	"net/http"
	"strings"
	"time"

	"github.com/dunlindb/dunlin/internal/input/literal"
)

// InviteRequest asks for a join token.
type InviteRequest struct {
	Seconds float64 `json:"seconds"` // for how long it is good
}

// Invitation is what a new node needs to join.
type Invitation struct {
	Cluster string `json:"cluster"` // its name
	// Founded: the node that was asked has founded the cluster just now.
	Founded bool   `json:"founded,omitempty"`
	Join    string `json:"join"` // where the new node asks, host:port
	// Token is shown once. It is empty if nodes are given the file TokenFile, or if nobody
	// has asked for one.
	Token     string    `json:"token,omitempty"`
	TokenFile string    `json:"token_file,omitempty"`
	Expires   time.Time `json:"expires,omitzero"` // of Token
	// Insecure: the cluster is open to its network, which a new node has to agree to.
	Insecure bool `json:"insecure,omitempty"`
	// Replaces is set while a dead member waits for its replacement, which the next new node is.
	Replaces *ReplacedMember `json:"replaces,omitempty"`
	// Locations is set if a new node has to be told its zone or datacenter.
	Locations *Locations `json:"locations,omitempty"`
	// First is there if a protected cluster was founded.
	First *FirstLogin `json:"first_login,omitempty"`
}

// ReplacedMember is a dead member. Its replacement must be in the same zone and datacenter.
type ReplacedMember struct {
	Node       string `json:"node"`
	Zone       string `json:"zone"`
	Datacenter string `json:"datacenter"`
}

// Locations are the zones and datacenters of a cluster's members. A list is empty if it would have
// only the name that a new node gets by default.
type Locations struct {
	Zones       []string `json:"zones,omitempty"`
	Datacenters []string `json:"datacenters,omitempty"`
}

// FirstLogin is the administrator that a protected cluster begins with.
type FirstLogin struct {
	User   string `json:"user"`
	Secret string `json:"secret"`
	File   string `json:"file"`    // on the founder's machine, which has all this
	CAFile string `json:"ca_file"` // there too
}

// command starts another node.
func (i *Invitation) command() string {
	join := i.Join
	if host, port, _ := net.SplitHostPort(join); port == "7481" {
		join = host
	}
	location, _ := i.location()
	command := "dunlin serve --join " + join + " --listen-host ADDRESS" + location
	if i.Insecure {
		command += " --insecure"
	}
	if i.TokenFile != "" {
		return command + " --join-token-file " + i.TokenFile
	}
	return "DUNLIN_JOIN_TOKEN=" + i.Token + " " + command
}

// location returns the flags that place the new node, and the lines that explain their placeholders.
// The zone is never filled in, except for a replacement: only the operator knows where a machine is.
func (i *Invitation) location() (flags, legend string) {
	if r := i.Replaces; r != nil {
		return " --zone " + literal.ShellQuote(r.Zone) + " --datacenter " + literal.ShellQuote(r.Datacenter), ""
	}
	l := i.Locations
	if l == nil {
		return "", ""
	}
	if len(l.Zones) > 0 {
		flags = " --zone ZONE"
		legend = "Replace ZONE with the new node's zone. The cluster has: " + strings.Join(l.Zones, ", ") + ".\n"
	}
	switch {
	case len(l.Datacenters) == 1:
		flags += " --datacenter " + literal.ShellQuote(l.Datacenters[0])
	case len(l.Datacenters) > 1:
		flags += " --datacenter DATACENTER"
		legend += "Replace DATACENTER with the new node's datacenter. The cluster has: " + strings.Join(l.Datacenters, ", ") + ".\n"
	}
	return flags, legend
}

// Text tells a person what to do with it. It has the secrets.
func (i *Invitation) Text() (text string) {
	if i.Founded {
		text = fmt.Sprintf("Cluster %q is bootstrapped. ", i.Cluster)
	}
	switch {
	case i.First != nil:
		text += fmt.Sprintf("Authentication is on. Shown once; also in %s, which only you can read:\n  administrator   %s  %s\n  other nodes     %s\n  CA for clients  %s\n",
			i.First.File, i.First.User, i.First.Secret, i.command(), i.First.CAFile)
	case i.TokenFile != "":
		text += "Other nodes join with the same token file:\n  " + i.command() + "\n"
	case i.Replaces != nil:
		text += "Start the replacement for node " + i.Replaces.Node + ", with an empty data directory, with\n  " + i.command() + "\n"
	case i.Token != "":
		text += "Start another node, on its own machine, with\n  " + i.command() + "\n"
	default:
		return text + fmt.Sprintf("This node is already a member of cluster %q: there is nothing to bootstrap.\n", i.Cluster)
	}
	_, legend := i.location()
	text += legend
	if i.Token != "" {
		text += "The token is valid until " + i.Expires.UTC().Format("2006-01-02 15:04Z") + ", and is not shown again.\n"
	}
	return text
}

// Invite makes a join token that is good for a while.
func (a *Admin) Invite(ctx context.Context, ttl time.Duration) (Invitation, error) {
	return decoded[Invitation](a.send(ctx, "/v1/invitations", InviteRequest{Seconds: ttl.Seconds()}))
}

// Init makes a node found a cluster that has been waiting to join one.
func (a *Admin) Init(ctx context.Context) (Invitation, error) {
	return decoded[Invitation](a.send(ctx, "/v1/init", struct{}{}))
}

// RevokeInvitations ends all tokens that are not from a file.
func (a *Admin) RevokeInvitations(ctx context.Context) error {
	_, err := a.call(ctx, http.MethodDelete, "/v1/invitations", nil)
	return err
}
