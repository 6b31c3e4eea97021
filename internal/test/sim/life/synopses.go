package life

import (
	"net/http"

	"github.com/cockroachdb/pebble/v2"
	"github.com/cockroachdb/pebble/v2/sstable"
	"github.com/cockroachdb/pebble/v2/sstable/colblk"

	"github.com/dunlindb/dunlin/internal/test/sim/disk"
)

// isSynopsisKey knows the layout in docs/reference/storage-layouts.md: ff 01, the run's id, ff 03.
func isSynopsisKey(key []byte) bool {
	return len(key) > 8 && string(key[:2]) == "\xff\x01" && string(key[6:8]) == "\xff\x03"
}

// hasOnlySynopses reports whether a file is an intact table file with synopses, and with no other key or deletion.
func hasOnlySynopses(f disk.File) bool {
	synopses, others := 0, 0
	intact := isRowFile(f) && eachEntry(f, func(key, _ []byte, isSet bool) {
		if isSet && isSynopsisKey(key) {
			synopses++
		} else {
			others++
		}
	})
	return intact && synopses > 0 && others == 0
}

// eachEntry visits the keys of a table file, and one nil key if the file has range deletions. It reports
// whether the file is intact.
func eachEntry(f disk.File, visit func(key, value []byte, isSet bool)) bool {
	schema := colblk.DefaultKeySchema(pebble.DefaultComparer, 16)
	reader, err := sstable.NewMemReader(f.Content, sstable.ReaderOptions{
		KeySchemas: sstable.MakeKeySchemas(&schema), Mergers: map[string]*pebble.Merger{"dunlin.lww.v1": nil},
	})
	if err != nil {
		return false
	}
	defer reader.Close()
	iter, err := reader.NewIter(sstable.NoTransforms, nil, nil, sstable.AssertNoBlobHandles)
	if err != nil {
		return false
	}
	defer iter.Close()
	for kv := iter.First(); kv != nil; kv = iter.Next() {
		value, _, err := kv.Value(nil)
		if err != nil {
			return false
		}
		visit(kv.K.UserKey, value, kv.Kind() == pebble.InternalKeyKindSet)
	}
	if reader.Attributes.Has(sstable.AttributeRangeDels) {
		visit(nil, nil, false)
	}
	return iter.Error() == nil
}

// missingSynopses asks how many runs of the cluster lack synopses. With POST, the members also rewrite them.
func (w *world) missingSynopses(method string) (runs int, known bool) {
	r := adminRequest(nil, method, "/v1/synopses", nil)
	if method == http.MethodPost && w.chance(2) {
		r.query.Set("bytes_per_second", "1048576")
	}
	var report struct {
		Members []struct {
			Runs  int
			Error string
		}
	}
	known = w.fetch(r, &report)
	for _, member := range report.Members {
		runs += member.Runs
		known = known && member.Error == ""
	}
	return runs, known
}

// tendSynopses does what the commands of "dunlin synopses" do.
func (w *world) tendSynopses() { w.missingSynopses(oneOf(w.draw, http.MethodGet, http.MethodPost)) }
