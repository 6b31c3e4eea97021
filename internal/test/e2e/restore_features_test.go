//go:build linux

package e2e

import (
	"errors"
	"strings"
	"testing"

	"github.com/dunlindb/dunlin/client"
	"github.com/dunlindb/dunlin/internal/backup/restore"
)

// A change of indexes alone makes a restored table differ from its backup. Their names do not
// count: those of a copy have a number.
func TestRestoreComparesIndexes(t *testing.T) {
	skipRestoreIfShort(t)
	parallel(t)
	n := startCluster(t, 1)[0]
	n.runCQL(`CREATE KEYSPACE ks WITH replication = {'class': 'SimpleStrategy', 'replication_factor': 1}
CREATE TABLE ks.t (k int PRIMARY KEY, a int, b int)
CREATE INDEX by_a ON ks.t (a)
INSERT INTO ks.t (k, a, b) VALUES (1, 2, 3)`)
	location := n.backUp()

	for _, c := range []struct {
		change string
		action restore.Action
		loses  string // the index that a note names
	}{
		{"", restore.ActionRestore, ""},
		{"", restore.ActionKeep, ""},
		{"DROP INDEX ks.by_a_1", restore.ActionRestore, ""},
		{"CREATE INDEX by_b ON ks.copy (b)", restore.ActionRestore, "by_b"},
		{"DROP INDEX ks.by_a_1\nCREATE INDEX by_a_1 ON ks.copy (a) USING 'sai'", restore.ActionRestore, "by_a_1"},
		{"DELETE FROM ks.copy WHERE k = 1", restore.ActionRestore, ""},
	} {
		n.runCQL(c.change)
		report := n.restore(location, "--table", "ks.t", "--as", "ks.copy", "--replace")
		if got := report.Tables[0].Action; got != c.action {
			t.Fatalf("after %q, the action is %q, want %q", c.change, got, c.action)
		}
		_, lost, _ := strings.Cut(strings.Join(report.Notes, "\n"), "and loses ")
		if lost, _, _ = strings.Cut(lost, ":"); lost != c.loses {
			t.Errorf("after %q, the notes are %q, want the loss of %q", c.change, report.Notes, c.loses)
		}
		requireSameLines(t, "the indexed query", n.selectAll("SELECT JSON k FROM ks.copy WHERE a = 2"), []string{`{"k": 1}`})
	}
}

// The versions in a backup are current again after its restore, and later ones are not.
func TestConditionsAfterARestore(t *testing.T) {
	skipRestoreIfShort(t)
	parallel(t)
	n := startCluster(t, 1)[0]
	c := connect(t, 1, n)
	writes := map[string]func(client.Condition) (version string, err error){
		"value": func(cond client.Condition) (string, error) {
			v, err := c.PutIf(t.Context(), "b", "k", client.Value{}, 0, cond)
			return v.Version, err
		},
		"stream": func(cond client.Condition) (string, error) {
			appended, err := c.AppendIf(t.Context(), "s", []client.Event{{Data: []byte("1")}}, cond)
			return appended.ID, err
		},
	}
	mustWrite := func(name string, cond client.Condition) client.Condition {
		t.Helper()
		version, err := writes[name](cond)
		if err != nil {
			t.Fatalf("the %s, with %+v: %v", name, cond, err)
		}
		return client.Condition{Match: version}
	}

	backedUp := map[string]client.Condition{}
	for name := range writes {
		backedUp[name] = mustWrite(name, client.Condition{NoneMatch: true})
	}
	location := n.backUp()
	later := map[string]client.Condition{}
	for name := range writes {
		later[name] = mustWrite(name, backedUp[name])
	}
	n.restore(location, "--replace")

	for name, write := range writes {
		if _, err := write(later[name]); !errors.Is(err, client.ErrConditionFailed) {
			t.Errorf("the %s, with its version from after the backup: %v", name, err)
		}
		mustWrite(name, backedUp[name])
	}
}
