package life

import (
	"maps"
	"net/http"
	"slices"
	"strings"
	"time"

	"github.com/dunlindb/dunlin/client"
	"github.com/dunlindb/dunlin/internal/backup"
	"github.com/dunlindb/dunlin/internal/model/schema"
)

// This file has the retention rules that keep events: those with the period forever, whose events the model
// lets nothing delete, and those that may delete only what a backup has archived.

// archiving is what a backup has allowed a rule to delete.
type archiving struct {
	before  time.Time // of the events
	written time.Time // the end of the backup
}

// keepStreams lifts the table's period, as the refusal of such a rule advises.
func (w *world) keepStreams() {
	if !w.filling && w.settings.Release == 0 { // a size limit, or an older feature level, would refuse the rule
		w.keep(oneOf(w.draw, "web/1", "orders/", "größe/"), oneOf(w.draw, 0, 1, 1, 7))
	}
}

// keep sets a rule that keeps events in the archive after some days, or with 0 days forever.
func (w *world) keep(prefix string, days int) {
	t := w.table(eventsTable)
	if t.retention > 0 {
		w.requireRefusal(adminRequest(w.connectedNode(), http.MethodPost, rulesPath, ruleChange(prefix, days, true)))
		w.setTable(t, client.TableSettings{Retention: "unlimited"})
		t.age(w.now())
		t.retention = 0
	}
	w.changeRule(prefix, days, true)
	if days > 0 {
		return
	}
	w.happened("rule with the period forever")
	w.requireRefusal(adminRequest(w.connectedNode(), http.MethodPost, rulesPath, ruleChange(prefix+"x", 1, false)))
	expiring := w.streamRequest(http.MethodPost, prefix+"x", "/events")
	expiring.setBody("application/json", mustJSON(map[string]any{"data": 1, "expires": w.now().Add(time.Hour)}))
	w.expect(w.send(expiring), http.StatusBadRequest)
}

// keeps reports whether a rule keeps the events of a stream.
func (t *table) keeps(stream string) bool {
	for prefix, keeps := range t.keepers {
		if keeps && strings.HasPrefix(stream, prefix) {
			return true
		}
	}
	return false
}

// requireRefusal sends a change that conflicts with a rule.
func (w *world) requireRefusal(r *request) {
	got := w.send(r)
	if got.status == http.StatusOK {
		w.violate(WrongData, "a change was accepted that conflicts with a rule which keeps events: %s", got)
	} else if w.expect(got, http.StatusBadRequest, http.StatusConflict) {
		w.happened("conflict with a rule")
	}
}

// makeWayFor drops the rules that forbid a period or a size limit, once they have been seen to.
func (w *world) makeWayFor(t *table, change client.TableSettings) {
	if len(t.keepers) == 0 {
		return
	}
	w.requireRefusal(adminRequest(w.connectedNode(), http.MethodPut, "/v1/tables/"+t.name, change))
	for _, prefix := range slices.Sorted(maps.Keys(t.keepers)) {
		w.setRule(prefix, dropRule)
	}
}

// noteArchived precedes the report of a backup, which lets the rules delete these events.
func (w *world) noteArchived(due *client.DueEvents) {
	if due == nil {
		return
	}
	t := w.table(eventsTable)
	archived := map[string]archiving{}
	maps.Copy(archived, t.archived)
	for prefix, second := range due.Before {
		before := time.Unix(second, 0)
		if !t.keepers[prefix] || before.After(t.ruleCutoff(prefix, w.now().Add(time.Second))) {
			w.violate(WrongData, "a backup has archived the events of %q before %s, which are not due", prefix, before)
		}
		archived[prefix] = archiving{before: before, written: w.now()}
	}
	t.archived = archived
	t.age(w.now())
	w.happened("backup for a rule")
}

// ageByArchiving allows a rule to have deleted the events of a stream that a backup has archived. Like those
// before the table's cutoff, they must stay in the archive.
func (t *table) ageByArchiving(partition map[string]*row, a archiving, now time.Time) {
	isArchived := func(v version) bool { return v.value != "" && !v.written.After(a.written) }
	for _, r := range partition {
		if r.at.from.Before(a.before) && !r.versions[len(r.versions)-1].cutOff && slices.ContainsFunc(r.versions, isArchived) {
			r.versions = append(r.versions, version{cutOff: true, written: now})
		}
	}
}

// keepersOf returns the rules that a restore of a backup's events adds to those of the model.
func (w *world) keepersOf(m *backup.Manifest) schema.StreamRules {
	return slices.DeleteFunc(slices.Clone(m.Table(eventsTable).Definition.StreamRules), func(r schema.StreamRule) bool {
		_, isSet := w.tables[eventsTable].rules[r.Prefix]
		return isSet || (!r.Forever && !r.KeepInArchive)
	})
}
