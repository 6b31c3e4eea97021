package e2e

import (
	"encoding/json"
	"io"
	"net/http"
	"slices"
	"strings"
	"testing"

	"github.com/klauspost/compress/s2"
	"google.golang.org/protobuf/encoding/protowire"
)

// invalidInput is a file or a request with "Grüße" in Latin-1.
type invalidInput struct {
	name string
	body string

	command []string // the file's name is added
	path    string
	headers []string // names and values

	// identity is the stream and the id that release 0.7 gives the first event. It must never change.
	identity string
	kept     []string // are in the event's type and data
}

const (
	latin1      = "Gr\xfc\xdfe"
	latin1Kept  = `Gr\\xFC\\xDFe`
	invalidAt   = "2026-01-02T03:04:05Z"
	invalidNano = 1767323045000000000
)

func protoField(number protowire.Number, parts ...string) string {
	return string(protowire.AppendString(protowire.AppendTag(nil, number, protowire.BytesType), strings.Join(parts, "")))
}

func invalidFiles() []invalidInput {
	event := `{"stream":"s","time":"` + invalidAt + `","type":"` + latin1 + `","data":{"who":"` + latin1 + `"}}`
	whole := []string{`"type":"` + latin1Kept + `"`, `{"who":"` + latin1Kept + `"}`}
	lines := []string{"event", "append", "s", "--format", "lines", "--key", "line"}
	return []invalidInput{
		{name: "lines", command: lines, body: invalidAt + " " + latin1, kept: []string{" " + latin1Kept}, identity: "s b282c080-e787-11f0-8080-8080c9871006"},
		{
			name: "lines of JSON", command: lines, body: `{"time":"` + invalidAt + `","who":"` + latin1 + `"}`,
			kept: []string{`Gr\\\\xFC\\\\xDFe`}, identity: "s b282c080-e787-11f0-8080-8080f7a54e28",
		},
		{name: "load by lines", command: []string{"event", "load", "--key", "line", "-f"}, body: event, kept: whole, identity: "s b282c080-e787-11f0-8080-8080d6d273a9"},
		{name: "load by a field", command: []string{"event", "load", "--key", "who", "-f"}, body: event, kept: whole, identity: "s b282c080-e787-11f0-867e-d263f390d5ce"},
	}
}

func invalidShipments() []invalidInput {
	record := `{"at":"` + invalidAt + `","who":"` + latin1 + `"}`
	whole := []string{`"type":"` + latin1Kept + `"`, `"who":"` + latin1Kept + `"`}
	const ingest = "/v1/ingest?time=at&type=who&stream_field=who&sender=a&key="
	return []invalidInput{
		{name: "ingest by lines", path: ingest + "line", body: record, kept: whole, identity: "Gr\ufffd\ufffde b282c080-e787-11f0-8437-fc7d9e73d5e1"},
		{name: "ingest by a field", path: ingest + "who", body: record, kept: whole, identity: "Gr\ufffd\ufffde b282c080-e787-11f0-a574-401eef408f1e"},
		{
			name: "a CloudEvent", path: "/v1/events", headers: []string{"Content-Type", "application/cloudevents+json"},
			body: `{"source":"s","id":"` + latin1 + `","time":"` + invalidAt + `"}`, kept: []string{`"id":"` + latin1Kept}, identity: "s b282c080-e787-11f0-b6fb-cfcccbad8316",
		},
		{
			name: "a binary CloudEvent", path: "/v1/events", body: `{"n":1}`,
			headers: []string{"Ce-Specversion", "1.0", "Ce-Source", "Gr%FC%DFe", "Ce-Id", "Gr%FC%DFe", "Ce-Type", "Gr%FC%DFe", "Ce-Time", invalidAt},
			kept:    []string{`"source":"` + latin1Kept, `"type":"` + latin1Kept + `","data"`, `"data":{"n":1}`}, identity: "Gr\ufffd\ufffde b282c080-e787-11f0-9930-ac717d430a7b",
		},
	}
}

