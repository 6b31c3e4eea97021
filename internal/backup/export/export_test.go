package export

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/dunlindb/dunlin/internal/backup"
	"github.com/dunlindb/dunlin/internal/backup/objstore"
	"github.com/dunlindb/dunlin/internal/backup/rowchunk"
	"github.com/dunlindb/dunlin/internal/model/schema"
	"github.com/dunlindb/dunlin/internal/model/types"
)

var withStatic = &schema.Table{ID: 3, Keyspace: "ks", Name: "t", NextColumn: 5, Columns: []schema.Column{
	{ID: 1, Name: "p", Type: types.Text, Role: schema.Partition},
	{ID: 2, Name: "c", Type: types.Text, Role: schema.Clustering},
	{ID: 3, Name: "s", Type: types.Text, Role: schema.Static},
	{ID: 4, Name: "v", Type: types.Text, Role: schema.Regular},
}}

// backupOf stores records in chunks of a few.
func backupOf(t *testing.T, table *schema.Table, records []rowchunk.Record) (*backup.Repository, *backup.Manifest) {
	t.Helper()
	must := func(err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}
	store, err := objstore.Open(t.TempDir(), objstore.S3Options{})
	must(err)
	repo := backup.Open(store)
	w, err := repo.Begin(t.Context(), backup.Options{Started: time.Unix(1, 0)})
	must(err)
	segment := backup.Segment{Lineage: "l", Key: "k"}
	for some := range slices.Chunk(records, 3) {
		var e rowchunk.Encoder
		for i := range some {
			e.Add(&some[i])
		}
		data, err := e.Finish(nil)
		must(err)
		chunk, err := w.Store(t.Context(), data, int64(len(some)))
		must(err)
		segment.Chunks = append(segment.Chunks, chunk)
	}
	must(w.Add(t.Context(), segment))
	m, err := w.Commit(t.Context(), backup.Contents{Tables: []backup.Table{{Definition: table, Lineage: "l"}}})
	must(err)
	return repo, m
}

// TestStaticColumns: rows find their static row in any chunk, with any limit of memory.
func TestStaticColumns(t *testing.T) {
	const now = 100
	expired := rowchunk.Stamp{TTL: 1, Expiry: now}
	var records []rowchunk.Record
	var want []string
	var wantExpired int64
	for i := range 60 {
		p := fmt.Sprint("p", i)
		key := [][]byte{[]byte(p)}
		static := "null"
		if i%2 == 0 {
			static = `"of ` + p + `"`
			records = append(records, rowchunk.Record{Partition: key, Static: true, Cells: []rowchunk.Cell{{Column: 3, Value: []byte("of " + p)}}})
		}
		for c := range i % 3 {
			clustering := [][]byte{fmt.Append(nil, c)}
			records = append(records, rowchunk.Record{Partition: key, Clustering: clustering, HasMarker: true, Cells: []rowchunk.Cell{{Column: 4, Stamp: expired}}})
			want = append(want, fmt.Sprintf(`{"p": %q, "c": "%d", "s": %s, "v": null}`+"\n", p, c, static))
		}
		if i%3 == 0 && static != "null" {
			records = append(records, rowchunk.Record{Partition: key, Clustering: [][]byte{{'x'}}, HasMarker: true, Marker: expired})
			want = append(want, fmt.Sprintf(`{"p": %q, "c": null, "s": %s, "v": null}`+"\n", p, static))
			wantExpired++
		}
	}
	slices.Sort(want)
	rand.New(rand.NewPCG(1, 2)).Shuffle(len(records), func(i, j int) { records[i], records[j] = records[j], records[i] })
	repo, m := backupOf(t, withStatic, records)

	for _, limit := range []int64{0, 1000, 1} {
		var out strings.Builder
		counts, err := Table(t.Context(), repo, m, &out, Options{Table: "ks.t", Now: time.Unix(now, 0), staticBytes: limit})
		if got := slices.Sorted(strings.Lines(out.String())); err != nil || !slices.Equal(got, want) {
			t.Errorf("with %d bytes: %v\n%s\nwant\n%s", limit, err, got, want)
		}
		if counts != (Counts{Lines: int64(len(want)), Expired: wantExpired}) {
			t.Errorf("with %d bytes: %+v", limit, counts)
		}
	}
	if _, err := Table(t.Context(), repo, m, new(strings.Builder), Options{Table: "ks.t", Prefix: "p"}); err == nil {
		t.Error("a prefix is accepted for a table without streams")
	}
}
