package topology

import (
	"bytes"
	"errors"
	"strings"
	"testing"

	"github.com/dunlindb/dunlin/client"
	"github.com/dunlindb/dunlin/cmd/dunlin/internal/moves"
	"github.com/dunlindb/dunlin/internal/frontend/admin"
)

// TestNamesAndWarningsStayTextInAPipe: only a terminal escapes all that is written to it.
func TestNamesAndWarningsStayTextInAPipe(t *testing.T) {
	const name = "rack 1\x1b[2J\nWARNING: forged"
	dead := admin.Member{ID: "461eee54", Zone: name, Datacenter: name}
	s := admin.Status{
		Cluster: name, Version: name, CatalogVersion: 9, Unready: []string{name}, Warnings: []string{name},
		Members: []admin.Member{dead}, Replacing: dead.ID, Change: &client.ChangeProgress{Waiting: []string{name}},
	}
	plan := client.LayoutPlan{Warnings: []string{name}, Losses: []client.Loss{{Keyspace: name}}}
	invitation := client.Invitation{Replaces: &client.ReplacedMember{Zone: name}}
	var out bytes.Buffer
	if err := errors.Join(printLayoutStatus(&out, s), moves.PrintPlan(&out, plan), showInvitation(&out, invitation)); err != nil {
		t.Fatal(err)
	}
	printRecovery(&out, s, nil)
	printReplace(&out, s, client.ChangeRequest{Node: dead.ID})
	for line := range strings.Lines(out.String()) {
		if strings.Contains(line, "\x1b") {
			t.Errorf("not escaped: %q", line)
		}
	}
	if !strings.Contains(out.String(), "HOST:7481 --zone 'rack 1") {
		t.Errorf("the zone is more than one word of the command:\n%s", &out)
	}
}
