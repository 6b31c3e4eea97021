package httpapi

import (
	"encoding/base64"
	"encoding/json"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/dunlindb/dunlin/client"
	"github.com/dunlindb/dunlin/internal/quorum"
	"github.com/dunlindb/dunlin/internal/test/kit"
)

// putItem is a put in the bucket b, with further fields such as `"ttl":"1h"`.
func putItem(key, data string, fields ...string) string {
	put := fmt.Sprintf(`"bucket":"b","key":%q,"data":%q`, key, base64.StdEncoding.EncodeToString([]byte(data)))
	return "{" + strings.Join(append([]string{put}, fields...), ",") + "}"
}

func deleteItem(key string) string    { return fmt.Sprintf(`{"bucket":"b","key":%q,"delete":true}`, key) }
func writesOf(items ...string) string { return `{"writes":[` + strings.Join(items, ",") + `]}` }

type writeResult struct {
	Status, Acks          int
	Timestamp, Superseded int64
	Receipt               *client.Receipt
	Error                 *client.Problem
}

// writeMany sends some writes in one request, and returns the result of each.
func (f *front) writeMany(query string, items []string, headers ...string) []writeResult {
	f.t.Helper()
	r := f.do("POST /v1/write?"+query, writesOf(items...), append(headers, jsonType)...)
	f.want(r, 200)
	var body struct{ Results []writeResult }
	if err := json.Unmarshal([]byte(r.body), &body); err != nil || len(body.Results) != len(items) {
		f.t.Fatalf("%d items: %v: %s", len(items), err, r.body)
	}
	return body.Results
}

// wantValue checks a key of the bucket b. An empty text stands for an absent key.
func (f *front) wantValue(key, want string, headers ...string) {
	f.t.Helper()
	r := f.do("GET /v1/kv/b/"+key, "", headers...)
	isAbsent := r.StatusCode == 404 && want == ""
	if !isAbsent && (r.StatusCode != 200 || r.body != want) {
		f.t.Errorf("%s: %d %.100q, want %.100q", key, r.StatusCode, r.body, want)
	}
}

func TestManyWritesShareOneCommit(t *testing.T) {
	store := newFakeStore(t)
	f := start(t, store, nil)
	f.want(f.do("PUT /v1/kv/b/old", "v"), 200)
	items := []string{deleteItem("old"), putItem("typed", "\x00\xff", `"content_type":" image/png"`), putItem("empty", "")}
	for len(items) < writesMax {
		items = append(items, putItem(fmt.Sprint(len(items)), fmt.Sprint("v", len(items))))
	}
	for i, result := range f.writeMany("w=all&receipt=1", items) {
		if result.Status != 200 || result.Acks != 3 || result.Timestamp == 0 || result.Receipt == nil {
			t.Fatalf("item %d: %+v", i, result)
		}
	}
	if want := []int{1, writesMax}; !slices.Equal(store.commits, want) {
		t.Errorf("the commits have %v rows, want %v", store.commits, want)
	}
	f.wantValue("old", "")
	f.wantValue("255", "v255")
	if r := f.do("GET /v1/kv/b/typed", ""); r.body != "\x00\xff" || r.Header.Get("Content-Type") != "image/png" {
		t.Errorf("%q, %v", r.body, r.Header)
	}
	if r := f.do("GET /v1/kv/b/empty", ""); r.StatusCode != 200 || r.body != "" {
		t.Errorf("an empty value: %d %q", r.StatusCode, r.body)
	}
	f.writeMany("", nil)
}

