package e2e

import (
	"bytes"
	"compress/gzip"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"golang.org/x/text/encoding/unicode"

	"github.com/dunlindb/dunlin/client"
)

// windowsFile saves text as PowerShell does, in UTF-16 with CRLF, and perhaps gzips it.
func windowsFile(t *testing.T, text string, packed bool) string {
	t.Helper()
	content, err := unicode.UTF16(unicode.LittleEndian, unicode.UseBOM).NewEncoder().Bytes([]byte(strings.ReplaceAll(text, "\n", "\r\n")))
	if err != nil {
		t.Fatal(err)
	}
	if packed {
		var b bytes.Buffer
		w := gzip.NewWriter(&b)
		w.Write(content)
		w.Close()
		content = b.Bytes()
	}
	path := filepath.Join(t.TempDir(), "file")
	if err := os.WriteFile(path, content, 0o600); err != nil {
		t.Fatal(err)
	}
	return path
}

// TestFilesAsPeopleSaveThem: every command that takes a file reads it through its
// wrapping, and counts lines as the file does.
func TestFilesAsPeopleSaveThem(t *testing.T) {
	parallel(t)
	n := newCluster(t, 1, "--join-token-file", windowsFile(t, "a-token-that-is-long-enough-for-a-cluster\n", false))[0]
	n.env = []string{"DUNLIN_JOIN_TOKEN="}
	n.start()
	n.awaitReady()
	var login []string
	says := func(code int, want string, args ...string) {
		t.Helper()
		if args[0] == "cql" {
			args = append(args, "--host", n.host)
		} else {
			args = append(args, "--http", n.url())
		}
		if got, out := cliWith(t, login, args...); got != code || !strings.Contains(out, want) {
			t.Errorf("%q: exit code %d, want %d and %q:\n%s", args, got, code, want, out)
		}
	}

	events := windowsFile(t, `[
  {
    "stream": "quay", "time": "01/02/2026 00:30", "type": null,
    "data": {"tug": "Grüße"}
  },

  {"stream": "quay", "time": "01/02/2026 00:31"}
]`, true)
	says(1, "give --time-format dmy or --time-format mdy", "event", "load", "-f", events)
	for range 2 {
		says(1, "line 7: data is missing: it can be any JSON value\n1 stored, 1 refused",
			"event", "load", "-f", events, "--key", "line", "--time-format", "dmy", "--tz", "Europe/Berlin")
	}
	says(0, `"time":"2026-01-31T23:30:00Z","data":{"tug": "Grüße"}}`, "event", "read", "quay", "--from", "2026-02-01", "--tz", "+01:00")
	says(2, "--to is ambiguous", "event", "read", "quay", "--to", "20260315")
	says(1, "nothing was stored: this is CSV", "event", "load", "-f", windowsFile(t, "stream,ship\nquay,Alpina\n", false))
	says(0, "1 stored", "event", "load", "-f", windowsFile(t, "Stream,Time,ship\npier,2026-03-14 10:00,Alpina\n", true), "--format", "csv", "--key", "ship")
	says(0, `"time":"2026-03-14T10:00:00Z","data":{"Stream":"pier","Time":"2026-03-14 10:00","ship":"Alpina"}}`, "event", "read", "pier")
	says(0, "1 line had invalid bytes", "event", "append", "log", writeFile(t, "Gr\xfc\xdfe"), "--format", "lines")
	unmarked := writeFile(t, "\x00o\x00k\x00") // and a line feed
	says(1, "--encoding utf-16be", "event", "append", "log", unmarked, "--format", "lines")
	says(0, "1 stored", "event", "append", "log", unmarked, "--format", "lines", "--encoding", "utf-16be", "--final")
	says(1, "--encoding utf-16be", "cql", "-f", unmarked)
	says(1, "invalid in its encoding", "event", "append", "log", writeFile(t, "Gr\xfc\xdfe\n"), "--format", "lines", "--encoding", "ascii")
	says(1, "statement 3 of 3: line 4:0", "cql", "-f", windowsFile(t, "CONSISTENCY ONE\nSELECT rack FROM system.local;\n\nSELEKT 1;\n", true))

	ca := contents(protect(t, []*node{n}))
	add := exec.Command("sh", "-c", `"$0" user add ada --administrator --password-stdin --data-dir "$1" < "$2"`, binary, n.dir, windowsFile(t, "sésame-ouvre-toi\n", false))
	if out, err := add.CombinedOutput(); err != nil {
		t.Fatalf("%v: %s", err, out)
	}
	login = loginEnv(windowsFile(t, ca, false), "ada", "sésame-ouvre-toi")
	says(0, "(1 row)", "cql", "-e", "SELECT rack FROM system.local")

	trusting := client.Login{CA: []byte(contents(windowsFile(t, ca, false)))}
	if _, err := trusting.Transport(); err != nil {
		t.Errorf("the Go client: %v", err)
	}
}
