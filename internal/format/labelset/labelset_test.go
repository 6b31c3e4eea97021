package labelset

import (
	"encoding/json"
	"maps"
	"slices"
	"strings"
	"testing"

	"pgregory.net/rapid"

	"github.com/dunlindb/dunlin/internal/format/jsonwalk"
)

// These names are stored, so no release may change them.
func TestNames(t *testing.T) {
	for _, c := range []struct {
		tenant string
		labels []Label
		want   string
	}{
		{"", []Label{{"app", "cart"}}, `loki/default/-/{app="cart"}`},
		{"shop", []Label{{"namespace", "prod"}, {"job", "a/b"}, {"app", ""}}, `loki/shop/prod/{job="a/b",namespace="prod"}`},
		{"a/b|c", []Label{{"job", "a/b"}}, `loki/a%2Fb%7Cc/a%2Fb/{job="a/b"}`},
		{"", []Label{{"k8s_namespace_name", "-"}, {"job", "x"}}, `loki/default/%2D/{job="x",k8s_namespace_name="-"}`},
		{"", []Label{{"path", "C:\\\"ö\"\n\x00\xff"}}, `loki/default/-/{path="C:\\\"ö\"\n\u0000` + "\uFFFD" + `"}`},
	} {
		if got, err := Name(c.tenant, c.labels); got != c.want || err != nil {
			t.Errorf("got %s, %v; want %s", got, err, c.want)
		}
	}
	for _, labels := range [][]Label{nil, {{"a", ""}}, {{"", "x"}}, {{"1a", "x"}}, {{"a.b", "x"}}, {{"a", "x"}, {"a", "y"}}} {
		if name, err := Name("", labels); err == nil {
			t.Errorf("%q has the name %s", labels, name)
		}
	}
}

func TestOrdinaryNamesAreNoLabelSets(t *testing.T) {
	for _, name := range []string{
		``, `loki/`, `loki/a/-/`, `loki/a/-/{`, `loki/a/-/{}`, `loki/a/-/{a=""}`, `loki/a/-/{a="x"`, `loki/a/-/{a="x\"}`,
		`loki/a/-/{a="x",}`, `loki/a/-/{a="x"}y`, `loki/a/-/{b="x",a="x"}`, `loki/a/-/{a="x",a="y"}`, `logs/a/-/{a="x"}`,
		`loki//-/{a="x"}`, `loki/%61/-/{a="x"}`,
		`loki/a/dev/{namespace="prod"}`, `loki/a/dev/{job="dev",namespace="prod"}`, `loki/a/dev/{a="x"}`,
	} {
		if set, ok := Parse(name); ok {
			t.Errorf("%s has the labels %v", name, set)
		}
	}
}

var awkward = rapid.OneOf(rapid.StringN(1, 8, -1), rapid.StringOfN(rapid.RuneFrom([]rune("\"\\/{},=-%a\n")), 1, 8, -1))

func drawLabels(t *rapid.T, least int) (labels []Label) {
	names := rapid.SampledFrom([]string{"_", "a", "a1", "job", "k8s_namespace_name", "namespace", "Z"})
	values := rapid.MapOfN(names, awkward, least, 5).Draw(t, "labels")
	for _, name := range slices.Sorted(maps.Keys(values)) {
		labels = append(labels, Label{name, values[name]})
	}
	return labels
}

func TestParseInvertsName(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		tenant, labels := awkward.Draw(t, "tenant"), drawLabels(t, 1)
		name, err := Name(tenant, rapid.Permutation(labels).Draw(t, "order"))
		set, ok := Parse(name)
		if err != nil || !ok || set.Tenant != tenant || !slices.Equal(set.Labels, labels) {
			t.Fatalf("%s (%v) has %q", name, err, set)
		}
		if other := awkward.Draw(t, "other"); strings.HasPrefix(name, Prefix(other)) != (other == tenant) {
			t.Fatalf("%s and the prefix %s", name, Prefix(other))
		}
	})
}

func TestSplitInvertsAppendData(t *testing.T) {
	objects := []string{`{}`, `{"a": "\u00fc"}`, ` {"a":1}`, "{\n}", `{"a":}`, `["x",{"a":"b"}]`, `"quoted"`, ``}
	rapid.Check(t, func(t *rapid.T) {
		line, metadata := rapid.OneOf(awkward, rapid.SampledFrom(objects)).Draw(t, "line"), drawLabels(t, 0)
		data := AppendData(nil, []byte(line), metadata)
		value, object := SplitData(data)
		if !json.Valid(data) || string(jsonwalk.Text(value, new([]byte))) != line {
			t.Fatalf("%s has the line %s", data, value)
		}
		var got map[string]string
		if err := json.Unmarshal(object, &got); len(metadata) > 0 && err != nil || len(got) != len(metadata) {
			t.Fatalf("%s has the metadata %s: %v", data, object, err)
		}
		for _, l := range metadata {
			if got[l.Name] != l.Value {
				t.Fatalf("%s has lost %q", data, l)
			}
		}
	})
}
