package otlp

import (
	"bytes"
	"encoding/hex"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"math"
	"slices"
	"strings"
	"testing"

	collogs "go.opentelemetry.io/proto/slim/otlp/collector/logs/v1"
	common "go.opentelemetry.io/proto/slim/otlp/common/v1"
	logs "go.opentelemetry.io/proto/slim/otlp/logs/v1"
	resource "go.opentelemetry.io/proto/slim/otlp/resource/v1"
	"google.golang.org/protobuf/encoding/protowire"
	"google.golang.org/protobuf/proto"

	"github.com/dunlindb/dunlin/event"
	"github.com/dunlindb/dunlin/internal/frontend/httpapi/ingest"
	"github.com/dunlindb/dunlin/internal/frontend/httpapi/problem"
	"github.com/dunlindb/dunlin/internal/input/loosejson"
)

func str(s string) *common.AnyValue {
	return &common.AnyValue{Value: &common.AnyValue_StringValue{StringValue: s}}
}

func pair(key string, v *common.AnyValue) *common.KeyValue {
	return &common.KeyValue{Key: key, Value: v}
}

// request has all kinds of values, and records of two services.
func request() *collogs.ExportLogsServiceRequest {
	all := &common.AnyValue{Value: &common.AnyValue_KvlistValue{KvlistValue: &common.KeyValueList{Values: []*common.KeyValue{
		pair("s", str("a \"b\"\n\x01ü")),
		pair("b", &common.AnyValue{Value: &common.AnyValue_BoolValue{BoolValue: true}}),
		pair("i", &common.AnyValue{Value: &common.AnyValue_IntValue{IntValue: -1 << 62}}),
		pair("d", &common.AnyValue{Value: &common.AnyValue_DoubleValue{DoubleValue: 0.25}}),
		pair("nan", &common.AnyValue{Value: &common.AnyValue_DoubleValue{DoubleValue: math.NaN()}}),
		pair("x", &common.AnyValue{Value: &common.AnyValue_BytesValue{BytesValue: []byte{0, 255}}}),
		pair("l", &common.AnyValue{Value: &common.AnyValue_ArrayValue{ArrayValue: &common.ArrayValue{Values: []*common.AnyValue{str("1"), {}}}}}),
		pair("none", nil),
	}}}}
	service := func(name string, records ...*logs.LogRecord) *logs.ResourceLogs {
		r := &logs.ResourceLogs{ScopeLogs: []*logs.ScopeLogs{{Scope: &common.InstrumentationScope{Name: "lib", Version: "1"}, LogRecords: records}}}
		if name != "" {
			r.Resource = &resource.Resource{Attributes: []*common.KeyValue{pair("host.name", str("web-1")), pair("service.name", str(name))}}
		}
		return r
	}
	return &collogs.ExportLogsServiceRequest{ResourceLogs: []*logs.ResourceLogs{
		service("shop", &logs.LogRecord{
			TimeUnixNano: 1767323045123456789, ObservedTimeUnixNano: 1767323046000000000, SeverityNumber: 9, SeverityText: "INFO", Body: all, Flags: 1,
			Attributes: []*common.KeyValue{pair("user", str("tug"))}, TraceId: bytes.Repeat([]byte{0xab}, 16), SpanId: bytes.Repeat([]byte{1}, 8),
		}, &logs.LogRecord{ObservedTimeUnixNano: 1767323046000000000, Body: str("later"), EventName: "order.made", SeverityText: "WARN"}),
		service("", &logs.LogRecord{Body: str("bare")}),
	}}
}

const wanted = `{"stream":"shop","time":"2026-01-02T03:04:05.123456789Z","type":"INFO","data":{"body":{"s":"a \"b\"\n\u0001ü","b":true,"i":-4611686018427387904,"d":0.25,"nan":"NaN","x":"AP8=","l":["1",null],"none":null},` +
	`"severity":"INFO","severity_number":9,"attributes":{"user":"tug"},"trace_id":"abababababababababababababababab","span_id":"0101010101010101","flags":1,"resource":{"host.name":"web-1","service.name":"shop"},"scope":{"name":"lib","version":"1"},"observed_time":"2026-01-02T03:04:06Z"}}
{"stream":"shop","time":"2026-01-02T03:04:06Z","type":"order.made","data":{"body":"later","severity":"WARN","event_name":"order.made","resource":{"host.name":"web-1","service.name":"shop"},"scope":{"name":"lib","version":"1"}}}
{"stream":"unknown_service","data":{"body":"bare","scope":{"name":"lib","version":"1"}}}
`

