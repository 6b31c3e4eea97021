package push

import (
	"encoding/json"
	"fmt"
	"iter"
	"math/rand/v2"
	"reflect"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/klauspost/compress/s2"
	"google.golang.org/protobuf/encoding/protowire"

	"github.com/dunlindb/dunlin/event"
	"github.com/dunlindb/dunlin/internal/format/jsonwalk"
	"github.com/dunlindb/dunlin/internal/format/labelset"
	"github.com/dunlindb/dunlin/internal/frontend/httpapi/ingest"
	"github.com/dunlindb/dunlin/internal/frontend/httpapi/otlp"
	"github.com/dunlindb/dunlin/internal/input/literal"
)

var options = Options{NameBytes: 1 << 10}

const (
	at      = `"1767323045000000000"`
	atNanos = 1767323045000000000
)

// stored is a copy of a record.
type stored struct {
	stream, level, data, err string
	id                       event.ID
}

func (s stored) String() string {
	if s.err != "" {
		return "refused: " + s.err
	}
	return strings.TrimPrefix(s.stream, "loki/default/") + " " + s.level + " " + s.data
}

// collect checks what must hold for any request.
func collect(t testing.TB, records iter.Seq[ingest.Record]) (all []stored) {
	t.Helper()
	for r := range records {
		if r.Event != nil && event.CheckData(r.Event.Data) != nil {
			t.Fatalf("the data %q is invalid", r.Event.Data)
		}
		if r.Err != nil {
			all = append(all, stored{err: r.Err.Error()})
			continue
		}
		s := stored{stream: string(r.Event.Stream), level: string(r.Event.Type), data: string(r.Event.Data), id: r.Event.ID}
		if set, ok := labelset.Parse(s.stream); !ok || set.Tenant != "default" || valueOf(set.Labels, serviceName) == "" || len(s.stream) > options.NameBytes {
			t.Fatalf("the stream %q is invalid", s.stream)
		}
		if _, err := event.ParseID(s.id.String()); r.Event.HasID && err != nil {
			t.Fatalf("the id %s %v", s.id, err)
		}
		all = append(all, s)
	}
	return all
}

func decode(t testing.TB, body []byte) []stored {
	t.Helper()
	records, err := Decode(Body{Bytes: body, Hold: func(int) error { return nil }}, options)
	if err != nil {
		t.Fatalf("%.200q: %v", body, err)
	}
	return collect(t, records)
}

func decodeStream(t testing.TB, stream string) string {
	t.Helper()
	return fmt.Sprint(decode(t, []byte(`{"streams":[`+stream+`]}`)))
}

// sent is an entry as a sender has it.
type sent struct {
	app, line, trace string
	nanos            int64
}

// asJSON and asProtobuf give each entry a stream element of its own, unless the previous has its labels.
func asJSON(entries []sent) []byte {
	type stream struct {
		Values [][]any           `json:"values"`
		Stream map[string]string `json:"stream"`
	}
	var streams []stream
	for i, e := range entries {
		if i == 0 || e.app != entries[i-1].app {
			streams = append(streams, stream{Stream: map[string]string{"app": e.app}})
		}
		last := &streams[len(streams)-1]
		last.Values = append(last.Values, []any{strconv.FormatInt(e.nanos, 10), e.line, map[string]string{"trace": e.trace}})
	}
	body, _ := json.Marshal(map[string]any{"streams": streams})
	return body
}

func message(number protowire.Number, parts ...[]byte) []byte {
	return protowire.AppendBytes(protowire.AppendTag(nil, number, protowire.BytesType), slices.Concat(parts...))
}

func asProtobuf(entries []sent) (request []byte) {
	var stream []byte
	for i, e := range entries {
		seconds := protowire.AppendVarint([]byte{1 << 3}, uint64(e.nanos/1e9))
		nanos := protowire.AppendVarint([]byte{2 << 3}, uint64(e.nanos%1e9))
		trace := message(3, message(1, []byte("trace")), message(2, []byte(e.trace)))
		stream = append(stream, message(2, message(1, seconds, nanos), message(2, []byte(e.line)), trace)...)
		if i == len(entries)-1 || e.app != entries[i+1].app {
			request = append(request, message(1, stream, message(1, fmt.Appendf(nil, "{app=%q}", e.app)))...)
			stream = nil
		}
	}
	return request
}

