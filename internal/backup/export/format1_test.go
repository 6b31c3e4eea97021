package export

import (
	"fmt"
	"os"
	"slices"
	"strings"
	"testing"

	"github.com/dunlindb/dunlin/internal/backup"
	"github.com/dunlindb/dunlin/internal/backup/objstore"
	"github.com/dunlindb/dunlin/internal/backup/rowchunk"
)

// testdata/format1/backups was written by "dunlin backup create", after first.cql and again after
// second.cql, with a user, some events and some values besides. rows has what the cluster then
// returned. Never make these files again: they stand for the backups that users have, which every
// release must read. A new format gets a directory of its own.
func openFormat1(t *testing.T) (*backup.Repository, *backup.Manifest) {
	t.Helper()
	repo := backup.Open(objstore.Dir("testdata/format1/backups"))
	m, err := repo.Find(t.Context(), "", nil)
	if err != nil {
		t.Fatal(err)
	}
	return repo, m
}

func TestFormat1IsIntact(t *testing.T) {
	repo, m := openFormat1(t)
	results, err := repo.Verify(t.Context(), backup.VerifyOptions{Read: true})
	want := []backup.Verified{{ID: "20261226T051740Z-0141e518", Rows: 19}, {ID: "20261226T051741Z-717db3a7", Rows: 21}}
	if err != nil || fmt.Sprint(results) != fmt.Sprint(want) {
		t.Errorf("got %v (%v), want %v", results, err, want)
	}
	if len(m.Tables) != 8 || len(m.Keyspaces) != 2 || len(m.Types) != 1 || len(m.Users) != 1 {
		t.Fatalf("%d tables, %d keyspaces, %d types and %d users", len(m.Tables), len(m.Keyspaces), len(m.Types), len(m.Users))
	}
	if user := m.Users[0]; user.Name != "pilot" || len(user.Secrets) != 1 || len(user.Grants) != 1 {
		t.Errorf("the user is %+v", user)
	}
}

func TestFormat1IsExported(t *testing.T) {
	repo, m := openFormat1(t)
	sorted := func(text string) string { return strings.Join(slices.Sorted(strings.Lines(text)), "") }
	for _, table := range m.Tables {
		want, err := os.ReadFile("testdata/format1/rows/" + table.Name() + ".ndjson")
		if err != nil {
			t.Fatal(err)
		}
		// That value has a TTL of a day, which the cluster's output does not show.
		want = []byte(strings.Replace(string(want), `"text/html"}`, `"text/html", "expires": "2026-12-27T05:17:40Z"}`, 1))
		var got strings.Builder
		_, err = Table(t.Context(), repo, m, &got, Options{Table: table.Name(), Now: m.Finished})
		if err != nil || sorted(got.String()) != sorted(string(want)) {
			t.Errorf("%s: %v, got\n%swant\n%s", table.Name(), err, &got, want)
		}
	}
}

// An export does not show timestamps, ingest times and most TTLs.
func TestFormat1HasItsStamps(t *testing.T) {
	repo, m := openFormat1(t)
	for table, want := range map[string][]string{
		"port.stamps": {
			"marker {1700000000000001 0 0}", "2 {1700000000000001 0 0}", "3 {-5 86400 1798348659}",
			"marker {7 3600 1798265859}", "2 {7 3600 1798265859}",
			"3 {1700000000000002 0 0}",
		},
		"dunlin.events": {"ingested 1798262260084480", "ingested 1798262260084480", "ingested 1798262260389555"},
	} {
		var got []string
		visit := func(r *rowchunk.Record) error {
			if table == "dunlin.events" {
				got = append(got, fmt.Sprint("ingested ", r.Cells[0].Ingested))
				return nil
			}
			if r.HasMarker {
				got = append(got, fmt.Sprint("marker ", r.Marker))
			}
			for _, c := range r.Cells {
				got = append(got, fmt.Sprint(c.Column, c.Stamp))
			}
			return nil
		}
		err := repo.ReadRecords(t.Context(), repo.Chunks(t.Context(), m, m.Table(table)), backup.Visitor{Record: visit})
		if err != nil || !slices.Equal(got, want) {
			t.Errorf("%s has %q (%v), want %q", table, got, err, want)
		}
	}
}
