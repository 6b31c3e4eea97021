package life

import (
	"encoding/json"
	"fmt"
	"net/http"
	"strings"
	"time"

	"github.com/dunlindb/dunlin/access"
	"github.com/dunlindb/dunlin/client"
)

// limitedUser writes through one node, since each node has its own limit.
type limitedUser struct {
	name, secret string
	node         *machine
}

// limitUser has a new user write faster than its limit allows, and then lifts the limit. Events that
// the limit refuses stay out of the model, so a read that shows one fails the life.
func (w *world) limitUser() {
	if !w.settings.Protected {
		return
	}
	w.events++
	u := limitedUser{name: fmt.Sprint("noisy", w.events), node: w.connectedNode()}
	var done client.AccessChanged
	change := func(c access.Change) bool {
		c.Name = u.name
		return u.node != nil && w.fetch(adminRequest(u.node, http.MethodPost, "/v1/users", c), &done)
	}
	if !change(access.Change{Kind: access.AddUser, Grants: []access.Grant{{Right: access.Append, On: access.Streams("")}}}) {
		return
	}
	defer change(access.Change{Kind: access.DropUser})
	u.secret = done.Secret
	rate := oneOf[int64](w.draw, 1000, 3000)
	if !change(access.Change{Kind: access.SetLimit, WriteRate: rate}) {
		return
	}
	w.exceedLimit(u, rate)
	if !change(access.Change{Kind: access.SetLimit}) {
		return
	}
	if _, retryAfter := w.appendAs(u); retryAfter > 0 {
		w.violate(BrokenPromise, "%s is refused after its limit was lifted", u.name)
	}
}

func (w *world) exceedLimit(u limitedUser, rate int64) {
	const headStart = 2 * time.Second // covers the burst
	began, accepted, obeyed := time.Now(), 0, true
	for range 6 {
		bytes, retryAfter := w.appendAs(u)
		allowed := float64(rate) * (time.Since(began) + headStart).Seconds()
		switch {
		case bytes == 0 && retryAfter == 0:
			return // after a fault, the debt is unknown
		case bytes > 0 && float64(accepted) > allowed:
			w.violate(BrokenPromise, "%s is admitted after %d bytes, although its limit allows %.0f", u.name, accepted, allowed)
		case retryAfter > 0 && obeyed:
			w.violate(BrokenPromise, "%s is refused although it has no debt", u.name)
		}
		accepted += bytes
		obeyed = retryAfter > 0 && w.chance(2)
		if obeyed {
			time.Sleep(retryAfter)
		}
	}
}

// appendAs returns the bytes of data that were stored, or the pause that the limit asks for.
func (w *world) appendAs(u limitedUser) (bytes int, retryAfter time.Duration) {
	r := newRequest(http.MethodPost, "/v1/events")
	r.to = u.node
	(&http.Request{Header: r.header}).SetBasicAuth(u.name, u.secret)
	p := w.withWriteLevel(r, w.tables[eventsTable])
	var drafts []*draft
	var lines []string
	for range oneOf(w.draw, 1, 4, 12) {
		d := w.newDraft(fmt.Sprint("web/", w.draw.IntN(30)))
		d.time = time.Time{}
		w.fill(d, 300)
		drafts = append(drafts, d)
		lines = append(lines, w.encode(d, r, true))
	}
	r.setBody("application/x-ndjson", strings.Join(lines, "\n"))
	got := w.send(r)
	w.age()
	var problem client.Problem
	if json.Unmarshal(got.body, &problem) == nil && problem.RateLimited {
		w.happened("refusal by a rate limit")
		return 0, time.Duration(problem.RetryAfter) * time.Second
	}
	for _, d := range drafts {
		w.settle(d, got.status, p, got)
		if got.status == http.StatusOK {
			bytes += len(d.data)
		}
	}
	return bytes, 0
}
