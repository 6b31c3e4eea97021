package httpapi

import (
	"fmt"
	"net"
	"net/http"
	"net/netip"
	"net/url"
	"strings"

	"github.com/dunlindb/dunlin/internal/frontend/httpapi/livetail"
	"github.com/dunlindb/dunlin/internal/frontend/httpapi/problem"
)

// Guard keeps web pages away from a node that their reader can reach. A page of another
// site is told by what browsers say of it. A page of a name that its owner points at this
// machine looks like the node's own: so only requests for the node's own names are served.
type Guard struct{ names map[string]bool }

// NewGuard makes a guard from the node's names. Addresses among them are
// not needed: no foreign name can look like one.
func NewGuard(names []string) *Guard {
	g := &Guard{names: map[string]bool{"localhost": true}}
	for _, n := range names {
		g.names[canonicalHost(n)] = true
	}
	delete(g.names, "")
	return g
}

// Check refuses what Host or Page refuses.
func (g *Guard) Check(r *http.Request) error {
	if err := g.Host(r); err != nil {
		return err
	}
	return g.Page(r)
}

// Host refuses a request for a name that is none of this node's, with a
// *problem.UnknownHostError. 0.0.0.0 and IPv4 in IPv6 are none either: they lead to this
// machine, but there browsers do not say where a request comes from.
func (g *Guard) Host(r *http.Request) error {
	host := canonicalHost(r.Host)
	address, err := netip.ParseAddr(host)
	if g.names[host] || err == nil && !address.IsUnspecified() && !address.Is4In6() {
		return nil
	}
	return &problem.UnknownHostError{Host: host}
}

// Page refuses a request that a page of another site makes, whatever its method, with a
// *problem.ForbiddenError. Programs that are no browsers send neither header.
func (g *Guard) Page(r *http.Request) error {
	const reason = "%s: cross-origin browser requests are not allowed"
	site, origin := r.Header.Get("Sec-Fetch-Site"), r.Header.Get("Origin")
	switch site {
	case "same-origin", "none":
		return nil
	case "":
		if origin == "" || isGrafanaSocket(r) {
			return nil
		}
		if u, err := url.Parse(origin); err == nil && u.Host == r.Host {
			return nil
		}
		return &problem.ForbiddenError{Header: "Origin", Reason: fmt.Sprintf(reason, problem.Quoted(origin))}
	}
	return &problem.ForbiddenError{Header: "Sec-Fetch-Site", Reason: fmt.Sprintf(reason, problem.Quoted(site))}
}

// isGrafanaSocket reports whether Grafana's proxy opens a live tail. An Origin is then that of
// Grafana's page. No page can imitate this: only a WebSocket has Upgrade, and it has no other
// User-Agent than the browser's.
func isGrafanaSocket(r *http.Request) bool {
	return isLoki(r) && livetail.IsUpgrade(r) && strings.HasPrefix(r.UserAgent(), "Grafana/")
}

// canonicalHost is a host without port, brackets, final dot and capitals.
func canonicalHost(h string) string {
	if host, _, err := net.SplitHostPort(h); err == nil {
		h = host
	}
	h = strings.TrimSuffix(strings.TrimSuffix(strings.TrimPrefix(h, "["), "]"), ".")
	return strings.ToLower(h)
}
