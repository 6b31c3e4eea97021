package synopsis_test

import (
	"fmt"
	"math"
	"slices"
	"strings"

	"github.com/dunlindb/dunlin/internal/format/synopsis"
)

// This file has the packs whose synopses are stored in testdata. They are as frozen as those files:
// a further pack needs files of its own. Each limit has a pack on either side. Nothing here uses
// math/rand or another package's generator, whose results may change.

type corpusPack struct {
	name    string
	rows    []synopsis.Row
	labels  []string // the reader is asked for these, and for commonLabels
	binding synopsis.Binding
}

var commonLabels = []string{"status", "zzyzx"}

const wordCharacters = "0123456789abcdefghijklmnopqrstuvwxyz_-"

func corpus() []corpusPack {
	packs := slices.Concat(headerPacks(), filterPacks(), escapePacks(), typePacks(), fieldPacks(), limitPacks())
	for i := range packs {
		if p := &packs[i]; p.binding == (synopsis.Binding{}) {
			p.binding = synopsis.Binding{Ordinal: uint64(i), PackHash: scramble(i), PackSize: 1 << 16}
		}
	}
	return packs
}

func packOf(name string, data ...string) corpusPack {
	return corpusPack{name: name, rows: rowsOf(data...)}
}

func (p corpusPack) asking(labels string) corpusPack {
	p.labels = strings.Fields(labels)
	return p
}

// scramble returns a number that looks random.
func scramble(i int) uint64 {
	n := uint64(i+1) * 0xd1342543de82ef95
	return (n ^ n>>29) * 0xbf58476d1ce4e5b9
}

// series formats the numbers below n.
func series(format string, n int) (texts []string) {
	for i := range n {
		texts = append(texts, fmt.Sprintf(format, i))
	}
	return texts
}

// noise returns n characters that look random.
func noise(characters string, n int) string {
	text := make([]byte, n)
	for i := range text {
		text[i] = characters[scramble(i)>>32%uint64(len(characters))]
	}
	return string(text)
}

func headerPacks() []corpusPack {
	data := []byte(`{"status":1}`)
	return []corpusPack{
		{name: "times", rows: []synopsis.Row{
			{Time: 1 << 40, Latest: 7, Expires: 1_900_000_001, Data: data, Plain: true},
			{Time: 5, Latest: 1_800_000_000_000_000, Expires: 1_900_000_000, Data: data, Plain: true},
			{Time: 1 << 60, Latest: 9, Data: data, Plain: true},
			{Time: 99, Latest: 8, Expires: synopsis.Never, Data: data, Plain: true},
		}},
		{
			name:    "extreme numbers",
			rows:    []synopsis.Row{{Time: math.MaxUint64, Latest: -2, Expires: 1}, {Latest: math.MinInt64}},
			binding: synopsis.Binding{Ordinal: math.MaxUint64, PackHash: math.MaxUint64},
		},
		{name: "a row that is not plain", rows: append(rowsOf(`{"status":2}`), synopsis.Row{Type: []byte("warn"), Data: []byte(`{"status":"edited"}`)})},
		{name: "an unknown row", rows: append(rowsOf(`{"status":2}`), synopsis.Row{Time: 7, Unknown: true})},
		{name: "the most rows", rows: slices.Repeat(rowsOf(`{"status":1}`), 1<<16)},
	}
}

func filterPacks() []corpusPack {
	var everyByte, requests []string
	for b := range 256 {
		everyByte = append(everyByte, "zq"+string([]byte{byte(b)})+"xj")
	}
	for i := range 200 {
		n := scramble(i)
		requests = append(requests, fmt.Sprintf(`{"trace":"%016x","status":%d,"http":{"method":%q},"text":"Served /items/%d in %d ms"}`,
			n, 200+n>>20%3*150, []string{"GET", "POST"}[n>>30%2], n>>40%1000, n>>50%90))
	}
	var lengths []string
	for n := range 20 {
		lengths = append(lengths, noise(wordCharacters, 400)[20*n:][:n])
	}
	return []corpusPack{
		packOf("requests", requests...).asking("trace http http_method method text"),
		packOf("every byte", everyByte...),
		packOf("lower case", wordCharacters),
		packOf("upper case", "0123456789ABCDEFGHIJKLMNOPQRSTUVWXYZ_-"),
		packOf("other scripts", `"ÄrgerStraße İstanbul ıslak ΣΊΣΥΦΟΣ Журнал 日本語ログ １２３ abc٣def"`),
		packOf("every length", lengths...),
		packOf("no trigram spans two rows", "ab", "cd", "x", "yz"),
		packOf("only hexadecimal trigrams", `"c0ffee 1234"`),
		packOf("only other trigrams", `"zoom"`),
		packOf("some ids", noise("0123456789abcdef", 400)),
		packOf("many ids", noise("0123456789abcdef", 3000)),
		packOf("every hexadecimal trigram", series("%03x", 4096)...),
		packOf("random text", noise(wordCharacters+"ABCDEF+/", 3000)),
	}
}

