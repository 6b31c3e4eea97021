package cli

import (
	"errors"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/dunlindb/dunlin/client"
)

// runsIn makes a data directory look as if a node ran in it.
func runsIn(t *testing.T, dir, url, key string) string {
	t.Helper()
	write := func(name, text string) error { return os.WriteFile(filepath.Join(dir, name), []byte(text), 0o600) }
	if err := errors.Join(os.MkdirAll(dir, 0o700), write(client.URLFile, url), write(client.KeyFile, key)); err != nil {
		t.Fatal(err)
	}
	return dir
}

func TestAKeyGoesToItsOwnNode(t *testing.T) {
	t.Chdir(t.TempDir())
	runsIn(t, "dunlin-data", "http://127.0.0.1:7483", "of a node that was killed")
	if err := os.Chtimes("dunlin-data/"+client.KeyFile, time.Time{}, time.Now().Add(-time.Hour)); err != nil {
		t.Fatal(err)
	}
	runsIn(t, "dunlin-dev/n1", "http://127.0.0.1:7483", "first")
	runsIn(t, "dunlin-dev/n2", "http://127.0.0.2:7483", "second")
	for url, want := range map[string]string{"": "first", "http://localhost:7483/": "first", "https://127.0.0.2:7483": "second", "http://10.9.9.9:7483": ""} {
		if got := findLocal(url).Key; got != want {
			t.Errorf("%q gets the key %q", url, got)
		}
	}
	if _, err := (&AdminFlag{url: "http://10.9.9.9:7483", Dir: "dunlin-dev/n2"}).Client(); err == nil {
		t.Error("with --data-dir it goes anywhere")
	}
	if os.Chown("dunlin-dev/n2", os.Geteuid()+1, -1) == nil && findLocal("http://127.0.0.2:7483").Key != "" {
		t.Error("another account's directory is believed")
	}
}

// TestTheCAIsPrintedToItsOwnFile: the shell empties that first.
func TestTheCAIsPrintedToItsOwnFile(t *testing.T) {
	t.Chdir(t.TempDir())
	t.Setenv(client.CAVariable, os.DevNull)
	if _, err := (&AdminFlag{Dir: runsIn(t, "a", "http://127.0.0.1:7483", "key")}).Client(); err != nil {
		t.Error(err)
	}
	if _, err := (&AdminFlag{url: "https://10.0.0.1:7483"}).Client(); err == nil {
		t.Error("TLS goes without it")
	}
}

func TestNoPasswordCrossesTheNetworkUnasked(t *testing.T) {
	t.Setenv(client.UserVariable, "tugs")
	t.Setenv(client.PasswordVariable, "secret")
	for url, safe := range map[string]bool{"http://10.0.0.1:7480": false, "https://10.0.0.1:7480": true, "http://127.0.0.1:7480": true} {
		_, data := (&HTTPFlag{nodes: url}).Client()
		_, admin := (&AdminFlag{url: url}).Client()
		if (data == nil) != safe || (admin == nil) != safe {
			t.Errorf("%s: %v, %v", url, data, admin)
		}
	}
}

func TestMisreadVariablesExitWithTwo(t *testing.T) {
	for name, value := range map[string]string{
		"DUNLIN_NODE": `"127.0.0.1"`, "DUNLIN_DATA_DIR": "~/dunlin", "DUNLIN_CA": "${CREDENTIALS_DIRECTORY}/ca.pem",
	} {
		t.Run(name, func(t *testing.T) {
			t.Setenv(name, value)
			var port AdminFlag
			if _, err := port.Client(); err == nil || !strings.Contains(err.Error(), name+" is ") {
				t.Error(err)
			}
		})
	}
}
