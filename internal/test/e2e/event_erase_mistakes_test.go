//go:build linux

package e2e

import (
	"fmt"
	"net/http"
	"slices"
	"strings"
	"testing"
	"time"
)

// TestEventEraseMistakes makes each kind of mistake, looks at the data, and then uses the spelling that
// the refusal gives.
func TestEventEraseMistakes(t *testing.T) {
	parallel(t)
	nodes := startCluster(t, 1, "--antientropy-purge-lag", "10s", "--antientropy-purge-pace", "2s")
	n, o := nodes[0], operator{n: nodes[0]}
	awaitNewestFeatures(t, nodes)
	password := newMarker()
	at := time.Now().Add(-time.Hour).UnixNano()
	push := func(namespace, metadata string, lines ...string) {
		for _, line := range lines {
			at++
			body := fmt.Sprintf(`{"streams":[{"stream":{"namespace":%q},"values":[["%d",%q,{%s}]]}]}`, namespace, at, line, metadata)
			response, err := http.Post(n.url()+"/loki/api/v1/push", "application/json", strings.NewReader(body))
			if err != nil || response.Body.Close() != nil || response.StatusCode != http.StatusNoContent {
				t.Fatalf("push: %v, %v", response, err)
			}
		}
	}
	push("prod", "", `{"user":"ada"}`, `{"user":"bob"}`, `{"msg":"no user"}`)
	push("prod", "", `{"pw":"`+password+`\u00263"}`, `INFO {"pw":"`+password+`\u00263"}`)
	push("dev", `"owner":"ada"`, "of ada")
	push("dev", `"owner":"bob"`, "of bob")
	push("dev", "", "of nobody", "of none")
	outputOf(t, `{"stream":"users","data":{"user":"ada"}}`+"\n"+`{"stream":"users","data":{"user":"bob"}}`, "event", "load", "-f", "-", "--node", n.host)

	stored := func() []string { return sortedLines(outputOf(t, "", "event", "read", "*", "--node", n.host)) }
	erase := func(code int, want, query string, more ...string) string {
		t.Helper()
		return o.expect(code, want, append([]string{"event", "erase", "--node", n.host, "--yes", query}, more...)...)
	}
	left := stored()
	erase(2, "ignores this matcher", `{namespace!="prod"}`)
	erase(2, "unset variable", `{namespace="prod"} | json | user=""`)
	erase(2, "unset variable", `{namespace="dev", owner!=""}`)
	erase(2, "no stage gives this label a value", `{stream="users"} | user!="ada"`)
	erase(1, "no parser has extracted", `{namespace="prod"} | user!="ada"`)
	erase(1, "no parser has extracted", `{namespace="prod"} | logfmt | user!="ada"`)
	erase(1, "no label of the stream", `{namespace="dev", owner!="ada"}`)
	erase(2, "minutes or months", `{stream="users"}`, "--until", "6m")
	erase(0, "Times: all before 2020-01-01T00:00:00", `{stream="users"}`, "--until", "2020-01-01T00:00:00Z", "--dry-run")
	erase(0, "Cluster: ", `{stream="users"}`, "--dry-run")
	erase(1, "add | json", `{stream="users"} | user="`+password+`"`)
	for query, cause := range map[string]string{
		`{namespace="prod"} | user="` + password + `"`: "put | json",
		`{stream="` + password + `"}`:                  "selector itself matches no event",
	} {
		lines := strings.Split(strings.TrimSpace(erase(0, cause, query)), "\n")
		if !strings.HasPrefix(lines[len(lines)-1], "WARNING: nothing matched") || strings.Contains(fmt.Sprint(lines), password) {
			t.Errorf("%s: the output is %q", query, lines)
		}
	}
	requireSameLines(t, "after the mistakes", stored(), left)

	// Each step names a text of the events that it deletes.
	for _, step := range []struct{ query, stream, text string }{
		{`{stream="users"} | json | user!="ada"`, "users", "bob"},
		{`{namespace="dev"} | owner=~".+" | owner!="ada"`, "dev", "of bob"},
		{`{namespace="dev"} | owner!~".+" or owner!="ada"`, "dev", "of no"},
		{`{namespace=~".+", namespace!="prod"}`, "dev", "of ada"},
		{`{namespace="prod"} != "` + password + `&3" | json | user!~".+"`, "prod", "no user"},
	} {
		erase(0, "Deleted", step.query)
		left = slices.DeleteFunc(left, func(line string) bool {
			return strings.Contains(line, step.stream) && strings.Contains(line, step.text)
		})
		requireSameLines(t, step.query, stored(), left)
	}
	erase(0, "Erased 2 events", `{namespace="prod"} |= "`+password+`&3"`, "--wait")
	if finds := n.search(password); len(finds) > 0 {
		t.Errorf("files still have the password: %v", finds)
	}
	if log := n.log.String(); !strings.Contains(log, "2 events in 1 stream, from ") || strings.Contains(log, password) {
		t.Errorf("the log is %s", log)
	}
}