func escapePacks() (packs []corpusPack) {
	packs = append(packs, packOf("harmless escapes",
		`{"status":1,"text":"one\ntwo\tthree\"four\\five\/six\bseven\feight\rnine"}`,
		`{"status":2,"text":"\u003cb\u003ebold \u0026 \u001b[31mred \u00e9t\u00e9 \ud83d\ude00smile \ud800lone"}`,
		`{"status":3,"text":"C:\\users\\x41 \\u12"}`).asking("text"))
	// A parser that learned these escapes would find words that the stored filter lacks.
	packs = append(packs, packOf("escapes of other languages",
		`"hex=\"qq\\x41zz\" octal=\"jj\\101vv\" wide=\"ww\\U00000041kk\" url=mm%41pp html=yy&#65;gg known=\"one\\ntwo\""`))
	for _, spelling := range []string{
		`\u0041`, `\u007A`, `\u0039`, `\u005f`, `\u002d`, `\\u0041`, `\u005cu0041`, `\u212a`, `\u017F`, "\u212a", "\u017f",
	} {
		name := fmt.Sprintf("the spelling %+q", spelling)
		packs = append(packs, packOf(name, `{"status":1}`, `{"status":2,"text":"wor`+spelling+`s"}`))
	}
	return packs
}

func typePacks() (packs []corpusPack) {
	typed := func(name string, types ...string) corpusPack {
		p := corpusPack{name: name}
		for _, typ := range types {
			p.rows = append(p.rows, synopsis.Row{Type: []byte(typ), Plain: true})
		}
		return p
	}
	for _, n := range []int{1, 2, 3, 5, 9, 17, 33, 64, 65} { // each width of codes, and the limit
		packs = append(packs, typed(fmt.Sprint(n, " types"), slices.Repeat(series("t%d", n), 3)...))
	}
	return append(packs,
		typed("64 types and none", append(series("t%d", 64), "", "t7", "")...),
		typed("types are not folded", "", "info", "INFO", "Info", "ïnfo", `\u0069nfo`),
		typed("types with equal ends", "12345678-a-12345678", "12345678-b-12345678", "aaaa", "aaaaa", "aaa", "a"),
		typed("2048 bytes of types", strings.Repeat("t", 2047), "u"),
		typed("2049 bytes of types", strings.Repeat("t", 2048), "u"),
		packOf("forms", `{}`, `{"body":"text"}`, `{"body" :1}`, `{"bodyguard":1}`, `{"Body":1}`, `["line",{}]`, `"text"`, `12`, `null`, ``, ` {}`),
	)
}

