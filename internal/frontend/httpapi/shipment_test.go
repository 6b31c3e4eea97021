package httpapi

import (
	"bytes"
	"compress/flate"
	"compress/gzip"
	"compress/zlib"
	"fmt"
	"io"
	"math/rand/v2"
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"testing/iotest"
	"unicode/utf8"

	"github.com/klauspost/compress/zstd"
	"golang.org/x/text/encoding/unicode"
	"google.golang.org/protobuf/encoding/protowire"

	"github.com/dunlindb/dunlin/internal/frontend/httpapi/ingest"
)

// sampleEventBytes is the limit that a flawed record exceeds.
const sampleEventBytes = 10_000

// sample is a record that can be found again by its mark.
type sample struct {
	mark string
	flaw string
}

// The flaws that a record may have. A repairable one costs a value, the others the record.
var (
	repairable = []string{"bad byte", "control character", "NaN"}
	flaws      = append([]string{"", "", "", "", "", "", "too large", "bad time", "cut", "plain text"}, repairable...)
)

// value is the JSON of the record's message, as far as its flaw lets it be JSON.
func (r sample) value() string {
	switch r.flaw {
	case "bad byte":
		return `["` + r.mark + "\xfc" + `"]`
	case "control character":
		return `["` + r.mark + "\x1b[0m\t" + `"]`
	case "NaN":
		return `["` + r.mark + `",NaN]`
	case "too large":
		return `["` + r.mark + strings.Repeat("x", sampleEventBytes) + `"]`
	}
	return `["` + r.mark + `",{"ü":"}{"}]`
}

// object is the record as a JSON object that begins with some members. Its format has the time and the value.
func (r sample) object(random *rand.Rand, format string) string {
	at := `"2026-03-14T06:30:00Z"`
	if r.flaw == "bad time" {
		at = `"noon"`
	}
	text := fmt.Sprintf(format, at, r.value())
	switch r.flaw {
	case "cut":
		after := strings.Index(text, r.mark) + len(r.mark)
		return text[:after+random.IntN(len(text)-after)]
	case "plain text":
		return "[06:30:00] " + pick(random, "", "[warn] ") + text
	}
	return text
}

// endpoint is one way to send events.
type endpoint struct {
	name, path, media string // STREAM in the path stands for the request's
	headers           []string
	records           int      // at most
	stored, refused   []string // flaws with which a record is stored, or kept as a refusal; others fail the request
	binary            bool     // the body is no text
	body              func(s *shipment) string
	understand        func(*httptest.ResponseRecorder) outcome
}

func (e *endpoint) stores(flaw string) bool { return slices.Contains(e.stored, flaw) }

