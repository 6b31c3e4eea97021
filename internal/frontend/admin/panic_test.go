package admin

import (
	"context"
	"io"
	"net/http"
	"strings"
	"testing"

	"github.com/dunlindb/dunlin/internal/model/schema"
	"github.com/dunlindb/dunlin/internal/process/panics"
	"github.com/dunlindb/dunlin/internal/test/kit"
)

type faultyNode struct{ *fakeNode }

func (faultyNode) Status() (Status, error) { panic("planted") }

func (faultyNode) SetTable(context.Context, string, schema.Settings) error { panic("planted") }

// faultyConsole panics before its response, or in the middle.
type faultyConsole struct{}

func (faultyConsole) Handler(r *http.Request) http.Handler {
	if !strings.HasPrefix(r.URL.Path, "/console/") {
		return nil
	}
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		w.Header().Set("Content-Encoding", "gzip")
		if r.URL.Path == "/console/late" {
			_, _ = io.WriteString(w, "a part")
		}
		panic("planted")
	})
}

func TestAPanicInAHandlerIsA500(t *testing.T) {
	n := &fakeNode{}
	s := newServer(t, n, nil)
	s.env.Node = faultyNode{n}
	s.env.Console = faultyConsole{}
	s.env.Panics = kit.Guard(t, panics.Admin, 4)
	for request, body := range map[string]string{"GET /v1/status": "", "PUT /v1/tables/dunlin.events": `{"retention":"30d"}`, "GET /console/early": ""} {
		if w := do(s, request, body); w.Code != 500 || !strings.Contains(w.Body.String(), "hit a bug") || w.Header().Get("Content-Encoding") != "" {
			t.Errorf("%s: %d %v %s", request, w.Code, w.Header(), w.Body)
		}
	}
	if lines := n.users.Audited(); len(lines) != 1 || !strings.Contains(lines[0], "hit a bug") {
		t.Errorf("the audit log of a change that has panicked: %q", lines)
	}
	if w := do(s, "GET /v1/hints", ""); w.Code != 200 {
		t.Errorf("the next request: %d %s", w.Code, w.Body)
	}

	defer func() {
		if value := recover(); value != http.ErrAbortHandler {
			t.Errorf("a response that has begun ends with %v, and is not broken off", value)
		}
	}()
	do(s, "GET /console/late", "")
}
