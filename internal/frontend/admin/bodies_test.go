package admin

import (
	"net/http"
	"strings"
	"testing"

	"go.yaml.in/yaml/v3"
)

func TestEveryRouteReadsItsRequestWholeOrRefusesIt(t *testing.T) {
	var sections []struct{ Routes []routeText }
	if err := yaml.Unmarshal([]byte(readText(t, routesPath)), &sections); err != nil {
		t.Fatal(err)
	}
	documented := map[string]bool{}
	for _, section := range sections {
		for _, r := range section.Routes {
			documented[r.Pattern] = r.Request != "" || strings.Contains(r.Does, "Send `{}`") || strings.Contains(r.Does, "binary batch")
		}
	}
	s := newServer(t, &fakeNode{}, nil)
	refuses := func(want, pattern, body string, headers ...string) {
		t.Helper()
		w := do(s, strings.TrimSuffix(pattern, "{$}"), body, headers...)
		if w.Code != http.StatusBadRequest || !strings.Contains(w.Body.String(), want) {
			t.Errorf("%s with %.40q %q: %d %.200s", pattern, body, headers, w.Code, w.Body)
		}
	}
	for _, rt := range s.routes() {
		limit, readsBody := bodyLimits[rt.pattern]
		if readsBody != documented[rt.pattern] {
			t.Errorf("%s: %s and bodyLimits differ on whether it reads a body", rt.pattern, routesPath)
		}
		if !strings.HasPrefix(rt.pattern, "GET ") {
			refuses("Content-Range", rt.pattern, "{}", "Content-Range: bytes 0-1/9")
		}
		if !readsBody {
			refuses("is not read by this route", rt.pattern, `{"table":"dunlin.kv"}`)
		}
		if limit.elements > 0 {
			refuses("array elements", rt.pattern, `{"tables":[`+strings.Repeat("{},", limit.elements)+`{}]}`)
		}
	}
	for _, request := range []string{"POST /v1/repair/accept-loss?table=a.b", "DELETE /v1/invitations?token=a", "DELETE /v1/layout/change?id=1"} {
		refuses("takes no parameters", request, "")
	}
}
