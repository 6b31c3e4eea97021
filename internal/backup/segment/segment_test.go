package segment

import (
	"bytes"
	"fmt"
	"maps"
	"math"
	"slices"
	"testing"

	"pgregory.net/rapid"

	"github.com/dunlindb/dunlin/internal/model/record"
	"github.com/dunlindb/dunlin/internal/test/kit"
	"github.com/dunlindb/dunlin/ring/token"
)

func TestKeysSortLikeStorageKeys(t *testing.T) {
	shape := record.Shape{Table: 1}
	small := rapid.SliceOfN(rapid.SampledFrom([]byte{0, 1, 2, 0xff}), 0, 3)
	rapid.Check(t, func(t *rapid.T) {
		var keys, stored [2][]byte
		for i := range keys {
			tok := token.Token(rapid.Int64Range(-1, 1).Draw(t, "token"))
			partition := append([]byte{}, small.Draw(t, "partition")...)
			suffix := append([]byte{}, small.Draw(t, "suffix")...)
			key := AppendRowKey(nil, tok, partition, suffix)
			if p, err := key.Parse(); err != nil || p.Token != tok || !bytes.Equal(p.Partition, partition) || !bytes.Equal(p.Suffix, suffix) || p.Suffix == nil {
				t.Fatalf("%x is parsed as %+v, %v", key, p, err)
			}
			if bytes.Compare(TokenKey(tok), key) >= 0 || bytes.Compare(key, AppendEndKey(nil, tok, partition)) >= 0 {
				t.Fatalf("%x is not between its token and the end of its partition", key)
			}
			keys[i] = key
			stored[i], _ = shape.AppendRowKey(nil, tok, partition, suffix)
		}
		if bytes.Compare(keys[0], keys[1]) != bytes.Compare(stored[0], stored[1]) {
			t.Fatalf("%x and %x sort unlike their storage keys", keys[0], keys[1])
		}
	})
}

func TestMalformedSpansAreRefused(t *testing.T) {
	end := AppendEndKey(nil, 5, []byte("p"))
	for name, span := range map[string]Span{
		"short token":       {After: Key{1, 2, 3}},
		"cut partition":     {Until: end[:len(end)-1]},
		"bytes after end":   {Until: append(slices.Clone(end), 0)},
		"empty":             {After: end, Until: end},
		"ends before start": {After: end, Until: TokenKey(5)},
	} {
		if span.Check() == nil {
			t.Errorf("%s: accepted", name)
		}
	}
}

// version is a row's value and its timestamp.
type version struct {
	value  string
	newest int64
}

// build reads rows by key, and returns the parts and the rows of each.
func build(opts Options, rows map[string]version) (parts []Part, contents []map[string]string) {
	b := NewBuilder(opts)
	for _, key := range slices.Sorted(maps.Keys(rows)) {
		b.Add(Key(key), []byte(rows[key].value), rows[key].newest)
	}
	parts, _ = b.Finish(nil)
	for _, p := range parts {
		content := map[string]string{}
		for key, value := range p.Rows() {
			content[string(key)] = string(value)
		}
		contents = append(contents, content)
	}
	return parts, contents
}

func layersOf(parts []Part) (layers []Layer) {
	for _, p := range parts {
		layers = append(layers, p.Layer)
	}
	return layers
}

// TestLayersAreExact changes rows with any timestamps. What is kept and what is new must together
// be the rows, each once, and a second look must keep everything.
func TestLayersAreExact(t *testing.T) {
	timestamp := rapid.OneOf(rapid.Int64Range(-3, 20), rapid.SampledFrom([]int64{math.MinInt64, math.MaxInt64}))
	rapid.Check(t, func(t *rapid.T) {
		rows := map[string]version{}
		opts := Options{Size: DefaultSize}
		var chunks []map[string]string
		for round := range 6 {
			for range rapid.IntRange(0, 6).Draw(t, "changes") {
				key := fmt.Sprint(rapid.IntRange(0, 15).Draw(t, "key"))
				newest := timestamp.Draw(t, "timestamp")
				rows[key] = version{value: fmt.Sprint(round, newest), newest: newest}
				if rapid.IntRange(0, 3).Draw(t, "delete") == 0 {
					delete(rows, key)
				}
			}
			opts.Started = timestamp.Draw(t, "started")
			parts, contents := build(opts, rows)
			count := 0
			for i, p := range parts {
				if p.Kept >= 0 {
					contents[i] = chunks[p.Kept]
				}
				for key, value := range contents[i] {
					count++
					if rows[key].value != value {
						t.Fatalf("layer %d has %s=%s, and the table %v", i, key, value, rows[key])
					}
				}
			}
			chunks = contents
			opts.Previous = layersOf(parts)
			if err := CheckLayers(opts.Previous); err != nil || count != len(rows) {
				t.Fatalf("%d of %d rows; %v", count, len(rows), err)
			}
			again, _ := build(opts, rows)
			if slices.ContainsFunc(again, func(p Part) bool { return p.Kept < 0 }) {
				t.Fatal("a layer is stored again though nothing has changed")
			}
		}
	})
}

