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

// appendWithoutWrite has a user who may only append store an event, and then send other data with its id, at
// any level. The model repeats the event in place of the other data, so a read that shows those fails the life.
func (w *world) appendWithoutWrite() {
	if !w.settings.Protected {
		return
	}
	w.events++
	name, node := fmt.Sprint("producer", w.events), w.connectedNode()
	var done client.AccessChanged
	change := func(c access.Change) bool {
		c.Name = name
		return node != nil && w.fetch(adminRequest(node, http.MethodPost, "/v1/users", c), &done)
	}
	if !change(access.Change{Kind: access.AddUser, Grants: []access.Grant{{Right: access.Append, On: access.Streams("")}}}) {
		return
	}
	defer change(access.Change{Kind: access.DropUser})
	user := limitedUser{name: name, secret: done.Secret, node: node}

	original := w.newDraft(w.drawStream())
	original.time = w.now().Truncate(time.Millisecond).UTC()
	original.id = event.KeyID(original.time, []byte(original.marker)).String()
	// The loss of the event would leave its id to the other data, so all replicas get it.
	all := w.tables[eventsTable].promiseOf(w.settings.Replicas)
	r := w.requestOf(user, original, "all")
	r.needs = w.settings.Replicas
	got := w.send(r)
	w.age()
	w.settle(original, got.status, all, got)
	if got.status != http.StatusCreated || all.copies == 0 {
		return
	}

	other := *original
	w.fill(&other, 0)
	r = w.requestOf(user, &other, oneOf(w.draw, "any", "one", "quorum"))
	r.needs = w.settings.quorum()
	got = w.send(r)
	w.age()
	row := w.tables[eventsTable].row(original.stream, original.key)
	repeat := len(row.versions)
	w.settle(original, got.status, promise{}, got)
	if repeat < len(row.versions) {
		row.versions[repeat].ignored = &other
	}
	w.happened("append that must replace nothing")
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

func (w *world) requestOf(u limitedUser, d *draft, level string) *request {
	r := w.streamRequest(http.MethodPost, d.stream, "/events")
	r.to = u.node
	(&http.Request{Header: r.header}).SetBasicAuth(u.name, u.secret)
	r.query.Set("w", level)
	r.setBody("application/json", w.encode(d, r, false))
	return r
}
