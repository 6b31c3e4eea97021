package life

import (
	"fmt"
	"net/http"
	"slices"

	"github.com/dunlindb/dunlin/client"
)

// eraseMatches does what "event erase" does, for the events of one owner in the journals. Some or all of
// these may be overwritten, deleted or truncated already.
func (w *world) eraseMatches() { w.eraseMatchesAs(oneOf(w.draw, "", "a")) }

// eraseMatchesAs names a tenant, which hides no journal.
func (w *world) eraseMatchesAs(tenant string) {
	v, _ := w.drawJournalVersion()
	owner := v.journal.owner
	filter := oneOf(w.draw, ` |= %q`, ` | json | owner=%q`, ` |~ "(?i)owner" |~ %q`)
	e := &erasure{stream: owner, tenant: tenant, query: `{stream=~"app/.+"}` + fmt.Sprintf(filter, owner), began: w.now().UnixMicro()}
	e.at = e.began
	e.markers = []string{owner, v.journal.secretType}
	matches, ok := w.searchToErase(e, owner)
	if !ok {
		return
	}
	for batch := range slices.Chunk(matches, 500) {
		got := w.send(e.request("delete", map[string]any{"matches": batch}))
		// The undo of a copy may have ended since the search.
		if got.status == http.StatusConflict && slices.ContainsFunc(batch, func(m client.StoredMatch) bool { return m.Undo }) {
			return
		}
		tombstone := w.tombstone(got, promise{acknowledged: true})
		for _, m := range batch {
			w.deleteMatch(m, owner, tombstone)
		}
		var deleted struct{ At int64 }
		if got.status != http.StatusOK || !w.decode(got, got.body, &deleted) {
			return
		}
		e.at = max(e.at, deleted.At)
		w.happened("match deleted")
	}
	w.awaitErasure(e)
}

func (e *erasure) request(step string, body map[string]any) *request {
	r := newRequest(http.MethodPost, "/v1/erasure/"+step)
	r.setBody("application/json", mustJSON(body))
	if e.tenant != "" {
		r.header.Set("X-Scope-OrgID", e.tenant)
	}
	return r
}

func (v *version) ownedBy(owner string) bool { return v.journal != nil && v.journal.owner == owner }

// searchToErase returns the matches of all members. An event that any replica must have is among them.
func (w *world) searchToErase(e *erasure, owner string) (matches []client.StoredMatch, ok bool) {
	began := w.now()
	body := map[string]any{"query": e.query, "began": e.began}
	for more := true; more; {
		var page struct {
			Matches    []client.StoredMatch
			Unsearched []client.Waiting
			Next       string
		}
		r := e.request("search", body)
		r.needsAllMembers = true
		if !w.fetch(r, &page) {
			return nil, false
		}
		matches = append(matches, page.Matches...)
		e.unsearched = e.unsearched || len(page.Unsearched) > 0
		body["cursor"], more = page.Next, page.Next != ""
	}
	by := w.reader(w.settings.Replicas, began)
	w.table(eventsTable).eachRow(func(r *row) {
		mayDiffer := r.mayShow("", by) || slices.ContainsFunc(r.candidates(by), func(v version) bool { return !v.ownedBy(owner) })
		if !mayDiffer && !slices.ContainsFunc(matches, func(m client.StoredMatch) bool { return m.ID == r.id && !m.Undo }) {
			w.violate(WrongData, "the search of an erasure has missed an event: %s", r)
		}
	})
	return matches, true
}

// deleteMatch adds a tombstone to the model of the match's table.
func (w *world) deleteMatch(m client.StoredMatch, owner string, tombstone version) {
	t := w.tables[eventsTable]
	if m.Undo {
		copied := w.offline[m.Table]
		if copied == nil {
			return // the operator has given that copy up
		}
		t = copied.table
	}
	if tombstone.acknowledged {
		tombstone = w.version("", t.promiseOf(w.settings.quorum()))
	}
	for _, r := range t.partitions[m.Stream] {
		if r.id == m.ID && !r.deleteVersionOf(owner, tombstone) {
			w.violate(WrongData, "an erasure has deleted an event that never matched: %s", r)
		}
	}
}

// deleteVersionOf puts a tombstone behind an owner's version, if the row has one. Later versions stay.
func (r *row) deleteVersionOf(owner string, tombstone version) (found bool) {
	for i, v := range slices.Backward(r.versions) {
		if !v.ownedBy(owner) {
			continue
		}
		if slices.ContainsFunc(r.versions[i+1:], func(later version) bool { return later.value != "" }) {
			r.versions = slices.Insert(r.versions, i+1, version{written: v.written})
		} else {
			r.versions = append(r.versions, tombstone)
		}
		return true
	}
	return false
}
