package life

import (
	"fmt"
	"net/http"
	"strings"

	"github.com/dunlindb/dunlin/internal/test/sim"
)

// sendInvalid spoils a valid write in one way. The write is not added to the model, so any later read
// that finds a trace of it is a violation.
func (w *world) sendInvalid() {
	if w.chance(4) {
		w.sendInvalidCQL()
		return
	}
	d := w.newDraft(w.drawStream())
	bucket, key := w.drawKey()
	r := oneOf(w.draw,
		w.streamRequest(http.MethodPost, d.stream, "/events"),
		w.streamRequest(http.MethodDelete, d.stream, ""),
		w.valueRequest(http.MethodPut, bucket, key),
		w.valueRequest(http.MethodDelete, bucket, key),
		newRequest(http.MethodPost, "/v1/events"))
	if r.method != http.MethodDelete {
		r.setBody("application/x-ndjson", w.encode(d, r, true))
	}
	switch w.draw.IntN(11) {
	case 0:
		r.query.Set("w", oneOf(w.draw, "most", "0", "-1", "serial"))
	case 1:
		r.query.Set("timeout", oneOf(w.draw, "soon", "-1s"))
	case 2:
		r.query.Set("colour", "red")
	case 3:
		r.header.Set("Dunlin-Timestamp", oneOf(w.draw, "now", fmt.Sprint(w.now().Add(day).UnixMicro())))
	case 4:
		r.header.Set("Dunlin-Clock", "noon")
	case 5:
		r.method = http.MethodPatch
	case 6:
		r.query.Set("conditional", "1")
	case 7:
		r = w.streamRequest(http.MethodDelete, strings.Repeat("n", w.settings.KeyBytes+1), "")
	case 8:
		r = w.valueRequest(http.MethodPut, bucket, key)
		r.setBody("text/plain", d.marker+strings.Repeat(" ", w.settings.EventBytes+1-markerLength))
	case 9:
		r.header.Set("If-Unmodified-Since", w.now().UTC().Format(http.TimeFormat))
		w.expect(w.send(r), http.StatusNotImplemented)
		return
	case 10:
		r = newRequest(http.MethodPost, oneOf(w.draw, "/v1/ingest", "/v1/logs"))
		r.query.Set("receipt", "1")
	}
	w.expect(w.send(r), http.StatusBadRequest, http.StatusMethodNotAllowed, http.StatusRequestEntityTooLarge,
		http.StatusUnprocessableEntity)
}

func (w *world) sendInvalidCQL() {
	t := w.tables[itemsTable]
	valid := w.insert(t, w.drawPartition(), w.drawClustering(t), randomText(w.draw, markerLength))
	text := oneOf(w.draw,
		"", ";", valid[:w.draw.IntN(len(valid))], valid+" USING TTL -1", valid+" IF v = 'x'",
		fmt.Sprintf("%s USING TIMESTAMP %d", valid, w.now().Add(day).UnixMicro()),
		"BEGIN BATCH "+valid+"; INSERT INTO life.items (k, v) VALUES ('p1', 'x'); APPLY BATCH",
		"BEGIN BATCH "+valid+"; UPDATE life.counters SET v = v + 1 WHERE k = 'p1'; APPLY BATCH",
		"DELETE FROM life.items WHERE c = 1", "DROP TABLE dunlin.events", "TRUNCATE life.nothing",
		"ALTER TABLE life.readings WITH windows = {'retention': '1s'}")
	switch got := w.execute(statement{text: text, level: w.quorum(), ddl: !strings.Contains(text, "life.items")}); {
	case got.err == nil:
		w.violate(BrokenPromise, "an invalid statement was accepted: %s", got)
	case got.status != http.StatusBadRequest:
		w.succeeded(got)
	}
}

// probe sends what health checks, webhooks and the console send.
func (w *world) probe() {
	webhook := oneOf(w.draw, w.streamRequest(http.MethodOptions, w.drawStream(), "/events"), newRequest(http.MethodOptions, "/v1/events"))
	webhook.header.Set("WebHook-Request-Origin", "life.example")
	console := newRequest(http.MethodGet, "/v1/streams")
	console.port = sim.AdminPort
	r := oneOf(w.draw,
		webhook, webhook, console,
		newRequest(http.MethodGet, "/"),
		newRequest(http.MethodGet, "/v1/openapi.yaml"),
		newRequest(http.MethodHead, "/v1/events"),
		newRequest(http.MethodHead, "/v1/ingest"),
		adminRequest(nil, http.MethodGet, "/v1/session", nil),
		adminRequest(nil, http.MethodPost, "/v1/cql", map[string]string{"statement": "SELECT * FROM life.items LIMIT 3"}))
	want := http.StatusOK
	if !w.settings.ConsoleData && (r == console || r.path == "/v1/cql") {
		want = http.StatusForbidden
	}
	w.expect(w.send(r), want)
}
