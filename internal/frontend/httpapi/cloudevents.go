package httpapi

import (
	"encoding/base64"
	"errors"
	"io"
	"net/http"
	"net/url"
	"slices"
	"strconv"
	"strings"
	"time"
	"unicode/utf8"

	"github.com/dunlindb/dunlin/coordinator/rows"
	"github.com/dunlindb/dunlin/event"
	"github.com/dunlindb/dunlin/internal/frontend/httpapi/ingest"
	"github.com/dunlindb/dunlin/internal/frontend/httpapi/problem"
	"github.com/dunlindb/dunlin/internal/input/loosejson"
)

// The types of CloudEvents in JSON. A third way to send one is any type, with the event's
// attributes in headers that begin with Ce-.
const (
	typeCloudEvent  = "application/cloudevents+json"
	typeCloudEvents = "application/cloudevents-batch+json"
	cePrefix        = "Ce-"
)

// isCloudEvent reports whether a request brings CloudEvents.
func isCloudEvent(h http.Header) bool {
	return strings.HasPrefix(strings.ToLower(h.Get("Content-Type")), "application/cloudevents") || h.Get("Ce-Specversion") != ""
}

// postCloudEvents stores CloudEvents in their JSON form, whichever they came in. Source and
// id tell each from all others, by the standard.
func (a *API) postCloudEvents(w *answer, r *http.Request) error {
	q, err := a.shipperRequest(r, "w", "sloppy", "time_format", "tz")
	if err != nil {
		return err
	}
	fields := rows.Fields{Stream: string(q.stream), Time: "time", Type: "type", Key: []string{"source", "id"}, Times: q.times}
	if len(q.stream) == 0 {
		fields.StreamFrom = "source"
	}
	bulk := q.shipped(w, r)
	bulk.Mapping = rows.NewMapping(fields)
	bulk.Unrepeatable = keyError(r, keyOnCloudEvents)
	bulk.Tell = func(result *ingest.Result) (int, string, []byte) {
		setCounts(w.Header(), result)
		return http.StatusNoContent, "", nil
	}
	switch media, _ := mediaType(r.Header); {
	case media == typeCloudEvent, media == typeCloudEvents:
		return a.serveText(w, r, &q, unfoldShipped, bulk)
	case strings.HasPrefix(media, "application/cloudevents"):
		return &problem.MediaTypeError{Header: "Content-Type", Value: media, Want: typeCloudEvent + " or " + typeCloudEvents}
	}
	if err := a.prepareBulk(w, r, &q, &bulk); err != nil {
		return err
	}
	record, err := a.readBinaryEvent(w, r)
	if err != nil {
		return err
	}
	bulk.Records = slices.Values([]ingest.Record{record})
	return a.serveBulk(w, r, http.NoBody, bulk)
}

// setCounts puts the counts of a summary into headers. The response to CloudEvents has no body,
// since some senders take one for an event.
func setCounts(h http.Header, result *ingest.Result) {
	for _, count := range []struct {
		name string
		n    int
	}{
		{"Dunlin-Accepted", result.Accepted}, {"Dunlin-Refused", result.Refused}, {"Dunlin-Cut", result.Cut},
		{"Dunlin-Repaired", result.Repaired},
		{"Dunlin-Time-Missing", result.TimeMissing}, {"Dunlin-Type-Missing", result.TypeMissing}, {"Dunlin-May-Double", result.MayDouble},
	} {
		if count.n > 0 {
			h.Set(count.name, strconv.Itoa(count.n))
		}
	}
}

// allowWebhook answers the handshake in which a sender of CloudEvents asks whether it may deliver here.
func allowWebhook(w *answer, r *http.Request) error {
	w.Header().Set("Allow", "GET, OPTIONS, POST")
	if origin := r.Header.Get("WebHook-Request-Origin"); origin != "" {
		w.Header().Set("WebHook-Allowed-Origin", origin)
		w.Header().Set("WebHook-Allowed-Rate", "*")
	}
	w.WriteHeader(http.StatusOK)
	return nil
}

// readBinaryEvent reads a CloudEvent in binary mode. Its body is read whole, since only then is it
// known which form keeps it.
func (a *API) readBinaryEvent(w *answer, r *http.Request) (ingest.Record, error) {
	from, err := a.input.bodyReader(w, r, w.holder.Body(r.Body), unfolding{free: unfoldShipped})
	if err != nil {
		return ingest.Record{}, err
	}
	body, err := w.readAll(r.Context(), from, whole{what: "event", limit: a.cfg.EventBytes}, r.ContentLength)
	unread := int64(0)
	if errors.As(err, new(*rows.TooLargeError)) {
		unread, err = io.Copy(io.Discard, from)
	}
	if err != nil {
		return ingest.Record{}, err
	}
	w.rc.SetReadDeadline(time.Time{})
	record := binaryEvent(r.Header, body, a.cfg.EventBytes)
	if len(record.Text) > a.cfg.EventBytes {
		record.Size = len(record.Text) + int(unread)
		record.Err = &rows.TooLargeError{Field: "event", Limit: a.cfg.EventBytes}
	}
	return record, nil
}

