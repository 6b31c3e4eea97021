package life

import (
	"fmt"
	"net/http"
	"slices"
	"strconv"
	"strings"
	"time"

	logs "go.opentelemetry.io/proto/slim/otlp/collector/logs/v1"
	"google.golang.org/protobuf/encoding/protojson"
	"google.golang.org/protobuf/proto"
)

// This file has the forms that log shippers send. Their responses count the refused records, and do
// not name them.

// shipped records the events of a request whose response has counted some as refused.
func (w *world) shipped(drafts []*draft, refused int, p promise, got *response) {
	w.age()
	invalid, old := 0, 0
	for _, d := range drafts {
		if d.invalid {
			invalid++
		} else if w.mayBeTooOld(d) {
			old++
		}
	}
	succeeded := w.expect(got, http.StatusOK, http.StatusNoContent)
	if succeeded && (refused < invalid || refused > invalid+old) {
		w.violate(BrokenPromise, "%d records were refused, of %d invalid and %d old records: %s", refused, invalid, old, got)
	}
	for _, d := range drafts {
		d.exact = d.exact && d.line != nil // the other formats wrap the data
		d.copied = w.mayBeTooOld(d)
		switch {
		case d.invalid:
		case !succeeded, refused > invalid && w.mayBeTooOld(d):
			w.stored(d, promise{}, got.began)
		default:
			w.stored(d, p, got.began)
		}
	}
}

// hasWrongTimes checks a request that must store nothing if it has several records, and none with a usable time.
func (w *world) hasWrongTimes(drafts []*draft, isUsable func(*draft) bool, got *response) bool {
	if len(drafts) < 2 || slices.ContainsFunc(drafts, isUsable) {
		return false
	}
	w.expect(got, http.StatusServiceUnavailable)
	w.happened("shipment with wrong times")
	return true
}

func isValid(d *draft) bool { return !d.invalid }

func isTimed(d *draft) bool { return !d.invalid && !d.time.IsZero() }

// hasWrongKey checks a request that must end at the first record which its Idempotency-Key cannot protect.
func (w *world) hasWrongKey(drafts []*draft, got *response) bool {
	end := slices.IndexFunc(drafts, func(d *draft) bool { return d.defeatsKeyOf(got.request) })
	if end < 0 {
		return false
	}
	w.age()
	w.expect(got, http.StatusServiceUnavailable)
	w.happened("shipment with a wrong key")
	for _, d := range drafts[:end] {
		if !d.invalid {
			d.exact = false
			w.stored(d, promise{}, got.began)
		}
	}
	return true
}

func (w *world) shipJSON() {
	r := newRequest(http.MethodPost, "/v1/ingest")
	p := w.withWriteLevel(r, w.tables[eventsTable])
	w.withSpelling(r)
	r.query.Set("time", "at")
	r.query.Set("type", "level")
	stream := ""
	if w.chance(2) {
		stream = w.drawStream()
		r.query.Set("stream", stream)
	} else {
		r.query.Set("stream_field", "meta.service")
	}
	if w.chance(2) {
		r.query.Set("key", oneOf(w.draw, "line", "log.m"))
	}
	if r.query.Get("key") == "line" {
		r.query.Set("sender", "life")
	}
	drafts := w.drawDrafts(stream)
	var records []string
	for _, d := range drafts {
		d.kind = w.drawKind()
		record := fmt.Sprintf(`{"log":%s,"level":%q,"meta":{"service":%s}`, d.data, d.kind, mustJSON(d.stream))
		switch {
		case d.invalid:
			record += `,"at":"yesterday"`
		case !d.time.IsZero():
			record += fmt.Sprintf(`,"at":%q`, r.spell(d.time))
		}
		records = append(records, record+"}")
	}
	r.setBody("application/json", oneOf(w.draw, strings.Join(records, "\n"), strings.Join(records, ""), "["+strings.Join(records, ",")+"]"))
	if w.extra.IntN(5) == 0 {
		r.query.Set("records", "Records")
		r.setBody("application/json", `{"Records":[`+strings.Join(records, ",")+"]}")
	}
	w.withIdempotencyKey(r)
	w.withCompression(r)
	r.leaves = w.chance(15)
	got := w.send(r)
	if w.hasWrongKey(drafts, got) || w.hasWrongTimes(drafts, isTimed, got) {
		return
	}
	var summary struct{ Refused int }
	if got.status == http.StatusOK {
		w.decode(got, got.body, &summary)
	}
	w.shipped(drafts, summary.Refused, p, got)
}

