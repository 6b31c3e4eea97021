package main

import (
	"bytes"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync/atomic"
	"testing"
)

// TestAcceptLossNeedsConsent: a script is warned, and changes nothing without --yes or without a loss.
func TestAcceptLossNeedsConsent(t *testing.T) {
	for _, c := range []struct {
		phase, flag, says string
		code              int
		accepted          bool
	}{
		{"lost", "--yes=false", "add --yes", 1, false},
		{"lost", "--yes", "may reappear", 0, true},
		{"lost", "--yes", "accepted: node 0a1b2c3d has", 0, true},
		{"waiting", "--yes", "still locating the damage", 1, false},
		{"filling", "--yes", "no lost rows", 0, false},
	} {
		var accepted atomic.Bool
		server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			if r.Method == http.MethodPost && r.URL.Path == "/v1/repair/accept-loss" {
				accepted.Store(true)
			}
			fmt.Fprintf(w, `{"node":"0a1b2c3d-0000-4000-8000-000000000000","enabled":true,"quarantined":[{"range":7,"phase":%q}]}`, c.phase)
		}))
		var loud bytes.Buffer
		code := run(t.Context(), []string{"repair", "accept-loss", c.flag, "--admin", server.URL}, io.Discard, &loud)
		server.Close()
		if code != c.code || accepted.Load() != c.accepted || !strings.Contains(loud.String(), c.says) {
			t.Errorf("%s with %s: exit code %d, accepted %v: %s", c.phase, c.flag, code, accepted.Load(), &loud)
		}
	}
}
