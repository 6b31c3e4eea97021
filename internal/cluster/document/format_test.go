package document

import (
	"encoding/json"
	"errors"
	"fmt"
	"reflect"
	"slices"
	"strings"
	"testing"

	"pgregory.net/rapid"

	"github.com/dunlindb/dunlin/internal/model/schema"
)

// pieces cuts a bundle.
func pieces(t testing.TB, bundle []byte) (all [][]byte) {
	t.Helper()
	for len(bundle) > 0 {
		piece, rest, err := cutPiece(bundle)
		if err != nil {
			t.Fatal(err)
		}
		all, bundle = append(all, piece), rest
	}
	return all
}

func encoded(t testing.TB, d *Document, before *Encoded) *Encoded {
	t.Helper()
	e, err := Encode(d, before)
	if err != nil {
		t.Fatal(err)
	}
	return e
}

// TestFormats: documents of a newer format are refused with what to do, also if they do not
// fit at all, and so are those of an older one.
func TestFormats(t *testing.T) {
	d := loaded(t, 3, 3)
	all := pieces(t, encoded(t, &d, nil).Bundle(nil, 0))
	with := func(old, new string) []byte {
		root := strings.Replace(string(all[0]), old, new, 1)
		return AddParts(AddParts(nil, [][]byte{[]byte(root)}), all[1:])
	}
	if e, err := Decode(with("", "")); err != nil || !reflect.DeepEqual(e.Doc.Schema, d.Schema) || !reflect.DeepEqual(e.Doc.Layout, d.Layout) {
		t.Errorf("%v: another document came back", err)
	}
	now := fmt.Sprintf(`"format":%d`, FormatOf(schema.OldestFeatureLevel))
	for name, newer := range map[string][]byte{
		"a newer one":          with(now, `"format":99`),
		"one of another shape": AddParts(nil, [][]byte{[]byte(`{"format":99,"cluster":["?"],"layout":7}`)}),
	} {
		var unknown *FormatError
		if _, err := Decode(newer); !errors.As(err, &unknown) || !strings.Contains(err.Error(), "run a newer release") {
			t.Errorf("%s: %v", name, err)
		}
	}
	for name, bad := range map[string][]byte{
		"an older one":       with(now, `"format":2`),
		"one of other bytes": []byte(`{"format":2,"layout":{"members":[]}}`),
		"an old root":        AddParts(nil, [][]byte{[]byte(`{"format":2,"layout":{"members":[]}}`)}),
		"half of one":        with("", "")[:900],
		"nothing":            nil,
	} {
		var invalid *InvalidError
		if _, err := Decode(bad); !errors.As(err, &invalid) {
			t.Errorf("%s: %v", name, err)
		}
	}
}

// TestParts: a change of one table costs the root and that table; who lacks more is told what.
func TestParts(t *testing.T) {
	d := loaded(t, 3, 3)
	before := encoded(t, &d, nil)
	next := d.Clone()
	sloppy := true
	var err error
	if next.Schema, _, err = next.Schema.WithSettings("dunlin", "kv", schema.Settings{Sloppy: &sloppy}); err != nil {
		t.Fatal(err)
	}
	next.Number++
	next.Schema.Stamp(&d.Schema, next.Number)
	after := encoded(t, &next, before)
	bundle := after.Bundle(before, 0)
	if got := pieces(t, bundle); len(got) != 3 {
		t.Fatalf("%d pieces", len(got))
	}
	if few := after.Bundle(before, 1); len(pieces(t, few)) != 1 || HashOf(few) != after.Hash || HashOf(bundle) != after.Hash {
		t.Error("a bundle without parts is of another document, or has some")
	}
	read, err := Decode(bundle, before)
	if err != nil || !read.Doc.Schema.Table(schema.KVTable).Sloppy || !reflect.DeepEqual(read.Doc.Schema, next.Schema) {
		t.Errorf("%v: %+v", err, read)
	}
	var lacking *LackingError
	if _, err := Decode(bundle); !errors.As(err, &lacking) || len(lacking.Parts) != 2 {
		t.Fatalf("without the layout and the events: %v", err)
	}
	for _, hash := range lacking.Parts {
		bundle = AddParts(bundle, [][]byte{before.Part(hash).Raw})
	}
	if again, err := Decode(bundle); err != nil || again.Hash != after.Hash {
		t.Errorf("with them: %v", err)
	}
}

