package main

import (
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"github.com/dunlindb/dunlin/client"
)

func TestAFailedMergeIsExplainedByTheNodeOrElseByTheCommand(t *testing.T) {
	for name, c := range map[string]struct {
		refusal  client.Problem
		explains bool
	}{
		"a reason":  {refusal: client.Problem{Reason: client.ReasonMergeUnfinished, Detail: "any words"}},
		"no reason": {refusal: client.Problem{Detail: "any words"}, explains: true},
	} {
		node := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			var step client.MergeOptions
			_ = json.NewDecoder(r.Body).Decode(&step)
			if step.After == "" {
				fmt.Fprint(w, `{"table":"ks.t","id":7,"next":"key"}`)
				return
			}
			c.refusal.Status = http.StatusConflict
			w.Header().Set("Content-Type", "application/problem+json")
			w.WriteHeader(c.refusal.Status)
			_ = json.NewEncoder(w).Encode(c.refusal)
		}))
		var loud strings.Builder
		code := run(t.Context(), []string{"table", "undrop", "ks.t", "--merge", "--admin", node.URL}, io.Discard, &loud)
		node.Close()
		explains := strings.Contains(loud.String(), "To repeat it")
		if code != 1 || explains != c.explains || !strings.Contains(loud.String(), c.refusal.Detail) {
			t.Errorf("%s: %d %q", name, code, &loud)
		}
	}
}
