package httpapi

import (
	"errors"
	"fmt"
	"net/http"
	"strings"

	"github.com/dunlindb/dunlin/client"
	"github.com/dunlindb/dunlin/coordinator/rows"
	"github.com/dunlindb/dunlin/internal/format/labelset"
	"github.com/dunlindb/dunlin/internal/frontend/httpapi/ingest"
	"github.com/dunlindb/dunlin/internal/frontend/httpapi/otlp"
	"github.com/dunlindb/dunlin/internal/frontend/httpapi/push"
)

// The routes of Loki's shippers.
const (
	pushPath     = lokiPath + "push"
	lokiLogsPath = "/otlp/v1/logs"
)

// isPush also knows the path under /r/LEVEL. That level is for reads, so a push ignores it.
func isPush(r *http.Request) bool { return isLoki(r) && strings.HasSuffix(r.URL.Path, pushPath) }

// postPush takes Loki's push requests.
func (a *API) postPush(w *answer, r *http.Request) error {
	q, err := a.shipperRequest(r, "sender", "w", "sloppy")
	if err != nil {
		return err
	}
	options, err := a.pushOptions(w.tenant.Name())
	if err != nil {
		return err
	}
	bulk := q.shipped(w, r)
	if err := a.prepareBulk(w, r, &q, &bulk); err != nil {
		return err
	}
	blameMissingTenant(&bulk, options)
	bulk.Unrepeatable = keyError(r, keyOnLogs)
	if strings.EqualFold(r.Header.Get("Content-Encoding"), "snappy") {
		r.Header.Del("Content-Encoding") // push.Decode finds the block, which other senders do not declare
	}
	media, _ := mediaType(r.Header)
	want := whole{what: "request", limit: push.MaxBytes, huge: true, likely: a.input.likelySize(r), unpacked: push.UnpackedSize}
	body := push.Body{JSON: media == typeJSON, Hold: func(bytes int) error { return w.holdWhole(r.Context(), want, bytes) }}
	options.Transcoded = body.JSON && needsDecoding(r.Header)
	body.Bytes, err = a.input.readWhole(w, r, want, unfolding{free: push.MaxBytes, text: options.Transcoded})
	if errors.As(err, new(*rows.TooLargeError)) {
		return otlp.TooLarge(push.MaxBytes)
	}
	if err != nil {
		return err
	}
	if bulk.Records, err = push.Decode(body, options); err != nil {
		return err
	}
	bulk.LikelyBytes = push.UnpackedSize(body.Bytes, len(body.Bytes))
	bulk.Tell = push.Response
	bulk.TellError = func(p client.Problem) (string, []byte) { return problemBody(r, p) }
	return a.serveBulk(w, r, http.NoBody, bulk)
}

// pushOptions checks that the tenant is valid.
func (a *API) pushOptions(tenant string) (push.Options, error) {
	return push.Options{Tenant: tenant, NameBytes: a.cfg.KeyBytes}, push.CheckTenant(tenant)
}

// blameMissingTenant names the likelier remedy when a sender without a tenant lacks a right.
// The grant that the error advises would store one tenant's lines under the default tenant.
func blameMissingTenant(bulk *ingest.Request, o push.Options) {
	if o.Tenant != "" {
		return
	}
	allowed := bulk.Allowed
	bulk.Allowed = func(stream []byte) error {
		err := allowed(stream)
		if err == nil {
			return nil
		}
		return fmt.Errorf("the request has no %s: if the lines are a tenant's, send that header. Otherwise, %w", labelset.Header, err)
	}
}
