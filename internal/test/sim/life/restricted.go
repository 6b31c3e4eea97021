package life

import (
	"fmt"
	"net/http"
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
	// Only an event on all replicas is sure to outlast each fault, which would leave its id to the other data.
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
	w.settle(original, got.status, promise{}, got)
	w.happened("append that must replace nothing")
}

func (w *world) requestOf(u limitedUser, d *draft, level string) *request {
	r := w.streamRequest(http.MethodPost, d.stream, "/events")
	r.to = u.node
	(&http.Request{Header: r.header}).SetBasicAuth(u.name, u.secret)
	r.query.Set("w", level)
	r.setBody("application/json", w.encode(d, r, false))
	return r
}
