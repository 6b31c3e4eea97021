package httpapi

import (
	"errors"
	"fmt"
	"maps"
	"net/http"
	"slices"
	"time"

	"github.com/dunlindb/dunlin/access"
	"github.com/dunlindb/dunlin/client"
	"github.com/dunlindb/dunlin/coordinator"
	"github.com/dunlindb/dunlin/coordinator/rows"
	"github.com/dunlindb/dunlin/event"
	"github.com/dunlindb/dunlin/internal/format/labelset"
	"github.com/dunlindb/dunlin/internal/frontend/httpapi/problem"
	"github.com/dunlindb/dunlin/internal/input/units"
	"github.com/dunlindb/dunlin/internal/model/schema"
	"github.com/dunlindb/dunlin/internal/peer/round"
	"github.com/dunlindb/dunlin/internal/process/hlc"
	"github.com/dunlindb/dunlin/internal/query/tenancy"
	"github.com/dunlindb/dunlin/internal/quorum"
)

// erasureDeletesMax limits the matches of one request.
const erasureDeletesMax = 1000

// deleteMatches writes a tombstone for each of some matches.
func (h *erasureHandler) deleteMatches(w *answer, r *http.Request) error {
	var body struct {
		Matches []client.StoredMatch `json:"matches"`
	}
	if err := h.decode(w, r, &body); err != nil {
		return err
	}
	scopes, err := h.scopesOfMatches(body.Matches, w.tenant)
	if err != nil {
		return err
	}
	if err := w.allowedToErase(scopes, access.Write); err != nil {
		return err
	}
	opts, err := h.deleteOptions(body.Matches)
	if err != nil {
		return err
	}
	write, err := h.store.coordinator.NewWrite(r.Context(), opts)
	if err != nil {
		return err
	}
	defer write.Release()
	if err := addTombstones(write, body.Matches); err != nil {
		return err
	}
	at := write.Born()
	w.usage.Charge(write.Rows(), write.Bytes())
	result, err := rows.Commit(r.Context(), h.store.coordinator, write, 0, h.store.pauses.Inc)
	for row := 0; row < write.Rows() && err == nil; row++ {
		err = result.Row(row).Err
	}
	w.caller.Audit("erase events", describeErasure(body.Matches, w.tenant.Name()), err)
	if err != nil {
		return err
	}
	return w.json(http.StatusOK, map[string]hlc.Timestamp{"at": at})
}

// auditedTenantsMax keeps an audit line short.
const auditedTenantsMax = 5

// describeErasure says for the audit log what some valid matches are. It names no stream, because the
// secret may be a label. The tenants are that of the request, and those of the pushed lines.
func describeErasure(matches []client.StoredMatch, tenant string) string {
	events, streams, tenants := map[[2]string]bool{}, map[string]bool{}, map[string]bool{}
	if tenant != "" {
		tenants[tenant] = true
	}
	var times []time.Time
	for _, m := range matches {
		if !streams[m.Stream] {
			if set, isPushed := labelset.Parse(m.Stream); isPushed {
				tenants[set.Tenant] = true
			}
		}
		events[[2]string{m.Stream, m.ID}], streams[m.Stream] = true, true
		id, _ := event.ParseID(m.ID)
		times = append(times, round.TimeOf([]byte(m.Stream), id))
	}
	first, last := slices.MinFunc(times, time.Time.Compare), slices.MaxFunc(times, time.Time.Compare)
	what := fmt.Sprintf("%s in %s, from %s to %s", units.Count(len(events), "event", "events"), units.Count(len(streams), "stream", "streams"),
		client.FormatTime(first), client.FormatTime(last))
	if len(tenants) == 0 {
		return what + ", no tenant"
	}
	return what + ", tenant " + units.List(slices.Sorted(maps.Keys(tenants)), auditedTenantsMax)
}

func (h *erasureHandler) scopesOfMatches(matches []client.StoredMatch, tenant tenancy.Scope) (scopes []access.Scope, err error) {
	if len(matches) == 0 || len(matches) > erasureDeletesMax {
		return nil, problem.BadInput("matches", fmt.Sprintf("must have 1 to %d items", erasureDeletesMax))
	}
	for _, m := range matches {
		if err := h.input.limits.CheckName("stream", []byte(m.Stream)); err != nil {
			return nil, err
		}
		if tenant.Hides([]byte(m.Stream)) {
			return nil, tenant.Refusal("the stream of a match") // CheckStream would quote the name
		}
		scopes = append(scopes, access.Stream(m.Stream))
	}
	return scopes, nil
}

// deleteOptions has the coordinator check a timestamp that lies ahead, as it checks Dunlin-Timestamp.
// A tombstone in the far future would hide all later writes of its event.
func (h *erasureHandler) deleteOptions(matches []client.StoredMatch) (coordinator.WriteOptions, error) {
	var newest hlc.Timestamp
	for _, m := range matches {
		if m.Timestamp < 1 {
			return coordinator.WriteOptions{}, problem.BadInput("timestamp", "must be that of the match")
		}
		newest = max(newest, hlc.Timestamp(m.Timestamp))
	}
	opts := coordinator.WriteOptions{Level: quorum.Quorum}
	if newest > h.store.coordinator.Clock() {
		opts.Timestamp = newest
	}
	return opts, nil
}

func addTombstones(write *coordinator.Write, matches []client.StoredMatch) error {
	live, err := rows.Table(write.View(), schema.EventsTable)
	if err != nil {
		return err
	}
	tables := append(write.View().Copies(live), live)
	var maker rows.Maker
	for _, m := range matches {
		t := write.View().Table(m.Table)
		if !slices.Contains(tables, t) {
			return &problem.ConflictError{Field: "table", Reason: "is not, or no longer, dunlin.events or a copy that is kept for undo: search again"}
		}
		id, err := event.ParseID(m.ID)
		if err != nil {
			return problem.BadInput("id", "is no id of an event")
		}
		err = maker.DeleteVersion(write, t, []byte(m.Stream), id, m.Timestamp)
		retired := errors.As(err, new(*coordinator.RetiredError)) // retention has deleted the event since the search
		if err != nil && !retired {
			return err
		}
	}
	return nil
}
