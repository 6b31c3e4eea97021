package life

import (
	"net/http"
	"slices"
	"strings"

	"github.com/dunlindb/dunlin/client"
)

// browseAsTenant uses the routes of plain streams through a gateway that sets a tenant.
func (w *world) browseAsTenant() {
	tenant := w.drawTenant()
	w.listStreamsAs(tenant, func() string { return oneOf(w.draw, "", "loki/", "loki/a") })
	stream, _ := streamOf(w.drawTenant(), w.drawLabels())
	stream = oneOf(w.draw, stream, refusedStream)
	if isForeign(stream, tenant) {
		r := w.streamRequest(http.MethodGet, stream, "/events")
		withTenant(r, tenant)
		w.expect(w.send(r), http.StatusForbidden)
	}
}

// pushDamagedBody sends a batch that its shipper then drops. The node's doctor must tell the operator.
func (w *world) pushDamagedBody() {
	r := newRequest(http.MethodPost, "/loki/api/v1/push")
	r.header.Set("Content-Type", "application/json")
	r.body = []byte(`{"streams":[{"stream":{"app":`)
	tenant := "damaged-" + randomText(w.draw, markerLength)
	withTenant(r, tenant)
	if !w.expect(w.send(r), http.StatusBadRequest) {
		return
	}
	var diagnosis client.Diagnosis
	if !w.fetch(adminRequest(r.to, http.MethodGet, "/v1/doctor", nil), &diagnosis) {
		return
	}
	namesTenant := func(f client.Finding) bool { return f.Check == "shipper" && strings.Contains(f.Summary, tenant) }
	if !slices.ContainsFunc(diagnosis.Findings, namesTenant) {
		w.violate(BrokenPromise, "the doctor does not report the dropped push of %s: %s", tenant, mustJSON(diagnosis))
	}
	w.happened("dropped push in the doctor")
}