func TestWhatAChangeCosts(t *testing.T) {
	rows := map[string]version{"a": {"1", 10}, "c": {"1", 11}, "e": {"1", 12}}
	opts := Options{Size: DefaultSize}
	step := func(what string, started int64, want string) {
		t.Helper()
		opts.Started = started
		parts, contents := build(opts, rows)
		opts.Previous = layersOf(parts)
		var stored []map[string]string
		for i, p := range parts {
			if p.Kept < 0 {
				stored = append(stored, contents[i])
			}
		}
		if got := fmt.Sprint(stored); got != want {
			t.Errorf("%s: stored %s, want %s", what, got, want)
		}
	}
	step("first", 19, "[map[a:1 c:1 e:1]]")
	rows["b"] = version{"2", 20}
	rows["d"] = version{"2", 31}
	step("appends, one during the backup", 29, "[map[b:2] map[d:2]]")
	rows["f"] = version{"3", 30}
	step("a write that was in flight", 39, "[map[d:2 f:3]]")
	delete(rows, "a")
	step("a deletion", 49, "[map[c:1 e:1]]")
	opts.Table++
	step("another table", 59, "[map[b:2 c:1 d:2 e:1 f:3]]")
}

// TestLayersOfWindowsAreExact is TestLayersAreExact for layers that are cut between windows. Rows share
// timestamps, and some backups cut as release 0.6 does.
func TestLayersOfWindowsAreExact(t *testing.T) {
	shape := kit.Days.Shape()
	timestamp := rapid.Map(rapid.Int64Range(1, 12), func(n int64) int64 { return 1000 * n })
	rapid.Check(t, func(t *rapid.T) {
		rows := map[string]version{}
		opts := Options{Size: DefaultSize, Shape: &shape}
		var chunks []map[string]string
		for round := range 6 {
			for range rapid.IntRange(0, 30).Draw(t, "changes") {
				partition := []byte{byte(rapid.IntRange(0, 3).Draw(t, "partition"))}
				key := string(AppendRowKey(nil, token.Of(partition), partition, kit.Days.Suffix(rapid.IntRange(1, 20).Draw(t, "day"))))
				newest := timestamp.Draw(t, "timestamp")
				row := record.Row{Cells: []record.Cell{{Column: kit.Column, Timestamp: newest, Value: []byte{byte(round)}}}}
				rows[key] = version{value: string(row.Append(nil)), newest: newest}
				if rapid.IntRange(0, 5).Draw(t, "delete") == 0 {
					delete(rows, key)
				}
			}
			opts.Started = timestamp.Draw(t, "started")
			opts.Cut = rapid.IntRange(0, 4).Draw(t, "cut") > 0
			parts, contents := build(opts, rows)
			stored := map[string]version{}
			count := 0
			for i, p := range parts {
				if p.Kept >= 0 {
					contents[i] = chunks[p.Kept]
				}
				for key, value := range contents[i] {
					count++
					stored[key] = version{value, rows[key].newest}
				}
			}
			chunks = contents
			opts.Previous = layersOf(parts)
			if err := CheckLayers(opts.Previous); err != nil || count != len(rows) || !maps.Equal(stored, rows) {
				t.Fatalf("%d rows are stored for %d; %v", count, len(rows), err)
			}
			again, _ := build(opts, rows)
			if slices.ContainsFunc(again, func(p Part) bool { return p.Kept < 0 }) {
				t.Fatal("a layer is stored again though nothing has changed")
			}
		}
	})
}