func endpoints() []endpoint {
	const own = `{"time":%s,"data":%s}`
	const cloud = `{"specversion":"1.0","source":"STREAM","id":"ID","time":%s,"data":%s}`
	const logRecord = `{"timeUnixNano":%s,"body":{"arrayValue":{"values":%s}}}`
	const logs = `{"resourceLogs":[{"resource":{"attributes":[{"key":"service.name","value":{"stringValue":"STREAM"}}]},"scopeLogs":[{"logRecords":[`
	join := func(before, format, between, after string) func(*shipment) string {
		return func(s *shipment) string {
			var objects []string
			for i, r := range s.records {
				objects = append(objects, r.object(s.random, strings.Replace(format, "ID", fmt.Sprint(i), 1)))
			}
			return strings.ReplaceAll(before+strings.Join(objects, between)+after, "STREAM", s.stream)
		}
	}
	strict := []string{""}
	lenient := append([]string{""}, repairable...)
	sound := []string{"too large", "bad time"}
	broken := append([]string{"cut", "plain text"}, sound...)
	shipper := func(name, path, media string, refused []string, body func(*shipment) string, understand func(*httptest.ResponseRecorder) outcome) endpoint {
		return endpoint{name: name, path: path, media: media, records: 12, stored: lenient, refused: refused, body: body, understand: understand}
	}
	const ingestPath = "/v1/ingest?stream=STREAM&time=time"
	return []endpoint{
		shipper("ingest, lines", ingestPath, "text/plain", broken, join("", own, "\n", "\n"), understandSummary),
		shipper("ingest, lines with a key", ingestPath+"&key=line", "", broken, join("", own, "\r\n", ""), understandSummary),
		shipper("ingest, an array", ingestPath, typeJSON, sound, join("[", own, ",", "]"), understandSummary),
		shipper("ingest, indented", ingestPath, typeJSON, sound, join("[\n  ", "{\n    \"time\": %s,\n    \"data\": %s\n  }", ",\n  ", "\n]"), understandSummary),
		shipper("CloudEvents, batched", "/v1/events", typeCloudEvents, sound, join("[", cloud, ",", "]"), understandCloudEvents),
		shipper("CloudEvents, structured", "/v1/streams/STREAM/events", typeCloudEvent, broken, join("", cloud, "\n", ""), understandCloudEvents),
		shipper("OTLP, JSON", logsPath, typeJSON, sound, join(logs, logRecord, ",", "]}]}]}"), understandLogs),
		shipper("OTLP, JSON as protobuf", logsPath, typeProtobuf, sound, join("", logs+logRecord+"]}]}]}", "\n", ""), understandLogs),
		{name: "OTLP, protobuf", path: logsPath, media: typeProtobuf, records: 12, binary: true, body: protoLogs, understand: understandLogs,
			stored: append([]string{"plain text"}, lenient...), refused: append([]string{"cut"}, sound...)},
		{name: "CloudEvents, binary", path: "/v1/events", records: 1, binary: true, body: join("", own, "", ""), understand: understandCloudEvents,
			headers: []string{"Ce-Specversion: 1.0", "Ce-Source: STREAM", "Ce-Id: 1"},
			stored:  append([]string{"cut", "plain text", "bad time"}, lenient...), refused: []string{"too large"}},
		{name: "NDJSON", path: "/v1/events", media: ingest.MediaType, records: 3, stored: strict,
			body: join("", `{"stream":"STREAM","time":%s,"data":%s}`, "\n", "\n"), understand: understandSummary},
		{name: "NDJSON to a stream, answered by line", path: "/v1/stream/events?stream=STREAM&ack=each", media: ingest.MediaType, records: 3, stored: strict,
			body: join("", own, "\n", ""), understand: understandLines},
		{name: "one event", path: "/v1/streams/STREAM/events", media: typeJSON, records: 1, stored: strict, body: join("", own, "", ""), understand: understandSingle},
		{name: "array to a stream", path: "/v1/streams/STREAM/events", media: ingest.MediaType, records: 3, body: join("[", own, ",", "]"), understand: understandSummary},
	}
}

// protoLogs is a request of OTLP in protobuf, whose resource comes last as from the collector.
func protoLogs(s *shipment) string {
	field := func(number protowire.Number, parts ...[]byte) []byte {
		return protowire.AppendBytes(protowire.AppendTag(nil, number, protowire.BytesType), slices.Concat(parts...))
	}
	var records []byte
	for _, r := range s.records {
		at := uint64(1773469800_000_000_000)
		if r.flaw == "bad time" {
			at /= 1_000_000
		}
		record := append(protowire.AppendFixed64([]byte{1<<3 | 1}, at), field(5, field(1, []byte(r.value())))...)
		if r.flaw == "cut" {
			record = record[:len(record)-1]
		}
		records = append(records, field(2, record)...)
	}
	resource := field(1, field(1, field(1, []byte("service.name")), field(2, field(1, []byte(s.stream)))))
	return string(field(1, field(2, records), resource))
}

// shipment is one random request.
type shipment struct {
	random   *rand.Rand
	endpoint endpoint
	stream   string // and its sender's name
	records  []sample
	text     string // the body before it is encoded and packed
	body     []byte
	headers  []string
	steps    []string // what was done to it

	damaged    bool // its text is not what the records made
	unreadable bool // it cannot be read to its end
	brokenOff  bool // by its connection
}

func (s *shipment) String() string {
	return fmt.Sprintf("%s, %v, %v, %.1000q", s.endpoint.name, s.records, s.steps, s.text)
}

func newShipment(seed uint64) *shipment {
	random := rand.New(rand.NewPCG(seed, 24))
	s := &shipment{random: random, endpoint: pick(random, endpoints()...), stream: fmt.Sprint("s", seed)}
	e := &s.endpoint
	for i := range 1 + random.IntN(e.records) {
		r := sample{mark: fmt.Sprintf("<%d>", i), flaw: pick(random, flaws...)}
		if !e.stores(r.flaw) && !slices.Contains(e.refused, r.flaw) && random.IntN(4) > 0 {
			r.flaw = "" // or most requests would fail
		}
		s.records = append(s.records, r)
	}
	s.text = e.body(s)
	s.damageText()
	s.encode()
	s.pack()
	if random.IntN(15) == 0 {
		s.did("connection broken")
		s.body = s.body[:random.IntN(len(s.body)+1)]
		s.brokenOff = true
		s.unreadable = true
	}
	return s
}

func (s *shipment) did(step string) { s.steps = append(s.steps, step) }

