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

// TestStreamCommands runs the commands that clients have against a node with three streams, one of
// which is not gone from a disk for its first question.
func TestStreamCommands(t *testing.T) {
	var asked []string
	node := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		w.Header().Set("Dunlin-Clock", "1773468031000000")
		if r.Method == http.MethodHead { // for the time
			return
		}
		asked = append(asked, r.Method+" "+r.URL.String())
		switch {
		case r.Method == http.MethodDelete:
			fmt.Fprint(w, `{"timestamp":1773468031250114,"acks":2,"replicas":3}`)
		case strings.HasSuffix(r.URL.Path, "/erased"):
			fmt.Fprint(w, `{"erased":true,"waiting":[]}`)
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
		"stream list -o ndjson --after a":     `{"stream":"harbour/tugs"}` + "\n",
		"stream erase harbour/tugs":           "harbour/tugs is deleted; use --wait to confirm that its events are gone from all disks\n",
		"stream erase harbour/tugs --wait":    "harbour/tugs is gone from all disks, after 0s\n",
		"stream erase s --wait --at 7":        "s is gone from all disks, after 0s\n",
		"stream erase s --wait --at 7 -ojson": "{\n  \"stream\": \"s\",\n  \"at\": 7,\n  \"erased\": true\n}\n",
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
		deleted := len(asked) > 0 && strings.HasPrefix(asked[0], http.MethodDelete)
		if deleted != (strings.Contains(line, "erase") && !strings.Contains(line, "--at")) {
			t.Errorf("%s: asked %q", line, asked)
		}
		if strings.Contains(line, "tugs --wait") && !strings.Contains(asked[len(asked)-1], "at=1773468031250114") {
			t.Errorf("%s: asked %q", line, asked)
		}
	}
}