func fieldPacks() []corpusPack {
	return []corpusPack{
		packOf("values",
			`{"a":"text","b":-1.50e3,"c":true,"d":null,"e":[1,{"f":2},"]"],"g":{},"h":"","i":"é }"}`,
			`{"a":"null","b":"-1.50e3","c":false,"d":1,"e":2,"g":3,"h":" "}`,
			`{}`).asking("a b c d e e_f f g h i"),
		packOf("names",
			`{"user-id":1,"a.b":2,"é":3,"日本":4,"x y":5,"9lives":6,"MixedCase":7,"o":{"9":8,"":9,"p":{"q":10}},"":{"k":11},"@t":12}`,
		).asking("user_id userid a_b _ x_y _9lives MixedCase mixedcase o_9 o__9 o_ o_p_q o_p _k k _t"),
		packOf("the first value counts",
			`{"a_b":1,"a":{"b":2},"a.b":3}`, `{"a":{"b":2},"a_b":1}`, `{"a_b":"","a.b":3}`, `{"a_b":null,"a_b":[4],"a_b":5}`).asking("a a_b"),
		packOf("white space", "{ \"a\" : 1 ,\n\t\"o\" : { \"b\" : true } , \"c\":null\r\n}", `{"a":2,"o":{"b":false}}`, `{"a": 3}`).asking("a o_b c"),
		packOf("keys in changing order", `{"a":1,"b":2,"c":3}`, `{"c":4,"a":5}`, `{"b":6}`, `{"a":1,"b":2,"c":3}`).asking("a b c"),
		packOf("reserved names",
			`{"stream":1,"type":2,"detected_level":3,"__error__":4,"a_extracted":5,"_a":6,"extracted":7,"streams":8,"level":"WARN"}`,
		).asking("stream type detected_level __error__ a_extracted _a extracted streams level"),
		packOf("absent fields", `{"request":{"path":"/"},"text":"timeout"}`).asking("request_path request_quota timeout id quota_id"),
		packOf("an escape in a value", `{"a":"x","b":"y"}`, `{"a":"x\ny","b":"z"}`).asking("a b"),
		packOf("an escape in a key", `{"status":1,"a\"b":2}`).asking("a_b"),
		packOf("a key that is not UTF-8", "{\"status\":1,\"a\x80b\":2}").asking("ab a_b"),
		packOf("a row that is a string", `{"status":1}`, `"{\"status\":2}"`),
		packOf("a row that is an array", `{"status":1}`, `["line",{"status":2}]`),
		packOf("a row without data", `{"status":1}`, ``),
		packOf("a row that starts with a space", `{"status":1}`, ` {"status":2}`),
	}
}

func limitPacks() (packs []corpusPack) {
	repeat := strings.Repeat
	for beyond := range 2 {
		add := func(unit string, limit int, data func(n int) []string) {
			packs = append(packs, packOf(fmt.Sprint(limit+beyond, " ", unit), data(limit+beyond)...))
		}
		add("values", 24, func(n int) []string { return series(`{"status":%d}`, n) })
		add("bytes of values", 256, func(n int) []string { return []string{`{"status":1}`, `{"status":"` + repeat("x", n-1) + `"}`} })
		add("bytes of data", 32<<10, func(n int) []string { return []string{`{"status":1` + repeat(" ", n-len(`{"status":1}`)) + `}`} })
		add("bytes of a name", 128, func(n int) []string { return []string{`{"status":1,"o":{"` + repeat("k", n-len("o_")) + `":1}}`} })
		add("bytes before a value", 256, func(n int) []string { return []string{`{"status":` + repeat(" ", n-len(`"status":`)) + `1}`} })
		add("nested objects", 16, func(n int) []string { return []string{`{"status":1,` + repeat(`"a":{`, n) + repeat("}", n+1)} })
		add("members", 254, func(n int) []string { return series(`{"status":1,"k%d":null}`, n-1) })
	}
	return packs
}

// sweep is a series of packs that crosses every threshold of one of the writer's choices.
type sweep struct {
	name  string
	packs int
	pack  func(i int) (data []string, packSize int)
}

func sweeps() []sweep {
	hexadecimal, text := series("%03x", 4096), noise(wordCharacters, 1500)
	names := []string{"httpStatus", "exit_code", "LEVEL", "severity", "method", "methods", "region", "a"}
	fields := series(`{"shelf":%[1]d,"region":"eu","zone":"north","rack":"r%[1]d","httpStatus":20%[1]d}`, 8)
	return []sweep{
		{"the size of the hexadecimal bitmap", 512, func(i int) ([]string, int) { return hexadecimal[:1+i*i/64], 0 }},
		{"the size of the other bitmap", 500, func(i int) ([]string, int) { return []string{text[:3*i]}, 0 }},
		{"the room by the pack's size", 1600, func(i int) ([]string, int) { return fields, i }},
		{"the room by a field's name", 80 * len(names), func(i int) ([]string, int) {
			row := fmt.Sprintf(`{%q:%q}`, names[i%len(names)], strings.Repeat("x", i/len(names)))
			return slices.Repeat([]string{row}, 10), 0
		}},
	}
}
