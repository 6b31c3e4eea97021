package main

import (
	"context"
	"strings"
	"testing"
	"time"

	"github.com/dunlindb/dunlin/client"
)

func (c *fakeCluster) Init(context.Context) (client.Invitation, error) {
	return client.Invitation{Cluster: "flock", Join: "10.0.0.1:7481", Insecure: true, TokenFile: c.tokenFile, Founded: c.tokenFile != ""}, c.err
}

func (c *fakeCluster) Invite(_ context.Context, ttl time.Duration) (client.Invitation, error) {
	return client.Invitation{
		Cluster: "flock", Join: c.members[0].Internode, Token: "dj-TEST", Expires: time.Date(2026, 1, 2, 3, 4, 5, 0, time.UTC).Add(ttl),
	}, c.err
}

func (c *fakeCluster) RevokeInvitations(context.Context) error { return c.err }

func TestInvitationsSayHowToJoin(t *testing.T) {
	f := newFakeCluster()
	check := func(line, want string) {
		t.Helper()
		if out, _, err := f.command(t, line); err != nil || out != want {
			t.Errorf("%s: %v\n%s\nwant\n%s", line, err, out, want)
		}
	}
	check("node invite", `Start another node, on its own machine, with
  DUNLIN_JOIN_TOKEN=dj-TEST dunlin serve --join 10.0.0.1 --listen-host ADDRESS
The token is valid until 2026-01-03 03:04Z, and is not shown again.
`)
	f.members[0].Internode = "127.0.0.1:7491"
	check("node invite --ttl 1h", `Start another node, on its own machine, with
  DUNLIN_JOIN_TOKEN=dj-TEST dunlin serve --join 127.0.0.1:7491 --listen-host ADDRESS
The token is valid until 2026-01-02 04:04Z, and is not shown again.
`)
	check("init", "This node is already a member of cluster \"flock\": there is nothing to bootstrap.\n")
	f.tokenFile = "/etc/dunlin/token"
	check("init", `Cluster "flock" is bootstrapped. Other nodes join with the same token file:
  dunlin serve --join 10.0.0.1 --listen-host ADDRESS --insecure --join-token-file /etc/dunlin/token
`)
}

func TestInvitationAsksForALocation(t *testing.T) {
	for want, l := range map[string]client.Locations{
		"ADDRESS --zone ZONE\nReplace ZONE with the new node's zone. The cluster has: a, b.\nThe token": {Zones: []string{"a", "b"}},
		"ADDRESS --datacenter 'east 1'\nThe token":                                                      {Datacenters: []string{"east 1"}},
		"ADDRESS --datacenter DATACENTER\nReplace DATACENTER with":                                      {Datacenters: []string{"east", "west"}},
	} {
		i := client.Invitation{Join: "10.0.0.1:7481", Token: "dj-TEST", Locations: &l}
		if text := i.Text(); !strings.Contains(text, want) {
			t.Errorf("%+v:\n%s", l, text)
		}
	}
}

func TestInvitationOfAReplacement(t *testing.T) {
	i := client.Invitation{Join: "10.0.0.1:7481", Token: "dj-TEST", Replaces: &client.ReplacedMember{Node: "d3b8c4ef", Zone: "c", Datacenter: "dc1"}}
	i.Locations = &client.Locations{Zones: []string{"a", "b", "c"}}
	if text := i.Text(); strings.Contains(text, "ZONE") || !strings.Contains(text, "replacement for node d3b8c4ef") || !strings.Contains(text, "ADDRESS --zone 'c' --datacenter 'dc1'\n") {
		t.Error(text)
	}
}
