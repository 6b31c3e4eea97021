package life

import (
	"bytes"
	"context"
	"encoding/hex"
	"encoding/json"
	"strconv"
	"strings"
	"time"

	"github.com/dunlindb/dunlin/client"
	"github.com/dunlindb/dunlin/internal/backup/export"
)

// checkExport judges a table of a backup without a restore.
func (w *world) checkExport(saved *savedBackup, name string) {
	var out bytes.Buffer
	if _, err := export.Table(context.Background(), w.repo, saved.manifest, &out, export.Options{Table: name, Now: w.now()}); err != nil {
		w.violate(BrokenPromise, "export %s from the backup %s: %v", name, saved.manifest.ID, err)
		return
	}
	t := saved.tables[name]
	var rows [][]string
	for line := range bytes.Lines(out.Bytes()) {
		row, err := exportedRow(t, line)
		if err != nil {
			w.violate(WrongData, "an export of %s has a line that is no row of it: %v: %.200s", name, err, line)
			return
		}
		rows = append(rows, row)
	}
	w.note("  the export of %s has %d rows", name, len(rows))
	w.judgeTable(t, w.recognizeRows(t, rows), everyRow, w.reader(w.settings.quorum(), w.now()))
}

// exportedRow converts a line of an export to the columns that recognizeRows takes.
func exportedRow(t *table, line []byte) ([]string, error) {
	switch t.name {
	case eventsTable:
		var e client.Event
		err := json.Unmarshal(line, &e)
		return []string{e.Stream, e.ID, string(e.Data)}, err
	case valuesTable:
		return exportedValue(line)
	case countersTable:
		var r struct {
			K string
			V json.Number
		}
		err := json.Unmarshal(line, &r)
		return []string{r.K, r.V.String()}, err
	case itemsTable:
		var r struct {
			K, V string
			C    json.Number
		}
		err := json.Unmarshal(line, &r)
		return []string{r.K, r.C.String(), r.V}, err
	}
	var r struct{ K, C, V string }
	if err := json.Unmarshal(line, &r); err != nil {
		return nil, err
	}
	at, err := time.Parse("2006-01-02 15:04:05.000Z", r.C)
	return []string{r.K, strconv.FormatInt(at.UnixMilli(), 10), r.V}, err
}

func exportedValue(line []byte) ([]string, error) {
	var r struct{ Bucket, Key, Value string }
	if err := json.Unmarshal(line, &r); err != nil {
		return nil, err
	}
	value, err := hex.DecodeString(strings.TrimPrefix(r.Value, "0x"))
	return []string{r.Bucket, r.Key, string(value)}, err
}
