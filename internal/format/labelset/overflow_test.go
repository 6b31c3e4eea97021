package labelset

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"testing"

	"pgregory.net/rapid"
)

// This name is stored, so no release may change it.
func TestNameWithOverflow(t *testing.T) {
	labels := []Label{{"sql", strings.Repeat("x", 1200)}, {"namespace", "prod"}, {"app", "db"}}
	name, moved, _ := Shorten("", labels)
	if want := `loki/default/prod/{__overflow__="4895b7b1f97c183a sql",app="db",namespace="prod"}`; name != want || !slices.Equal(moved, labels[:1]) {
		t.Errorf("got %s, want %s", name, want)
	}
}

func TestOverflowKeepsLongNamesApart(t *testing.T) {
	const start = "pod_annotation_kubernetes_io_"
	name, _, _ := Shorten("", []Label{{start + "config", strings.Repeat("x", 1200)}})
	inName, _ := AppendLabels(nil, []byte(name))
	overflow := OverflowOf(inName...)
	if string(overflow) != "pod_annotation_~fa28f57c" || !overflow.Has(start+"config") || overflow.Has(start+"owner") {
		t.Errorf("the overflow is %s", overflow)
	}
}

// Loki accepts 15 labels with names of 1,024 bytes and values of 2,048, and adds service_name.
// A set stays in its group, or is refused if that group is long.
func TestSetsWithinLokisLimitsComeBack(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		text := func(letters string, lengths ...int) string {
			return strings.Repeat(string(rapid.SampledFrom([]rune(letters)).Draw(t, "letter")), rapid.SampledFrom(lengths).Draw(t, "length"))
		}
		sent := map[string]string{}
		for i := range 16 {
			name := rapid.SampledFrom([]string{text("ab", 1, 30, 1022) + fmt.Sprint(i), fmt.Sprint("k", i), groupLabels[i%3]}).Draw(t, "name")
			sent[name] = text(`a/"`, 1, MaxFixedGroup, 300, 2048)
		}
		var labels []Label
		for _, name := range slices.Sorted(maps.Keys(sent)) {
			labels = append(labels, Label{name, sent[name]})
		}
		tenant := text("t", 1, maxTenant)
		name, moved, ok := Shorten(tenant, labels)
		group := groupLabelOf(labels).Value
		if !ok && len(group) > MaxFixedGroup {
			return
		}
		if !ok || len(name) > shortNameBytes || !strings.HasPrefix(name, GroupPrefix(tenant, group)) {
			t.Fatalf("the name is %q", name)
		}
		if again, _, _ := Shorten(tenant, rapid.Permutation(labels).Draw(t, "order")); again != name {
			t.Fatalf("the names are %s and %s", name, again)
		}
		inName, _ := AppendLabels(nil, []byte(name))
		got := map[string]string{}
		for _, l := range OverflowOf(inName...).AppendMoved(inName, AppendData(nil, nil, append(moved, Label{"trace", "t"}))) {
			got[string(l.Name)] = string(l.Value)
		}
		delete(got, OverflowLabel)
		if !maps.Equal(got, sent) {
			t.Fatalf("%s has the labels %.40q", name, got)
		}
	})
}
