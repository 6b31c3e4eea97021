package expiry

import (
	"encoding/json"
	"slices"
	"testing"
	"time"

	"pgregory.net/rapid"

	"github.com/dunlindb/dunlin/internal/backup/coverage"
	"github.com/dunlindb/dunlin/internal/model/schema"
)

// TestRecordsStayFewAndForgetNothing also passes the list through JSON, which changes invalid UTF-8.
func TestRecordsStayFewAndForgetNothing(t *testing.T) {
	letter := rapid.SampledFrom([]string{"a", "b", "/", "é", "è", "\xff"})
	rapid.Check(t, func(t *rapid.T) {
		var list, added Records
		var streams []string
		for range rapid.IntRange(1, 80).Draw(t, "count") {
			stream := ""
			for _, l := range rapid.SliceOfN(letter, 3, 6).Draw(t, "stream") {
				stream += l
			}
			from := rapid.Int64Range(0, 100).Draw(t, "from")
			r := OfTTL([]byte(stream), coverage.Span{From: from, To: from + 1}, time.Unix(rapid.Int64Range(1, 100).Draw(t, "ends"), 0))
			list.Add(r)
			added, streams = append(added, r), append(streams, stream)
		}
		encoded, _ := json.Marshal(list)
		if err := json.Unmarshal(encoded, &list); err != nil || len(list) > ttlRecordsMax {
			t.Fatalf("%d records: %v", len(list), err)
		}
		for i, r := range added {
			if !slices.ContainsFunc(list.Within(r.Times).Due(r.TTLEnds), func(own Record) bool { return own.Concerns(streams[i:i+1], "") }) {
				t.Fatalf("%+v has forgotten %+v", list, r)
			}
		}
	})
}

func TestWhichSelectorsARuleConcerns(t *testing.T) {
	rule := OfRules(schema.StreamRules{{Prefix: "shop/", Days: 3, Cutoff: 100}, {Prefix: "shop/audit/"}})[0]
	for prefix, want := range map[string]bool{"": true, "sh": true, "shop/cart": true, "shop/audit": true, "shop/audit/1": false, "shops": false} {
		if got := rule.Concerns(nil, prefix); got != want {
			t.Errorf("the prefix %q: %v", prefix, got)
		}
	}
	if rule.Concerns([]string{"sh", "shop/audit/1"}, "") || rule.Concerns([]string{}, "") {
		t.Error("it concerns names that it does not govern")
	}
}
