package httpapi

import (
	"crypto/sha256"
	"fmt"
	"net/http"
	"strings"

	"github.com/dunlindb/dunlin/coordinator/rows"
	"github.com/dunlindb/dunlin/internal/frontend/httpapi/ingest"
	"github.com/dunlindb/dunlin/internal/query/loki"
)

// No node stores an Idempotency-Key or looks one up. The header works as key=line does, with the user
// and the key in place of the sender: a repeated request derives the same ids, and so writes the same rows.
// An event's text is part of its id, so a key that is used again with other events replaces nothing.
//
// An id also contains the event's time, so the header cannot protect an event without a time. Release 0.4
// ignored the header, so no request is refused for it: the response has a warning instead.

const headerIdempotencyKey = "Idempotency-Key"

// The warnings never quote the key, which may be any bytes.
const (
	keyIgnored = headerIdempotencyKey + " has no effect "

	keyNeedsTime      = keyIgnored + "on an event without a time, so a retry may store the event again: give each event a time or an id"
	keyNeedsTimeField = keyIgnored + "on a record without a time, so a retry stores the record again: name a field that each record has in time="
	keyNeedsLaterTime = keyIgnored + "on a conditional append whose time is not after that of the stream's last event, so a retry is not recognised: send a later time"
	keyIsEmpty        = keyIgnored + "because it is empty: send a value that is unique to the request, such as a UUID"
	keyBesideKey      = keyIgnored + "beside the parameter key, which identifies the events: send only one of the two"
	keyOnCloudEvents  = keyIgnored + "on CloudEvents, which are identified by source, id and time: send all three"
	keyOnLogs         = keyIgnored + "on OTLP and Loki's pushes, whose records are identified by content: give each record a time, and repeat the request unchanged"
	keyOnOtherWrites  = keyIgnored + "on this request, because only appends use it: a retry is carried out again. To guard the write of a value, send If-Match"
)

// idempotencyKey returns what identifies a request among those of all users. It is empty if the
// request has no key that takes effect. Stored ids derive from the result, so it must never change.
func (w *answer) idempotencyKey(q *request, r *http.Request) string {
	values := r.Header[headerIdempotencyKey]
	if values == nil {
		return ""
	}
	key := unquoted(strings.Join(values, ", ")) // as a proxy may join them
	switch {
	case key == "":
		w.warn(keyIsEmpty)
		return ""
	case q.query["key"] != "": // the ids must stay those that release 0.4 derives
		w.warn(keyBesideKey)
		return ""
	}
	// The digest is hashed again with each line, where a long key would be costly.
	digest := sha256.Sum256(fmt.Appendf(nil, "%d:%s%s", len(w.caller.Name), w.caller.Name, key))
	return string(digest[:])
}

// applyIdempotencyKey derives a bulk request's ids from its key, if it has one. The response has the
// warning if an event has no time.
func (w *answer) applyIdempotencyKey(q *request, r *http.Request, bulk *ingest.Request, warning string) {
	if key := w.idempotencyKey(q, r); key != "" {
		bulk.Lines = rows.NewLines(key)
		bulk.MayDoubleWarning = warning
	}
	bulk.Warnings = append(bulk.Warnings, w.warnings...)
}

// warnOfUnusedKey warns a write whose route never calls idempotencyKey.
func (w *answer) warnOfUnusedKey(r *http.Request) {
	switch {
	case r.Header[headerIdempotencyKey] == nil:
	case r.Method == http.MethodGet, r.Method == http.MethodHead, r.Method == http.MethodOptions:
	case isOTLP(r), isPush(r):
		w.warn(keyOnLogs)
	case isLoki(r), r.Pattern == "POST /v1/ingest":
	case r.Method != http.MethodPost, !strings.HasSuffix(r.Pattern, "/events"):
		w.warn(keyOnOtherWrites)
	case isCloudEvent(r.Header):
		w.warn(keyOnCloudEvents)
	}
}

// warn adds a warning to the response. Not every body has a place for warnings, so they
// are also in a header.
func (w *answer) warn(warning string) {
	w.warnings = append(w.warnings, warning)
	w.Header().Set(headerWarnings, loki.WarningsHeader(w.warnings))
}
