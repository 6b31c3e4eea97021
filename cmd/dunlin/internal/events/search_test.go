package events

import (
	"net/http"
	"testing"

	"github.com/dunlindb/dunlin/client"
	"github.com/dunlindb/dunlin/internal/logql"
)

// TestPrefixBecomesASelector: it selects every name with the prefix, and lets nodes skip the others.
func TestPrefixBecomesASelector(t *testing.T) {
	for _, prefix := range []string{"", "shop/", `a.b(["\*`, "é|"} {
		plan, ok := (&eventSearch{name: prefix, many: true, options: client.ReadOptions{Limit: 1}}).planQuery()
		query, err := logql.Parse(plan.logql)
		if !ok || err != nil {
			t.Fatalf("%q: %v, %v", prefix, ok, err)
		}
		program := query.Programs()[0]
		_, known := program.Streams()
		if known != prefix || !program.MatchesStream([]byte(prefix+"x\ny")) || program.MatchesStream([]byte("other")) != (prefix == "") {
			t.Errorf("%q: %s has the prefix %q, or selects other streams", prefix, plan.logql, known)
		}
	}
}

func TestReadsReplaceOnlyAnAmbiguousQuery(t *testing.T) {
	for field, want := range map[string]bool{"query": true, "r": false} {
		if got := readsMaySucceed(&client.Problem{Status: http.StatusBadRequest, Field: field}); got != want {
			t.Errorf("400 for %s: %v", field, got)
		}
	}
}
