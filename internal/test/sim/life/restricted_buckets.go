package life

import (
	"net/http"

	"github.com/dunlindb/dunlin/access"
	"github.com/dunlindb/dunlin/internal/model/schema"
)

// bucketUser may read and write one of the model's two buckets.
type bucketUser struct {
	limitedUser
	own, foreign string
}

// useBucket has a user with grants on one bucket and on all streams try both buckets.
// The model never learns of a write that must be refused, so a read that shows it fails the life.
func (w *world) useBucket() {
	if !w.settings.Protected {
		return
	}
	status := w.status(w.connectedNode())
	if status == nil || schema.FeatureLevel(status.FeatureLevel) < schema.FeatureRelease09 {
		return
	}
	own, key := w.drawKey()
	foreign := own
	for foreign == own {
		foreign, _ = w.drawKey()
	}
	var grants []access.Grant
	on := oneOf(w.draw, access.Bucket(own), access.Buckets(own[:2]))
	for _, scope := range []access.Scope{on, access.Streams(""), access.Stream("bucket:" + foreign), access.Bucket(foreign[:2])} {
		grants = append(grants, access.Grant{Right: access.Read, On: scope}, access.Grant{Right: access.Write, On: scope})
	}
	w.asUser("service", grants, func(user limitedUser) {
		u := bucketUser{limitedUser: user, own: own, foreign: foreign}
		w.writeBothBuckets(u, key)
		w.readBothBuckets(u, key)
		w.tryForeignBucket(u, key)
		r := u.sends(w.valueRequest(http.MethodGet, own, key))
		w.checkValue(r, own, key, w.withReadLevel(r, true))
	})
}

func (w *world) writeBothBuckets(u bucketUser, key string) {
	put := func(bucket string) *plannedWrite {
		marker := randomText(w.draw, markerLength)
		return &plannedWrite{Bucket: bucket, Key: key, Data: []byte(marker), marker: marker}
	}
	allowed := put(u.own)
	r := u.sends(newRequest(http.MethodPost, "/v1/write"))
	r.setBody("application/json", mustJSON(map[string]any{"writes": []*plannedWrite{put(u.foreign), allowed}}))
	r.partition = keyOf(valuesTable, u.own, key)
	promised := w.withWriteLevel(r, w.tables[valuesTable])
	if result, _ := w.sendToBothBuckets(r, false); result == nil {
		promised = promise{}
		w.afterWrite(false)
	}
	w.recordWrite(allowed, promised)
}

func (w *world) readBothBuckets(u bucketUser, key string) {
	r := u.sends(newRequest(http.MethodPost, "/v1/read"))
	items := []map[string]string{{"bucket": u.foreign, "key": key}, {"bucket": u.own, "key": key}}
	r.setBody("application/json", mustJSON(map[string]any{"reads": items}))
	r.partition = keyOf(valuesTable, u.own, key)
	asked := w.withReadLevel(r, true)
	result, got := w.sendToBothBuckets(r, true)
	if result == nil {
		return
	}
	t, found := w.tables[valuesTable], map[string]string{}
	if result.Value != nil {
		found[key] = w.recognizeValue(t, u.own, key, string(result.Value.Data))
	}
	w.judge(t, u.own, found, onlyRow(key), w.reader(asked, got.began))
}

// sendToBothBuckets sends a batch of a forbidden item and an allowed one. It returns the second result; nil: it has failed.
func (w *world) sendToBothBuckets(r *request, mayBeAbsent bool) (*readResult, *response) {
	got := w.send(r)
	var body struct{ Results []readResult }
	if !w.expect(got, http.StatusOK) || !w.decode(got, got.body, &body) {
		return nil, got
	}
	if len(body.Results) != 2 || body.Results[0].Status != http.StatusForbidden {
		w.violate(BrokenPromise, "the first of two items is in a forbidden bucket: %s", got)
		return nil, got
	}
	result := &body.Results[1]
	if result.Status != http.StatusOK && (result.Status != http.StatusNotFound || !mayBeAbsent) {
		w.explainResponse(got, result.Status)
		return nil, got
	}
	w.happened("batch with a forbidden bucket")
	return result, got
}

func (w *world) tryForeignBucket(u bucketUser, key string) {
	put := w.valueRequest(http.MethodPut, u.foreign, key)
	put.setBody("text/plain", randomText(w.draw, markerLength))
	if w.chance(2) {
		w.withCondition(put)
	}
	list := newRequest(http.MethodGet, "/v1/keys")
	if w.chance(2) {
		list.query.Set("bucket", u.foreign)
	}
	for _, r := range []*request{put, list, w.valueRequest(http.MethodGet, u.foreign, key), w.valueRequest(http.MethodDelete, u.foreign, key)} {
		w.expect(w.send(u.sends(r)), http.StatusForbidden)
	}
}
