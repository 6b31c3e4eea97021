package httpapi

import (
	"encoding/json"
	"fmt"
	"net/http"
	"net/url"
	"reflect"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"

	"github.com/dunlindb/dunlin/client"
	"github.com/dunlindb/dunlin/internal/quorum"
)

const absentID = "5bb8c44c-e712-11f1-8080-80809253c8f0"

func eventItem(stream, id string) string { return fmt.Sprintf(`{"stream":%q,"id":%q}`, stream, id) }
func valueItem(key string) string        { return fmt.Sprintf(`{"bucket":"b","key":%q}`, key) }
func readsOf(items ...string) string     { return `{"reads":[` + strings.Join(items, ",") + `]}` }

// statusesOf sends some reads in one request, and returns the status of each.
func (f *front) statusesOf(query string, items []string, headers ...string) (statuses []int) {
	f.t.Helper()
	body := f.want(f.do("POST /v1/read?"+query, readsOf(items...), append(headers, jsonType)...), 200)
	for _, result := range body["results"].([]any) {
		statuses = append(statuses, int(result.(map[string]any)["status"].(float64)))
	}
	return statuses
}

func TestEachReadHasItsOwnRightsAndStatus(t *testing.T) {
	f := start(t, newFakeStore(t), nil)
	const foreign = `loki/bank/-/{app="vault"}`
	var items []string
	for _, stream := range []string{"s", "other", foreign} {
		id := f.want(f.post(url.PathEscape(stream), `{"data":1}`), 201)["id"].(string)
		items = append(items, eventItem(stream, id))
	}
	f.want(f.do("PUT /v1/kv/b/k", "v"), 200)
	items = append(items, valueItem("k"), eventItem("s", absentID), valueItem("absent"), eventItem("s", "17"), `{"stream":"s","key":"k"}`, `{}`)
	expect := func(query string, want []int, headers ...string) {
		t.Helper()
		if got := f.statusesOf(query, items, headers...); !slices.Equal(got, want) {
			t.Errorf("with %q and %q: %v, want %v", query, headers, got, want)
		}
	}
	expect("r=all", []int{200, 200, 200, 200, 404, 404, 400, 400, 400})
	expect("r=9", []int{400, 400, 400, 400, 400, 400, 400, 400, 400})
	expect("r=one", []int{200, 200, 403, 200, 404, 404, 400, 400, 400}, asShop)
	expect("", []int{200, 403, 403, 403, 404, 403, 400, 400, 400}, f.users.Add("events", "read s"))
	expect("", []int{403, 403, 403, 200, 403, 404, 403, 400, 400}, f.users.Add("values", "read table:dunlin.kv"))
	expect("", []int{403, 403, 403, 403, 403, 403, 403, 400, 400}, f.users.Add("appender", "append s"))
	f.want(f.do("POST /v1/read", readsOf(items...), jsonType), 401)

	stranger := f.users.Add("stranger", "read nothing")
	f.users.Audited()
	f.statusesOf("", slices.Repeat(items[2:4], 100), stranger)
	if lines := f.users.Audited(); len(lines) != 2 {
		t.Errorf("two denials have left %d audit lines", len(lines))
	}
}

func TestMalformedReadsAreRefused(t *testing.T) {
	f := start(t, newFakeStore(t), nil)
	one := readsOf(valueItem("k"))
	for body, advice := range map[string]string{
		"": "cannot be read", "{}": "reads is missing", "[" + valueItem("k") + "]": "wrong type", `{"reads":["k"]}`: "wrong type",
		`{"reads":[{"bucket":"b","key":"\ud800"}]}`: "surrogate", `{"reads":[{"bucket":"b","key":17}]}`: "reads.0.key has",
		`{"reads":[{"name":"k"}]}`: "unknown field", one + one: "more than one", one + "]": "more than one", one[:20]: "cannot be read",
		readsOf(`{"bucket":"b","key":"` + "\xff" + `"}`):         "UTF-8",
		readsOf(slices.Repeat([]string{valueItem("k")}, 257)...): "more than 256",
	} {
		if r := f.do("POST /v1/read", body, jsonType); r.StatusCode != 400 || !strings.Contains(r.body, advice) {
			t.Errorf("%.40q: %d %s", body, r.StatusCode, r.body)
		}
	}
	f.want(f.do("POST /v1/read", one), 415)
	if p := f.want(f.do("POST /v1/read?r=most", one, jsonType), 400); p["field"] != "r" {
		t.Errorf("a wrong level: %v", p)
	}
	f.statusesOf("", []string{`{"bucket":"\uFFFD","key":"` + "\ufffd" + `\ud83d\ude00"}`})
	if got := f.statusesOf("", nil); len(got) > 0 {
		t.Errorf("no reads have the results %v", got)
	}
}

