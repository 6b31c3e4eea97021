package main

import (
	"bytes"
	"fmt"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
)

func TestStreamTop(t *testing.T) {
	f := newFakeCluster()
	for line, want := range map[string]string{
		"stream top": `STREAM        ABOUT EVENTS/S  BYTES/S
harbour/tugs  1250            300.0 KiB/s
pilots        0.2             40 B/s
`,
		"stream top --by size": `STREAM        ABOUT EVENTS  SIZE
harbour/tugs  9000000       3.0 GiB
`,
	} {
		if out, _, err := f.command(t, line); err != nil || out != want {
			t.Errorf("%s: %v\n%q\nwant\n%q", line, err, out, want)
		}
	}
	if _, _, err := f.command(t, "stream top --by colour"); err == nil || !strings.Contains(err.Error(), "give writes or size") {
		t.Errorf("an order that there is not: %v", err)
	}
}

func TestStreamList(t *testing.T) {
	var asked []string
	node := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		asked = append(asked, r.Method+" "+r.URL.String())
		switch {
		case r.FormValue("details") == "1":
			fmt.Fprint(w, `{"streams":[{"stream":"harbour/pilots","last":"2026-03-14T06:00:30Z","events":3,"bytes":120,"about":false},`+
				`{"stream":"harbour/tugs","last":"2026-03-14T06:00:30.25Z","events":1240000,"bytes":318000000,"about":true}],"next":null}`)
		case r.FormValue("after") == "":
			fmt.Fprint(w, `{"streams":["harbour/\u001b[2J"],"next":"harbour/b"}`)
		default:
			fmt.Fprint(w, `{"streams":["harbour/tugs"],"next":null}`)
		}
	}))
	defer node.Close()
	for line, want := range map[string]string{
		"stream list harbour/": "harbour/\\x1b[2J\nharbour/tugs\n",
		"stream list harbour/ -l": `STREAM          LAST EVENT               EVENTS    SIZE
harbour/pilots  2026-03-14T06:00:30Z     3         120 B
harbour/tugs    2026-03-14T06:00:30.25Z  ~1240000  ~303.3 MiB
`,
		"stream list -o ndjson --after a": `{"stream":"harbour/tugs"}` + "\n",
		"stream list harbour/*":           "harbour/\\x1b[2J\nharbour/tugs\n",
	} {
		asked = nil
		var out, loud bytes.Buffer
		root := newRootCommand()
		root.SetOut(&out)
		root.SetErr(&loud)
		root.SetArgs(append(strings.Fields(line), "--http", node.URL))
		if err := root.ExecuteContext(t.Context()); err != nil || out.String() != want {
			t.Errorf("%s: %v\n%q\nwant\n%q", line, err, out.String(), want)
		}
		if !strings.Contains(line, "--after") && !strings.Contains(asked[0]+"&", "prefix=harbour%2F&") {
			t.Errorf("%s: asked %q", line, asked)
		}
	}
}
