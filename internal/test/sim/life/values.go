package life

import (
	"net/http"
	"net/url"
	"strings"
	"time"

	"github.com/dunlindb/dunlin/client"
	"github.com/dunlindb/dunlin/internal/test/imitate"
)

// In the model of dunlin.kv, a bucket is a partition and a key is a row.

func (w *world) drawKey() (bucket, key string) {
	return oneOf(w.draw, "cursors", "a/*"), oneOf(w.draw, "k1", "k2", "k3", "k4", "*", "ü/ ?", strings.Repeat("k", w.settings.KeyBytes))
}

// valueRequest addresses a value in the path or in the query.
func (w *world) valueRequest(method, bucket, key string) *request {
	r := newRequest(method, "/v1/kv/"+url.PathEscape(bucket)+"/"+url.PathEscape(key))
	if !w.chance(2) {
		r.path = "/v1/kv"
		r.query.Set("bucket", bucket)
		r.query.Set("key", key)
	}
	r.partition = keyOf(valuesTable, bucket, key)
	return r
}

func (w *world) putValue() {
	bucket, key := w.drawKey()
	r := w.valueRequest(http.MethodPut, bucket, key)
	marker := randomText(w.draw, markerLength)
	payload := marker + imitations(oneOf(w.draw, 0, 0, 0, 100, 100, w.settings.EventBytes-markerLength))
	r.setBody(oneOf(w.draw, "text/plain", "application/octet-stream"), payload)
	var ttl time.Duration
	if w.chance(4) {
		ttl = oneOf(w.draw, time.Second, time.Minute, 5*time.Minute, 3*day)
		r.query.Set("ttl", ttl.String())
	}
	began := w.now()
	v, written := w.writeValue(r, bucket, key, marker)
	if !written {
		return
	}
	v.payload = payload
	if ttl > 0 {
		v.expires = began.Add(ttl)
	}
	row := w.tables[valuesTable].row(bucket, key)
	row.versions = append(row.versions, v)
}

// imitations pads a value with bytes that look like the chunks of a log. They repeat, and so compress as zeros do.
func imitations(size int) string {
	const period = 200
	return strings.Repeat(string(imitate.Value(1, period)), size/period+1)[:size]
}

func (w *world) deleteValue() {
	bucket, key := w.drawKey()
	if tombstone, written := w.writeValue(w.valueRequest(http.MethodDelete, bucket, key), bucket, key, ""); written {
		w.tables[valuesTable].delete(bucket, onlyRow(key), tombstone)
	}
}

// writeValue sends a put or a delete, with a condition or without.
func (w *world) writeValue(r *request, bucket, key, marker string) (v version, written bool) {
	t := w.tables[valuesTable]
	if !w.chance(4) {
		p := w.withWriteOptions(r, t)
		if !w.expect(w.send(r), http.StatusOK) {
			p = promise{}
		}
		return w.version(marker, p), true
	}
	exists := w.withCondition(r)
	got := w.send(r)
	by := w.reader(w.settings.quorum(), got.began)
	row := t.row(bucket, key)
	p, written := w.judgeCondition(got, exists, row.mayExist(by), row.mayShow("", by))
	return w.version(marker, p), written
}

func (w *world) getValue() {
	bucket, key := w.drawKey()
	r := w.valueRequest(http.MethodGet, bucket, key)
	asked := w.withReadLevel(r, true)
	w.withTimeout(r)
	w.withClock(r)
	w.withReceipt(r)
	switch w.draw.IntN(10) {
	case 0:
		r.header.Set("If-None-Match", `W/"one", "another"`)
	case 1:
		r.header.Set("If-Match", "*")
	case 2:
		w.failCondition(r, bucket, key, asked)
		return
	}
	w.checkValue(r, bucket, key, asked)
}

// failCondition reads with a condition that no value meets. The status then says whether there is one.
func (w *world) failCondition(r *request, bucket, key string, asked int) {
	exists := oneOf(w.draw, http.StatusNotModified, http.StatusPreconditionFailed)
	if exists == http.StatusNotModified {
		r.header.Set("If-None-Match", "*")
	} else {
		r.header.Set("If-Match", `"another"`)
	}
	got := w.send(r)
	if !w.expect(got, exists, http.StatusNotFound) {
		return
	}
	row, by := w.tables[valuesTable].row(bucket, key), w.reader(asked, got.began)
	if got.status == exists && !row.mayExist(by) || got.status != exists && !row.mayShow("", by) {
		w.violate(WrongData, "a conditional read at %d replicas contradicts the writes: %s; %s", asked, got, row)
	}
}

// checkValue sends a read of a value, judges it, and returns what it has found; nil: it has failed.
func (w *world) checkValue(r *request, bucket, key string, asked int) map[string]string {
	got := w.send(r)
	if !w.expect(got, http.StatusOK, http.StatusNotFound) {
		return nil
	}
	return w.judgeValue(got, bucket, key, asked)
}

// judgeValue judges a response with the status 200 or 404.
func (w *world) judgeValue(got *response, bucket, key string, asked int) map[string]string {
	t := w.tables[valuesTable]
	found := map[string]string{}
	if got.status == http.StatusOK {
		found[key] = w.recognizeValue(t, bucket, key, string(got.body))
		w.checkExpiry(bucket, key, found[key], got.header.Get("Dunlin-Expires"))
	}
	w.judge(t, bucket, found, onlyRow(key), w.reader(asked, got.began))
	return found
}

// recognizeValue returns the marker of a value that was read, and checks the value's bytes.
func (w *world) recognizeValue(t *table, bucket, key, value string) (marker string) {
	marker = value[:min(len(value), markerLength)]
	if v := t.row(bucket, key).find(marker); value == "" || v != nil && v.payload != value {
		w.violate(WrongData, "the value of %.40q in %q differs from what was put: %.100q", key, bucket, value)
	}
	return marker // judge reports a marker that nobody put
}

func (w *world) listKeys() {
	bucket, _ := w.drawKey()
	prefix := oneOf(w.draw, "", "k", "*")
	r := newRequest(http.MethodGet, "/v1/keys")
	asked := w.withReadLevel(r, false)
	w.withTimeout(r)
	w.withPageSize(r, 5)
	r.query.Set("bucket", bucket)
	r.query.Set("prefix", prefix)
	began := w.now()
	listed := map[string]bool{}
	t := w.tables[valuesTable]
	for more := true; more; {
		var page struct {
			Keys []client.Key
			Next string
		}
		r.to = nil
		if !w.fetch(r, &page) {
			return
		}
		for _, k := range page.Keys {
			listed[k.Name] = true
			t.row(bucket, k.Name) // so that a key that nobody put is judged
		}
		more = page.Next != ""
		r.query.Set("cursor", page.Next)
	}
	by := w.reader(asked, began)
	for key, row := range t.partitions[bucket] {
		wanted := strings.HasPrefix(key, prefix)
		if listed[key] && !(wanted && row.mayExist(by)) || !listed[key] && wanted && !row.mayShow("", by) {
			w.violate(WrongData, "key %.40q is listed: %v, at %d replicas: %s; %s", key, listed[key], asked, r, row)
		}
	}
}
