package storage

import (
	"bytes"
	"math"
	"testing"
	"testing/synctest"

	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/dunlindb/dunlin/internal/format/words"
	"github.com/dunlindb/dunlin/internal/model/record"
	"github.com/dunlindb/dunlin/storage/internal/runs"
)

// TestSearchShowsOverwrittenFragments: only the old version has the word. That version lies in a run, or
// in an ordinary key, which a column scan merges with the generations before it looks for words.
func TestSearchShowsOverwrittenFragments(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const sealed, ordinary = 7, searchedEvents + 6
		e := fillSearched(t, vfs.NewMem())
		defer e.Close()
		old := record.Row{Liveness: record.Live(1, 0, 0), Cells: []record.Cell{{Column: runs.DataColumn, Timestamp: 1, Value: []byte("a pin")}}}
		succeed(t, e.rows.Merge(searchedKey(ordinary), old.Append(nil), nil))

		for n, word := range map[int]string{sealed: "needle", ordinary: "pin"} {
			writeSearched(t, e, n, n+1, 2)
			rows := rowFinder{limit: math.MaxInt}
			for _, visitor := range []SearchVisitor{&rows, &columnFinder{rowFinder: rows, onlyRows: true}} {
				shown := 0
				q := searchForAll()
				q.WordSet = words.New([][]words.Word{{{Text: []byte(word)}}})
				q.OnFragment = func(key, fragment, merged []byte) error {
					shown++
					if !bytes.Equal(key, searchedKey(n)) || !bytes.Contains(fragment, []byte(word)) || bytes.Contains(merged, []byte(word)) {
						t.Errorf("%T, %s: got %q of %q", visitor, word, fragment, merged)
					}
					return nil
				}
				_, err := e.Search(t.Context(), &q, visitor)
				if err != nil || shown != 1 {
					t.Errorf("%T, %s: %d fragments were shown: %v", visitor, word, shown, err)
				}
			}
		}
	})
}