// recordLines returns a line for each record of a request: its event, or why it has none.
func recordLines(body []byte, json bool) (out []byte, _ error) {
	request, err := Decode(body, Options{JSON: json, EventBytes: 1 << 20})
	if err != nil {
		return nil, err
	}
	for record := range request.Records() {
		text := bytes.ReplaceAll(loosejson.EscapeInvalidJSON(record.Text), []byte("\n"), []byte(" "))
		if record.Size == 0 && record.Err != nil {
			text = fmt.Appendf(nil, "a log record that cannot be read: %q", record.Err.Error())
		}
		out = append(append(out, text...), '\n')
	}
	return out, nil
}

func read(t *testing.T, body []byte, json bool) string {
	t.Helper()
	out, err := recordLines(body, json)
	if err != nil {
		t.Fatalf("%v after %s", err, out)
	}
	return string(out)
}

func marshal(t testing.TB, m proto.Message) []byte {
	b, err := proto.Marshal(m)
	if err != nil {
		t.Fatal(err)
	}
	return b
}

// backwards writes a request with the fields of each message from the last number to the
// first, as the collector does.
func backwards(b []byte, level int) []byte {
	descend := [][]protowire.Number{{1}, {2}, {1, 2}, nil}[level]
	byNumber := map[protowire.Number][]byte{}
	for len(b) > 0 {
		number, kind, n := protowire.ConsumeField(b)
		one := b[:n]
		if slices.Contains(descend, number) && kind == protowire.BytesType {
			inside, _ := protowire.ConsumeBytes(b[1:])
			one = protowire.AppendBytes(b[:1:1], backwards(inside, level+1))
		}
		byNumber[number] = append(byNumber[number], one...)
		b = b[n:]
	}
	var out []byte
	for _, number := range slices.Backward(slices.Sorted(maps.Keys(byNumber))) {
		out = append(out, byNumber[number]...)
	}
	return out
}

func TestProtobuf(t *testing.T) {
	b := marshal(t, request())
	for _, body := range [][]byte{b, backwards(b, 0)} {
		if got := read(t, body, false); got != wanted {
			t.Errorf("got\n%s\nwant\n%s", got, wanted)
		}
	}
	if got := read(t, nil, false); got != "" {
		t.Errorf("nothing has %q", got)
	}
}

// TestJSON: the same request as the specification's JSON, its fields in the order of their
// names.
func TestJSON(t *testing.T) {
	const body = `{"resourceLogs":[{"scopeLogs":[{"logRecords":[
		{"attributes":[{"key":"user","value":{"stringValue":"tug"}}],"body":{"kvlistValue":{"values":[
			{"key":"s","value":{"stringValue":"a \"b\"\n\u0001ü"}},{"key":"b","value":{"boolValue":true}},{"key":"i","value":{"intValue":"-4611686018427387904"}},
			{"key":"d","value":{"doubleValue":0.25}},{"key":"nan","value":{"doubleValue":"NaN"}},{"key":"x","value":{"bytesValue":"AP8="}},
			{"key":"l","value":{"arrayValue":{"values":[{"stringValue":"1"},{}]}}},{"key":"none"}]}},"flags":1,"observedTimeUnixNano":"1767323046000000000","severityNumber":9,
			"severityText":"INFO","spanId":"0101010101010101","timeUnixNano":"1767323045123456789","traceId":"abababababababababababababababab"},
		{"body":{"stringValue":"later"},"eventName":"order.made","observedTimeUnixNano":1767323046000000000,"severityText":"WARN"}],"scope":{"name":"lib","version":"1"}}],
		"resource":{"attributes":[{"key":"host.name","value":{"stringValue":"web-1"}},{"key":"service.name","value":{"stringValue":"shop"}}]}},
		{"scopeLogs":[{"logRecords":[{"body":{"stringValue":"bare"}}],"scope":{"name":"lib","version":"1"}}]}]}`
	if got := read(t, []byte(body), true); got != wanted {
		t.Errorf("got\n%s\nwant\n%s", got, wanted)
	}
}

// TestJSONOfOtherEncodings: a text that is no UTF-8 takes no records with it.
func TestJSONOfOtherEncodings(t *testing.T) {
	const body = `{"resourceLogs":[{"scopeLogs":[{"logRecords":[{"body":{"stringValue":"gr` + "\xfc\xdf" + `e"}},{"body":{"stringValue":"next"}}]}]}]}`
	if got := read(t, []byte(body), true); !strings.Contains(got, `"body":"gr\\xFC\\xDFe"`) || !strings.Contains(got, `"body":"next"`) {
		t.Errorf("%q", got)
	}
}

