package main

import (
	"bytes"
	"encoding/json"
	"fmt"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
)

// runAgainst runs a command line against a node that has one handler.
func runAgainst(t *testing.T, line string, handler http.HandlerFunc) (code int, out, loud string) {
	node := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		w.Header().Set("Dunlin-Clock", "1773468031000000")
		w.Header().Set("ETag", `"1"`)
		handler(w, r)
	}))
	defer node.Close()
	var stdout, stderr bytes.Buffer
	code = run(t.Context(), strings.Fields(line+" --http "+node.URL), &stdout, &stderr)
	return code, stdout.String(), stderr.String()
}

func TestKVGetShowsTheExpiry(t *testing.T) {
	for header, want := range map[string]string{"2040-01-02T03:04:05Z": `"2040-01-02T03:04:05Z"`, "never": "null", "": ""} {
		code, out, loud := runAgainst(t, "kv get b k -o json", func(w http.ResponseWriter, _ *http.Request) {
			w.Header().Set("Dunlin-Timestamp", "1773468031000000")
			if header != "" {
				w.Header().Set("Dunlin-Expires", header)
			}
			fmt.Fprint(w, "v")
		})
		var fields map[string]json.RawMessage
		err := json.Unmarshal([]byte(out), &fields)
		if code != 0 || err != nil || string(fields["expires"]) != want {
			t.Errorf("with the header %q: exit code %d, %v\n%s%s", header, code, err, out, loud)
		}
	}
}

func TestKVPutSendsTheExpiry(t *testing.T) {
	const at = "2040-01-02T03:04:05Z"
	for flags, want := range map[string]struct{ ttl, expires, refusal string }{
		"":                                    {},
		"--ttl 1h":                            {ttl: "1h0m0s"},
		"--expires never":                     {},
		"--expires " + at:                     {expires: at},
		"--expires 2040-01-02T04:04:05+01:00": {expires: at},
		"--ttl 0 --expires " + at:             {refusal: "not both"},
		"--expires 30m":                       {refusal: "use --ttl"},
		"--expires null":                      {refusal: "or never"},
		"--expires=":                          {refusal: "give a time"},
	} {
		for _, condition := range []string{"", "--if-match 1", "--if-none-match"} {
			line := "kv put b k v " + flags + " " + condition
			puts := 0
			code, _, loud := runAgainst(t, line, func(w http.ResponseWriter, r *http.Request) {
				fmt.Fprint(w, "{}")
				if r.Method != http.MethodPut {
					return
				}
				puts++
				if q := r.URL.Query(); q.Get("ttl") != want.ttl || q.Get("expires") != want.expires {
					t.Errorf("%s sends %s", line, r.URL)
				}
			})
			stored := code == 0 && puts == 1 && want.refusal == ""
			refused := code == 2 && puts == 0 && want.refusal != "" && strings.Contains(loud, want.refusal)
			if !stored && !refused {
				t.Errorf("%s: exit code %d after %d puts\n%s", line, code, puts, loud)
			}
		}
	}
}