func TestAnInvalidWriteFailsAlone(t *testing.T) {
	f := start(t, newFakeStore(t), func(c *Config) { c.ValueBytes = 100 })
	for item, want := range map[string]string{
		`{"key":"k","data":""}`:                                       "400 bucket",
		`{"bucket":"b","data":""}`:                                    "400 key",
		`{"bucket":"b","key":"k"}`:                                    "400 data",
		`{"bucket":"b","key":"k","data":null,"delete":false}`:         "400 data",
		`{"bucket":"b","key":"k","delete":true,"ttl":"1h"}`:           "400 delete",
		putItem("k", "v", `"delete":true`):                            "400 delete",
		putItem("k", "v", `"ttl":""`):                                 "400 ttl",
		putItem("k", "v", `"ttl":"-1s"`):                              "400 ttl",
		putItem("k", "v", `"expires":""`):                             "400 expires",
		putItem("k", "v", `"expires":"2020-01-01T00:00:00Z"`):         "400 expires",
		putItem("k", "v", `"ttl":"1h"`, `"expires":"never"`):          "400 expires",
		putItem("k", "v", `"content_type":"a/"`):                      "400 content_type",
		putItem("k", "v", `"content_type":"a/b; c=\"\u0000\""`):       "400 content_type",
		putItem("k", "v", `"content_type":"a/b;\r\nSet-Cookie=a"`):    "400 content_type",
		putItem("k", strings.Repeat("v", 101)):                        "413 value",
		putItem(strings.Repeat("k", DefaultConfig().KeyBytes+1), "v"): "413 key",
	} {
		results := f.writeMany("", []string{putItem("before", "1"), item, putItem("after", strings.Repeat("v", 100))})
		if p := results[1].Error; p == nil || fmt.Sprint(results[1].Status, " ", p.Field) != want || p.MayHaveApplied {
			t.Errorf("%.100s: %+v, want %s", item, p, want)
		}
		if results[0].Status != 200 || results[2].Status != 200 {
			t.Errorf("%.100s has failed the others: %+v", item, results)
		}
	}
	f.wantValue("k", "")
}

func TestMalformedWritesStoreNothing(t *testing.T) {
	store := newFakeStore(t)
	f := start(t, store, nil)
	good := putItem("good", "v")
	tooMany := make([]string, writesMax+1)
	for i := range tooMany {
		tooMany[i] = deleteItem(fmt.Sprint(i))
	}
	for body, advice := range map[string]string{
		"":                                 "cannot be read",
		"{}":                               "writes is missing",
		"[" + good + "]":                   "wrong type",
		writesOf(good) + "{}":              "cannot be read",
		writesOf(good)[:30]:                "cannot be read",
		writesOf(tooMany...):               "more than 256",
		writesOf(good, deleteItem("good")): "twice, in the items 0 and 1",

		writesOf(good, `{"bucket":"b","key":"\u0067ood","data":""}`): "twice",
		writesOf(good, `{"bucket":"b","key":17,"data":""}`):          "writes.1.key has a value of the wrong type",
		writesOf(good, `{"bucket":"b","key":"k","data":"a"}`):        "writes.1.data must be a string in base64",
		writesOf(good, `{"bucket":"b","key":"\ud800","data":""}`):    "cannot be read",
		writesOf(good, `{"bucket":"b","key":"`+"\xff"+`"}`):          "cannot be read",
		writesOf(good, putItem("k", "v", `"key":"other"`)):           "cannot be read",
		writesOf(good, putItem("k", "v", `"if_match":"1"`)):          "writes.1.if_match is an unknown field",

		writesOf(good, putItem("k", "v", `"ttl":1800`)):           `writes.1.ttl has a value of the wrong type: give a string with a duration, such as \"30m\"`,
		writesOf(good, putItem("k", "v", `"expires":1799999999`)): "writes.1.expires has a value of the wrong type: give a string with a time, such as",
		writesOf(good, `{"bucket":"b","key":"k","delete":"yes"}`): "writes.1.delete has a value of the wrong type: give true or false",
	} {
		if r := f.do("POST /v1/write", body, jsonType); r.StatusCode != 400 || !strings.Contains(r.body, advice) {
			t.Errorf("%.100q: %d %s", body, r.StatusCode, r.body)
		}
	}
	f.want(f.do("POST /v1/write", writesOf(good)), 415)
	f.want(f.do("POST /v1/write", writesOf(good), jsonType, "If-Match: *"), 400)
	f.want(f.do("POST /v1/write?ttl=1h", writesOf(good), jsonType), 400)
	if w := f.serveAlone(writeManyRoute, writesOf(good)+strings.Repeat(" ", writesBodyBytes), false, jsonType); w.Code != 413 {
		t.Errorf("a large body: %d %s", w.Code, w.Body)
	}
	if len(store.commits) > 0 {
		t.Errorf("refused requests have made the commits %v", store.commits)
	}
	f.writeMany("", []string{putItem("largest", strings.Repeat("v", DefaultConfig().ValueBytes))})
}

