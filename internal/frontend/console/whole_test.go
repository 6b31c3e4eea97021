package console

import (
	"strings"
	"testing"
)

func TestTheConsoleReadsARequestWholeOrRefusesIt(t *testing.T) {
	f := newFixture(t)
	for _, c := range []struct{ request, body, header, want string }{
		{"GET /v1/session", `{"user":"a"}`, "Accept: */*", "is not read by this route"},
		{"GET /", "a", "Accept: text/html", "is not read by this route"},
		{"POST /v1/cql", `{"statement":"TRUNCATE k.t"}`, "Content-Range: bytes 0-27/60", "Content-Range"},
	} {
		if w := f.do("127.0.0.1", c.request, c.body, c.header); w.Code != 400 || !strings.Contains(w.Body.String(), c.want) {
			t.Errorf("%+v: %d %s", c, w.Code, w.Body)
		}
	}
}