// TestLaterFieldsAreKept: whatever a later version has written into any object of a document
// is there after this version has changed the document, unless the object is gone.
func TestLaterFieldsAreKept(t *testing.T) {
	base := loaded(t, 3, 3)
	whole := encoded(t, &base, nil)
	rapid.Check(t, func(t *rapid.T) {
		added := map[string]bool{}
		retold := func(raw []byte, change func(map[string]any)) []byte {
			var tree map[string]any
			if err := json.Unmarshal(raw, &tree); err != nil {
				t.Fatal(err)
			}
			change(tree)
			scatter(t, tree, added)
			raw, err := json.Marshal(tree)
			if err != nil {
				t.Fatal(err)
			}
			return raw
		}
		nothing := func(map[string]any) {}
		parts := [][]byte{retold(whole.layout.Raw, nothing)}
		var group []byte
		for _, table := range whole.groups[0].tables {
			raw := retold(table.Raw, nothing)
			hash := PartHash(raw)
			parts, group = append(parts, raw), append(group, hash[:]...)
		}
		parts = append(parts, group)
		root := retold(whole.Root, func(tree map[string]any) {
			tree["layout"], tree["schema"].(map[string]any)["tables"] = PartHash(parts[0]), []Hash{PartHash(group)}
		})
		bundle := AddParts(AddParts(nil, [][]byte{root}), parts)
		before, err := Decode(bundle)
		if err != nil {
			t.Fatal(err)
		}
		next := before.Doc.Clone()
		next.Number++
		next.Name = "renamed"
		next.Layout.Members[1].HTTP = "elsewhere:7480"
		for _, table := range []string{"events", "kv"} {
			sloppy := rapid.Bool().Draw(t, "changes "+table)
			if next.Schema, _, err = next.Schema.WithSettings("dunlin", table, schema.Settings{Sloppy: &sloppy}); err != nil {
				t.Fatal(err)
			}
		}
		next.Schema.Stamp(&before.Doc.Schema, next.Number)
		after, err := Encode(&next, before)
		if err != nil {
			t.Fatal(err)
		}
		read, err := Decode(after.Bundle(nil, 0))
		if err != nil || read.Doc.Name != "renamed" || read.Doc.Layout.Members[1].HTTP != "elsewhere:7480" || !reflect.DeepEqual(read.Doc.Schema, next.Schema) {
			t.Fatalf("%v: the change is lost: %+v", err, read)
		}
		text := string(after.Bundle(nil, 0))
		for name := range added {
			if !strings.Contains(text, `"`+name+`":`) {
				t.Fatalf("%s is lost", name)
			}
		}
	})
}

// scatter adds fields to objects of a tree, as a later version may.
func scatter(t *rapid.T, tree any, added map[string]bool) {
	switch v := tree.(type) {
	case map[string]any:
		for _, name := range sortedNames(v) {
			if name != "factors" { // a map by datacenter: its names are data
				scatter(t, v[name], added)
			}
		}
		if rapid.IntRange(0, 3).Draw(t, "add") == 0 {
			name := fmt.Sprintf("later%d", len(added))
			v[name], added[name] = map[string]any{"id": 1 << 60, "why": "?"}, true
		}
	case []any:
		for _, element := range v {
			scatter(t, element, added)
		}
	}
}

func sortedNames(v map[string]any) (names []string) {
	for name := range v {
		names = append(names, name)
	}
	slices.Sort(names)
	return names
}
