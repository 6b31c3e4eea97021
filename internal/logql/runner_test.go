package logql

import (
	"encoding/json"
	"maps"
	"math"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"pgregory.net/rapid"

	"github.com/dunlindb/dunlin/event"
	"github.com/dunlindb/dunlin/internal/bench/eventgen"
	"github.com/dunlindb/dunlin/internal/format/labelset"
)

func drawObject(t *rapid.T, depth int) map[string]any {
	object := map[string]any{}
	for range rapid.IntRange(0, 4).Draw(t, "members") {
		key := rapid.SampledFrom([]string{"a", "b", "a_b", "a.b", "é", "1", "<a", "type", "", `"`}).Draw(t, "key")
		switch kind := rapid.IntRange(0, 4).Draw(t, "kind"); {
		case kind == 0 && depth < 3:
			object[key] = drawObject(t, depth+1)
		case kind == 1 && depth < 3:
			object[key] = []any{drawObject(t, depth+1), 1}
		case kind == 2:
			object[key] = rapid.SampledFrom([]any{nil, true, 12}).Draw(t, "scalar")
		default:
			object[key] = rapid.StringOfN(rapid.RuneFrom([]rune("x\"\\}],\n<😀")), 0, 20, -1).Draw(t, "string")
		}
	}
	return object
}

var notInName = regexp.MustCompile(`\W`)

// flatten is the json stage as docs/logql.md describes it.
func flatten(object map[string]any, prefix string, into map[string]string) {
	for _, key := range slices.Sorted(maps.Keys(object)) {
		name := prefix + notInName.ReplaceAllString(key, "_")
		if name == "1" {
			name = "_1"
		}
		text := ""
		switch value := object[key].(type) {
		case map[string]any:
			flatten(value, name+"_", into)
		case string:
			text = value
		case bool, int:
			encoded, _ := json.Marshal(value)
			text = string(encoded)
		}
		if name == "type" {
			name = "type_extracted"
		}
		if name != "" && text != "" && into[name] == "" {
			into[name] = text
		}
	}
}

// A named field takes the fast path, and the others the full walk.
func TestJSONEqualsAPlainFlattening(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		object, want := drawObject(t, 0), map[string]string{}
		flatten(object, "", want)
		data, _ := json.Marshal(object)
		if rapid.Bool().Draw(t, "indent") {
			data, _ = json.MarshalIndent(object, "", " ")
		}
		if rapid.Bool().Draw(t, "inside a string") {
			data, _ = json.Marshal(string(data))
		}
		for _, name := range append(slices.Collect(maps.Keys(want)), "a_b", "absent") {
			r := mustParse(t, `{stream="s"} | json | `+name+"="+Quote(want[name])).Programs()[0].NewRunner()
			if e, ok := r.Entry([]byte("s"), nil, data); !ok || !maps.Equal(e.Parsed.Map(), want) {
				t.Fatalf("%s with %s: got %v, want %q", data, name, e.Parsed, want)
			}
		}
	})
}

// As with json, a named field takes the fast path, and the others the full walk.
func TestLogfmtEqualsAPlainReading(t *testing.T) {
	labels := map[string]string{"a": "a", "ab": "ab", "a.b": "a_b", "a_b": "a_b", "é": "_", "1": "_1", "type": "type_extracted"}
	values := map[string]string{"": "", "=": "", `=""`: "", "=x": "x", "=y": "y", `="a=1 \"b\""`: `a=1 "b"`, "=x=y": "x=y", `=x"y`: ""}
	rapid.Check(t, func(t *rapid.T) {
		line, want := "", map[string]string{}
		for range rapid.IntRange(0, 6).Draw(t, "pairs") {
			key := rapid.SampledFrom(slices.Sorted(maps.Keys(labels))).Draw(t, "key")
			value := rapid.SampledFrom(slices.Sorted(maps.Keys(values))).Draw(t, "value")
			line += key + value + " "
			if want[labels[key]] == "" && values[value] != "" {
				want[labels[key]] = values[value]
			}
		}
		data, _ := json.Marshal(line)
		for _, name := range labels {
			r := mustParse(t, `{stream="s"} | logfmt | `+name+"="+Quote(want[name])).Programs()[0].NewRunner()
			if e, ok := r.Entry([]byte("s"), nil, data); !ok || !maps.Equal(e.Parsed.Map(), want) {
				t.Fatalf("%s with %s: got %v, want %q", line, name, e.Parsed, want)
			}
		}
	})
}

