package synopsis_test

import (
	"encoding/json"
	"fmt"
	"math/rand/v2"
	"strings"
	"testing"

	"github.com/dunlindb/dunlin/internal/format/columns"
	"github.com/dunlindb/dunlin/internal/format/synopsis"
	"github.com/dunlindb/dunlin/internal/logql"
)

// valuesOf returns a column's value for each row.
func valuesOf(d columns.Dictionary) (values []string) {
	for _, code := range d.Codes {
		values = append(values, string(d.Values[code]))
	}
	return values
}

// objects draws JSON objects from a few keys and values, so that names collide and values repeat.
type objects struct {
	*rand.Rand
	keys, values, spaces []string
}

var (
	testKeys = []string{"a", "b", "a_b", "a.b", "a-b", "aéb", "1", "_1", "", "status", "http", "http.status",
		"type", "type_extracted", "stream", "__error__", "detected_level", "body", `st\u0061tus`, `a\"b`, "sta\x80tus"}
	testValues = []string{`1`, `"1"`, `1.0`, `-1e3`, `true`, `null`, `"null"`, `""`, `" "`, `[]`, `[{"a":2},"]"]`, `{}`, `"}"`, `"é"`,
		`"aaaa"`, `"aaaaa"`, `"12345678-a-12345678"`, `"12345678-b-12345678"`, `"a\nb"`, `"\""`, `"\u0031"`, `"{\"a\":3}"`}
	testLabels = []string{"a", "b", "a_b", "a_a", "a_b_a", "a_a_b", "_1", "_a", "a_1", "a_", "status", "http_status", "body", "missing",
		"type", "type_extracted", "stream", "stream_extracted", "__error__", "detected_level"}
)

func newObjects(seed uint64) objects {
	o := objects{Rand: rand.New(rand.NewPCG(seed, 3))}
	for range 1 + o.IntN(5) {
		o.keys = append(o.keys, pick(o.Rand, testKeys[:1+o.IntN(len(testKeys))]...), pick(o.Rand, testKeys...))
		first := o.IntN(len(testValues) - 1)
		o.values = append(o.values, testValues[first:first+2]...)
	}
	o.spaces = pick(o.Rand, []string{""}, []string{"", "", "", " ", "\n\t"})
	return o
}

func (o objects) object(depth int) string {
	space := func() string { return pick(o.Rand, o.spaces...) }
	var members []string
	for range o.IntN(5) {
		value := pick(o.Rand, o.values...)
		if depth < 2 && o.IntN(4) == 0 {
			value = o.object(depth + 1)
		}
		members = append(members, space()+`"`+pick(o.Rand, o.keys...)+`"`+space()+":"+space()+value+space())
	}
	return "{" + strings.Join(members, ",") + space() + "}"
}

// labelOf returns the value of a label after a pipeline that must not fail.
func labelOf(t *testing.T, runner *logql.Runner, data []byte, label string) string {
	entry, ok := runner.Entry([]byte("s"), []byte("info"), data)
	if failure := runner.Failure([]byte("s"), []byte("info"), data); !ok || failure != "" {
		t.Fatalf("%.200s has a column for %s, but json fails with %q", data, label, failure)
	}
	for _, l := range append(entry.Labels, entry.Parsed...) {
		if l.Name == label {
			return l.Value
		}
	}
	return ""
}

