//go:build linux

package e2e

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"

	"github.com/dunlindb/dunlin/internal/test/loopback"
)

const tugsScript = `-- a comment; with a semicolon
CREATE KEYSPACE "Harbour" WITH replication = {'class': 'SimpleStrategy', 'replication_factor': 1};
USE "Harbour";
CREATE TABLE tugs (quay int, n int, name text, crew set<text>, PRIMARY KEY (quay, n));
BEGIN BATCH
  INSERT INTO tugs (quay, n, name, crew) VALUES (1, 1, 'Knot; it''s', {'bo', 'ada'});
  INSERT INTO tugs JSON '{"quay": 1, "n": 2, "name": "\u001b[2J"}';
  INSERT INTO tugs (quay, n, name) VALUES (1, 3, 'Ruff');
APPLY BATCH;
`

// TestShell: `dunlin cql` in scripts, on a terminal, and with a login.
func TestShell(t *testing.T) {
	parallel(t)
	n, dead := startCluster(t, 1)[0], loopback.Host(t)
	var login []string
	says := func(code int, want string, args ...string) {
		t.Helper()
		if !slices.Contains(args, "--host") {
			args = append(args, "--host", dead+","+n.host)
		}
		if got, out := cliWith(t, login, append([]string{"cql"}, args...)...); got != code || !strings.Contains(out, want) {
			t.Fatalf("%q: exit code %d, want %d and %q:\n%s", args, got, code, want, out)
		}
	}
	runs := func(statements string, code int, want string) {
		t.Helper()
		says(code, want, "-k", "Harbour", "-e", statements)
	}
	says(0, "", "-f", writeFile(t, tugsScript))
	says(1, "nothing was run", "-k", "Harbour", "-f", writeFile(t, "TRUNCATE tugs; DELETE FROM tugs WHERE quay = 1"))
	says(1, "Give a running node with --node", "--host", dead, "-e", "USE system")
	runs("CONSISTENCY two; SELECT * FROM tugs WHERE quay = 1; TRUNCATE tugs", 1, "statement 2 of 3: Cannot achieve consistency level TWO")
	runs("CONSISTENCY most", 1, "CONSISTENCY takes one of ANY, ONE")
	runs("EXIT; TRUNCATE tugs", 0, "")
	runs("SELECT n, name, crew FROM tugs -- all", 0, `n  name           crew
1  'Knot; it''s'  {'ada', 'bo'}
2  '\x1b[2J'      null
3  'Ruff'         null
(3 rows)`)
	runs("PAGING 2; SELECT JSON n FROM tugs", 0, "{\"n\": 1}\n{\"n\": 2}\n{\"n\": 3}\n(3 rows)")
	runs("PAGING 3; SELECT n FROM tugs", 0, "3\n(3 rows)") // no header for the empty last page
	runs("SELECT count(*) FROM tugs", 0, "warning: ")
	runs("DESC tugs", 0, "CREATE TABLE \"Harbour\".tugs (\n    quay int,")

	converse(t, n)

	ca := protect(t, []*node{n})
	runs("SELECT n FROM tugs", 1, "this cluster requires authentication: set DUNLIN_USER")
	login = loginEnv(ca, n.login.User, n.login.Password)
	runs("SELECT ssl_enabled FROM system_views.clients", 0, "true")
	login = loginEnv(ca, n.login.User, "open-barley")
	runs("SELECT n FROM tugs", 1, "password are incorrect")
}

func converse(t *testing.T, n *node) {
	history := filepath.Join(t.TempDir(), "history")
	shell := fmt.Sprintf("dunlin cql --history %s --host %s <&1; echo ended with $?\n", history, n.host)
	s, seen := typeLine(t, shell+shell), 0
	press := func(keys string, wanted ...string) {
		t.Helper()
		fmt.Fprint(s.keyboard, keys)
		for _, want := range wanted {
			await(t, readyDeadline, fmt.Sprintf("%q after %.80q", want, keys), func() bool { return strings.Contains(s.out.String()[seen:], want) })
			seen += strings.Index(s.out.String()[seen:], want) + len(want)
		}
	}
	press("", "cql> ")
	press("SELEKT;\rUSE\t\"Harbour\";\r", "(syntax)", "Harbour> ")
	press("CREATE ROLE ali WITH PASSWORD =\r'open-sesame';\r", "... ", "Harbour> ")
	press("TRUNCATE tugs;\x03", "^C", "Harbour> ")
	press("DELETE FROM tugs WHERE quay = 1"+strings.Repeat(" ", 4096)+"AND n = 9\r;\r\x03", "cut off", "^C", "Harbour> ")
	press("paging 1\rSELECT name\rFROM tugs;\r", "Knot", "more?")
	press("\r", `\x1b[2J`, "more?")
	press("q\r", "q\r\nHarbour> ")
	n.signal(syscall.SIGSTOP)
	press("SELECT n FROM tugs;\r", "tugs;\r\n")
	await(t, readyDeadline, "Ctrl-C to end the wait", func() bool {
		press("\x03")
		return strings.Contains(s.out.String()[seen:], "^C")
	})
	n.signal(syscall.SIGCONT)
	press("SELECT max(name) FROM tugs;\r", "'Ruff'") // on a new connection, in the same keyspace
	press("\x04", "ended with 0", "cql> ")
	press("\x1b[A", "SELECT max(name) FROM tugs;")
	press("\x03exit\r", "ended with 0")
	if info, err := os.Stat(history); err != nil || info.Mode() != 0o600 || strings.Contains(contents(history), "sesame") {
		t.Errorf("%v %v\n%s", info, err, contents(history))
	}
}