// TestLongRecords are long lines, so that they are refused for that, and no others are.
func TestLongRecords(t *testing.T) {
	r := request()
	r.ResourceLogs[0].ScopeLogs[0].LogRecords[0].Body = str(strings.Repeat("ü", 1<<20))
	lines := strings.Split(read(t, marshal(t, r), false), "\n")
	if len(lines) != 4 || !strings.HasPrefix(lines[0], `{"stream":"shop","time":"2026`) || !strings.Contains(wanted, lines[1]) {
		t.Errorf("%d lines, the first of %d bytes: %.200s", len(lines), len(lines[0]), lines[0])
	}
	decoded, err := Decode(marshal(t, r), Options{EventBytes: 1 << 20})
	if err != nil {
		t.Fatal(err)
	}
	if size := slices.Collect(decoded.Records())[0].Size; size <= 1<<20 {
		t.Errorf("the record has the size %d, and would not be refused", size)
	}
}

// TestLongRecordsAreNotCopied: however long they are, only their beginnings become events.
func TestLongRecordsAreNotCopied(t *testing.T) {
	r := request()
	r.ResourceLogs[0].ScopeLogs[0].LogRecords[0].Body = str(strings.Repeat("a", 1<<20))
	decoded, err := Decode(bytes.Repeat(marshal(t, r), 5), Options{EventBytes: 1 << 20})
	if err != nil {
		t.Fatal(err)
	}
	long := 0
	for record := range decoded.Records() {
		if record.Err != nil && record.Size > 1<<20 && len(record.Text) < 2*cutBytes {
			long++
		}
	}
	if long != 5 {
		t.Errorf("%d long records", long)
	}
}

// TestHostileRecords are decided one by one, in little memory.
func TestHostileRecords(t *testing.T) {
	var deep []byte    // built backward, so that no level copies the levels inside it
	for range 20_000 { // an array in an array
		for _, field := range []protowire.Number{1, 5} {
			header := protowire.AppendVarint(protowire.AppendTag(nil, field, protowire.BytesType), uint64(len(deep)))
			slices.Reverse(header)
			deep = append(deep, header...)
		}
	}
	slices.Reverse(deep)
	record := func(body []byte) []byte {
		return protowire.AppendBytes(protowire.AppendTag(nil, 5, protowire.BytesType), body)
	}
	scope := []byte{}
	for _, r := range [][]byte{record(deep), {0xff}, record([]byte("\x0a\x02\xff\xfe")), record([]byte("\x0a\x01a"))} {
		scope = protowire.AppendBytes(protowire.AppendTag(scope, 2, protowire.BytesType), r)
	}
	inside := protowire.AppendBytes(protowire.AppendTag(nil, 2, protowire.BytesType), scope)
	all := protowire.AppendBytes(protowire.AppendTag(nil, 1, protowire.BytesType), inside)
	lines := strings.Split(read(t, all, false), "\n")
	if len(lines) != 5 || !strings.Contains(lines[0], "nested deeper") || !strings.Contains(lines[1], "cannot be read") || !strings.Contains(lines[2], `\\xFF\\xFE`) || !strings.Contains(lines[3], `"body":"a"`) {
		t.Errorf("%.500q", lines)
	}
}

// FuzzRead: whatever a body holds, its lines are events or their reasons, and its end is
// that of the body or damage.
func FuzzRead(f *testing.F) {
	b := marshal(f, request())
	f.Add(b, false)
	f.Add(b[:len(b)/2], false)
	f.Add(bytes.Repeat([]byte{0xff}, 20), false) // no number has so many bytes
	f.Add([]byte(`{"resourceLogs":[{"scopeLogs":[{"logRecords":[{"body":{"stringValue":"bare"}},7]}]}]}`), true)
	f.Fuzz(func(t *testing.T, body []byte, asJSON bool) {
		out, err := recordLines(body, asJSON)
		if err != nil && !errors.As(err, new(*problem.DamagedError)) {
			t.Fatal(err)
		}
		for line := range strings.Lines(string(out)) {
			if strings.HasPrefix(line, "a log record that cannot be read") {
				continue
			}
			var ev event.Event
			if err := event.Scan([]byte(line), &ev); err != nil && !strings.Contains(err.Error(), "time") && !strings.Contains(err.Error(), "surrogate") || !json.Valid([]byte(line)) {
				t.Fatalf("%s: %v", line, err)
			}
		}
	})
}

func TestAnswer(t *testing.T) {
	var got collogs.ExportLogsServiceResponse
	if err := proto.Unmarshal(Response(false, &ingest.Result{Refused: 3}), &got); err != nil || got.PartialSuccess.GetRejectedLogRecords() != 3 || !strings.Contains(got.PartialSuccess.GetErrorMessage(), "stream "+ingest.RefusedStream) {
		t.Errorf("%v %v", &got, err)
	}
	if b := Response(false, &ingest.Result{Refused: 0}); len(b) != 0 {
		t.Errorf("%s", hex.EncodeToString(b))
	}
	if b := Response(true, &ingest.Result{Refused: 3}); !json.Valid(b) || string(Response(true, &ingest.Result{Refused: 0})) != "{}" {
		t.Errorf("%s", b)
	}
}
