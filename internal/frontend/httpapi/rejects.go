package httpapi

import (
	"cmp"
	"context"
	"net"
	"net/http"
	"path"
	"regexp"
	"slices"
	"strings"
	"time"

	"github.com/dunlindb/dunlin/access"
	"github.com/dunlindb/dunlin/internal/diagnose/rejects"
	"github.com/dunlindb/dunlin/internal/format/labelset"
)

// This file reports what shippers will not send again.

// defaultTenant has the lines that are pushed without a tenant.
const defaultTenant = "default"

// rejectionSource has the tallies of all members: *report.Reporter.
type rejectionSource interface {
	Rejections(context.Context) []rejects.Tally
}

// shipperWatch implements ingest.Request.Watch.
type shipperWatch struct {
	w *answer
	r *http.Request
}

// Refused records invalid records at once, because a body may last for days.
func (s shipperWatch) Refused(records int, reason string) {
	s.w.api.reject(s.r, rejects.Rejection{Kind: rejects.Records, Count: int64(records), Reason: reason})
}

// Failed keeps the reason for recordDroppedRequest.
func (s shipperWatch) Failed(reason string) { s.w.failure = reason }

// recordDroppedRequest records a finished request, if a shipper drops its batch at the response.
// A 400 without a failure only reports records, which shipperWatch has counted.
func (a *API) recordDroppedRequest(w *answer, r *http.Request) {
	if w.status/100 != 4 || w.failure == "" || r.Method != http.MethodPost {
		return
	}
	if isCloudEvent(r.Header) || pathEndsWith(r, "/push", "/otlp", logsPath, "/v1/ingest") {
		a.reject(r, rejects.Rejection{Kind: rejects.Requests, Count: 1, Status: w.status, Reason: w.failure, Anonymous: a.isAnonymous(w, r)})
	}
}

// isAnonymous reports whether a request lacks the login that the cluster needs. A request with a wrong
// path has not been asked for one, and may well come from a real shipper.
func (a *API) isAnonymous(w *answer, r *http.Request) bool {
	if !a.env.Logins.Protected() || w.caller.Name != "" {
		return false
	}
	caller := a.env.Logins.Anonymous(r.RemoteAddr)
	return r.Header.Get("Authorization") == "" || caller.Basic(r) != nil
}

// pathEndsWith also recognizes a shipper with a wrong URL, such as /api/prom/push or /v1/logs/v1/logs.
func pathEndsWith(r *http.Request, ends ...string) bool {
	clean := path.Clean(r.URL.EscapedPath())
	return slices.ContainsFunc(ends, func(end string) bool { return strings.HasSuffix(clean, end) })
}

// quotation matches a part of a request that a reason quotes. A shortened reason may lack the closing quote.
var quotation = regexp.MustCompile(` "([^"\\]|\\.)*"?`)

// reject completes a rejection with its origin. It removes the sender's text from the reason, because
// no erasure reaches the node's log. The response and dunlin/refused have the whole reason.
func (a *API) reject(r *http.Request, x rejects.Rejection) {
	x.Reason = quotation.ReplaceAllString(x.Reason, " …")
	x.Path = r.URL.Path
	if x.Anonymous { // its tenant and its sender's name could be anybody's
		x.Sender, _, _ = net.SplitHostPort(r.RemoteAddr)
		a.env.Rejects.Add(x)
		return
	}
	x.Sender = cmp.Or(parameter(r.URL.RawQuery, "sender"), senderOf(r))
	if pathEndsWith(r, "/push", "/otlp", lokiLogsPath) {
		x.Tenant = cmp.Or(r.Header.Get(labelset.Header), defaultTenant)
	}
	a.env.Rejects.Add(x)
}

// rejectionWarnings explains why a selector on pushed labels has not matched. A rejection may concern any
// of the tenant's namespaces, so only a user who may read the whole tenant is told.
func (s *search) rejectionWarnings(ctx context.Context) []string {
	source := s.handler.rejections
	hasTime := s.Timeout-time.Since(s.began) >= 2*causeSampleTime
	if source == nil || !hasTime {
		return nil
	}
	wholeTenant := readGrant(access.Streams(labelset.Prefix(s.Tenant)))
	if role := s.w.caller.Role(); role != nil && !role.May(wholeTenant) {
		return nil
	}
	return rejects.Warnings(source.Rejections(ctx), cmp.Or(s.Tenant, defaultTenant))
}
