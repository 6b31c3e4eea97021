package main

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/dunlindb/dunlin/internal/backup"
	"github.com/dunlindb/dunlin/internal/backup/objstore"
	"github.com/dunlindb/dunlin/internal/model/schema"
)

// storeEmptyBackup stores a backup of tables without rows, and returns its id.
func storeEmptyBackup(t *testing.T, dir string, tables ...*schema.Table) string {
	t.Helper()
	w, err := backup.Open(objstore.Dir(dir)).Begin(t.Context(), backup.Options{Started: time.Now()})
	if err != nil {
		t.Fatal(err)
	}
	var contents backup.Contents
	for _, table := range tables {
		contents.Tables = append(contents.Tables, backup.Table{Definition: table})
	}
	m, err := w.Commit(t.Context(), contents)
	if err != nil {
		t.Fatal(err)
	}
	return m.ID
}

func TestPassingOverTheNewestBackupIsReported(t *testing.T) {
	dir, builtin := t.TempDir(), schema.Builtin(1, "dc").Tables
	old, newest := storeEmptyBackup(t, dir, builtin...), storeEmptyBackup(t, dir, builtin[0])
	warns := func(want string, args ...string) {
		t.Helper()
		var out, loud strings.Builder
		run(t.Context(), args, &out, &loud)
		if strings.Contains(loud.String(), "passing over") != (want != "") || !strings.Contains(loud.String(), want) {
			t.Errorf("%q: want %q:\n%s", args, want, &loud)
		}
	}
	warns("", "backup", "export", dir, "--table", "dunlin.events")
	warns("", "backup", "export", dir, "--table", "dunlin.kv", "--backup", old)
	warns(newest+", does not have all the tables", "backup", "export", dir, "--table", "dunlin.kv")
	if err := os.Remove(filepath.Join(dir, newest, "manifest.json")); err != nil {
		t.Fatal(err)
	}
	warns(newest+", is unfinished", "restore", dir, "--node", "127.0.204.250:1") // it fails for want of a node
}