func TestFieldsEqualTheLabelsOfJSON(t *testing.T) {
	// A runner finds a label that the query names in another way than all other labels.
	_, unnamed := runnerOf(t, `| json`)
	named := map[string]*logql.Runner{}
	for _, label := range testLabels {
		_, named[label] = runnerOf(t, `| json | `+label+`!="no such value"`)
	}
	var b synopsis.Builder
	filled, absent := 0, 0
	for seed := range uint64(2000) {
		o := newObjects(seed)
		var rows []synopsis.Row
		for range 1 + o.IntN(12) {
			data := o.object(0)
			if o.IntN(100) == 0 {
				data = pick(o.Rand, `"text"`, `12`, `["a",{}]`, ``, `"{\"a\":1}"`, ` `+data, `[}`)
			}
			rows = append(rows, synopsis.Row{Data: []byte(data)})
		}
		reader := open(t, build(&b, nil, rows, bindingOf(int(seed))))
		for _, label := range testLabels {
			column, ok := reader.Field(label)
			if !ok {
				continue
			}
			values := valuesOf(column)
			for i, row := range rows {
				for _, runner := range []*logql.Runner{unnamed, named[label]} {
					if want := labelOf(t, runner, row.Data, label); values[i] != want {
						t.Fatalf("seed %d: %s of %s is %q, want %q", seed, label, row.Data, values[i], want)
					}
				}
			}
			if strings.Join(values, "") == "" {
				absent++
			} else {
				filled++
			}
		}
	}
	if filled < 1000 || absent < 1000 {
		t.Errorf("only %d columns with values, and %d without", filled, absent)
	}
}

func TestLimitsOfFields(t *testing.T) {
	numbered := func(format string, n int) (texts []string) {
		for i := range n {
			texts = append(texts, fmt.Sprintf(format, i))
		}
		return texts
	}
	nested := func(depth int) string {
		return `{"status":1,` + strings.Repeat(`"a":{`, depth) + strings.Repeat("}", depth+1)
	}
	// Each member adds its flattened name to the labels of its event.
	repeated := func(keySize, members int) string {
		return `{"status":1,"` + strings.Repeat("k", keySize) + `":{` + strings.Repeat(`"":1,`, members) + `"":1}}`
	}
	_, runner := runnerOf(t, `| json`)
	for _, c := range []struct {
		name string
		data []string
		want bool
	}{
		{"24 values", numbered(`{"status":%d}`, 24), true},
		{"25 values", numbered(`{"status":%d}`, 25), false},
		{"a long value", []string{`{"status":"` + strings.Repeat("x", 300) + `"}`}, false},
		{"many values of another field", numbered(`{"id":%d,"status":1}`, 100), true},
		{"250 keys", numbered(`{"status":1,"k%d":1}`, 250), true},
		{"300 keys", numbered(`{"status":1,"k%d":1}`, 300), false},
		{"some nesting", []string{nested(16)}, true},
		{"deep nesting", []string{nested(17)}, false},
		{"the most labels", []string{repeated(127, 6500)}, true},
		{"labels too large by their names", []string{repeated(240, 1), repeated(240, 6000)}, false},
		{"labels too large by their number", []string{repeated(127, 20000)}, false},
	} {
		if !json.Valid([]byte(c.data[0])) {
			t.Fatalf("%s: the data is not JSON", c.name)
		}
		_, ok := readerOf(t, rowsOf(c.data...)).Field("status")
		if ok != c.want {
			t.Errorf("%s: a column: %v", c.name, ok)
		}
		if ok {
			labelOf(t, runner, []byte(c.data[0]), "status")
		}
	}
}

func TestUsualFieldsGetTheRoom(t *testing.T) {
	var data []string
	for i := range packRows {
		data = append(data, fmt.Sprintf(`{"shelf":%d,"region":%d,"httpStatus":%d}`, i%16, i%4, 200+i%16))
	}
	for packSize, want := range map[int]string{0: "httpStatus", 2000: "region httpStatus", 9000: "shelf region httpStatus"} {
		reader := open(t, build(new(synopsis.Builder), nil, rowsOf(data...), synopsis.Binding{PackSize: packSize}))
		var got []string
		for _, label := range []string{"shelf", "region", "httpStatus"} {
			if _, ok := reader.Field(label); ok {
				got = append(got, label)
			}
		}
		if strings.Join(got, " ") != want {
			t.Errorf("a pack of %d bytes has the columns %v, want %s", packSize, got, want)
		}
	}
}
