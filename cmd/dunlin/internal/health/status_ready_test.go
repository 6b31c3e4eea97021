package health

import (
	"io"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/dunlindb/dunlin/client"
	"github.com/dunlindb/dunlin/cmd/dunlin/internal/cli"
)

// probedNode is an admin port that gives one response to the chart's default probe.
func probedNode(t *testing.T, status int, body string) *httptest.Server {
	node := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.RequestURI != "/readyz?data=true&quorum_once=true" || r.Header.Get("Authorization") != "" {
			t.Errorf("the request is %s, with the headers %v", r.RequestURI, r.Header)
		}
		w.WriteHeader(status)
		_, _ = io.WriteString(w, body)
	}))
	t.Cleanup(node.Close)
	return node
}

func runReady(t *testing.T, args ...string) (code int, output string) {
	var out strings.Builder
	cmd := newStatusCommand()
	cmd.SilenceErrors, cmd.SilenceUsage = true, true
	cmd.SetOut(&out)
	cmd.SetArgs(append([]string{"--ready"}, args...))
	if err := cmd.ExecuteContext(t.Context()); err != nil {
		return cli.ExitCode(err), out.String() + err.Error()
	}
	return 0, out.String()
}

func TestReadyExitsByTheProbe(t *testing.T) {
	t.Setenv(client.UserVariable, "admin")
	t.Setenv(client.PasswordVariable, "not sent")
	for _, c := range []struct {
		status       int
		body, format string
		code         int
		want         string
	}{
		{200, "ready\n", "table", 0, "ready\n"},
		{200, "ready\n", "json", 0, `"ready": true`},
		{503, "not joined\nno data\n", "table", 1, "NOT READY: not joined; no data\n"},
		{503, "not joined\n", "json", 1, `"ready": false`},
		{200, "<html>", "table", 1, "not that of a node's admin port"},
		{404, "", "table", 1, "(404)"},
	} {
		code, out := runReady(t, "--admin", probedNode(t, c.status, c.body).URL, "-o", c.format)
		if code != c.code || !strings.Contains(out, c.want) {
			t.Errorf("%d %q: exit code %d: %s", c.status, c.body, code, out)
		}
	}
}

func TestReadyNamesAnAddressThatIsNoURL(t *testing.T) {
	if code, out := runReady(t, "--admin", "127.0.0.1:7483"); code != 1 || !strings.Contains(out, "give a URL such as") {
		t.Errorf("exit code %d: %s", code, out)
	}
}

func TestReadyInAContainer(t *testing.T) {
	dir := t.TempDir()
	t.Setenv("DUNLIN_DATA_DIR", dir)
	t.Setenv(client.NodeVariable, "")
	t.Setenv(client.CAVariable, filepath.Join(dir, client.CAFile)) // which does not exist yet
	if code, out := runReady(t); code != 1 || !strings.Contains(out, "no node is running in "+dir) {
		t.Errorf("before the start: exit code %d: %s", code, out)
	}
	node := probedNode(t, http.StatusOK, "ready\n")
	if err := os.WriteFile(filepath.Join(dir, client.URLFile), []byte(node.URL+"\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	if code, out := runReady(t); code != 0 {
		t.Errorf("exit code %d: %s", code, out)
	}
	node.Close()
	if code, out := runReady(t); code != 1 || !strings.Contains(out, "does not respond") {
		t.Errorf("after the stop: exit code %d: %s", code, out)
	}
}
