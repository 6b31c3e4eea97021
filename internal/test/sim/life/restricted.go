package life

import (
	"fmt"
	"net/http"
	"slices"
	"time"

	"github.com/dunlindb/dunlin/access"
	"github.com/dunlindb/dunlin/client"
	"github.com/dunlindb/dunlin/event"
)

// asProducer does some work as a new user who may only append.
func (w *world) asProducer(work func(limitedUser)) {
	w.asUser("producer", []access.Grant{{Right: access.Append, On: access.Streams("")}}, work)
}

// asUser does some work as a new user of some kind. Only a protected cluster has users.
func (w *world) asUser(kind string, grants []access.Grant, work func(limitedUser)) {
	if !w.settings.Protected {
		return
	}
	w.events++
	name, node := fmt.Sprint(kind, w.events), w.connectedNode()
	var done client.AccessChanged
	change := func(c access.Change) bool {
		c.Name = name
		return node != nil && w.fetch(adminRequest(node, http.MethodPost, "/v1/users", c), &done)
	}
	if !change(access.Change{Kind: access.AddUser, Grants: grants}) {
		return
	}
	defer change(access.Change{Kind: access.DropUser})
	work(limitedUser{name: name, secret: done.Secret, node: node})
}

// appendWithoutWrite has a user who may only append store an event, and then send other data with its id, at any level.
func (w *world) appendWithoutWrite() { w.asProducer(w.appendTwice) }

func (w *world) appendTwice(user limitedUser) {
	original := w.newDraft(w.drawStream())
	original.time = w.now().Truncate(time.Millisecond).UTC()
	original.id = event.KeyID(original.time, []byte(original.marker)).String()
	// The loss of the event would leave its id to the other data, so all replicas get it.
	all := w.tables[eventsTable].promiseOf(w.settings.Replicas)
	r := w.requestOf(user, original.stream, "all")
	r.setBody("application/json", w.encode(original, r, false))
	r.needs = w.settings.Replicas
	got := w.send(r)
	w.age()
	w.settle(original, got.status, all, got)
	if got.status != http.StatusCreated || all.copies == 0 {
		return
	}

	other := *original
	w.fill(&other, 0)
	r = w.requestOf(user, other.stream, oneOf(w.draw, "any", "one", "quorum"))
	r.setBody("application/json", w.encode(&other, r, false))
	r.needs = w.settings.quorum()
	got = w.send(r)
	w.age()
	w.settleIgnored(original, &other, got.status, got)
	w.happened("append that must replace nothing")
}

// settleIgnored repeats a stored event in the model, in place of other data. So a read that shows those fails the life.
func (w *world) settleIgnored(original, other *draft, status int, got *response) {
	row := w.tables[eventsTable].row(original.stream, original.key)
	repeat := len(row.versions)
	w.settle(original, status, promise{}, got)
	if repeat < len(row.versions) {
		row.versions[repeat].ignored = other
	}
}

// uncoverIgnored lets reads show the data of an ignored append, once damage may have cost every
// copy of the stored event. That happens where a row has one replica, and its loss is accepted.
func (r *row) uncoverIgnored() {
	i := slices.IndexFunc(r.versions, func(v version) bool { return v.ignored != nil })
	if i < 0 || r.find(r.versions[i].value).survives() {
		return
	}
	other := r.versions[i].ignored
	r.versions[i].ignored = nil
	uncovered := r.versions[i]
	uncovered.value = other.marker
	uncovered.payload = other.data
	uncovered.kind = other.kind
	r.versions = slices.Insert(r.versions, i+1, uncovered)
}

func (w *world) requestOf(u limitedUser, stream, level string) *request {
	r := u.sends(w.streamRequest(http.MethodPost, stream, "/events"))
	r.query.Set("w", level)
	return r
}

// sends makes a request the user's, and sends it to the node that is sure to know the user.
func (u limitedUser) sends(r *request) *request {
	r.to = u.node
	(&http.Request{Header: r.header}).SetBasicAuth(u.name, u.secret)
	return r
}