func (w *world) shipLogs() {
	r := newRequest(http.MethodPost, "/v1/logs")
	p := w.withWriteLevel(r, w.tables[eventsTable])
	if w.chance(3) {
		r.query.Set("sender", "life")
		r.query.Set("time_format", "ns")
		r.query.Set("tz", "UTC")
	}
	drafts := w.drawDrafts("")
	var resources []string
	for _, d := range drafts {
		d.kind = w.drawKind()
		at := int64(0)
		switch {
		case d.invalid:
			at = w.now().Add(w.settings.MaxFuture + day).UnixNano()
		case !d.time.IsZero():
			at = d.time.UnixNano()
		}
		resources = append(resources, fmt.Sprintf(
			`{"resource":{"attributes":[{"key":"service.name","value":{"stringValue":%s}}]},`+
				`"scopeLogs":[{"logRecords":[{"timeUnixNano":"%d","severityText":%q,"body":{"stringValue":%s}}]}]}`,
			mustJSON(d.stream), at, d.kind, mustJSON(d.data)))
	}
	r.setBody("application/json", `{"resourceLogs":[`+strings.Join(resources, ",")+`]}`)
	if w.chance(2) {
		r.setBody("application/x-protobuf", toProtobuf(r.body))
	}
	w.withCompression(r)
	got := w.send(r)
	if w.hasWrongTimes(drafts, isValid, got) {
		return
	}
	w.shipped(drafts, w.rejectedRecords(got), p, got)
}

// rejectedRecords reads an OTLP response, which has the encoding of its request.
func (w *world) rejectedRecords(got *response) int {
	unmarshal := protojson.Unmarshal
	if got.request.header.Get("Content-Type") == "application/x-protobuf" {
		unmarshal = proto.Unmarshal
	}
	var result logs.ExportLogsServiceResponse
	if got.status == http.StatusOK {
		if err := unmarshal(got.body, &result); err != nil {
			w.violate(BrokenPromise, "the response is not OTLP: %v: %s", err, got)
		}
	}
	return int(result.GetPartialSuccess().GetRejectedLogRecords())
}

func toProtobuf(text []byte) string {
	var message logs.ExportLogsServiceRequest
	if err := protojson.Unmarshal(text, &message); err != nil {
		panic(err)
	}
	encoded, err := proto.Marshal(&message)
	if err != nil {
		panic(err)
	}
	return string(encoded)
}

func (w *world) shipCloudEvents() {
	r := newRequest(http.MethodPost, "/v1/events")
	stream := ""
	if !w.chance(3) {
		stream = w.drawStream()
		r = w.streamRequest(http.MethodPost, stream, "/events")
		r.partition = partitionKey{} // a refused record goes to another stream
	}
	p := w.withWriteLevel(r, w.tables[eventsTable])
	drafts := w.drawDrafts(stream)
	var encoded []string
	for _, d := range drafts {
		d.kind = "INFO"
		encoded = append(encoded, cloudEvent(d))
	}
	switch {
	case len(drafts) != 1:
		r.setBody("application/cloudevents-batch+json", "["+strings.Join(encoded, ",")+"]")
	case stream == "" || w.chance(2):
		r.setBody("application/cloudevents+json", encoded[0])
	default:
		d := drafts[0]
		r.setBody("application/json", d.data)
		for name, value := range map[string]string{"Specversion": "1.0", "Id": d.key, "Source": "life", "Type": "INFO", "Time": cloudEventTime(d)} {
			if value != "" {
				r.header.Set("Ce-"+name, value)
			}
		}
	}
	got := w.send(r)
	if w.hasWrongTimes(drafts, isValid, got) {
		return
	}
	refused, _ := strconv.Atoi(got.header.Get("Dunlin-Refused")) // the header is absent for 0
	w.shipped(drafts, refused, p, got)
}

func cloudEvent(d *draft) string {
	text := fmt.Sprintf(`{"specversion":"1.0","id":%q,"source":%s,"type":"INFO","data":%s`, d.key, mustJSON(d.stream), d.data)
	if at := cloudEventTime(d); at != "" {
		text += fmt.Sprintf(`,"time":%q`, at)
	}
	return text + "}"
}

func cloudEventTime(d *draft) string {
	switch {
	case d.invalid:
		return "yesterday"
	case d.time.IsZero():
		return ""
	}
	return d.time.Format(time.RFC3339Nano)
}
