package main

import (
	"bytes"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"time"

	"github.com/dunlindb/dunlin/event"
)

func TestEventEraseKeepsNanoseconds(t *testing.T) {
	const since, until = "2026-03-14T00:00:00.000000042Z", "2026-03-14T00:00:00.000000143Z"
	id := event.LineID(time.Date(2026, 3, 14, 0, 0, 0, 0, time.UTC), 42<<25, 0)
	node := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		body, _ := io.ReadAll(r.Body)
		if r.URL.Path == "/v1/erasure/begin" {
			fmt.Fprint(w, `{"at":1773468046000000,"complete":true}`)
			return
		}
		if !bytes.Contains(body, []byte(`"began":1773468046000000`)) && r.Method == http.MethodPost {
			t.Errorf("the search lacks the erasure's timestamp: %s", body)
		}
		if r.Method == http.MethodPost && !bytes.Contains(body, fmt.Appendf(nil, `"from":%q,"to":%q`, since, until)) {
			t.Errorf("the search is %s", body)
		}
		w.Header().Set("Dunlin-Clock", fmt.Sprint(time.Now().UnixMicro()))
		w.Header().Set("Content-Type", "application/json")
		fmt.Fprintf(w, `{"matches":[{"stream":%q,"id":%q,"line":"x"}]}`, `loki/default/a/{namespace="a"}`, id)
	}))
	defer node.Close()
	var out bytes.Buffer
	code := run(t.Context(), []string{"event", "erase", `{namespace="a"}`, "--dry-run", "--since", since, "--until", until, "--http", node.URL}, &out, &out)
	if code != 0 || !strings.Contains(out.String(), since) {
		t.Errorf("exit code %d: %s", code, &out)
	}
}
