package health

import (
	"bytes"
	"encoding/json"
	"strings"
	"testing"

	"github.com/dunlindb/dunlin/client"
	"github.com/dunlindb/dunlin/cmd/dunlin/internal/cli"
	"github.com/dunlindb/dunlin/internal/frontend/admin"
)

func TestStatusSaysWhatStillWorks(t *testing.T) {
	const status = `{"catalog_version":9,"availability":{"ranges":1024,"placements":[{"keyspaces":["dunlin","shop"],"levels":[
		{"level":"one","reads":{},"writes":{}},
		{"level":"local_quorum","datacenter":"dc2","reads":{},"writes":{"needed":["a"]}},
		{"level":"quorum","reads":{"needed":["a"]},"writes":{"needed":["a"]}},
		{"level":"all","reads":{"failing_ranges":768,"needed":["a"]},"writes":{"failing_ranges":1024}}]}]}}`
	const want = `
LEVEL                READS                       WRITES   ONE MORE FAILURE CAN STOP  KEYSPACES
one                  succeed                     succeed  -                          dunlin, shop
local_quorum in dc2  succeed                     succeed  writes                     dunlin, shop
quorum               succeed                     succeed  reads and writes           dunlin, shop
all                  FAIL in 768 of 1024 ranges  FAIL     reads                      dunlin, shop
`
	var out strings.Builder
	if err := cli.Show(&out, cli.OutputFlag{}, json.RawMessage(status), printStatus); err != nil || !strings.Contains(out.String(), want) {
		t.Errorf("%v: the status is\n%s", err, &out)
	}
}

// TestStatusEscapesNamesInAPipe: only a terminal escapes all that is written to it.
func TestStatusEscapesNamesInAPipe(t *testing.T) {
	const name = "rack 1\x1b[2J\nWARNING: forged"
	dead := admin.Member{ID: "461eee54", Zone: name, Datacenter: name}
	s := admin.Status{
		Cluster: name, Version: name, CatalogVersion: 9, Unready: []string{name}, Warnings: []string{name},
		Members: []admin.Member{dead}, Replacing: dead.ID, Change: &client.ChangeProgress{Waiting: []string{name}},
	}
	var out strings.Builder
	if err := printStatus(&out, s); err != nil || strings.Contains(out.String(), "\x1b") {
		t.Errorf("%v: the status is %q", err, &out)
	}
}

// TestStatusWithoutCluster: a node that has found no cluster says so, and why, and lists
// nothing.
func TestStatusWithoutCluster(t *testing.T) {
	var out bytes.Buffer
	if err := printStatus(&out, admin.Status{Node: "7abcdef0-9d1e-4000-8000-000000000004", Unready: []string{"not joined"}}); err != nil {
		t.Fatal(err)
	}
	if s := out.String(); !strings.HasPrefix(s, "no cluster yet\n") || !strings.HasSuffix(s, "NOT READY: not joined\n") {
		t.Errorf("it says:\n%s", s)
	}
}

func TestStatusSaysUpToWhenReplicasHaveConverged(t *testing.T) {
	for convergence, want := range map[string]string{
		`{"until":"2027-01-09T15:20:31Z","age_seconds":14.2}`:                               "2027-01-09 15:20:31Z (15s ago)",
		`{"until":"2027-01-09T15:20:31Z","age_seconds":600,"obstacle":"n3 did not report"}`: "2027-01-09 15:20:31Z (10m0s ago), and no further, because n3 did not report",
		`{"obstacle":"a topology change is in progress"}`:                                   "unknown, because a topology change is in progress",
	} {
		var out strings.Builder
		status := json.RawMessage(`{"catalog_version":9,"convergence":` + convergence + `}`)
		err := cli.Show(&out, cli.OutputFlag{}, status, printStatus)
		if err != nil || !strings.Contains(out.String(), "\nreplicas converged up to: "+want+"\n") {
			t.Errorf("%v: the status is\n%s", err, &out)
		}
	}
}