func randomEntries(random *rand.Rand) []sent {
	pieces := []string{"a", "ü", "😀", `"`, `\`, "\n", "\x00", "<", " ", `{"a":1}`, "{", "}", `\u`, ",", "="}
	text := func(least int) (s string) {
		for range least + random.IntN(3) {
			s += pieces[random.IntN(len(pieces))]
		}
		return s
	}
	apps := []string{text(1), text(1)}
	entries := make([]sent, 1+random.IntN(300))
	for i := range entries {
		entries[i] = sent{app: apps[random.IntN(2)], line: text(0), trace: text(0), nanos: atNanos + []int64{0, 0, 0, 1, 64, 99, 100}[random.IntN(7)]}
	}
	return entries
}

// TestRandomRequests: both formats make the same events, which give back what was sent. Within a
// stream, ids are in the order of time and then of the request, whatever follows in the request.
func TestRandomRequests(t *testing.T) {
	for seed := range uint64(60) {
		random := rand.New(rand.NewPCG(seed, 0))
		entries := randomEntries(random)
		events := decode(t, asJSON(entries))
		if fromProtobuf := decode(t, s2.EncodeSnappy(nil, asProtobuf(entries))); len(events) != len(entries) || !reflect.DeepEqual(events, fromProtobuf) {
			t.Fatalf("seed %d: %d entries, but\n%v\n%v", seed, len(entries), events, fromProtobuf)
		}
		cut := 1 + random.IntN(len(entries))
		if !reflect.DeepEqual(decode(t, asJSON(entries[:cut])), events[:cut]) {
			t.Fatalf("seed %d: a retry with more lines stores the first %d again", seed, cut)
		}
		for i, e := range entries {
			if got := restore(events[i], e.nanos); got != e || events[i].id.Time().UnixNano()+labelset.Nanoseconds(events[i].id) != e.nanos {
				t.Fatalf("seed %d: %+v is stored as %v at %v", seed, e, events[i], events[i].id.Time())
			}
			for j, earlier := range entries[:i] {
				if order := events[j].id.Compare(events[i].id); earlier.app == e.app && (order == 0 || order < 0 != (earlier.nanos <= e.nanos)) {
					t.Fatalf("seed %d: entries %d and %d are out of order", seed, j, i)
				}
			}
		}
	}
}

func restore(s stored, nanos int64) sent {
	set, _ := labelset.Parse(s.stream)
	line, metadata := labelset.SplitData([]byte(s.data))
	var pairs map[string]string
	_ = json.Unmarshal(metadata, &pairs) // none, if there is no metadata
	return sent{app: valueOf(set.Labels, "app"), line: string(jsonwalk.Text(line, new([]byte))), trace: pairs["trace"], nanos: nanos}
}

// TestIDsNeverChange: a retry across an upgrade must find the events of the first attempt.
func TestIDsNeverChange(t *testing.T) {
	events := decode(t, asJSON([]sent{{"cart", "a", "", atNanos}, {"cart", "a", "", atNanos}, {"cart", `{"b":1}`, "4bf9", atNanos + 42}}))
	var got []string
	for _, e := range events {
		got = append(got, e.id.String())
	}
	if want := "b282c080-e787-11f0-8082-32b68d0aeec8 b282c080-e787-11f0-8087-d99b86857764 b282c080-e787-11f0-9583-97483cb887b5"; strings.Join(got, " ") != want {
		t.Errorf("%s, want %s", got, want)
	}
}

func TestLinesOfAnInstantInSeparateRequests(t *testing.T) {
	first, second := decode(t, asJSON([]sent{{"cart", "a", "", atNanos}})), decode(t, asJSON([]sent{{"cart", "b", "", atNanos}}))
	if first[0].id == second[0].id {
		t.Error("the second line replaces the first")
	}
}

func TestLargePositionsKeepTheirOrder(t *testing.T) {
	instant := time.Unix(0, atNanos+98)
	previous := event.FirstID(instant)
	for bit := range 23 { // a request has fewer lines with a time
		for _, position := range []uint32{1 << (bit + 1), 1<<(bit+2) - 1} {
			id := lineID(instant, position, []byte{byte(bit)})
			if id.Compare(previous) <= 0 || id.Compare(lineID(instant.Add(1), 0, nil)) >= 0 {
				t.Fatalf("position %d is out of order", position)
			}
			previous = id
		}
	}
}

// TestPositionsAreExact compares with a plain count, far beyond the instants that the map has.
func TestPositionsAreExact(t *testing.T) {
	random := rand.New(rand.NewPCG(1, 2))
	streams := []uint64{random.Uint64(), random.Uint64()}
	var p positions
	want := map[[2]uint64]uint32{}
	for i := range 8 * mappedInstants {
		at := [2]uint64{streams[random.IntN(2)], random.Uint64N(2 * mappedInstants)}
		if got := p.next(at[0], time.Unix(0, atNanos+int64(at[1]))); got != want[at] {
			t.Fatalf("line %d has the position %d, want %d", i, got, want[at])
		}
		want[at]++
	}
}

func TestLabels(t *testing.T) {
	for labels, want := range map[string]string{
		`{"job":"a/b","app":"x"}`:             `a%2Fb/{app="x",job="a/b",service_name="x"}`,
		`{"job":"j","container":"c"}`:         `j/{container="c",job="j",service_name="c"}`,
		`{"service_name":"s","service":"t"}`:  `-/{service="t",service_name="s"}`,
		`{"service_name":"","app":"x"}`:       `-/{app="x",service_name="x"}`,
		`{}`:                                  `-/{service_name="unknown_service"}`,
		`null`:                                `-/{service_name="unknown_service"}`,
		`{"a":null,"b":"","app":1,"c":true}`:  `-/{app="1",c="true",service_name="1"}`,
		`{"app":"x","host.name":"h","9":"n"}`: `-/{_9="n",app="x",host_name="h",service_name="x"}`,
		`{"app":"x","app":"x"}`:               `-/{app="x",service_name="x"}`,
		"{\"app\":\"\xff\"}":                  "-/{app=\"\uFFFD\",service_name=\"\uFFFD\"}",
		`{"app":"x","app":"y"}`:               `refused: labels are invalid: the label "app" is given twice`,
		`"{ app = \"x\" , b=\"\\u00fc\", }"`:  `-/{app="x",b="ü",service_name="x"}`,
		`"{\"a.b\"=\"C:\\logs\",app=\"x\"}"`:  `-/{a_b="C:\\logs",app="x",service_name="x"}`,
		`"{app=~\"x\"}"`:                      `refused: labels cannot be read`,
		`"{app!=\"x\"}"`:                      `refused: labels cannot be read`,
		`"{app=\"x\" b=\"y\"}"`:               `refused: labels cannot be read`,
		`"{app=\"x}"`:                         `refused: labels cannot be read`,
		`["app"]`:                             `refused: labels cannot be read`,

		`{"a":"` + strings.Repeat("x", 1000) + `"}`:            `-/{__overflow__="`,
		`{"a":"` + strings.Repeat("x", 70_000) + `"}`:          `refused: labels make a stream name of 70052 bytes`,
		`{` + strings.Repeat(`"a":"b",`, maxPairs) + `"a":""}`: `refused: labels are more than 1024`,
	} {
		if got := decodeStream(t, `{"stream":`+labels+`,"values":[[`+at+`,"x"]]}`); !strings.HasPrefix(got, "["+want) {
			t.Errorf("%.100s: %.200s, want %s", labels, got, want)
		}
	}
}

func TestEntries(t *testing.T) {
	for entry, want := range map[string]string{
		`[AT,"a",{"z":"1","a.b":2,"e":"","z":"3"}]`:                  ` ["a",{"a_b":"2","z":"1","z_2":"3"}]`,
		`[AT,"a",{"detected_level":"WARNING","level":"info"}]`:       `warn ["a",{"level":"info"}]`,
		`[AT,"level=warn",{"severity":"info","level":"error"}]`:      `error ["level=warn",{"level":"error","severity":"info"}]`,
		`[AT,"a",{"u.i":"1","u_i":"2","u_i_2":"3"}]`:                 ` ["a",{"u_i":"1","u_i_3":"2","u_i_2":"3"}]`,
		`[AT,"INFO",{"detected_level":"alert"}]`:                     `critical ["INFO",{"detected_level":"alert"}]`,
		`[AT,"INFO",{"detected_level":"audit"}]`:                     `info ["INFO",{"detected_level":"audit"}]`,
		`["176732304512345678","a"]`:                                 `refused: time is not between 1991 and 2200, but in 1975`,
		`["639090666000000000","a"]`:                                 `refused: time is not between 1991 and 2200, but in 1990`,
		`["804571201000000000","of 1995"]`:                           ` "of 1995"`,
		`[AT,"a",{}]`:                                                ` "a"`,
		`[AT,"a",[]]`:                                                ` "a"`,
		`[AT,"",null]`:                                               ` ""`,
		`[AT,{"m":1}]`:                                               ` {"m":1}`,
		`[AT,"C:\Users\x \u12 \ud800"]`:                              ` "C:\\Users\\x \\u12 \\xED\\xA0\\x80"`,
		`[1767323045000000000,"a"]`:                                  ` "a"`,
		`{"ts":"2026-01-02T04:04:05.5+01:00","line":"a"}`:            ` "a"`,
		`{"timestamp":AT,"line":"a","structuredMetadata":{"t":1}}`:   ` ["a",{"t":"1"}]`,
		`["1767323045000","a"]`:                                      `refused: time is not between`,
		`["9223372036854775807","a"]`:                                `refused: time is not between`,
		`["0001-01-01T00:00:00Z","a"]`:                               `refused: time is "0001`,
		`{"line":"a"}`:                                               `refused: time is ""`,
		`[AT]`:                                                       `refused: entry must be`,
		`[AT,"a","b"]`:                                               `refused: entry must be`,
		`[AT,"a",{},"b"]`:                                            `refused: entry must be`,
		`{"ts":AT,"line":"a","line":"b"}`:                            `refused: entry must be`,
		`{"ts":AT,"line":"a","user":"b"}`:                            `refused: entry must be`,
		`[AT,"a",{` + strings.Repeat(`"a":1,`, maxPairs) + `"a":1}]`: `refused: metadata have more`,
	} {
		got := decodeStream(t, `{"stream":{"app":"x"},"values":[`+strings.ReplaceAll(entry, "AT", at)+`]}`)
		if got = strings.TrimPrefix(got[1:], `-/{app="x",service_name="x"} `); !strings.HasPrefix(got, want) {
			t.Errorf("%.100s: %s, want %s", entry, got, want)
		}
	}
}

// TestContentIsNeverSkipped: whatever may hold lines is refused, and only emptiness is accepted.
func TestContentIsNeverSkipped(t *testing.T) {
	for stream, refused := range map[string]bool{
		`{"stream":{"a":"b"},"lines":["a"]}`: true, `"a"`: true, `{"values":"a"}`: true, `{"values":[],"entries":[1]}`: true,
		`{"stream":{"a":"b"},"values":[]}`: false, `{"stream":{"a":"b"},"values":null}`: false, `{}`: false,
	} {
		if got := decodeStream(t, stream); strings.Contains(got, "refused: stream must be") != refused {
			t.Errorf("%s: %s", stream, got)
		}
	}
	for _, body := range []string{`{"streams":{}}`, `{"streams":[],"streams":[]}`, `[{"streams":[]}]`, ``} {
		if _, err := JSON([]byte(body), options); err == nil {
			t.Errorf("%q is accepted", body)
		}
	}
	if _, err := Protobuf(message(2, []byte("another message")), options); err == nil {
		t.Error("a message without streams is accepted")
	}
}

// TestSnappyThatStartsLikeJSON has the length 123, which is a brace.
func TestSnappyThatStartsLikeJSON(t *testing.T) {
	for n := range 100 {
		block := s2.EncodeSnappy(nil, asProtobuf([]sent{{"cart", strings.Repeat("x", n), "", atNanos}}))
		if block[0] == '{' && len(decode(t, block)) == 1 {
			return
		}
	}
	t.Error("no such block was decoded")
}

func TestLevels(t *testing.T) {
	for line, want := range map[string]string{
		`{"msg":"ERROR","level":"Info"}`:               "info",
		` {"log":{"level":"wrn"}}`:                     "warn",
		`{"log.level":"crit"}`:                         "critical",
		`{"level":30,"severity":"FATAL"}`:              "fatal",
		`{"msg":"ERROR","request":{"level":"debug"}}`:  "",
		`ts=1 msg="level=error \" lvl=warn" lvl=debug`: "debug",
		`INFO level="trace"`:                           "trace",
		`sea_level=error`:                              "",
		`2026-01-02 03:04:05 WARNING an ERROR`:         "warn",
		`2026/01/02 03:04:05 [error] 7#7: refused`:     "error",
		`[CONFIG] ERROR no such file`:                  "error",
		`verbose: off WARN slow`:                       "warn",
		`CONFIG: port 80`:                              "debug",
		`fail: Shop.Cart[0]`:                           "error",
		`{"level":"alert"}`:                            "critical",
		`{"level":"`:                                   "",
		`debug2 sshd: all is fine`:                     "",
		"06:00 \x1b[31mERROR\x1b[0;39m paid":           "error",
		"06:00\x1b[33mWARN\x1b[0mpaid":                 "warn",
		"[\x1b[31merror\x1b[0m] INFO":                  "error",
		"\x1b[36mlevel\x1b[0m=debug":                   "debug",
		`{"level":"\u001b[31merror\u001b[39m"}`:        "error",
		`panic: nil map`:                               "fatal",
		`retrying after an error`:                      "",
		`GET /info 200 ERRORS=0`:                       "",
		strings.Repeat(".", headBytes) + "ERROR":       "",
	} {
		if got := new(levelFinder).ofLine([]byte(line)); got != want {
			t.Errorf("%s: %q, want %q", line, got, want)
		}
	}
	got := decodeStream(t, `{"stream":{"app":"x","level":"WARN"},"values":[[`+at+`,"level=info",{"level":"debug"}]]}`)
	if !strings.Contains(got, "} warn [") {
		t.Errorf("the label does not decide: %s", got)
	}
	got = decodeStream(t, `{"stream":{"detected_level":"error","level":"info"},"values":[[`+at+`,"a"]]}`)
	if !strings.Contains(got, "} error ") {
		t.Errorf("the label detected_level does not decide: %s", got)
	}
}

const otlpRequest = `{"resourceLogs":[{"resource":{"attributes":[
	{"key":"service.name","value":{"stringValue":"cart"}},{"key":"k8s.namespace.name","value":{"stringValue":"prod"}},{"key":"host.name","value":{"stringValue":"h"}}]},
  "scopeLogs":[{"scope":{"name":"db","version":"1","attributes":{"pool":2}},"logRecords":[
	{"timeUnixNano":"1767323045000000000","observedTimeUnixNano":"1767323046000000000","severityNumber":17,"body":{"stringValue":"level=info"},
	 "traceId":"4BF92F3577B34DA6A3CE929D0E0E4736","attributes":{"http":{"status":500},"tags":["a"],"host.name":"own"}},
	{"timeUnixNano":"noon"}]}]},
  {"resource":{"attributes":{"container.name":"c"}},"scopeLogs":[{"logRecords":[{"severityText":"Warning","body":{"kvlistValue":{"values":[{"key":"a","value":{"intValue":"1"}}]}}}]}]}]}`

func TestOTLP(t *testing.T) {
	request, err := otlp.Decode([]byte(otlpRequest), otlp.Options{JSON: true, EventBytes: 1 << 20})
	if err != nil {
		t.Fatal(err)
	}
	got := collect(t, OTLP(request.Records(), options))
	want := []string{
		`prod/{k8s_namespace_name="prod",service_name="cart"} error ["level=info",{"host_name":"own","host_name_2":"h","http_status":"500",` +
			`"observed_timestamp":"1767323046000000000","pool":"2","scope_name":"db","scope_version":"1","severity_number":"17","tags":"[\"a\"]",` +
			`"trace_id":"4bf92f3577b34da6a3ce929d0e0e4736"}]`,
		`refused: timeUnixNano`,
		`-/{container_name="c",service_name="unknown_service"} warn [{"a":1},{"severity_text":"Warning"}]`,
	}
	if !slices.EqualFunc(got, want, func(s stored, want string) bool { return strings.HasPrefix(s.String(), want) }) {
		t.Errorf("got\n%v, want\n%v", got, want)
	}
}

func TestOnlyAPushWithoutRefusalsGets204(t *testing.T) {
	for want, result := range map[int]ingest.Result{204: {Accepted: 2}, 200: {Accepted: 1, Refused: 1}} {
		if status, _, body := Response(&result); status != want {
			t.Errorf("%+v: %d %s", result, status, body)
		}
	}
}

// TestPrefixesAreNoPlaceholders: a retention rule can name any tenant and group, although the
// percent-encoding resembles %h and %NAME%.
func TestPrefixesAreNoPlaceholders(t *testing.T) {
	for b := range 256 {
		value := string([]byte{byte(b), 'a', byte(b)})
		if err := literal.CheckValue(labelset.GroupPrefix(value, value) + "*"); err != nil {
			t.Errorf("%q: %v", value, err)
		}
	}
}

func BenchmarkDecode(b *testing.B) {
	entries := make([]sent, 500)
	for i := range entries {
		line := fmt.Sprintf(`{"ts":"2026-01-02T03:04:05.678Z","level":"info","msg":"order %d is paid","status":200,"took_ms":17}`, i)
		entries[i] = sent{app: fmt.Sprint("cart-", i/10), line: line, nanos: atNanos + int64(i)*1000}
	}
	for name, body := range map[string][]byte{"json": asJSON(entries), "protobuf": s2.EncodeSnappy(nil, asProtobuf(entries))} {
		b.Run(name, func(b *testing.B) {
			for b.Loop() {
				records, err := Decode(Body{Bytes: body, Hold: func(int) error { return nil }}, options)
				if err != nil {
					b.Fatal(err)
				}
				for range records {
				}
			}
			b.ReportMetric(float64(b.Elapsed())/float64(b.N*len(entries)), "ns/line")
		})
	}
}
