package otlp

import (
	"errors"
	"slices"
	"strings"
	"testing"

	"google.golang.org/protobuf/encoding/protojson"
	"google.golang.org/protobuf/encoding/protowire"

	"github.com/dunlindb/dunlin/coordinator/rows"
	"github.com/dunlindb/dunlin/internal/frontend/httpapi/problem"
)

// decoded returns the events of a body as lines; of a refusal, its reason and its text.
func decoded(t *testing.T, body string, json bool) string {
	t.Helper()
	request, err := Decode([]byte(body), Options{JSON: json, EventBytes: 1 << 20})
	if err != nil {
		t.Fatalf("%.100q: %v", body, err)
	}
	var out strings.Builder
	for record := range request.Records() {
		if record.Err != nil {
			out.WriteString("refused: " + record.Err.Error() + ": ")
		}
		out.WriteString(string(record.Text) + "\n")
	}
	return out.String()
}

func message(number protowire.Number, parts ...[]byte) []byte {
	return protowire.AppendBytes(protowire.AppendTag(nil, number, protowire.BytesType), slices.Concat(parts...))
}

// TestAsLibrariesPrintIt: with names in either case, enums by name, and ids in base64.
func TestAsLibrariesPrintIt(t *testing.T) {
	for _, options := range []protojson.MarshalOptions{{}, {UseProtoNames: true, Multiline: true}} {
		body := options.Format(request())
		if got := decoded(t, body+"\n["+body+"]", true); got != wanted+wanted {
			t.Errorf("%+v: %s", options, got)
		}
	}
}

func TestTheContentDecides(t *testing.T) {
	asJSON := protojson.Format(request())
	asProto := string(marshal(t, request()))
	unknown := string(message(15, []byte("later"))) + "\x80\x01\x07" + "\x8b\x01\x08\x01\x8c\x01" // a string, a number and a group
	for _, body := range []string{asJSON, "\n" + asJSON, "\ufeff" + asJSON, asProto, unknown + asProto + unknown} {
		for _, json := range []bool{true, false} {
			if got := decoded(t, body, json); got != wanted {
				t.Errorf("%.30q, said to be JSON (%v): %s", body, json, got)
			}
		}
	}
}

func TestRecordsAsPeopleWriteThem(t *testing.T) {
	for record, want := range map[string]string{
		`{"body":"plain","attributes":{"a":1,"b":{"intValue":"2"}}}`:               `"data":{"body":"plain","attributes":{"a":1,"b":2}}`,
		`{"body":{"user":"tug"},"attributes":[{"a":1},{"key":"b","value":"c"},7]}`: `"data":{"body":{"user":"tug"},"attributes":{"a":1,"b":"c","":7}}`,
		`{"body":{"doubleValue":NaN},"later":1}`:                                   `"data":{"body":"NaN"}`,
		`{"message":"x"}`:                                                          `"data":{"body":null,"unreadable":{"message":"x"}}`,
		`{"body":1,"severityText":5,"flags":"on"}`:                                 `"data":{"body":1,"unreadable":{"severityText":5,"flags":"on"}}`,
		`{"traceId":"AB01","droppedAttributesCount":3,"severityNumber":"WARN2"}`:   `"severity_number":14,"trace_id":"ab01","dropped_attributes_count":3}`,
		`{"timeUnixNano":1.7734698e+18}`:                                           `"time":"2026-03-14T06:30:00Z"`,
		`{"timeUnixNano":"0","observedTimeUnixNano":"2026-03-14T06:30:00Z"}`:       `"time":"2026-03-14T06:30:00Z"`,
		`{"timeUnixNano":50000000000}`:                                             `"time":"1970-01-01T00:00:50Z"`,
		`{"timeUnixNano":1773469800000}`:                                           `refused: timeUnixNano is ambiguous: "1773469800000" is 1970-01-01T00:29:33.4698Z in nanoseconds, but 2026-03-14T06:30:00Z`,
		`{"timeUnixNano":639090666000000000}`:                                      `refused: timeUnixNano is ambiguous`,
		`{"timeUnixNano":"noon","body":"x"}`:                                       `"data":{"body":"x","unreadable":{"timeUnixNano":"noon"}}`,
		`{"timeUnixNano":{"seconds":1}}`:                                           `refused: timeUnixNano is no time`,
	} {
		// Repeated fields lack their brackets.
		if got := decoded(t, `{"resourceLogs":{"scopeLogs":{"logRecords":`+record+`}}}`, true); !strings.Contains(got, want) {
			t.Errorf("%s: %s, want %s", record, got, want)
		}
	}
}

// TestContentWithoutRecords is refused with its text. A request that is only empty is not.
func TestContentWithoutRecords(t *testing.T) {
	span := message(2, message(1, []byte("a trace id here.")), message(5, []byte("GET /")))
	for body, text := range map[string]string{
		`{"level":"info","msg":"x"}`:                     `{"level":"info","msg":"x"}`,
		`{"resourceSpans":[{"scopeSpans":[]}]}`:          `{"resourceSpans":[{"scopeSpans":[]}]}`,
		`{"resourceLogs":[{"scopeLogs":[{"logs":[]}]}]}`: `{"logs":[]}`,
		`{"resourceLogs":"x"}`:                           `"x"`,
		string(message(1, message(2, span))):             string(span[2:]),
		string(message(7, []byte("x"))):                  string(message(7, []byte("x"))),
	} {
		got := decoded(t, body, body[0] == '{')
		if !strings.HasPrefix(got, "refused: ") || !strings.HasSuffix(got, ": "+text+"\n") || strings.Count(got, "refused: ") != 1 {
			t.Errorf("%q: %q", body, got)
		}
	}
	for _, body := range []string{"", "{}", `{"resourceLogs":null}`, `{"resourceLogs":[{"resource":{},"schemaUrl":"x","scopeLogs":[{"logRecords":[]}]}]}`, string(message(1))} {
		if got := decoded(t, body, body != string(message(1))); got != "" {
			t.Errorf("%q: %q", body, got)
		}
	}
}

// TestCutRequests cannot be decoded, wherever they are cut.
func TestCutRequests(t *testing.T) {
	r := request()
	r.ResourceLogs = r.ResourceLogs[:1]
	for json, body := range map[bool][]byte{false: marshal(t, r), true: []byte(protojson.MarshalOptions{}.Format(r))} {
		for n := 1; n < len(body); n++ {
			if _, err := Decode(body[:n], Options{JSON: json, EventBytes: 1 << 20}); !errors.As(err, new(*problem.DamagedError)) {
				t.Fatalf("%q: %v", body[:n], err)
			}
		}
	}
}

// TestRepeatedResourcesAreLimited before anything is stored.
func TestRepeatedResourcesAreLimited(t *testing.T) {
	resource := message(1, message(1, message(1, []byte(strings.Repeat("k", 60_000)))))
	body := message(1, resource, message(2, slices.Repeat(message(2), 10_000)))
	if _, err := Decode(body, Options{EventBytes: 1 << 20}); !errors.As(err, new(*rows.TooLargeError)) {
		t.Errorf("%v", err)
	}
}
