package logql

import (
	"testing"

	"github.com/dunlindb/dunlin/internal/format/labelset"
)

const erasedStream = `loki/default/shop/{namespace="shop"}`

func erasureOf(t *testing.T, text string) *Program {
	t.Helper()
	q, err := Parse(text)
	if err != nil {
		t.Fatalf("%s: %v", text, err)
	}
	q.Programs()[0].PrepareErasure()
	return q.Programs()[0]
}

func TestErasureFindsEscapedText(t *testing.T) {
	for _, c := range []struct {
		text, line string
		has        bool
	}{
		{`Tr0ub4dor&3`, `{"pw":"Tr0ub4dor\u00263"}`, true},
		{`Tr0ub4dor&3`, `INFO {"pw":"Tr0ub4dor\u00263"}`, true},
		{`Tr0ub4dor&3`, `{"log":"{\"pw\":\"Tr0ub4dor\\u00263\"}\n"}`, true},
		{`Tr0ub4dor&3`, `got "{\"log\":\"{\\\"pw\\\":\\\"Tr0ub4dor\\\\u00263\\\"}\"}"`, true},
		{`say"when`, `pw="say\"when"`, true},
		{`back\slash`, `{"pw":"back\\slash"}`, true},
		{`key/part`, `{"pw":"key\/part"}`, true},
		{`Müller😀`, `{"pw":"M\u00FCller\ud83d\ude00"}`, true},
		{`hunter2`, `{"pw":"\u0068unter\u0032"}`, true},
		{"one\ntwo", `{"pw":"one\ntwo"}`, true},
		{`Tr0ub4dor\u00263`, `{"pw":"Tr0ub4dor\u00263"}`, true},

		{`Tr0ub4dor&3`, `{"pw":"Tr0ub4dor\u00273"}`, false},
		{`Cdir`, `"C\dir"`, false},
		{"\temp", `C:\temp`, false},
		{"\uFFFD", `"C:\users\`, false},
	} {
		for _, metadata := range [][]labelset.Label{nil, {{Name: "trace", Value: "1"}}} {
			data := labelset.AppendData(nil, []byte(c.line), metadata)
			selectors := []string{`{namespace="shop"}`, `{namespace="shop"} | decolorize`}
			if c.has { // on names, a query has rules of its own, and an erasure finds no less
				selectors = append(selectors, `{stream=~".+"}`)
			}
			for _, selector := range selectors {
				p := erasureOf(t, selector+" |= "+Quote(c.text))
				found := p.NewRunner().Matches([]byte(erasedStream), nil, data)
				negated := erasureOf(t, selector+" != "+Quote(c.text)).NewRunner().Matches([]byte(erasedStream), nil, data)
				if found != c.has || negated == c.has {
					t.Errorf("%s with %q on %s: found %t, and negated %t", selector, c.text, data, found, negated)
				}
				if words := p.WordSet(); found && words != nil && !words.MayOccurIn(data) {
					t.Errorf("%s with %q: a scan would skip %s", selector, c.text, data)
				}
			}
		}
	}
}

func TestDoubt(t *testing.T) {
	const shop, json, logfmt = `{namespace="shop"} `, `{"user":"ada"}`, `user=ada`
	for _, c := range []struct{ query, line, user, want string }{
		{shop + `| user!="ada"`, json, "", DoubtNoParser},
		{shop + `| user!~"ada|bob"`, "ada logged in", "", DoubtNoParser},
		{shop + `| namespace="dev" or (user!="ada", namespace="shop")`, logfmt, "", DoubtNoParser},
		{shop + `| user!~".+"`, json, "", DoubtNoParser},
		{shop + `| logfmt | user!="ada"`, json, "", DoubtNoParser},
		{shop + `| json | drop __error__ | user!="ada"`, logfmt, "", DoubtNoParser},
		{shop + `| json level | user!="ada"`, json, "", DoubtNoParser},
		{shop + `| user!="ada" | json`, json, "", DoubtNoParser},
		{`{namespace="shop", user!="ada"}`, "text", "ada", DoubtNoStreamLabel},
		{`{namespace="shop", user!="ada"}`, json, "", DoubtNoStreamLabel},
		{`{stream=~".+"} | json | namespace!="shop"`, json, "", DoubtPushedLabel},
		{`{stream=~".+"} | json | type!="audit"`, `{"type":"audit"}`, "", DoubtShadowedType},
		{`{stream=~".+", type!~"audit|bill"}`, `type=audit`, "", DoubtShadowedType},

		{`{stream=~".+"} | json | namespace!="prod"`, json, "", ""},
		{`{stream=~".+"} | type!="audit"`, `{"type":"click"}`, "", ""},
		{`{stream=~".+"} | type!~".+"`, `{"type":"audit"}`, "", ""},
		{shop + `| user!="ada"`, "text", "bob", ""},
		{shop + `| namespace!="dev"`, json, "", ""},
		{shop + `| json | user!="bob"`, json, "", ""},
		{shop + `| json | pod!="a"`, json, "", ""},
		{shop + `| __error__=""`, json, "", ""},
		{shop + `| user!~".+"`, "text", "", ""},
		{shop + `| user!~".+" or user!="ada"`, "text", "", ""},
		{`{namespace="shop", user!="ada"}`, "text", "bob", ""},
		{`{namespace="shop", user!~".+"}`, json, "", ""},
	} {
		var metadata []labelset.Label
		if c.user != "" {
			metadata = []labelset.Label{{Name: "user", Value: c.user}}
		}
		r, data := erasureOf(t, c.query).NewRunner(), labelset.AppendData(nil, []byte(c.line), metadata)
		if !r.Matches([]byte(erasedStream), nil, data) {
			t.Errorf("%s does not match %s", c.query, data)
		}
		if got := r.Doubt([]byte(erasedStream), nil, data); got != c.want {
			t.Errorf("%s on %s: the doubt is %q, want %q", c.query, data, got, c.want)
		}
	}
}

func TestErasureSearchesMetadataOnlyOnRequest(t *testing.T) {
	const shop = `{namespace="shop"} `
	for _, c := range []struct {
		query, line, name, value string
		inLine, anywhere         bool
	}{
		{shop + `|= "hunter2"`, "with hunter2", "url", "/", true, true},
		{shop + `|= "hunter2"`, "login", "url", "/?password=hunter2", false, true},
		{shop + `|= "hunter2"`, "login", "hunter2", "1", false, true},
		{shop + `|= "login" |~ "^hunter2$"`, "login", "password", "hunter2", false, true},
		{shop + `| decolorize |= "hunter2"`, "login", "password", "hunter2", false, true},
		{shop + `|= "a&b"`, "login", "body", `{"pw":"a\u0026b"}`, false, true},
		{shop + `|= "hunter2" != "keep"`, "with hunter2", "note", "keep", true, true},
		{shop + `|= "hunter2" != "keep"`, "keep", "password", "hunter2", false, false},
		{shop + `|= "001"`, "login", "color", "\x1b[31m", false, false},
		{`{namespace="dev"} |= "hunter2"`, "login", "password", "hunter2", false, false},
	} {
		data := labelset.AppendData(nil, []byte(c.line), []labelset.Label{{Name: c.name, Value: c.value}})
		p := erasureOf(t, c.query)
		if got := p.NewRunner().Matches([]byte(erasedStream), nil, data); got != c.inLine || !p.OverlooksMetadata() {
			t.Errorf("%s on %s: got %t", c.query, data, got)
		}
		p.SearchMetadata()
		sent, err := Compile(p.Encode())
		if err != nil {
			t.Fatal(err)
		}
		sent.PrepareErasure()
		if got := sent.NewRunner().Matches([]byte(erasedStream), nil, data); got != c.anywhere || sent.OverlooksMetadata() {
			t.Errorf("%s with metadata on %s: got %t", c.query, data, got)
		}
		if words := sent.WordSet(); c.anywhere && words != nil && !words.MayOccurIn(data) {
			t.Errorf("%s: a scan would skip %s", c.query, data)
		}
	}
}
