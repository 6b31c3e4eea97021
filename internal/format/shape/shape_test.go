package shape

import (
	"bytes"
	"math/rand/v2"
	"testing"

	"github.com/dunlindb/dunlin/internal/format/jsonwalk"
)

func TestExamples(t *testing.T) {
	for data, want := range map[string]string{
		`{"id":"35b6e5af","msg":"timeout after 512 ms"}`:       `{"id":"0","msg":"timeout after 0 ms"}`,
		`"f81d4fae-7dec-11d0-a765-00a0c91e6bf6 from 10.0.0.7"`: `"0-0-0-0-0 from 0.0.0.0"`,
		`"id=\"ab12\" utf8 a bad cafe 7days"`:                  `"id=\"0\" utf0 0 0 0 0days"`,
		`"1\nadd \u00e9cc9 ab\u0041 \\u0041"`:                  `"0\nadd \u00e9cc0 ab\u0041 \\u0"`,
		`"café 12 ошибка"`:                                     `"café 0 ошибка"`,
		`ab\`:                                                  `0\`,
	} {
		if got := Append([]byte("x"), []byte(data)); string(got) != "x"+want {
			t.Errorf("the shape of %s is %s, want %s", data, got[1:], want)
		}
	}
	for text, want := range map[string]bool{
		"timeout": true, "GET": true, "connection reset": true, `"level":"warn"`: true, "Müller": true, "x": true, "->": true,
		"bad": false, "404": false, "utf8": false, "not a number": false, "dead-letter": false, "user-A": false,
	} {
		if Decides([]byte(text)) != want {
			t.Errorf("shapes decide %q: want %v", text, want)
		}
	}
}

var parts = []string{
	"a", "b", "F", "x", "n", "u", "K", "0", "7", " ", "-", "é", "\xff", `"`, `"`, `\`, `\\`, `\"`, `\/`, `\n`, `\b`, `\u`, `\u0078`, `\u0061`, `\u0037`,
	`\u0020`, `\u00e9`, `\ud83d`, `\ude00`, `["`, `",{`, `}]`, `{`,
}

// views returns the texts that line filters search.
func views(data []byte) [][]byte {
	line, _ := jsonwalk.SplitLine(data)
	return [][]byte{data, jsonwalk.Unescaped(data, new([]byte)), line, jsonwalk.Text(line, new([]byte))}
}

func TestShapesHaveTheTextsOfTheirData(t *testing.T) {
	r := rand.New(rand.NewPCG(106, 1))
	draw := func() (text string) {
		for range r.IntN(8) {
			text += parts[r.IntN(len(parts))]
		}
		return text
	}
	decided := 0
	for range 20_000 {
		data := []byte([]string{draw(), `"` + draw() + `"`, `["` + draw() + `",{"` + draw() + `"}]`}[r.IntN(3)])
		ofData, ofShape := views(data), views(Append(nil, data))
		for i := range ofData {
			for _, source := range [][]byte{ofData[i], ofShape[i], ofData[0]} {
				from := r.IntN(len(source) + 1)
				text := source[from:min(from+1+r.IntN(6), len(source))]
				if !Decides(text) {
					continue
				}
				decided++
				if bytes.Contains(ofData[i], text) != bytes.Contains(ofShape[i], text) {
					t.Fatalf("%q is in only one of %q and %q, which are view %d of %q", text, ofData[i], ofShape[i], i, data)
				}
			}
		}
	}
	if decided < 50_000 {
		t.Errorf("only %d texts were compared", decided)
	}
}

func BenchmarkAppend(b *testing.B) {
	data := []byte(`{"request":"35b68519c0ffee12","line":{"pid":148,"message":"PacketResponder 1 for block blk_38865049064139660 terminating"}}`)
	b.SetBytes(int64(len(data)))
	for shape := []byte(nil); b.Loop(); {
		shape = Append(shape[:0], data)
	}
}
