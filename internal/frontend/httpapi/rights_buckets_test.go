package httpapi

import (
	"bytes"
	"cmp"
	"fmt"
	"net/url"
	"slices"
	"testing"

	"pgregory.net/rapid"

	"github.com/dunlindb/dunlin/coordinator"
	"github.com/dunlindb/dunlin/internal/model/record"
	"github.com/dunlindb/dunlin/ring/token"
)

func TestGrantsByBucket(t *testing.T) {
	f := start(t, newFakeStore(t), nil)
	buckets := []string{"carts", "carts2", "shop/a", "shop", "bucket:carts"}
	for i, c := range []struct {
		scope string
		opens []string
	}{
		{"bucket:carts", []string{"carts"}},
		{"bucket:shop/*", []string{"shop/a"}},
		{"bucket:*", buckets},
		{"table:dunlin.kv", buckets},
		{"*", nil},
		{"carts", nil},
		{"stream:bucket:carts", nil},
		{"prefix:bucket:", nil},
	} {
		login := f.users.Add(fmt.Sprint("u", i), "read "+c.scope, "write "+c.scope)
		for _, bucket := range buckets {
			want := 403
			if slices.Contains(c.opens, bucket) {
				want = 200
			}
			inPath, inQuery := "/v1/kv/"+url.PathEscape(bucket)+"/k", "/v1/kv?key=k&bucket="+url.QueryEscape(bucket)
			got := []int{
				f.do("PUT "+inPath, "v", login).StatusCode,
				f.do("PUT "+inQuery, "v", login).StatusCode,
				f.do("GET "+inPath, "", login).StatusCode,
				f.do("GET "+inQuery, "", login).StatusCode,
				f.do("GET /v1/keys?bucket="+url.QueryEscape(bucket), "", login).StatusCode,
				f.statusesOf("", []string{fmt.Sprintf(`{"bucket":%q,"key":"k"}`, bucket)}, login)[0],
				f.writeMany("", []string{fmt.Sprintf(`{"bucket":%q,"key":"k","data":""}`, bucket)}, login)[0].Status,
				f.do("DELETE "+inPath, "", login).StatusCode,
				f.do("DELETE "+inQuery, "", login).StatusCode,
			}
			if !slices.Equal(got, slices.Repeat([]int{want}, len(got))) {
				t.Errorf("with %s, the requests for %q get %v, want %d", c.scope, bucket, got, want)
			}
		}
		if all := f.do("GET /v1/keys", "", login); (all.StatusCode == 200) != (len(c.opens) == len(buckets)) {
			t.Errorf("with %s, a listing of all buckets gets %d: %s", c.scope, all.StatusCode, all.body)
		}
	}
}

func TestABatchAuditsEachRefusedBucketOnce(t *testing.T) {
	f := start(t, newFakeStore(t), nil)
	login := f.users.Add("u", "write bucket:b")
	items := []string{putItem("k", "v")}
	for i := range 50 {
		items = append(items, fmt.Sprintf(`{"bucket":"logins","key":"%d","delete":true}`, i))
	}
	got := f.writeMany("", items, login)
	if lines := f.users.Audited(); got[0].Status != 200 || got[1].Status != 403 || got[50].Status != 403 || len(lines) != 1 {
		t.Errorf("%+v are audited as %q", got, lines)
	}
}

func TestTheCheckedBucketIsTheOneServed(t *testing.T) {
	f := start(t, newFakeStore(t), nil)
	f.want(f.do("PUT /v1/kv/logins/k", "secret"), 200)
	login := f.users.Add("carts", "read bucket:carts")
	f.want(f.do("GET /v1/kv/logins/k?bucket=carts", "", login), 403)
	f.want(f.do("GET /v1/kv/carts/k?bucket=logins", "", login), 400)
	f.want(f.do("GET /v1/kv?bucket=carts&bucket=logins&key=k", "", login), 400)
	f.want(f.do("GET /v1/keys?bucket=carts&bucket=logins", "", login), 400)
}

// TestACursorNamesNoKeyOfAnotherBucket lets each page end after one round of its scan, mostly at a foreign key.
func TestACursorNamesNoKeyOfAnotherBucket(t *testing.T) {
	key := func(bucket string, i int) []byte {
		return record.AppendCompositeKey(nil, []byte(bucket), fmt.Append(nil, "key", i))
	}
	rapid.Check(t, func(t *rapid.T) {
		var stored, want, listed [][]byte
		for i, bucket := range rapid.SliceOfN(rapid.SampledFrom([]string{"carts", "logins", "logins"}), 1, 60).Draw(t, "buckets") {
			stored = append(stored, key(bucket, i))
		}
		slices.SortFunc(stored, func(a, b []byte) int { return cmp.Compare(token.Of(a), token.Of(b)) })
		isOwn := func(partition []byte) bool { return bytes.Contains(partition, []byte("carts")) }
		want = slices.DeleteFunc(slices.Clone(stored), func(p []byte) bool { return !isOwn(p) })
		looks := rapid.IntRange(2, 9).Draw(t, "looks")
		req := &coordinator.ScanRequest{First: token.Min}
		for pages := 0; ; pages++ {
			if pages > 20*len(stored) {
				t.Fatal("the listing does not end")
			}
			rest := slices.DeleteFunc(slices.Clone(stored), func(p []byte) bool {
				return token.Of(p) < req.First || token.Of(p) <= token.Of(req.After.Partition)
			})
			page := &coordinator.ScanResult{}
			for _, p := range rest[:min(looks, len(rest))] {
				page.End.Partition = p
				if isOwn(p) {
					page.Partitions = append(page.Partitions, coordinator.Partition{Key: p})
					listed = append(listed, p)
				}
			}
			if len(rest) <= looks {
				break
			}
			cursor := keysCursor(req, page, func(bucket string) bool { return bucket == "carts" })
			req = &coordinator.ScanRequest{First: token.Min}
			if err := continueAt(req, cursor); err != nil {
				t.Fatal(err)
			}
			if after := req.After.Partition; after != nil && !isOwn(after) || req.First == token.Of(page.End.Partition) {
				t.Fatalf("the cursor %s gives away %q", cursor, page.End.Partition)
			}
		}
		if !slices.EqualFunc(listed, want, bytes.Equal) {
			t.Fatalf("%q are listed, want %q", listed, want)
		}
	})
}
