package life

import (
	"bytes"
	"cmp"
	"fmt"
	"net/http"

	"github.com/dunlindb/dunlin/client"
	"github.com/dunlindb/dunlin/event"
	"github.com/dunlindb/dunlin/internal/quorum"
)

// readResult is an item of the response to POST /v1/read.
type readResult struct {
	Status int
	Event  *client.Event
	Value  *struct {
		Data    []byte
		Expires string
	}
}

// plannedRead is an item of that request.
type plannedRead struct {
	names     map[string]string
	partition partitionKey
	hidden    bool // the request's tenant must get 403
	judge     func(result readResult, by reader)
}

// readMany reads events and values in one request. Each item must do what a request of its own must.
func (w *world) readMany() {
	reads := []plannedRead{w.planRead(), w.planRead(), w.planRead()}
	for count := oneOf(w.extra, 3, 8, 32); len(reads) < count; {
		if w.extra.IntN(4) == 0 {
			reads = append(reads, oneOf(w.extra, reads...)) // a repeated key
		} else {
			reads = append(reads, w.planRead())
		}
	}
	tenant := oneOf(w.extra, "", "", "a")
	if tenant != "" {
		reads = append(reads, w.planHiddenRead(tenant+"b"))
	}
	var items []map[string]string
	for _, read := range reads {
		items = append(items, read.names)
	}
	r := newRequest(http.MethodPost, "/v1/read")
	r.setBody("application/json", mustJSON(map[string]any{"reads": items}))
	r.partition = reads[0].partition
	withTenant(r, tenant)
	asked := w.withReadLevel(r, true)
	w.withTimeout(r)
	w.withClock(r)
	lines := w.chance(3)
	if lines {
		r.header.Set("Accept", "application/x-ndjson")
	}
	got := w.send(r)
	if !w.expect(got, http.StatusOK) {
		return
	}
	text := got.body
	if lines {
		results := bytes.ReplaceAll(bytes.TrimSpace(text), []byte("\n"), []byte(","))
		text = []byte(`{"results":[` + string(results) + `]}`)
	}
	var body struct{ Results []readResult }
	if !w.decode(got, text, &body) {
		return
	}
	if len(body.Results) != len(reads) {
		w.violate(BrokenPromise, "%d reads have %d results: %s", len(reads), len(body.Results), got)
		return
	}
	for i, result := range body.Results {
		if reads[i].hidden && result.Status == http.StatusForbidden {
			w.happened("hidden item of a read")
			continue
		}
		if result.Status == http.StatusOK || result.Status == http.StatusNotFound {
			reads[i].judge(result, w.reader(asked, got.began))
			continue
		}
		r.partition = reads[i].partition
		w.explainResponse(got, result.Status)
	}
}

// sharedRead names the event that an item went to its replicas together with others. Its outcome is served or repeated.
func sharedRead(outcome, level string) string {
	return "shared read that was " + outcome + " at " + level
}

// noteSharedReads takes a node's metrics by series.
func (w *world) noteSharedReads(sums map[string]float64) {
	for level := range quorum.Level(quorum.Levels) {
		for _, outcome := range []string{"served", "repeated"} {
			if sums[fmt.Sprintf(`dunlin_coordinator_shared_reads_total{level=%q,outcome=%q}`, level.String(), outcome)] > 0 {
				w.happened(sharedRead(outcome, level.String()))
			}
		}
	}
}

// planRead draws an event or a value.
func (w *world) planRead() plannedRead {
	if d := w.drawEvent(); d != nil && w.chance(2) {
		judge := func(result readResult, by reader) {
			var events []client.Event
			if result.Event != nil {
				events = append(events, *result.Event)
			}
			t := w.table(eventsTable)
			w.judge(t, d.stream, w.recognizeAll(t, d.stream, events), onlyRow(d.key), by)
		}
		return plannedRead{names: map[string]string{"stream": d.stream, "id": d.id}, partition: keyOf(eventsTable, d.stream), judge: judge}
	}
	bucket, key := w.drawKey()
	judge := func(result readResult, by reader) {
		t, found := w.tables[valuesTable], map[string]string{}
		if result.Value != nil {
			found[key] = w.recognizeValue(t, bucket, key, string(result.Value.Data))
			w.checkExpiry(bucket, key, found[key], cmp.Or(result.Value.Expires, neverExpires))
		}
		w.judge(t, bucket, found, onlyRow(key), by)
	}
	return plannedRead{names: map[string]string{"bucket": bucket, "key": key}, partition: keyOf(valuesTable, bucket, key), judge: judge}
}

// planHiddenRead asks for an event of another tenant. Even a 404 would show that the node has looked.
func (w *world) planHiddenRead(owner string) plannedRead {
	stream, _ := streamOf(owner, labels{"namespace": "p", "app": "c"})
	judge := func(result readResult, _ reader) {
		w.violate(BrokenPromise, "a read of the hidden stream %q has the status %d", stream, result.Status)
	}
	id := event.FirstID(w.now()).String()
	return plannedRead{names: map[string]string{"stream": stream, "id": id}, partition: keyOf(eventsTable, stream), hidden: true, judge: judge}
}