func TestEachWriteHasItsOwnRights(t *testing.T) {
	f := start(t, newFakeStore(t), nil)
	items := []string{putItem("k", "v"), deleteItem("other"), putItem("", "v")}
	logins := map[string]string{}
	for i, grant := range []string{"write *", "read table:dunlin.kv", "append table:dunlin.kv"} {
		logins[grant] = f.users.Add(fmt.Sprint("u", i), grant)
		if got := f.writeMany("", items, logins[grant]); got[0].Status != 403 || got[1].Status != 403 {
			t.Errorf("with %s: %+v", grant, got)
		}
	}
	f.want(f.do("POST /v1/write", writesOf(items...), jsonType), 401)
	f.wantValue("k", "", logins["read table:dunlin.kv"])

	f.writeMany("", items, f.users.Add("writer", "write table:dunlin.kv"))
	f.wantValue("k", "v", logins["read table:dunlin.kv"])
	if rows := kit.Metric(t, f.users.Metrics, "dunlin_user_written_rows_total", "writer"); rows != 2 {
		t.Errorf("two valid items count as %v rows", rows)
	}
}

func TestAWriteThatLacksReplicasIsInDoubt(t *testing.T) {
	store := newFakeStore(t)
	store.rowError = func(row int) error {
		return []error{&quorum.TimeoutError{Need: 2, Write: true}, nil}[row]
	}
	f := start(t, store, nil)
	// A delete is not in the group of a put.
	results := f.writeMany("", []string{putItem("", "v"), putItem("k", "v"), deleteItem("other")})
	if p := results[1].Error; results[0].Status != 400 || results[1].Status != 504 || !p.MayHaveApplied || results[2].Status != 200 {
		t.Errorf("%+v", results)
	}
}

func TestWritesWithoutAQuorumCloseTheirConnection(t *testing.T) {
	for _, c := range []struct {
		failure error
		closes  bool
	}{
		{nil, false},
		{&quorum.OverloadedError{}, false},
		{&quorum.UnavailableError{Need: 2, Alive: 1}, true},
	} {
		store := newFakeStore(t)
		store.rowError = func(int) error { return c.failure }
		f := start(t, store, nil)
		r := f.do("POST /v1/write", writesOf(putItem("", "v"), putItem("k", "v")), jsonType)
		if r.StatusCode != 200 || r.Close != c.closes {
			t.Errorf("after %v: status %d, closed: %t", c.failure, r.StatusCode, r.Close)
		}
	}
}

func TestARefusalOfAnItemDoesNotQuoteAnOverlongBucket(t *testing.T) {
	f := start(t, newFakeStore(t), nil)
	login := f.users.Add("u", "read bucket:b", "write bucket:b")
	item := `{"bucket":"` + strings.Repeat("<", 100_000) + `","key":"k"}`
	for route, body := range map[string]string{readManyRoute: readsOf(item), writeManyRoute: writesOf(item)} {
		if r := f.do(route, body, jsonType, login); !strings.Contains(r.body, `"status":413`) || len(r.body) > 1000 {
			t.Errorf("%s: %d bytes: %.200s", route, len(r.body), r.body)
		}
	}
}

func TestASupersededWriteIsNamedAlone(t *testing.T) {
	f := start(t, newFakeStore(t), nil)
	items := []string{putItem("replaced", "first"), putItem("deleted", "first"), putItem("kept", "first")}
	first := f.writeMany("", items)[0].Timestamp
	newer := []int64{
		int64(f.want(f.do("PUT /v1/kv/b/replaced", "second"), 200)["timestamp"].(float64)),
		int64(f.want(f.do("DELETE /v1/kv/b/deleted", ""), 200)["timestamp"].(float64)),
		0,
	}
	for i, result := range f.writeMany("", items, headerTimestamp+": "+strconv.FormatInt(first, 10)) {
		if result.Status != 200 || result.Timestamp != first || result.Superseded != newer[i] {
			t.Errorf("item %d of the retry: %+v, want it superseded by %d", i, result, newer[i])
		}
	}
	f.wantValue("replaced", "second")
	f.wantValue("deleted", "")
	f.wantValue("kept", "first")
}

func TestAWriteOvertakesATimestampThatIsAhead(t *testing.T) {
	f := start(t, newFakeStore(t), nil)
	ahead := time.Now().Add(4 * time.Second).UnixMicro()
	f.want(f.do("PUT /v1/kv/b/ahead", "first", headerTimestamp+": "+strconv.FormatInt(ahead, 10)), 200)
	results := f.writeMany("", []string{putItem("other", "v"), putItem("ahead", "second")})
	if results[1].Timestamp <= ahead || results[1].Superseded != 0 {
		t.Errorf("%+v, want a timestamp above %d", results, ahead)
	}
	f.wantValue("ahead", "second")
	if stored := f.do("GET /v1/kv/b/other", "").Header.Get(headerTimestamp); stored != strconv.FormatInt(results[0].Timestamp, 10) {
		t.Errorf("the other value has the timestamp %s: %+v", stored, results)
	}
}