func invalidLogs() []invalidInput {
	asJSON, asProto := []string{"Content-Type", "application/json"}, []string{"Content-Type", "application/x-protobuf"}

	record := `{"timeUnixNano":"1767323045000000000","body":{"stringValue":"body ` + latin1 + `"}}`
	logs := `{"resourceLogs":[{"resource":{"attributes":[{"key":"service.name","value":{"stringValue":"` + latin1 + `"}}]},` +
		`"scopeLogs":[{"logRecords":[` + record + `,` + record + `]}]}]}`
	record = protoField(2, string(protowire.AppendFixed64([]byte{0x09}, invalidNano)), protoField(5, protoField(1, "body "+latin1)))
	service := protoField(1, protoField(1, protoField(1, "service.name"), protoField(2, protoField(1, latin1))))
	protoLogs := protoField(1, service, protoField(2, record, record))
	inResource := []string{"body " + latin1Kept, `"service.name":"` + latin1Kept}
	inLabels := []string{"body " + latin1Kept, `"service_name_original":"` + latin1Kept}

	push := func(labels, entry string) string {
		return `{"streams":[{"stream":` + labels + `,"values":[["1767323045000000000",` + entry + `]]}]}`
	}
	entry := protoField(2, protoField(1, string(protowire.AppendVarint([]byte{0x08}, invalidNano/1e9))), protoField(2, "line "+latin1),
		protoField(3, protoField(1, "who"), protoField(2, latin1)))
	protoPush := s2.EncodeSnappy(nil, []byte(protoField(1, protoField(1, `{app="Gr\xfc\xdfe"}`), entry)))
	pushed := []string{"line " + latin1Kept, `"who":"` + latin1Kept, `"app_original":"` + latin1Kept}
	const loki = "/loki/api/v1/push"
	return []invalidInput{
		{name: "OTLP in JSON", path: "/v1/logs?sender=a", headers: asJSON, body: logs, kept: inResource, identity: "Gr\ufffd\ufffde b282c080-e787-11f0-9433-ab48bcb64d94"},
		{
			name: "OTLP in protobuf", path: "/v1/logs?sender=a", headers: asProto, body: protoLogs, kept: inResource,
			identity: "Gr\ufffd\ufffde b282c080-e787-11f0-862b-c44b013b185c",
		},
		{
			name: "Loki's OTLP", path: "/otlp/v1/logs", headers: asProto, body: protoLogs, kept: inLabels,
			identity: "loki/default/-/{service_name=\"Gr\ufffd\ufffde\"} b282c080-e787-11f0-8081-3745a4afe518",
		},
		{
			name: "a push in protobuf", path: loki, headers: asProto, body: string(protoPush), kept: pushed,
			identity: "loki/default/-/{app=\"Gr\ufffde\",service_name=\"Gr\ufffde\"} b282c080-e787-11f0-8081-3eb5653da72f",
		},
		{
			name: "a push in JSON", path: loki, headers: asJSON, body: push(`{"app":"`+latin1+`"}`, `"line `+latin1+`",{"n":"1","who":"`+latin1+`"}`),
			kept: pushed, identity: "loki/default/-/{app=\"Gr\ufffde\",service_name=\"Gr\ufffde\"} b282c080-e787-11f0-8082-4e9a5d6647b8",
		},
		{
			name: "a push with a path", path: loki, headers: asJSON, body: push(`{"app":"a"}`, `"C:\`+latin1+`"`),
			kept: []string{`"C:\\` + latin1Kept}, identity: "loki/default/-/{app=\"a\",service_name=\"a\"} b282c080-e787-11f0-8082-92b5995fccdb",
		},
		{
			name: "a push from Python", path: loki, headers: asJSON, body: push(`{"app":"a"}`, `"{\"who\":\"Gr\udcfc\udcdfe\"}"`),
			kept: []string{`"data":{"who":"` + latin1Kept + `"}`}, identity: "loki/default/-/{app=\"a\",service_name=\"a\"} b282c080-e787-11f0-8081-49a19640368b",
		},
	}
}

// invalidInCharset has bytes that the declared charset lacks.
func invalidInCharset() []invalidInput {
	const who = "M\xfc\x81\x8d"
	headers := []string{"Content-Type", "application/json; charset=iso-8859-1"}
	kept := []string{`"Mü\\x81\\x8D"`}
	record := `{"timeUnixNano":"1767323045000000000","body":{"stringValue":"` + who + `"}}`
	return []invalidInput{
		{
			name: "ingest by lines, with a charset", path: "/v1/ingest?time=at&stream=a&sender=a&key=line", headers: headers,
			body: `{"at":"` + invalidAt + `","who":"` + who + `","n":NaN}`, kept: append(kept, `"NaN"`), identity: "a b282c080-e787-11f0-92ba-b437b85923e5",
		},
		{
			name: "ingest by a field, with a charset", path: "/v1/ingest?time=at&stream=b&sender=a&key=who", headers: headers,
			body: `{"at":"` + invalidAt + `","who":"` + who + `","n":1}`, kept: kept, identity: "b b282c080-e787-11f0-b474-16765ae6d244",
		},
		{
			name: "OTLP with a charset", path: "/v1/logs?sender=a", headers: headers,
			body: `{"resourceLogs":[{"scopeLogs":[{"logRecords":[` + record + `,` + record + `]}]}]}`,
			kept: kept, identity: "unknown_service b282c080-e787-11f0-8b37-543b8390dcf6",
		},
		{
			name: "a push with a charset", path: "/loki/api/v1/push", headers: headers,
			body: `{"streams":[{"stream":{"app":"run"},"values":[["1767323045000000000","` + who + `"]]}]}`,
			kept: kept, identity: `loki/default/-/{app="run",service_name="run"} b282c080-e787-11f0-8082-1afaf0829d68`,
		},
	}
}

func (in invalidInput) send(t *testing.T, n *node) {
	t.Helper()
	if in.command != nil {
		resultOf(t, append(slices.Clone(in.command), writeFile(t, in.body), "--node", n.host)...)
		return
	}
	request, err := http.NewRequestWithContext(t.Context(), http.MethodPost, n.url()+in.path, strings.NewReader(in.body))
	if err != nil {
		t.Fatal(err)
	}
	for pair := range slices.Chunk(in.headers, 2) {
		request.Header.Set(pair[0], pair[1])
	}
	response, err := http.DefaultClient.Do(request)
	if err != nil {
		t.Fatal(err)
	}
	defer response.Body.Close()
	if body, _ := io.ReadAll(response.Body); response.StatusCode/100 != 2 {
		t.Fatalf("%s: status %d: %s", in.name, response.StatusCode, body)
	}
}

func TestInvalidBytesAreKeptAndIDsStay(t *testing.T) {
	parallel(t)
	n := startCluster(t, 1)[0]
	var earlier []string
	for _, in := range slices.Concat(invalidFiles(), invalidShipments(), invalidLogs(), invalidInCharset()) {
		in.send(t, n)
		all := slices.Collect(strings.Lines(resultOf(t, "event", "export", "--node", n.host)))
		added := slices.DeleteFunc(slices.Clone(all), func(line string) bool { return slices.Contains(earlier, line) })
		earlier = all
		var first struct{ Stream, ID string }
		if len(added) == 0 || json.Unmarshal([]byte(added[0]), &first) != nil {
			t.Fatalf("%s has added %q", in.name, added)
		}
		if got := first.Stream + " " + first.ID; got != in.identity {
			t.Errorf("%s: the event is %+q, want %+q", in.name, got, in.identity)
		}
		for _, kept := range in.kept {
			if !strings.Contains(added[0], kept) {
				t.Errorf("%s: %s lacks %s", in.name, added[0], kept)
			}
		}
	}
}
