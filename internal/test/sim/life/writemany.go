package life

import (
	"net/http"
	"slices"
	"time"
)

// valueActions write batches of values, and keep expiries. They are taken beside other steps.
func valueActions() []action {
	return []action{
		{"write many values", 3, (*world).writeMany},
		{"keep a value's expiry", 2, (*world).keepExpiry},
	}
}

// plannedWrite is an item of POST /v1/write.
type plannedWrite struct {
	Bucket  string `json:"bucket"`
	Key     string `json:"key"`
	Delete  bool   `json:"delete,omitzero"`
	Data    []byte `json:"data,omitzero"`
	TTL     string `json:"ttl,omitzero"`
	Expires string `json:"expires,omitzero"`

	marker       string
	expires      time.Time
	exactExpiry  bool
	isImpossible bool // it must get 400
}

// planWrites draws puts and deletes of different keys.
func (w *world) planWrites() (writes []*plannedWrite) {
	for range 1 + w.draw.IntN(8) {
		bucket, key := w.drawKey()
		isSame := func(p *plannedWrite) bool { return p.Bucket == bucket && p.Key == key }
		if !slices.ContainsFunc(writes, isSame) {
			writes = append(writes, w.planWrite(bucket, key))
		}
	}
	return writes
}

func (w *world) planWrite(bucket, key string) *plannedWrite {
	p := &plannedWrite{Bucket: bucket, Key: key, Delete: w.chance(5)}
	if p.Delete {
		return p
	}
	p.marker = randomText(w.draw, markerLength)
	p.Data = []byte(p.marker + imitations(oneOf(w.draw, 0, 100)))
	ttl := oneOf(w.draw, 2*time.Minute, 5*time.Minute, 3*day)
	end := w.now().Add(ttl).Truncate(time.Second)
	switch kind := w.draw.IntN(6); {
	case kind == 0:
		p.TTL, p.expires = ttl.String(), end
	case kind == 1:
		p.Expires, p.isImpossible = "1990-01-01T00:00:00Z", true
	case kind == 2 && w.isSurelyAhead(end):
		p.Expires, p.expires, p.exactExpiry = end.Format(time.RFC3339), end, true
	}
	return p
}

// writeMany puts and deletes values in one request. Each item must do what a request of its own must.
func (w *world) writeMany() {
	writes := w.planWrites()
	r := newRequest(http.MethodPost, "/v1/write")
	r.setBody("application/json", mustJSON(map[string]any{"writes": writes}))
	r.partition = keyOf(valuesTable, writes[0].Bucket, writes[0].Key)
	promised := w.withWriteOptions(r, w.tables[valuesTable])
	got := w.send(r)
	var body struct{ Results []struct{ Status int } }
	responded := w.expect(got, http.StatusOK) && w.decode(got, got.body, &body)
	if responded && len(body.Results) != len(writes) {
		w.violate(BrokenPromise, "%d writes have %d results: %s", len(writes), len(body.Results), got)
		return
	}
	for i, p := range writes {
		var kept promise
		switch {
		case !responded:
		case p.isImpossible && body.Results[i].Status != http.StatusBadRequest:
			w.violate(BrokenPromise, "item %d has a past expiry, and is not refused: %s", i, got)
		case p.isImpossible:
		case body.Results[i].Status == http.StatusOK:
			w.happened("value of a batch")
			kept = promised
		default:
			r.partition = keyOf(valuesTable, p.Bucket, p.Key)
			w.explainResponse(got, body.Results[i].Status)
			w.afterWrite(false)
		}
		w.recordWrite(p, kept)
	}
}

// recordWrite gives a write to the model. A read that shows an impossible one shows what nobody has put.
func (w *world) recordWrite(p *plannedWrite, kept promise) {
	t, v := w.tables[valuesTable], w.version(p.marker, kept)
	switch {
	case p.isImpossible:
	case p.Delete:
		t.delete(p.Bucket, onlyRow(p.Key), v)
	default:
		v.payload, v.expires, v.exactExpiry = string(p.Data), p.expires, p.exactExpiry
		row := t.row(p.Bucket, p.Key)
		row.versions = append(row.versions, v)
	}
}