func TestTimestampIsTheTimeOfTheID(t *testing.T) {
	r := mustParse(t, `{stream="s"} | line_format "{{__timestamp__}}"`).Programs()[0].NewRunner()
	for _, at := range []time.Time{time.Unix(1_773_469_800, 123_456_700), time.Unix(-5, 100)} {
		r.Identify(event.LastID(at))
		if e, _ := r.Entry([]byte("s"), nil, []byte("1")); e.Line != at.UTC().String() {
			t.Errorf("got %s, want %s", e.Line, at.UTC())
		}
	}
}

func TestInterruptionReachesTemplates(t *testing.T) {
	for _, template := range []string{`{{range fromJson __line__}}a{{end}}`, `{{regexReplaceAll "1" __line__ "a"}}`} {
		p := mustParse(t, `{stream="s"} | line_format `+Quote(template)+` |= "a"`).Programs()[0]
		done := make(chan struct{})
		p.InterruptOn(done)
		before := p.NewRunner().Matches([]byte("s"), nil, []byte("[1]"))
		close(done)
		if after := p.NewRunner().Matches([]byte("s"), nil, []byte("[1]")); !before || after {
			t.Errorf("%s: matches %v before the interruption, and %v after", template, before, after)
		}
	}
}

func TestNumbersEqualStrconv(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		for _, text := range rapid.SliceOf(rapid.StringMatching(`[-+]?\d{0,18}\.?\d{0,9}([eE.][-+]?\d{0,3})?`)).Draw(t, "texts") {
			want, err := strconv.ParseFloat(text, 64)
			if got, ok := parseNumber([]byte(text)); ok != (err == nil) || ok && math.Float64bits(got) != math.Float64bits(want) {
				t.Fatalf("%q: got %v, %v; want %v, %v", text, got, ok, want, err)
			}
		}
	})
	for _, text := range []string{"NaN", "Inf", "0x10", "1_0", " 1", "5s"} {
		if _, ok := parseNumber([]byte(text)); ok {
			t.Errorf("%q is a number", text)
		}
	}
}

func TestAnEventDoesNotMultiplyMemory(t *testing.T) {
	large := strings.Repeat("x", 900<<10)
	for _, c := range []struct{ pipeline, data, reason string }{
		{`| json a="x", b="x"`, `{"x":"` + large + `"}`, ""},
		{`| json a="x", b="x", c="x", d="x"`, `{"x":"\n` + large + `"}`, "LabelsTooLarge"},
		{`| json`, `{"` + large + `":{"a":1,"b":1,"c":1,"d":1}}`, "LabelsTooLarge"},
		{`| json | line_format "{{.x}}{{.x}}{{.x}}{{.x}}"`, `{"x":"` + large + `"}`, "LineTooLarge"},
		{`| json` + strings.Repeat(`| line_format "{{.x}}"`, 100), `{"x":"` + large + `"}`, "LineTooLarge"},
		{strings.Repeat(`| line_format "{{__line__}}"`, 100), `"` + large + `"`, "TemplateFormatErr"},
		{`| json | label_format a=x, b=x, c=x, d=x`, `{"x":"` + large + `"}`, "LabelsTooLarge"},
		{"| regexp `(?P<a>(?P<b>(?P<c>(?P<d>.*))))`", `"` + large + `"`, "LabelsTooLarge"},
		{strings.Repeat(`| logfmt`, 100), `"x=\"\\n` + large + `\""`, "LabelsTooLarge"},
	} {
		r := mustParse(t, `{stream="s"}`+c.pipeline).Programs()[0].NewRunner()
		e, _ := r.Entry([]byte("s"), nil, []byte(c.data))
		if len(r.scratch) > 8<<20 {
			t.Errorf("%.60s: the runner holds %d bytes", c.pipeline, len(r.scratch))
		}
		if got := e.Parsed.Get("__error__"); got != c.reason || e.Bytes() > len(c.data)+maxLabelBytes {
			t.Errorf("%.60s: %d bytes and the error %q, want %q", c.pipeline, e.Bytes(), got, c.reason)
		}
	}
}

