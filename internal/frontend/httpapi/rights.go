package httpapi

import (
	"net/http"
	"net/url"
	"strings"

	"github.com/dunlindb/dunlin/access"
)

// need is what a route asks of its callers in a protected cluster.
type need struct {
	right access.Right
	on    subject
}

// subject is what a request is about.
type subject uint8

const (
	nothing   subject = iota + 1 // that is stored: anybody may ask
	oneStream                    // that its path or query names
	prefix                       // the streams that begin with that of its query
	eachLine                     // the streams that its body names: they are checked as they come
	selected                     // the streams that a query selects: those without the right are left out
	followed                     // as selected if its query has the parameter "query", else as prefix
	someGroup                    // the streams of a consumer group, which the handler checks
	values                       // the bucket that its path or query names, or else all buckets
	eachItem                     // the events and values that its body names: each is checked by itself
)

// anybody needs no login.
var anybody = need{on: nothing}

// grant is the right that a request needs. Who chooses timestamps decides which write wins, and so
// does more than append.
func (n need) grant(r *http.Request) access.Grant {
	g := access.Grant{Right: n.right}
	if n.right == access.Append && len(r.Header[headerTimestamp]) > 0 {
		g.Right = access.Write
	}
	switch n.on {
	case oneStream, eachLine:
		if g.On = access.Stream(r.PathValue("stream")); g.On.Stream == "" {
			g.On.Stream = parameter(r.URL.RawQuery, "stream")
		}
	case prefix:
		g.On = access.Streams(parameter(r.URL.RawQuery, "prefix"))
	case selected, someGroup, eachItem:
		g.On = access.Streams("")
	case values:
		bucket := r.PathValue("bucket")
		if bucket == "" {
			bucket = parameter(r.URL.RawQuery, "bucket")
		}
		g.On = access.Bucket(bucket)
	}
	return g
}

// parameter is what parseQuery will find, unless it refuses the query, for a tenth of its cost.
func parameter(query, name string) string {
	for pair := range strings.SplitSeq(query, "&") {
		key, value, _ := strings.Cut(pair, "=")
		if key, _ = url.QueryUnescape(key); key == name {
			value, _ = url.QueryUnescape(value)
			return value
		}
	}
	return ""
}

// admit finds out who calls and whether they may, and takes their place among the requests.
func (a *API) admit(w *answer, r *http.Request, n need) error {
	if n.on == followed {
		n.on = prefix
		if parameter(r.URL.RawQuery, "query") != "" {
			n.on = selected
		}
	}
	w.caller, w.grant = a.env.Logins.Anonymous(r.RemoteAddr), n.grant(r)
	if n != anybody && a.env.Logins.Protected() {
		if err := w.caller.Basic(r); err != nil {
			return err
		}
		w.holder.For(w.caller.Name)
		if err := w.checkNeed(n); err != nil {
			return err
		}
	}
	if err := w.confine(r, n); err != nil {
		return err
	}
	if n.writes(r) {
		if err := w.admitWrite(r); err != nil {
			return err
		}
	}
	return w.place(r)
}

// checkNeed checks as much as the request's head tells.
func (w *answer) checkNeed(n need) error {
	switch n.on {
	case someGroup:
		return nil // groupHandler.serve checks, because a refusal names the prefix in the group's row
	case eachLine, selected:
		return w.caller.CheckSome(&w.grant)
	case eachItem:
		if w.caller.Welcome() { // its right may be on values alone
			return nil
		}
	}
	return w.caller.Check(&w.grant)
}

// allowed checks again: a request may last longer than its right.
func (w *answer) allowed() error { return w.caller.Check(&w.grant) }

// allowedOnBucket checks an item of a body.
func (w *answer) allowedOnBucket(right access.Right, bucket string) error {
	return w.allowedOnItem(access.Grant{Right: right, On: access.Bucket(bucket)})
}

// allowedOnItem audits each refusal once, so that the items of one request cannot flood the audit log.
func (w *answer) allowedOnItem(g access.Grant) error {
	if w.caller.May(&g) {
		return nil
	}
	if w.refused == nil {
		w.refused = map[access.Grant]error{}
	}
	if w.refused[g] == nil {
		w.refused[g] = w.caller.Check(&g)
	}
	return w.refused[g]
}

// restrictedOn reports whether the caller's appends to a stream must leave stored events as they are.
func (w *answer) restrictedOn(stream []byte) bool {
	if !w.api.env.Logins.Protected() {
		return false
	}
	overwrite := access.Grant{Right: access.Write, On: w.grant.On}
	if overwrite.On.Stream != string(stream) {
		overwrite.On = access.Stream(string(stream))
	}
	return !w.caller.May(&overwrite)
}

// allowedOn checks a line of a body. Without a stream it is no event.
func (w *answer) allowedOn(stream []byte) error {
	if err := w.tenant.CheckAppend(stream); err != nil {
		return err
	}
	switch {
	case !w.api.env.Logins.Protected():
		return nil
	case stream == nil:
		return w.caller.CheckSome(&w.grant)
	case w.grant.On.Stream != string(stream):
		w.grant.On.Stream = string(stream)
	}
	return w.allowed()
}
