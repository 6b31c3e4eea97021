package main

import (
	"encoding/json"
	"strings"
	"testing"
)

// TestLossIsShownFirst: without a terminal nothing is asked, and remove still needs --yes.
func TestLossIsShownFirst(t *testing.T) {
	const loss = "  keyspace plain: 256 ranges, 25.0 % of its partitions (tables a, b)\n"
	for line, begins := range map[string]bool{
		"node remove 461 --accept-data-loss":                 false,
		"node remove 461 --accept-data-loss --yes --dry-run": false,
		"node remove 461 --accept-data-loss --yes":           true,
		"node replace 461 --accept-data-loss":                true,
	} {
		f := newFakeCluster()
		out, _, err := f.command(t, line)
		if strings.Count(out, loss) != 1 || begins != (len(f.asked) == 1 && f.asked[0].AcceptDataLoss) || begins && err != nil {
			t.Errorf("%s: asked for %+v: %v\n%s", line, f.asked, err, out)
		}
	}
	out, loud, err := newFakeCluster().command(t, "node replace 461 --accept-data-loss -o json")
	if err != nil || !json.Valid([]byte(out)) || !strings.Contains(loud, loss) {
		t.Errorf("as JSON: %v\n%s\n%s", err, out, loud)
	}
}
