package portprobe

import (
	"io"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync/atomic"
	"testing"
)

func TestRequestsMoveOnlyOnProof(t *testing.T) {
	for name, c := range map[string]struct {
		expected   Listener
		page, want string
	}{
		"the admin port":                    {Admin, string(signatures[Admin]), "moved"},
		"a forwarded HTTP port":             {Admin, "data", "given"},
		"an admin port at another's number": {Internode, string(signatures[Admin]), "given"},
	} {
		t.Run(name, func(t *testing.T) {
			var up atomic.Bool
			var probes atomic.Int32
			given := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
				switch {
				case !up.Load():
					panic(http.ErrAbortHandler) // closes the connection, as a dead forward does
				case r.URL.Path == "/":
					probes.Add(1)
					io.WriteString(w, c.page)
				default:
					w.Header().Set("Server", "given")
				}
			}))
			defer given.Close()
			beside := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) { w.Header().Set("Server", "moved") }))
			defer beside.Close()
			move := Move{If: c.expected, To: beside.Listener.Addr().String()}
			client := http.Client{Transport: &Transport{Next: given.Client().Transport, Moves: map[string]Move{given.Listener.Addr().String(): move}}}
			server := func() string {
				resp, err := client.Get(given.URL + "/v1/kv")
				if err != nil {
					return err.Error()
				}
				defer resp.Body.Close()
				return resp.Header.Get("Server")
			}

			if got := server(); !strings.Contains(got, "give "+move.To) {
				t.Errorf("while the port is dead: %s", got)
			}
			up.Store(true)
			for range 2 {
				if got := server(); got != c.want || probes.Load() != 1 {
					t.Errorf("got %q after %d probes, want %q after one", got, probes.Load(), c.want)
				}
			}
		})
	}
}