// asLogfmt returns data with the fields of a JSON object, as a line of logfmt.
func asLogfmt(object []byte) []byte {
	var pairs []string
	for _, f := range Fields(object) {
		if strings.ContainsAny(f.Value, " =\"\n") {
			f.Value = strconv.Quote(f.Value)
		}
		pairs = append(pairs, f.Name+"="+f.Value)
	}
	return labelset.AppendData(nil, []byte(strings.Join(pairs, " ")), nil)
}

func BenchmarkRunner(b *testing.B) {
	logs, events := eventgen.Grouped(1), make([]testEvent, 20_000)
	for n := range events {
		data, typ := logs.AppendData(nil, int64(n))
		events[n] = testEvent{int64(n+1) * 1e7, eventgen.AppendStreamName(nil, logs.Stream(int64(n))), []byte(typ), data}
	}
	inLogfmt := slices.Clone(events)
	for i := range inLogfmt {
		inLogfmt[i].data = asLogfmt(inLogfmt[i].data)
	}
	for _, c := range [][2]string{
		{"literal", `{stream=~".+"} |= "35b68519a190ac45"`},
		{"folded", `{stream=~".+"} |~ "(?i)timeout"`},
		{"regexp", `{stream=~".+"} |~ "attempt [3-5] of \\d"`},
		{"negated", `{stream=~".+"} != "35b68519a190ac45"`},
		{"level", `{detected_level="error"}`},
		{"by-level", `sum by (detected_level) (count_over_time({stream=~".+"}[1m]))`},
		{"filter", `{stream=~".+"} | json | status >= 500`},
		{"by-type", `sum by (type) (count_over_time({stream=~".+"}[1m]))`},
		{"by-rare-field", `sum by (status) (count_over_time({stream=~".+"} | json [1m]))`},
		{"by-path", `sum by (status) (count_over_time({stream=~".+"} | json status [1m]))`},
		{"by-last-field", `sum(count_over_time({stream=~".+"} | json | message != "" [1m]))`},
		{"unwrap", `avg_over_time({stream=~".+"} | json | unwrap duration_ms [1m]) by (path)`},
		{"format", `sum(bytes_over_time({stream=~".+"} | json | line_format "{{.path}} {{.message}}" [1m]))`},
		{"template", `sum(bytes_over_time({stream=~".+"} | json | line_format "{{.path}} {{.message | trunc 20}}" [1m]))`},
		{"logfmt-by-rare-field", `sum by (status) (count_over_time({stream=~".+"} | logfmt [1m]))`},
		{"logfmt-by-key", `sum by (status) (count_over_time({stream=~".+"} | logfmt status [1m]))`},
		{"logfmt-by-last-field", `sum(count_over_time({stream=~".+"} | logfmt | message != "" [1m]))`},
	} {
		b.Run(c[0], func(b *testing.B) {
			events := events
			if strings.HasPrefix(c[0], "logfmt") {
				events = inLogfmt
			}
			p := mustParse(b, c[1]).Programs()[0]
			r, cells := p.NewRunner(), NewCells(p, Grid{0, 240e9, 60e9})
			b.ReportAllocs()
			for n := 0; b.Loop(); n++ {
				if e := &events[n%len(events)]; p.IsMetric() {
					r.Add(cells, e.stream, e.typ, e.data, e.at)
				} else {
					r.Matches(e.stream, e.typ, e.data)
				}
			}
		})
	}
}
