package life

import (
	"net/http"
	"strconv"
	"time"
)

const neverExpires = "never"

// isSurelyAhead reports whether no node may refuse an expiry as past. Timestamps may be ahead of the true time.
func (w *world) isSurelyAhead(expires time.Time) bool {
	clock, _ := strconv.ParseInt(w.session, 10, 64) // 0 before the first response
	latest := expires.Add(-requestPatience - expirySlack)
	return latest.After(w.now()) && latest.After(time.UnixMicro(clock))
}

// checkExpiry judges the expiry that a read has told of a value. It is exact if the write has named a
// time. The end of a TTL depends on the coordinator's clock, and shows judges it.
func (w *world) checkExpiry(bucket, key, marker, told string) {
	v := w.tables[valuesTable].row(bucket, key).find(marker)
	if v == nil {
		return // judge reports it
	}
	expires, err := time.Parse(time.RFC3339, told)
	isRight := err == nil
	switch {
	case v.expires.IsZero():
		isRight = told == neverExpires
	case v.exactExpiry:
		w.happened("exact expiry that was read")
		isRight = expires.Equal(v.expires)
	}
	if !isRight {
		w.violate(WrongData, "the value %s of %.40q in %q expires at %v, and a read tells %q", marker, key, bucket, v.expires, told)
	}
}

// keepExpiry reads a value, and replaces it by one with the same expiry.
func (w *world) keepExpiry() {
	bucket, key := w.drawKey()
	read := w.valueRequest(http.MethodGet, bucket, key)
	got := w.send(read)
	if !w.expect(got, http.StatusOK, http.StatusNotFound) {
		return
	}
	w.judgeValue(got, bucket, key, w.settings.quorum())
	told := got.header.Get("Dunlin-Expires")
	if got.status == http.StatusNotFound {
		told = w.now().Add(oneOf(w.draw, 5*time.Minute, 3*day)).Format(time.RFC3339)
	}
	expires, _ := time.Parse(time.RFC3339, told) // zero for never
	if told != neverExpires && !w.isSurelyAhead(expires) {
		return
	}
	marker := randomText(w.draw, markerLength)
	r := w.valueRequest(http.MethodPut, bucket, key)
	r.setBody("text/plain", marker)
	r.query.Set("expires", told)
	v, written := w.writeValue(r, bucket, key, marker)
	if !written {
		return
	}
	if got.status == http.StatusOK && !expires.IsZero() {
		w.happened("expiry that was kept")
	}
	v.payload, v.expires, v.exactExpiry = marker, expires, true
	row := w.tables[valuesTable].row(bucket, key)
	row.versions = append(row.versions, v)
}
