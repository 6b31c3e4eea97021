package headroom

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"strings"
	"sync"
	"time"

	"github.com/dunlindb/dunlin/client"
	"github.com/dunlindb/dunlin/client/nodehttp"
)

const (
	nodeTimeout  = 2 * time.Second // so long a silent node delays each check
	firstTimeout = 5 * time.Second // the first check also sets up the connections
	adminTimeout = 5 * time.Second // an admin port waits 3 s for a member that hangs
	rootBytesMax = 64 << 10
)

// Admin is the part of *client.Admin that a Guard needs.
type Admin interface {
	ClusterStatus(context.Context) (json.RawMessage, error)
}

// claim is what an HTTP port says about size limits. Of several ports, the highest claim counts.
type claim int

const (
	silent     claim = iota
	undeclared       // as by a gateway or an overloaded node
	noLimit
	someLimit
)

// askNodes asks all HTTP ports, because a node that is cut off may not know of a new limit.
// The error says why they are all silent.
func (g *Guard) askNodes(ctx context.Context, timeout time.Duration) (highest claim, err error) {
	ctx, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	claims := make([]claim, len(g.cfg.Nodes))
	failures := make([]error, len(g.cfg.Nodes))
	var asking sync.WaitGroup
	for i, node := range g.cfg.Nodes {
		asking.Go(func() { claims[i], failures[i] = g.askNode(ctx, node) })
	}
	asking.Wait()
	for _, c := range claims {
		highest = max(highest, c)
	}
	if highest == silent {
		return silent, errors.Join(failures...)
	}
	return highest, nil
}

func (g *Guard) askNode(ctx context.Context, node string) (claim, error) {
	req, err := g.cfg.Login.NewRequest(ctx, "", http.MethodGet, strings.TrimSuffix(node, "/")+"/", http.NoBody)
	if err != nil {
		return silent, err
	}
	resp, err := g.cfg.Transport.RoundTrip(req)
	if err != nil {
		return silent, fmt.Errorf("%s: %w", req.URL.Redacted(), err)
	}
	defer resp.Body.Close()
	root, err := nodehttp.Decode[struct {
		SizeLimit *bool `json:"size_limit"`
	}](nodehttp.ReadBody(resp, rootBytesMax))
	switch {
	case err != nil || resp.StatusCode != http.StatusOK || root.SizeLimit == nil:
		return undeclared, nil
	case *root.SizeLimit:
		return someLimit, nil
	}
	return noLimit, nil
}

// askAdmins returns the first status that agrees with the HTTP ports. It begins with the port that gave the last one.
func (g *Guard) askAdmins(ctx context.Context, nodes claim) (*status, error) {
	failure := errors.New("no admin port is known: give --admin")
	for range g.cfg.Admins {
		s, err := askAdmin(ctx, g.cfg.Admins[g.port], nodes)
		if err == nil {
			return s, nil
		}
		if errors.Is(err, errDenied) {
			return nil, err // a wrong password must not be tried on every node
		}
		failure = err
		g.port = (g.port + 1) % len(g.cfg.Admins)
	}
	return nil, failure
}

var errDenied = errors.New("the admin port denies access: set DUNLIN_USER and DUNLIN_PASSWORD to an administrator's login")

func askAdmin(ctx context.Context, port Admin, nodes claim) (*status, error) {
	ctx, cancel := context.WithTimeout(ctx, adminTimeout)
	defer cancel()
	s, err := nodehttp.Decode[status](port.ClusterStatus(ctx))
	if p, ok := errors.AsType[*client.Problem](err); ok && p.Denied() {
		return nil, errDenied
	}
	switch {
	case err != nil:
		return nil, fmt.Errorf("the admin port cannot be read, so check --admin: %w", err)
	case len(s.Members) == 0:
		return nil, errors.New("the admin port lists no members: its node has not joined a cluster")
	case nodes == someLimit && s.lowestLimit() == (limit{}):
		return nil, errors.New("the admin port knows no size limit, and may be that of another cluster: check --admin")
	}
	return &s, nil
}