func (s *shipment) damageText() {
	s.damaged = slices.ContainsFunc(s.records, func(r sample) bool {
		return !s.endpoint.stores(r.flaw) && !slices.Contains(s.endpoint.refused, r.flaw)
	})
	// Beside a large record, damage may put others beyond the 8 KiB that a refusal keeps.
	if s.damaged {
		s.records = slices.DeleteFunc(s.records, func(r sample) bool { return r.flaw == "too large" })
		s.text = s.endpoint.body(s)
	}
	if s.random.IntN(8) == 0 && s.text != "" {
		s.did("text cut")
		s.text = s.text[:s.random.IntN(len(s.text))]
		s.damaged = true
	}
}

func (s *shipment) encode() {
	text := s.text
	switch form := s.random.IntN(10); {
	case s.endpoint.binary:
	case form == 0:
		s.did("BOM")
		text = "\ufeff" + text
	case form == 1 && utf8.ValidString(text):
		s.did("UTF-16")
		text, _ = unicode.UTF16(pick(s.random, unicode.BigEndian, unicode.LittleEndian), unicode.UseBOM).NewEncoder().String(text)
	case form == 2 && !slices.ContainsFunc(s.records, func(r sample) bool { return r.flaw == "cut" }):
		s.did("CR")
		text = strings.NewReplacer("\r\n", "\r", "\n", "\r").Replace(text)
	}
	s.body = []byte(text)
}

func (s *shipment) pack() {
	coding := pick(s.random, "", "", "", "gzip", "zstd", "zlib", "bare deflate")
	if coding == "" {
		return
	}
	s.did(coding)
	s.body = packed(coding, s.body)
	anyBytes := s.endpoint.name == "CloudEvents, binary"
	if anyBytes || coding == "bare deflate" || s.random.IntN(2) == 0 {
		s.headers = append(s.headers, "Content-Encoding: "+strings.TrimPrefix(coding, "bare "))
	}
	const magicBytes = 4
	switch damage := s.random.IntN(8); {
	case len(s.body) <= 2*magicBytes:
	case damage == 0:
		s.did("archive cut")
		s.body = s.body[:magicBytes+s.random.IntN(len(s.body)-magicBytes)]
		s.unreadable = true
	case damage == 1 && coding != "bare deflate":
		s.did("checksum wrong")
		s.body[len(s.body)-1] ^= 1
		s.unreadable = true
	case damage == 2:
		s.did("bytes after the archive")
		s.body = append(s.body, "\xff<more>"...)
		s.unreadable = true
	}
}

func packed(coding string, plain []byte) []byte {
	var out bytes.Buffer
	var w io.WriteCloser
	switch coding {
	case "gzip":
		w, _ = gzip.NewWriterLevel(&out, gzip.BestSpeed)
	case "zlib":
		w, _ = zlib.NewWriterLevel(&out, zlib.BestSpeed)
	case "bare deflate":
		w, _ = flate.NewWriter(&out, flate.BestSpeed)
	case "zstd":
		w, _ = zstd.NewWriter(&out, zstd.WithEncoderConcurrency(1), zstd.WithEncoderLevel(zstd.SpeedFastest), zstd.WithWindowSize(32<<10))
	}
	w.Write(plain)
	w.Close()
	return out.Bytes()
}

func (s *shipment) mustSucceed() bool { return !s.damaged && !s.unreadable && !s.hasWrongTimes() }

// hasWrongTimes reports whether the request has several records, and each has a bad time.
func (s *shipment) hasWrongTimes() bool {
	return len(s.records) > 1 && !slices.ContainsFunc(s.records, func(r sample) bool { return r.flaw != "bad time" })
}

func (s *shipment) request() *http.Request {
	body := io.Reader(bytes.NewReader(s.body))
	if s.brokenOff {
		body = io.MultiReader(body, &failsOnce{})
	}
	if s.random.IntN(4) == 0 {
		body = iotest.HalfReader(body)
	}
	named := strings.NewReplacer("STREAM", s.stream).Replace
	r := httptest.NewRequest("POST", "http://localhost"+named(s.endpoint.path), body)
	for _, h := range slices.Concat(s.endpoint.headers, s.headers, []string{"X-Forwarded-For: STREAM", "Content-Type: " + s.endpoint.media}) {
		name, value, _ := strings.Cut(h, ": ")
		r.Header.Set(name, named(value))
	}
	return r
}

// failsOnce ends a body as net/http does when its connection breaks: with an error, and then EOF.
type failsOnce struct{ failed bool }

func (f *failsOnce) Read([]byte) (int, error) {
	if f.failed {
		return 0, io.EOF
	}
	f.failed = true
	return 0, io.ErrUnexpectedEOF
}
