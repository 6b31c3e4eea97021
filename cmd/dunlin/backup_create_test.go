package main

import (
	"net/http"
	"net/http/httptest"
	"strconv"
	"strings"
	"testing"
)

func TestBackupCreateUsage(t *testing.T) {
	for flags, want := range map[string]string{
		"--rate 100":   "with a unit",
		"--every 0":    "at least 1s",
		"--level any":  "give each_quorum",
		"--level most": "give each_quorum",
		"--table=":     "--table is empty",
	} {
		var out strings.Builder
		args := append([]string{"backup", "create", t.TempDir()}, strings.Fields(flags)...)
		if code := run(t.Context(), args, &out, &out); code != 2 || !strings.Contains(out.String(), want) {
			t.Errorf("%s: exit code %d: %s", flags, code, &out)
		}
	}
}

// systemd repeats a backup after exit code 1, and not after 2.
func TestAWrongPasswordIsNotRetried(t *testing.T) {
	t.Setenv("DUNLIN_USER", "backup")
	t.Setenv("DUNLIN_PASSWORD", "wrong")
	for status, want := range map[int]int{http.StatusUnauthorized: 2, http.StatusForbidden: 2, http.StatusServiceUnavailable: 1} {
		node := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) { w.WriteHeader(status) }))
		var out strings.Builder
		code := run(t.Context(), []string{"backup", "create", t.TempDir(), "--admin", node.URL}, &out, &out)
		node.Close()
		if code != want || !strings.Contains(out.String(), strconv.Itoa(status)) {
			t.Errorf("%d: exit code %d: %s", status, code, &out)
		}
	}
}
