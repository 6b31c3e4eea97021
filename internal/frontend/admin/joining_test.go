package admin

import (
	"context"
	"strings"
	"testing"
	"time"

	"github.com/dunlindb/dunlin/client"
	"github.com/dunlindb/dunlin/internal/cluster/catalog"
	"github.com/dunlindb/dunlin/internal/cluster/document"
)

// Init and Invite tell what they were asked for in the invitation.
func (n *fakeNode) Init(context.Context) (client.Invitation, error) {
	return client.Invitation{Cluster: "flock", Founded: true}, n.setErr
}

func (n *fakeNode) Invite(_ context.Context, ttl time.Duration) (client.Invitation, error) {
	return client.Invitation{Cluster: "flock", Token: "dj-" + ttl.String()}, n.setErr
}

func TestInvitations(t *testing.T) {
	for _, c := range []struct {
		request, body string
		err           error
		code          int
		want          string
	}{
		{"POST /v1/invitations", `{"seconds":90}`, nil, 200, `"token":"dj-1m30s"`},
		{"POST /v1/invitations", `{"ttl":90}`, nil, 400, `no field \"ttl\"`},
		{"POST /v1/invitations", `{"seconds":90}`, catalog.ErrNoCatalog, 503, "not a member"},
		{"POST /v1/init", `{}`, nil, 200, `"founded":true`},
		{"POST /v1/init", `{}`, document.Conflictf("there is a cluster already"), 409, "there is a cluster already"},
	} {
		w := doFrom(newServer(t, &fakeNode{setErr: c.err}, nil), "127.0.0.1", c.request, c.body, withKey)
		if body := strings.ReplaceAll(w.Body.String(), `": `, `":`); w.Code != c.code || !strings.Contains(body, c.want) {
			t.Errorf("%s %s: %d %s", c.request, c.body, w.Code, w.Body)
		}
		if w.Code == 200 && w.Header().Get("Cache-Control") != "no-store" {
			t.Errorf("%s: proxies may keep a token", c.request)
		}
		if w := doFrom(newServer(t, &fakeNode{}, nil), "10.0.0.6", c.request, c.body); w.Code != 403 {
			t.Errorf("%s from another machine: %d", c.request, w.Code)
		}
	}
}

func (n *fakeNode) RevokeInvitations(context.Context) error { return nil }
