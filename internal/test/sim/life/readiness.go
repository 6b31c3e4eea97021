package life

import (
	"net/http"
	"slices"

	"github.com/dunlindb/dunlin/internal/frontend/admin"
	"github.com/dunlindb/dunlin/ring"
)

// probeForData sends the probes of the chart's hook and pods. On a healthy cluster they must pass, or a
// rollout would stall. They must not pass before a node has joined, or a drain would stop a second replica.
func (w *world) probeForData(m *machine) {
	for _, once := range []string{"false", "true"} {
		r := adminRequest(m, http.MethodGet, "/readyz", nil)
		r.query.Set("data", "true")
		r.query.Set("quorum_once", once)
		if !w.expect(w.send(r), http.StatusOK) {
			return
		}
	}
	joining := func(member admin.Member) bool { return member.Self && member.State == string(ring.Joining) }
	if status := w.status(m); status != nil && slices.ContainsFunc(status.Members, joining) {
		w.violate(BrokenPromise, "machine %d passes the probe for data while it is joining", m.index)
	}
}
