package main

import (
	"bytes"
	"encoding/json"
	"fmt"
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"sync"
	"testing"
)

// erasingNode has streams, and records what is deleted.
type erasingNode struct {
	visible, hidden []string
	refuses         map[string]int // statuses by path
	missed          string

	mu         sync.Mutex
	recorded   bool
	deleted    []string
	timestamps []string // of deletes, and of the checks
}

func (n *erasingNode) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	n.mu.Lock()
	defer n.mu.Unlock()
	w.Header().Set("Dunlin-Clock", "1773468031000000")
	list := func(all []string) {
		other := func(name string) bool { return !strings.HasPrefix(name, r.FormValue("prefix")) }
		_ = json.NewEncoder(w).Encode(map[string]any{"streams": slices.DeleteFunc(slices.Sorted(slices.Values(all)), other)})
	}
	switch path := r.URL.Path; {
	case n.refuses[path] != 0:
		w.WriteHeader(n.refuses[path])
	case path == "/v1/erasure/begin":
		n.timestamps = append(n.timestamps, "1773468046000000")
		fmt.Fprint(w, `{"at":1773468046000000,"complete":true}`)
	case path == "/v1/erasure/finish":
		var body struct{ At json.Number }
		_ = json.NewDecoder(r.Body).Decode(&body)
		n.timestamps = append(n.timestamps, body.At.String())
		n.recorded = true
		fmt.Fprint(w, `{"erasure":{"state":"running"}}`)
	case path == "/v1/erasures" && n.recorded:
		fmt.Fprint(w, `{"erasures":[{"state":"running"}]}`)
	case path == "/v1/erasures":
		fmt.Fprint(w, `{"erasures":[]}`)
	case r.Method == http.MethodDelete:
		w.Header().Set("Dunlin-Superseded", "1773468047000000") // by a later append, which must stay
		n.deleted = append(n.deleted, r.FormValue("stream"))
		n.timestamps = append(n.timestamps, r.Header.Get("Dunlin-Timestamp"))
		fmt.Fprintf(w, `{"timestamp":%s}`, r.Header.Get("Dunlin-Timestamp"))
	case strings.HasSuffix(path, "/erased") && n.missed != "":
		fmt.Fprintf(w, `{"waiting":[{"node":"n1","why":"has missed one","missed":%q}]}`, n.missed)
	case strings.HasSuffix(path, "/erased"):
		n.timestamps = append(n.timestamps, r.FormValue("at"))
		n.recorded = true
		fmt.Fprint(w, `{"erased":true,"waiting":[]}`)
	case path == "/v1/streams":
		list(n.visible)
	case path == "/v1/prefix/streams":
		list(slices.Concat(n.visible, n.hidden))
	case slices.Contains(n.visible, r.FormValue("stream")):
		fmt.Fprint(w, `{"events":[{"id":"2cdf7600-1f6b-11f1-be23-e8160039594a","time":"2026-03-14T06:00:00Z","data":1}]}`)
	default:
		fmt.Fprint(w, `{"events":[]}`)
	}
}

