package loosejson

import (
	"bytes"
	"encoding/json"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
)

// records cuts a text as it comes in chunks of a size, all in one buffer as a server has them.
func records(s Splitter, text string, size int) []Record {
	var all []Record
	drain := func() {
		for r, ok := s.Next(); ok; r, ok = s.Next() {
			r.Text = bytes.Clone(r.Text)
			all = append(all, r)
			if len(all)%3 == 0 {
				s.Shrink()
			}
		}
	}
	chunk := make([]byte, min(size, len(text)))
	for text != "" {
		n := copy(chunk, text)
		text = text[n:]
		s.Feed(chunk[:n])
		drain()
	}
	s.End()
	drain()
	return all
}

func split(text string, size int) []string {
	var texts []string
	for _, r := range records(Values(1<<20), text, size) {
		texts = append(texts, string(r.Text))
	}
	return texts
}

// TestValues: the objects are found in whatever JSON has them, and what is wrong takes none
// of them with it.
func TestValues(t *testing.T) {
	for text, want := range map[string][]string{
		"": nil, "[]": nil, " [ ] \n": nil, "[[],[]]": nil, "{}": {"{}"},
		"{\"a\":1}\n{\"b\":\"}\\\"{\"}\r\n":        {`{"a":1}`, `{"b":"}\"{"}`},
		`{"a":1}{"b":2}`:                           {`{"a":1}`, `{"b":2}`},
		`{"a":1},{"b":2}`:                          {`{"a":1}`, `{"b":2}`},
		"\x1e{\"a\":1}\n\x1e{\"b\":2}\n":           {`{"a":1}`, `{"b":2}`},
		"\xef\xbb\xbf[{\"a\":1},{\"b\":2}]":        {`{"a":1}`, `{"b":2}`},
		`[{"a":[{"x":1}]}, {"b":2}]`:               {`{"a":[{"x":1}]}`, `{"b":2}`},
		"[\n{\"a\":1},\n{\"b\":2}\n]\n[{\"c\":3}]": {`{"a":1}`, `{"b":2}`, `{"c":3}`},
		"{\n  \"a\": [\n{\"x\":1},\n{\"y\":2}\n]}": {"{\n  \"a\": [\n{\"x\":1},\n{\"y\":2}\n]}"},
		"{\"a\":\n{\"x\":1}}\n{\"b\":2}":           {"{\"a\":\n{\"x\":1}}", `{"b":2}`},
		// what is wrong
		`[{"a":1}, oops, {"b":2}, 7, {"c":3}]`:           {`{"a":1}`, "oops", `{"b":2}`, "7", `{"c":3}`},
		"{\"a\":1}\nplain, [text] {\n{\"b\":2}\n":        {`{"a":1}`, "plain, [text] {", `{"b":2}`},
		"{\"a\":\"cut\n{\"b\":2}\n":                      {`{"a":"cut`, `{"b":2}`},
		"{\"a\":\"cut\\\n{\"b\":2}\n":                    {`{"a":"cut\`, `{"b":2}`},
		"{\"a\":1\n{\"b\":2}\n":                          {`{"a":1`, `{"b":2}`},
		"{\"a\":1,\n{\"b\":2}\n":                         {`{"a":1,`, `{"b":2}`},
		"{\"a\":{\"x\":[1]}\n{\"b\":2}\n{\"c\":3}":       {`{"a":{"x":[1]}`, `{"b":2}`, `{"c":3}`},
		"{\"a\":[{\"x\":1}\n{\"b\":2}\n":                 {`{"a":[{"x":1}`, `{"b":2}`},
		"[{\"a\":1},{\"b\":":                             {`{"a":1}`, `{"b":`},
		"]]{\"a\":1}":                                    {`{"a":1}`},
		"{\"a\":NaN}\n{\"b\":2}":                         {`{"a":NaN}`, `{"b":2}`},
		"{\"msg\":\"said \"hi\" there\"}\n{\"b\":2}":     {`{"msg":"said "hi" there"}`, `{"b":2}`},
		"{\"n\":2,\"user\":\n{\"n\":3}\n{\"n\":4}\n":     {`{"n":2,"user":`, `{"n":3}`, `{"n":4}`},
		"{\"n\":2,\"user\":\n{\"n\":3}":                  {`{"n":2,"user":`, `{"n":3}`},
		"{\"a\":[\n{\"b\":\n{\"n\":3}\ntext":             {`{"a":[`, `{"b":`, `{"n":3}`, "text"},
		"{\"a\":\n{\n  \"n\": 3\n}\n":                    {`{"a":`, "{\n  \"n\": 3\n}"},
		"[06:30] [warn] slack, [x]\n[06:31] {\"a\":1}\n": {"[06:30] [warn] slack, [x]", `[06:31] {"a":1}`},
		"[1] {\"a\":1}\n[{main}] {\"a\":1}\n[] x":        {`[1] {"a":1}`, `[{main}] {"a":1}`, "[] x"},
		"{\"a\":1} text\n{\"a\":1}}\n{x} {\"a\":1}":      {`{"a":1} text`, `{"a":1}}`, `{x} {"a":1}`},
		"[{\"a\":1}] text\n{\"a\":1}, text":              {`[{"a":1}] text`, `{"a":1}, text`},
		`[null, {"a":1}, "x,]", {"b":2}]`:                {"null", `{"a":1}`, `"x,]"`, `{"b":2}`},
		`[{"a":1}, {"b":2} x, {"c":3}]`:                  {`{"a":1}`, `{"b":2} x`, `{"c":3}`},
		"[{\"a\":1},{\"b\":\n[06:30] x, {\"c\":3}":       {`{"a":1}`, `{"b":`, `[06:30] x, {"c":3}`},
		"[\n  {\"a\":\n  {\"b\":2},\n  {\"c\":3}\n]":     {`{"a":`, `{"b":2}`, `{"c":3}`},
		"[{\n  \"a\": 1\n}, {\n  \"b\": 2 }\n]":          {"{\n  \"a\": 1\n}", "{\n  \"b\": 2 }"},
	} {
		for _, size := range []int{1, 2, 3, 7, 1000} {
			if got := split(text, size); !slices.Equal(got, want) {
				t.Errorf("%q in chunks of %d: %q, want %q", text, size, got, want)
			}
		}
	}
}

// TestCutLines cuts two lines at every byte: each is one record, and the sound lines stay.
func TestCutLines(t *testing.T) {
	const line = `{"n":-2.5,"user":{"tags":["a\"",{"x":null},[true]],"b":{}},"c":"{"}`
	const sound = `{"n":{"m":3}}`
	for i := 1; i < len(line); i++ {
		for j := 1; j < len(line); j++ {
			for _, want := range [][]string{{line[:i], sound, line[:j], sound}, {line[:i], line[:j], sound, sound}} {
				if got := split(strings.Join(want, "\n"), 1+(i+j)%40); !slices.Equal(got, want) {
					t.Fatalf("%q, want %q", got, want)
				}
			}
		}
	}
}

// TestCutLinesAmongIndentedOnes: a sound line stays, however deep it is indented.
func TestCutLinesAmongIndentedOnes(t *testing.T) {
	const line = `{"n":-2.5,"user":{"tags":["a\"",{"x":null},[true]],"b":{}},"c":"{"}`
	const sound = `{"n":{"m":3}}`
	for seed := range uint64(3000) {
		random := rand.New(rand.NewPCG(seed, 0))
		var text strings.Builder
		var want []string
		for range 6 {
			want = append(want, sound)
			if random.IntN(2) == 0 {
				want = append(want, line[:1+random.IntN(len(line)-1)], sound)
			}
		}
		for _, record := range want {
			text.WriteString(strings.Repeat(" ", random.IntN(4)) + record + "\n")
		}
		if got := split(text.String(), 1+random.IntN(40)); !slices.Equal(got, want) {
			t.Fatalf("seed %d: %q became %q", seed, &text, got)
		}
	}
}

// TestCutLineBeforeManyIndentedOnes, which together are over the limit for a record.
func TestCutLineBeforeManyIndentedOnes(t *testing.T) {
	for _, size := range []int{1, 100, 1 << 20} {
		all := records(Values(1000), "{\"cut\":\n"+strings.Repeat("\t{\"n\":1}\r\n", 1000), size)
		if len(all) != 1001 || string(all[0].Text) != `{"cut":` || all[1000].Line != 1001 {
			t.Errorf("in chunks of %d: %d records", size, len(all))
		}
	}
}

// TestPiecesOfCutObjectsAreNoRecords, although they stand alone on their lines.
func TestPiecesOfCutObjectsAreNoRecords(t *testing.T) {
	for _, text := range []string{
		"{\"items\": [\n  {\"sku\":1},\n  {\"sku\":2}",
		"{\"items\": [\n  {\"sku\":1}\n  ,{\"sku\":2}",
		"{\"items\": [\n  {\"sku\":1}\n  ], \"more\":",
		"{\"items\": [\n  {\"sku\":1}\n  {\"sku\":2}\n]}",
		"{\n  \"items\": [\n    {\"sku\":1}",
		"INFO items: [\n  {\"sku\":1}\n]",
	} {
		if got := split(text+"\n{}", 5); !slices.Equal(got, []string{text, "{}"}) {
			t.Errorf("%q became %q", text, got)
		}
	}
}

// TestDamagedIndentedObject takes each byte out of an indented object. No piece of it passes for
// an object, and its neighbours stay.
func TestDamagedIndentedObject(t *testing.T) {
	const object = `{
  "id": 1,
  "user": {
    "name": "x"
  },
  "items": [
    {"sku": 2},
    {
      "sku": 3
    }
  ],
  "more": [
    {"sku": 4}
  ]
}`
	for i := 1; i < len(object); i++ {
		damaged := object[:i] + object[i+1:]
		got := split(object+"\n"+damaged+"\n"+object, 5)
		if want := []string{object, strings.TrimSpace(damaged), object}; !slices.Equal(got, want) {
			t.Errorf("without byte %d: %q", i, got)
		}
	}
}

func TestLongRecordsAndLineNumbers(t *testing.T) {
	long := `{"a":"` + strings.Repeat("x", 30_000) + `","b":`
	list := "{\"list\":[\n" + strings.Repeat("{\"n\":1},\n", 3000) + "{}]}"
	text := "\n" + long + "\n{\"n\":1}\n\n{\"cut\":\n" + long + "1}\n" + list + "\n[null," + strings.Repeat(" ", 9000) + strings.Repeat(`{},`, 3000)
	want := []string{"2 30012 true", "3 7 false", "5 7 false", "6 30014 true", fmt.Sprint("7 ", len(list), " true"), "3009 4 false", "3009 2 false"}
	for _, size := range []int{1, 100, 1 << 20} {
		all := records(Values(10_000), text, size)
		var got []string
		for _, r := range all[:min(len(all), len(want))] {
			got = append(got, fmt.Sprint(r.Line, r.Size, r.Long))
		}
		if !slices.Equal(got, want) || len(all) != 3006 || string(all[0].Text) != long[:HeadBytes] {
			t.Errorf("in chunks of %d: %d records, %q", size, len(all), got)
		}
	}
}

// TestRandomTexts: records do not depend on chunks, and nothing but punctuation is left out.
func TestRandomTexts(t *testing.T) {
	pieces := []string{"{", "{", "}", "}", "[", "]", ",", ":", `"`, `\`, "\n", "\n", "\n  ", " ", "\r\n", "1", `"k":`, `{"a":1}`, "x", strings.Repeat("y", 700), strings.Repeat(" ", 700)}
	content := strings.NewReplacer("[", "", "]", "", ",", "", " ", "", "\n", "", "\r", "").Replace
	for seed := range uint64(1000) {
		random := rand.New(rand.NewPCG(seed, 0))
		var text strings.Builder
		for range random.IntN(40) {
			text.WriteString(pieces[random.IntN(len(pieces))])
		}
		for _, s := range []Splitter{Values(50), Lines(50)} {
			whole := fmt.Sprint(records(s, text.String(), 1<<20))
			if got := fmt.Sprint(records(s, text.String(), 1+random.IntN(400))); got != whole {
				t.Fatalf("seed %d, %q: in chunks %s, else %s", seed, &text, got, whole)
			}
		}
		if got := strings.Join(split(text.String(), 64), ""); content(got) != content(text.String()) {
			t.Fatalf("seed %d: %q became %q", seed, &text, got)
		}
	}
}

// FuzzLines: lines do not depend on how they come in chunks, and long ones take no memory.
func FuzzLines(f *testing.F) {
	f.Add("a\nbb\n\nccc", uint8(1), uint8(2))
	f.Add("\n\n", uint8(1), uint8(1))
	f.Add("no end", uint8(3), uint8(4))
	f.Fuzz(func(t *testing.T, text string, size, limit uint8) {
		got := records(Lines(int(limit)), text, int(size)+1)
		want := slices.Collect(strings.Lines(text))
		if len(got) != len(want) {
			t.Fatalf("%v, want %q", got, want)
		}
		for i, line := range want {
			line = strings.TrimSuffix(line, "\n")
			r := got[i]
			if string(r.Text) != line[:min(len(line), int(limit))] || r.Size != len(line) || r.Long != (len(line) > int(limit)) || r.Line != i+1 {
				t.Fatalf("line %d is %+v, want %q", i, r, line)
			}
		}
	})
}

func TestLongRecordsTakeNoMemory(t *testing.T) {
	for _, s := range []Splitter{Values(1000), Lines(1000)} {
		for range 1000 {
			s.Feed([]byte(`{"a":"` + strings.Repeat("x", 500) + `","b":`))
			if _, ok := s.Next(); ok || s.Buffered() > 8<<10 {
				t.Fatalf("%d bytes are held", s.Buffered())
			}
		}
	}
}

// BenchmarkValues: ten times the lines cost ten times as much, also if each has two readings.
func BenchmarkValues(b *testing.B) {
	for name, line := range map[string]string{"sound": `{"a":"` + strings.Repeat("x", 200) + "\"}\n", "cut": "{\"a\":\n"} {
		for _, lines := range []int{10_000, 100_000} {
			text := strings.Repeat(line, lines)
			b.Run(fmt.Sprint(name, "/", lines), func(b *testing.B) {
				b.SetBytes(int64(len(text)))
				for b.Loop() {
					records(Values(1<<20), text, 32<<10)
				}
			})
		}
	}
}

// FuzzValues: values do not depend on how they come in chunks, and objects come out whole
// whatever stands around them.
func FuzzValues(f *testing.F) {
	f.Add("{\"a\":[1,{}]}\n", "[", ",", uint8(2))
	f.Add("{\"a\":1\n{", "\"", "\n", uint8(1))
	f.Fuzz(func(t *testing.T, text, before, between string, size uint8) {
		whole := split(before+text+between+text, 1<<20)
		if got := split(before+text+between+text, int(size)+1); !slices.Equal(got, whole) {
			t.Fatalf("%q in chunks, else %q", got, whole)
		}
		var object map[string]json.RawMessage
		if json.Unmarshal([]byte(text), &object) != nil || object == nil || strings.Contains(text, "\n") {
			return
		}
		text = strings.TrimSpace(text)
		for _, all := range []string{"[" + text + "," + text + "]", text + "\n" + text + "\n", "[\n" + text + ",\n" + text + "\n]", text + text} {
			if got := split(all, int(size)+1); !slices.Equal(got, []string{text, text}) {
				t.Fatalf("%q: %q", all, got)
			}
		}
	})
}