func TestReadsEndAtTheirLimitOfBytes(t *testing.T) {
	f := start(t, newFakeStore(t), nil)
	const size, keys = 900 << 10, 40
	f.want(f.do("PUT /v1/kv/b/k", strings.Repeat("x", size)), 200)
	// With the default timeout, a slow machine reaches the limit of time first.
	statuses := f.statusesOf("timeout=5m", slices.Repeat([]string{valueItem("k")}, keys))
	slices.Sort(statuses)
	if want := slices.Concat(slices.Repeat([]int{200}, 4), slices.Repeat([]int{503}, keys-4)); !slices.Equal(statuses, want) {
		t.Errorf("statuses %v", statuses)
	}
	values, err := f.goClient("", func(*client.Config) {}).GetMany(t.Context(), "b", slices.Repeat([]string{"k"}, 8), "")
	if err != nil || slices.ContainsFunc(values, func(v *client.Value) bool { return v == nil || len(v.Data) != size }) {
		t.Errorf("the client has not fetched the rest: %v", err)
	}
}

// countedReads counts shared reads, and can refuse them as a proxy that lets only GET pass.
type countedReads struct {
	http.RoundTripper
	shared  atomic.Int64
	proxied bool
}

func (c *countedReads) RoundTrip(r *http.Request) (*http.Response, error) {
	if r.URL.Path == "/v1/read" {
		c.shared.Add(1)
		if c.proxied {
			return &http.Response{StatusCode: http.StatusMethodNotAllowed, Header: http.Header{}, Body: http.NoBody}, nil
		}
	}
	return c.RoundTripper.RoundTrip(r)
}

func TestMergedReadsEqualSingleOnes(t *testing.T) {
	for _, proxied := range []bool{false, true} {
		f := start(t, newFakeStore(t), nil)
		const calls = 120
		streamOf := func(i int) string { return []string{"own/a", "own/ü\"", "own/b", "forbidden", "own/\xff"}[i%5] }
		ids := slices.Repeat([]string{absentID}, calls)
		for i := 0; i < calls; i += 2 {
			if i%5 < 4 {
				ids[i] = f.want(f.post(url.PathEscape(streamOf(i)), fmt.Sprintf("{\"type\":\"t\",\"data\":[%d,\n1.50]}", i)), 201)["id"].(string)
			}
			f.want(f.do(fmt.Sprint("PUT /v1/kv/b/", i), strings.Repeat("\x00\xff", i), "Content-Type: a/b"), 200)
		}
		login := f.users.Add("u", "read own/*", "read table:dunlin.kv")
		counted := &countedReads{RoundTripper: f.client.Transport, proxied: proxied}
		merging := f.goClient(login, func(c *client.Config) { c.HTTP = &http.Client{Transport: counted} })
		single := f.goClient(login, func(c *client.Config) { c.Batching = client.BatchingOff })
		read := func(c *client.Client, i int) string {
			ev, eventErr := c.Event(t.Context(), streamOf(i), ids[i], "all")
			value, valueErr := c.Get(t.Context(), "b", fmt.Sprint(i), "all")
			problems, _ := json.Marshal([]error{eventErr, valueErr})
			return fmt.Sprintf("%+v %+v %s", ev, value, problems)
		}

		var results [calls]string
		var callers sync.WaitGroup
		for i := range calls {
			callers.Go(func() { results[i] = read(merging, i) })
		}
		callers.Wait()
		for i := range calls {
			if want := read(single, i); results[i] != want {
				t.Errorf("read %d, proxied %t:\n%s\nwant\n%s", i, proxied, results[i], want)
			}
		}
		if shared := counted.shared.Load(); shared == 0 || shared > calls {
			t.Errorf("%d requests were shared", shared)
		}

		before := counted.shared.Load()
		events, err := merging.ReadEvents(t.Context(), []client.EventRef{{Stream: streamOf(0), ID: ids[0]}, {Stream: streamOf(1), ID: ids[1]}}, "")
		first, _ := single.Event(t.Context(), streamOf(0), ids[0], "")
		if err != nil || !reflect.DeepEqual(events, []*client.Event{&first, nil}) || (counted.shared.Load() == before) != proxied {
			t.Errorf("proxied %t: %v, %v, after %d shared requests", proxied, events, err, counted.shared.Load()-before)
		}
		if _, err := merging.ReadEvents(t.Context(), []client.EventRef{{Stream: "forbidden", ID: absentID}}, ""); err == nil {
			t.Error("a forbidden event counts as missing")
		}
	}
}

func TestReadsWithoutAQuorumCloseTheirConnection(t *testing.T) {
	for _, c := range []struct {
		failure error
		closes  bool
	}{
		{nil, false},
		{&quorum.OverloadedError{}, false},
		{&quorum.TimeoutError{Need: 2, Got: 1}, false},
		{&quorum.UnavailableError{Need: 2, Alive: 1}, true},
	} {
		store := newFakeStore(t)
		store.read = func() error { return c.failure }
		f := start(t, store, nil)
		r := f.do(readManyRoute, readsOf(valueItem(""), valueItem("k")), jsonType)
		if r.StatusCode != 200 || r.Close != c.closes {
			t.Errorf("after %v: status %d, closed: %t", c.failure, r.StatusCode, r.Close)
		}
	}
}