// binaryEvent makes the JSON form of a CloudEvent from its headers and its body. The body is in data
// if it is one JSON value or UTF-8 text, and its media type says so or is missing; else it is in data_base64.
func binaryEvent(h http.Header, body []byte, limit int) ingest.Record {
	sent := binaryAttributes(h)
	head, hasInvalidBytes := loosejson.ReplaceInvalid(sent)
	record := withBody(head, h, body, limit)
	if hasInvalidBytes {
		return ingest.Record{Text: slices.Concat(sent, record.Text[len(head):]), Repaired: true}
	}
	return record
}

// withBody adds the body to the attributes of a CloudEvent.
func withBody(head []byte, h http.Header, body []byte, limit int) ingest.Record {
	with := func(member string, value []byte) ingest.Record {
		return ingest.Record{Text: slices.Concat(head, []byte(member), value, []byte("}"))}
	}
	if len(body) == 0 {
		return with("", nil)
	}
	media, _ := mediaType(h)
	if (media == "" || media == typeJSON || strings.HasSuffix(media, "+json")) && event.CheckData(body) == nil {
		record := with(`,"data":`, body)
		if event.Pick(record.Text, nil, nil) == nil { // the event is one level deeper than its data
			return record
		}
	}
	if (media == "" || declaresText(h)) && isUTF8(h, body) {
		// Escapes can take more room than base64. Of a body that fits in no form, text shows more.
		record := with(`,"data":`, event.AppendString(nil, body))
		if len(record.Text) <= limit || len(body) > limit {
			return record
		}
	}
	return with(`,"data_base64":`, append(base64.StdEncoding.AppendEncode([]byte(`"`), body), '"'))
}

// textTypes are the media types of text that are not under text/.
var textTypes = []string{
	"application/xml", "application/yaml", "application/x-yaml", "application/toml", "application/sql", "application/graphql",
	"application/javascript", "application/ecmascript", "application/x-www-form-urlencoded",
	"application/x-ndjson", "application/ndjson", "application/jsonl", "application/csv",
}

// declaresText reports whether a body's media type is one of text. JSON's types are left out: the
// format reads their data as a JSON value, so a string there would stand for another body.
func declaresText(h http.Header) bool {
	media, charset := mediaType(h)
	if media == typeJSON || strings.HasSuffix(media, "+json") {
		return false
	}
	return strings.HasPrefix(media, "text/") || strings.HasSuffix(media, "+xml") || strings.HasSuffix(media, "+yaml") ||
		slices.Contains(textTypes, media) || strings.EqualFold(charset, "utf-8")
}

// isUTF8 reports whether a body is the same text in UTF-8 as in the charset that it declares.
func isUTF8(h http.Header, body []byte) bool {
	_, charset := mediaType(h)
	charset = strings.ToLower(charset)
	if !utf8.Valid(body) || strings.HasPrefix(charset, "utf-16") || strings.HasPrefix(charset, "utf-32") {
		return false
	}
	enc, _ := declaredCharset(h) // with an unknown one, the text keeps its bytes too
	if enc == nil {
		return true
	}
	decoded, err := enc.NewDecoder().Bytes(body)
	return err == nil && string(decoded) == string(body)
}

// binaryAttributes returns the attributes in a request's headers, as an object that is not closed yet.
func binaryAttributes(h http.Header) []byte {
	object := []byte{'{'}
	add := func(name, value string) {
		if len(object) > 1 {
			object = append(object, ',')
		}
		object = event.AppendString(append(event.AppendString(object, []byte(name)), ':'), []byte(value))
	}
	var names []string
	for name := range h {
		if len(name) > len(cePrefix) && strings.HasPrefix(name, cePrefix) {
			names = append(names, name)
		}
	}
	slices.Sort(names) // the same event has the same text
	for _, name := range names {
		add(strings.ToLower(name[len(cePrefix):]), attributeValue(h.Get(name)))
	}
	if media := h.Get("Content-Type"); media != "" {
		add("datacontenttype", media)
	}
	return object
}

// attributeValue decodes a header's value as the HTTP binding says: quotes first, then percent signs.
func attributeValue(value string) string {
	value = unquoted(value)
	if plain, err := url.PathUnescape(value); err == nil {
		return plain
	}
	return value
}

// unquoted returns what is inside a quoted string of HTTP (RFC 9110, 5.6.4), and any other value as it is.
func unquoted(value string) string {
	if !strings.HasPrefix(value, `"`) {
		return value
	}
	var inside []byte
	for i := 1; i < len(value); i++ {
		switch {
		case value[i] == '"' && i == len(value)-1:
			return string(inside)
		case value[i] == '"':
			return value
		case value[i] == '\\' && i+1 < len(value):
			i++
		}
		inside = append(inside, value[i])
	}
	return value
}