func TestStreamErase(t *testing.T) {
	const unreadable, unlisted, unplanned = "/v1/stream/events", "/v1/streams", "/v1/prefix/streams"
	const unbegun, unfinished = "/v1/erasure/begin", "/v1/erasure/finish"
	unrecorded := map[string]int{unfinished: 404, "/v1/erasures": 404}
	for _, c := range []struct {
		line    string
		refuses map[string]int
		missed  string
		code    int
		deleted string
		out     string // begins standard output
		loud    string // is part of standard error
	}{
		{line: "web/a", deleted: "web/a", out: "web/a is deleted. The bytes are still on the disks"},
		{line: "web/a", refuses: map[string]int{unfinished: 403}, deleted: "web/a", code: 1, loud: "has not taken over"},
		{line: "web/a", refuses: map[string]int{unfinished: 501}, deleted: "web/a", code: 1, loud: "has not taken over"},
		{line: "web/a", refuses: unrecorded, deleted: "web/a", code: 1, loud: "cannot confirm"},
		{line: "web/a --wait", refuses: unrecorded, deleted: "web/a", code: 1, loud: "cannot confirm"},
		{line: "--prefix old/ --yes", refuses: unrecorded, deleted: "old/a", code: 1, loud: "cannot confirm"},
		{line: "--prefix old/ --yes --wait", refuses: unrecorded, deleted: "old/a", code: 1, loud: "cannot confirm"},
		{line: "web/a --wait", deleted: "web/a", out: "web/a is gone from all disks, after 0s\n", loud: "--wait --at 1773468046000000"},
		{line: "web/a", refuses: map[string]int{unbegun: 409}, code: 1},
		{line: "--prefix old/ --yes", refuses: map[string]int{unbegun: 404}, deleted: "old/a", out: "Deleted 1 stream"},
		{line: "--prefix old/ --yes", refuses: map[string]int{unbegun: 501}, deleted: "old/a", out: "Deleted 1 stream"},
		{line: "web/a --wait --at 1773468031000007", out: `Any events under exactly the name "web/a" up to the deletion are gone from all disks`},
		{line: "s --wait --at 1773468031000007 -ojson", out: "{\n  \"stream\": \"s\",\n  \"at\": 1773468031000007,\n  \"erased\": true\n}\n"},
		{line: "typo", deleted: "typo", out: `No events were visible under exactly the name "typo". Wrote a tombstone for hidden copies. Unless the events were deleted before, check the name`},
		{line: "web/", deleted: "web/", out: "No events were visible", loud: "--prefix 'web/'"},
		{line: "typo --wait", deleted: "typo", out: `No events were visible under exactly the name "typo"`, loud: "No events were visible"},
		{line: "web/a", refuses: map[string]int{unreadable: 403}, deleted: "web/a", out: "Wrote a tombstone", loud: "Cannot check"},

		{line: "web/* --wait", code: 1, loud: "--prefix 'web/'"},
		{line: "web/* --wait --at 1773468031000007", code: 1, loud: "--prefix 'web/'"},
		{line: "old/*", code: 1, loud: "--prefix 'old/'"},
		{line: "*", code: 1, loud: "--prefix"},
		{line: "none/*", refuses: map[string]int{unreadable: 403, unlisted: 403}, code: 1, loud: "may have the prefix"},
		{line: "none/*", deleted: "none/*", out: "No events were visible"},
		{line: "web/*", code: 1, loud: `only the stream with the name "web/*", add --yes`},
		{line: "web/* --yes", deleted: "web/*", out: `No events were visible under exactly the name "web/*"`, loud: `"web/a" are not erased`},
		{line: "web/* --yes --wait --at 1773468031000007", out: `Any events under exactly the name "web/*"`},
		{line: "b*", deleted: "b*", out: "b* is deleted"},

		{line: "--prefix web/", code: 2, loud: "web/*\nweb/a\nweb/b\\n\nweb/gone\n"},
		{line: "--prefix web/ --dry-run", out: "web/*\nweb/a\nweb/b\\n\nweb/gone\n"},
		{line: "--prefix web/ --yes", deleted: "web/* web/a web/b\n web/gone", out: `Deleted 4 streams with the prefix "web/"`},
		{line: "--prefix old/ --yes --wait", deleted: "old/a", out: `Erased 1 stream with the prefix "old/"`, loud: "old/a\n"},
		{line: "--prefix old/ --yes --wait", missed: "old/b", deleted: "old/a", code: 1, loud: "incomplete"},
		{line: "--prefix old/ --wait --at 1773468031000007", out: `Any events under exactly the prefix "old/" up to`},
		{line: "--prefix web/* --wait --at 1773468031000007", out: `Any events under exactly the prefix "web/*" (the star is no wildcard`, loud: "no wildcard"},
		{line: "--prefix none --yes --wait", out: `No stream had the prefix "none"`},
		{line: "--prefix web/* --yes", code: 1, loud: "--prefix 'web/'"},
		{line: "--prefix b* --yes", deleted: "b*", out: "Deleted 1 stream"},
		{line: "--prefix web/ --yes", refuses: map[string]int{unplanned: 404}, code: 1, loud: "nothing was deleted"},
		{line: "--prefix web/ --yes", refuses: map[string]int{"/v1/stream": 403}, code: 1, loud: "repeat the command"},
		{line: "--prefix= --yes", code: 2, loud: "is empty"},
		{line: "web/a --prefix web/ --yes", code: 2},
		{line: "web/a web/b", code: 2},
		{line: "web/a --dry-run", out: `The stream "web/a" has 1 event, from 2026-03-14T06:00:00Z to`},
		{line: "web/ --dry-run --yes", out: `The stream "web/" has no visible events`, loud: "--prefix 'web/'"},
		{line: "web/a --dry-run --wait --at 1773468031000007", code: 2},
		{line: "web/a --wait --at 0", code: 2},
		{line: "web/a --wait --at 20260314063000", code: 2, loud: "microseconds"},
		{line: "--prefix web/ --wait --at 1773468031", code: 2, loud: "microseconds"},
	} {
		n := &erasingNode{visible: []string{"b*", "bb", "web/a", "web/b\n"}, hidden: []string{"old/a", "web/*", "web/gone"}, refuses: c.refuses, missed: c.missed}
		server := httptest.NewServer(n)
		var out, loud bytes.Buffer
		code := run(t.Context(), append(strings.Fields("stream erase "+c.line), "--http", server.URL), &out, &loud)
		server.Close()
		slices.Sort(n.deleted)
		if code != c.code || strings.Join(n.deleted, " ") != c.deleted {
			t.Errorf("%s: exit code %d after deleting %q: %s", c.line, code, n.deleted, &loud)
		}
		if !strings.HasPrefix(out.String(), c.out) || c.out == "" && out.Len() > 0 || !strings.Contains(loud.String(), c.loud) {
			t.Errorf("%s: printed %q and %q", c.line, &out, &loud)
		}
		if len(slices.Compact(n.timestamps)) > 1 {
			t.Errorf("%s: the deletes and the check have different timestamps: %v", c.line, n.timestamps)
		}
	}
}
