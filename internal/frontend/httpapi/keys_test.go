package httpapi

import (
	"slices"
	"testing"

	"github.com/dunlindb/dunlin/client"
)

func TestListKeys(t *testing.T) {
	f := start(t, newFakeStore(t), nil)
	for _, path := range []string{"b/a", "b/ab", "b/a%F4%8F%BF%BF", "b/b", "b/deleted", "bb/a"} {
		f.want(f.do("PUT /v1/kv/"+path, "value"), 200)
	}
	f.want(f.do("PUT /v1/kv/b/empty", ""), 200)
	f.want(f.do("DELETE /v1/kv/b/deleted", ""), 200)
	c, err := client.New(client.Config{Nodes: []string{f.url}})
	if err != nil {
		t.Fatal(err)
	}
	defer c.Close()
	for o, want := range map[client.KeyOptions][]string{
		{}:                          {"b a", "b ab", "b a\U0010FFFF", "b b", "b empty", "bb a"},
		{Bucket: "b", Level: "all"}: {"b a", "b ab", "b a\U0010FFFF", "b b", "b empty"},
		{Bucket: "b", Prefix: "a"}:  {"b a", "b ab", "b a\U0010FFFF"},
		{Bucket: "none"}:            nil,
	} {
		var got []string
		for k, err := range c.Keys(t.Context(), o) {
			if err != nil {
				t.Fatal(err)
			}
			got = append(got, k.Bucket+" "+k.Name)
		}
		slices.Sort(got)
		if !slices.Equal(got, want) {
			t.Errorf("%+v: %q, want %q", o, got, want)
		}
	}
	seen := map[any]int{}
	for query := ""; ; {
		page := f.want(f.do("GET /v1/keys?bucket=b&limit=2"+query, ""), 200)
		keys := page["keys"].([]any)
		for _, k := range keys {
			seen[k.(map[string]any)["key"]]++
		}
		if len(keys) > 2 {
			t.Errorf("a page of %d keys", len(keys))
		}
		if page["next"] == nil {
			break
		}
		query = "&cursor=" + page["next"].(string)
	}
	for key, n := range seen {
		if n != 1 || len(seen) != 5 {
			t.Errorf("%q is in %d pages, of %d keys", key, n, len(seen))
		}
	}
	for _, query := range []string{"bucket=", "cursor=", "cursor=!", "cursor=YWJj", "cursor=t.", "cursor=t.9223372036854775808", "limit=0", "prefix=%FF", "r=some"} {
		f.want(f.do("GET /v1/keys?"+query, ""), 400)
	}
}
