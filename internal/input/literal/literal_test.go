package literal

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
)

func TestPathsThatWereNotMeantLiterally(t *testing.T) {
	for want, paths := range map[string][]string{
		"another machine": {
			"backup@nas:/srv/dunlin", "sftp:user@host:/path", "nas:backups", "nas:", "10.0.0.12:/srv", "[::1]:/srv", "minio:9000/bucket",
			"https://host/x", "nas::module", "10.0.0.12:22/srv", "u@nas-01:22/srv", `\\nas\share`, "//nas.example/share", `D:\backups`,
			"backups.s3.amazonaws.com/prod", "storage.googleapis.com/backups",
		},
		"placeholder": {
			"${STATE_DIRECTORY}/node", "$HOME/x", "/srv/$HOSTNAME", "$(pwd)/x", "/srv/b-$(date +%F)", "%APPDATA%/x", "/srv/%X%", "%DATA%",
			"/srv/${X:-y}", "../$X", "/srv/{{ name }}", "/srv/`date`", "$1", "/srv/$1/x", "%h/backups", "/srv/dunlin-%i",
			"/srv/b-%Y-%m-%d", "<dir>", "/srv/<cluster name>",
		},
		"did not expand": {"~", "~/x", "~ada/x"},
		"quotes":         {`"/srv/x"`, `'/srv/x'`, `/srv/"my data"/x`, `/srv/x"`, "“/srv/x”", `"./x"`},
	} {
		for _, path := range paths {
			err := CheckPath(path)
			if err == nil || !strings.Contains(err.Error(), want) || !strings.HasSuffix(err.Error(), ShellQuote(Escape(path))) {
				t.Errorf("%s: %v, want %q and the spelling that is allowed", path, err, want)
			}
			if err := CheckPath(Escape(path)); err != nil || filepath.Clean(Escape(path)) != filepath.Clean(path) {
				t.Errorf("%s is escaped as %s: %v", path, Escape(path), err)
			}
		}
	}
}

func TestInvisibleCharactersHaveNoEscape(t *testing.T) {
	for _, text := range []string{"data\r", "./data\r", "/./data\n", "./data ", " data", "a\tb", "\ufeffdata", "./da\u200bta", "a\x1b[D"} {
		if CheckPath(text) == nil || CheckValue(text) == nil {
			t.Errorf("%q is accepted", text)
		}
	}
}

func TestOrdinaryPathsAreAccepted(t *testing.T) {
	for _, path := range []string{
		"", "-", ".", "..", "data", "/var/lib/dunlin", "my backups/Ada's", "/mnt/c$/x", "cost$5", "100%", "caf%C3%A9%20x", "a~", "/srv/~x", "ada@home",
		"/srv/nas:/x", "a/b:c", "dump-2026-03-14T06:30:00+01:00", "2026-03-14 06:30/x", "06:30", "a-%2F", "a/%E2%82%AC", "at-$25", "a<b", "/mnt/s3.amazonaws.com/x",
		"/" + os.TempDir() + "/x",
	} {
		if err := CheckPath(path); err != nil || Escape(path) != path {
			t.Errorf("%s: %v", path, err)
		}
	}
}

func TestValues(t *testing.T) {
	for _, value := range []string{"$(ZONE)", "${ZONE}", "rack-$N", "%ZONE%", `"a"`, "'a'", "{{ .Values.zone }}", "<zone>", "%H"} {
		if CheckValue(value) == nil {
			t.Errorf("%s is accepted", value)
		}
	}
	for _, value := range []string{"", "eu-west-1a", "Ada's cluster", `Prod "EU"`, "fe80::1%eth0", "host:7481", "~x"} {
		if err := CheckValue(value); err != nil {
			t.Errorf("%s: %v", value, err)
		}
	}
}

func TestASourceThatExistsWasMeant(t *testing.T) {
	t.Chdir(t.TempDir())
	if CheckSource("$x") == nil {
		t.Error("a missing file is accepted")
	}
	if err := os.WriteFile("$x", nil, 0o600); err != nil {
		t.Fatal(err)
	}
	if err := CheckSource("$x"); err != nil {
		t.Error(err)
	}
	if CheckPath("$x") == nil {
		t.Error("what an earlier mistake has created is accepted as a target")
	}
}
