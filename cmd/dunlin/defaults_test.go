package main

import (
	"io"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"testing"
)

func TestVerifyReadsADirectoryByDefault(t *testing.T) {
	location := t.TempDir()
	if err := os.CopyFS(location, os.DirFS("../../internal/backup/export/testdata/format1/backups")); err != nil {
		t.Fatal(err)
	}
	verify := func(wantCode int, want string, flags ...string) {
		t.Helper()
		var out strings.Builder
		code := run(t.Context(), append([]string{"backup", "verify", location}, flags...), &out, &out)
		if code != wantCode || !strings.Contains(out.String(), want) {
			t.Errorf("%q: exit code %d, want %d and %q:\n%s", flags, code, wantCode, want, &out)
		}
	}
	verify(0, "rows read")

	pack := filepath.Join(location, "20261226T051741Z-717db3a7", "packs", "000001")
	content, err := os.ReadFile(pack)
	if err != nil {
		t.Fatal(err)
	}
	content[len(content)/2] ^= 1
	if err := os.WriteFile(pack, content, 0o600); err != nil {
		t.Fatal(err)
	}
	verify(1, "DAMAGED")
	verify(0, "all files are there", "--read=false")
}

func TestGroupIsCreatedAtTheStartByDefault(t *testing.T) {
	bodies := make(chan string, 1)
	node := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		body, _ := io.ReadAll(r.Body)
		bodies <- string(body)
		w.Header().Set("Content-Type", "application/json")
		io.WriteString(w, `{"name":"g","created":true}`)
	}))
	defer node.Close()
	for flags, want := range map[string]string{"": `"from":"start"`, "--from now": `"from":"now"`, "--since now": `"from":"now"`} {
		var out strings.Builder
		if code := run(t.Context(), strings.Fields("group create g orders/* --http "+node.URL+" "+flags), &out, &out); code != 0 {
			t.Fatalf("%q: exit code %d: %s", flags, code, &out)
		}
		if body := <-bodies; !strings.Contains(body, want) {
			t.Errorf("%q: sent %s, want %s", flags, body, want)
		}
	}
}

func TestListOfTenantsIsRefused(t *testing.T) {
	node := httptest.NewServer(http.NotFoundHandler())
	defer node.Close()
	for _, command := range []string{"query", "event erase --yes"} {
		var out strings.Builder
		code := run(t.Context(), strings.Fields(command+` {app="cart"} --tenant shop|ops --http `+node.URL), &out, &out)
		if code != 2 || !strings.Contains(out.String(), "several tenants") {
			t.Errorf("%s: exit code %d: %s", command, code, &out)
		}
	}
}
