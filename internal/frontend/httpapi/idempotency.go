package httpapi

import (
	"crypto/sha256"
	"fmt"
	"net/http"
	"strings"

	"github.com/dunlindb/dunlin/coordinator/rows"
	"github.com/dunlindb/dunlin/internal/frontend/httpapi/ingest"
	"github.com/dunlindb/dunlin/internal/frontend/httpapi/problem"
	"github.com/dunlindb/dunlin/internal/query/loki"
)

// No node stores an Idempotency-Key or looks one up. The header works as key=line does, with the user
// and the key in place of the sender: a repeated request derives the same ids, and so writes the same rows.
// An event's text is part of its id, so a key that is used again with other events replaces nothing.
//
// An id also contains the event's time, so the header cannot protect an event without a time. Where a retry
// would store a duplicate, the event is refused. Where the header has no effect and none is needed, the
// response has a warning.

const headerIdempotencyKey = "Idempotency-Key"

// The reasons for a refusal. No message quotes the key, which may be any bytes.
const (
	keyNeedsTime      = "on an event without a time: give each event a time or an id"
	keyNeedsTimeField = "on a record without a time: name a field that each record has in time="
	keyNeedsKeyFields = "on a record that lacks its time or a field of key=: name fields that each record has"
	keyNeedsLaterTime = "on a conditional append whose time is not after that of the stream's last event: send a later time, or name that event in If-Match"
	keyNeedsValue     = "while it is empty: send a value that is unique to the request, such as a UUID"
	keyOnCloudEvents  = "on a CloudEvent that lacks its source, id or time: send all three"
	keyOnLogs         = "on a log record without a time: give each record a time"
)

// The warnings.
const (
	keyIgnored = headerIdempotencyKey + " has no effect "

	keyIsEmpty       = keyIgnored + "because it is empty: send a value that is unique to the request, such as a UUID"
	keyBesideKey     = keyIgnored + "beside the parameter key, which identifies the events: send only one of the two"
	keyOnCondition   = keyIgnored + "on this conditional append, so a retry fails although the events are stored: give each event a time after that of the stream's last event"
	keyOnOtherWrites = keyIgnored + "on this request, because only appends use it: a retry is carried out again. To guard the write of a value, send If-Match"
)

// keyError returns the error for an event that a retry would store again. It is nil if the request has no
// Idempotency-Key, and so expects nothing else.
func keyError(r *http.Request, reason string) error {
	if r.Header[headerIdempotencyKey] == nil {
		return nil
	}
	if keyText(r) == "" {
		reason = keyNeedsValue
	}
	return problem.BadInput(headerIdempotencyKey, "cannot prevent a duplicate "+reason+", or omit the header")
}

// keyText joins the header's values, as a proxy may.
func keyText(r *http.Request) string {
	return unquoted(strings.Join(r.Header[headerIdempotencyKey], ", "))
}

// idempotencyKey returns what identifies a request among those of all users. It is empty if the
// request has no key that takes effect. Stored ids derive from the result, so it must never change.
func (w *answer) idempotencyKey(q *request, r *http.Request) string {
	if r.Header[headerIdempotencyKey] == nil {
		return ""
	}
	key := keyText(r)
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

// applyIdempotencyKey derives a bulk request's ids from its key, if it has one. An event whose id a retry
// would not repeat is refused for the reason.
func (w *answer) applyIdempotencyKey(q *request, r *http.Request, bulk *ingest.Request, reason string) {
	if key := w.idempotencyKey(q, r); key != "" {
		bulk.Lines = rows.NewLines(key)
	}
	bulk.Unrepeatable = keyError(r, reason)
	bulk.Warnings = append(bulk.Warnings, w.warnings...)
}

// warnOfUnusedKey warns a write that is no append.
func (w *answer) warnOfUnusedKey(r *http.Request) {
	switch {
	case r.Header[headerIdempotencyKey] == nil:
	case r.Method == http.MethodGet, r.Method == http.MethodHead, r.Method == http.MethodOptions:
	case isOTLP(r), isLoki(r), r.Pattern == "POST /v1/ingest":
	case r.Method != http.MethodPost, !strings.HasSuffix(r.Pattern, "/events"):
		w.warn(keyOnOtherWrites)
	}
}

// warn adds a warning to the response. Not every body has a place for warnings, so they
// are also in a header.
func (w *answer) warn(warning string) {
	w.warnings = append(w.warnings, warning)
	w.Header().Set(headerWarnings, loki.WarningsHeader(w.warnings))
}
