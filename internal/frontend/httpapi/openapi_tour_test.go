package httpapi

import (
	"fmt"
	"net/url"
	"testing"

	"github.com/dunlindb/dunlin/internal/consumers/groupstore"
	"github.com/dunlindb/dunlin/internal/model/schema"
	"github.com/dunlindb/dunlin/internal/model/types"
	"github.com/dunlindb/dunlin/internal/test/kit"
)

// The harness checks the responses of all tests against openapi.yaml. This test is the floor of that
// check: by itself, and so whatever -run and -short select, it gets each documented success.
func TestEveryDocumentedSuccessIsSeen(t *testing.T) {
	f := startWithGroups(t)
	f.tourService()
	f.tourShippers()
	f.tourGroups()
	f.tourQueries()
	f.tourErasure()
	f.tourEvents("/v1/streams/one%s?")
	f.tourEvents("/v1/stream%s?stream=two&")
	f.tourValues("/v1/kv/b/k?")
	f.tourValues("/v1/kv?bucket=b&key=k&")
	f.want(f.do("POST /v1/read", readsOf(valueItem("k")), jsonType), 200)
	f.want(f.do("POST /v1/read", readsOf(valueItem("k")), jsonType, acceptLines), 200)
	f.want(f.do("POST /v1/write", writesOf(putItem("k", "v")), jsonType), 200)
	for _, form := range f.checker.Unseen() {
		t.Errorf("no response has shown %s: add a request to this test", form)
	}
}

const (
	acceptLines  = "Accept: application/x-ndjson"
	acceptEvents = "Accept: text/event-stream"
	tourEvent    = `{"stream":"shop/pay","data":1}`
	tourCloud    = `{"specversion":"1.0","id":"1","source":"s","type":"t"}`
)

// fixedCatalog already has the table of consumer groups, so a store needs only its view.
type fixedCatalog struct {
	groupstore.Catalog
	view *schema.View
}

func (c fixedCatalog) View() *schema.View { return c.view }

// startWithGroups has a cluster of one node, so that the store's one replica is a majority for Paxos.
func startWithGroups(t *testing.T) *front {
	groups := schema.CreateTable(schema.Table{Keyspace: schema.BuiltinKeyspace, Name: "consumer_groups", Columns: []schema.Column{
		{Name: "name", Type: types.Text, Role: schema.Partition},
		{Name: "state", Type: types.Text, Role: schema.Regular},
	}})
	catalog := kit.Cluster(t, kit.Members(1), 1)
	store := newFakeStore(t)
	store.view = catalog.WithSchema(groups(catalog.Schema)).View()
	f := newAPI(t, store, nil)
	f.api.groups.store = &groupstore.Store{Catalog: fixedCatalog{view: store.view}, Coordinator: store.Coordinator, Now: store.now, Log: kit.Logger()}
	f.listen()
	return f
}

// succeed sends requests that have no body, and wants 200 for each.
func (f *front) succeed(requests ...string) {
	f.t.Helper()
	for _, request := range requests {
		f.want(f.do(request, ""), 200)
	}
}

func (f *front) tourService() {
	f.succeed("GET /", "GET /ready", "GET /v1/openapi.yaml", "HEAD /v1/events", "HEAD /v1/ingest")
	f.succeed("GET "+lokiPath+"status/buildinfo", "GET "+lokiPath+"drilldown-limits")
	f.succeed("GET /v1/prefix/streams?prefix=s", "GET /v1/prefix/erased?prefix=s&at=1")
}

func (f *front) tourShippers() {
	f.want(f.do("POST /v1/events", lokiEvents, linesType), 200)
	f.want(f.do("POST /v1/events?ack=errors", tourEvent+"\n{}", linesType), 200)
	f.want(f.do("POST /v1/events", tourCloud, "Content-Type: "+typeCloudEvent), 204)
	f.want(f.do("OPTIONS /v1/events", "", "WebHook-Request-Origin: example.org"), 200)
	f.want(f.do("POST /v1/ingest?stream=s&time=at", `{"a":1} []`, jsonType), 200)
	f.want(f.do("POST "+pushPath, lokiPushes[""], jsonType), 204)
	f.want(f.do("POST "+pushPath, `{"streams":[{"stream":{"app":"a"},"values":[["1","too old"]]}]}`, jsonType), 200)
	for _, path := range []string{logsPath, lokiLogsPath} {
		f.want(f.do("POST "+path, logsJSON("s", logAt(0, "a")), jsonType), 200)
		f.want(f.do("POST "+path, "", "Content-Type: "+typeProtobuf), 200)
	}
	f.succeed("GET /v1/streams", "GET /v1/streams?details=1", "GET /v1/events?after=start&wait=1ms")
	f.want(f.do("GET /v1/events?after=start&wait=1ms", "", acceptEvents), 200)
}

// tourEvents takes the format of a stream's paths, which has a verb for what follows the name.
func (f *front) tourEvents(format string) {
	at := func(rest string) string { return fmt.Sprintf(format, rest) }
	post := "POST " + at("/events")
	const first = `{"time":"2026-03-14T06:00:00Z","key":"k","type":"t","data":1}`
	id := f.want(f.do(post, first, jsonType, ifAbsent), 201)["id"].(string)
	f.want(f.do(post, first, jsonType, ifAbsent), 200)
	f.want(f.do(post+"receipt=1", `{"data":2}`, jsonType), 201)
	f.want(f.do(post, `{"data":3}`, linesType), 200)
	f.want(f.do(post+"ack=each&receipt=1", "{\"data\":4}\n{}", linesType), 200)
	f.want(f.do(post, tourCloud, "Content-Type: "+typeCloudEvent), 204)
	f.succeed("OPTIONS "+at("/events"), "GET "+at("/events")+"receipt=1", "GET "+at("/events/"+id)+"receipt=1")
	f.want(f.do("GET "+at("/events")+"limit=1&receipt=1", "", acceptLines), 200)
	for _, accept := range []string{acceptLines, acceptEvents} {
		f.want(f.do("GET "+at("/tail")+"after=start&wait=1ms", "", accept), 200)
	}
	f.succeed("DELETE "+at("/events/"+id), "DELETE "+at(""), "GET "+at("/erased")+"at=1")
}

func (f *front) tourValues(at string) {
	tag := f.do("PUT "+at, "v", "Content-Type: application/octet-stream", ifAbsent).Header.Get("ETag")
	f.succeed("GET "+at+"receipt=1", "GET /v1/keys")
	f.want(f.do("GET "+at, "", "If-None-Match: "+tag), 304)
	f.want(f.do("PUT "+at+"receipt=1", "v", "Content-Type: text/plain"), 200)
	f.succeed("GET "+at, "DELETE "+at)
}

func (f *front) tourGroups() {
	const at = " /v1/groups/g"
	f.want(f.do("PUT"+at, `{"prefix":"shop/","type":"ERROR","parts":1,"from":"start","users":["nobody"]}`, jsonType), 200)
	part := f.want(f.do("POST"+at+"/sync", `{"worker":"w","seq":1}`, jsonType), 200)["parts"].([]any)[0].(map[string]any)
	stalled := fmt.Sprintf(`{"worker":"w","seq":2,"parts":[{"part":1,"token":%q,"after":%q,
		"stall":{"reason":"bad_event","since":"2026-03-14T06:00:00Z","attempts":2,"error":"no","stream":"shop/pay","id":"a5d06a00-0000-11f1-8000-000000000000","events":1},
		"dead_letters":{"in_a_row":1,"begun":[{"key":"k","time":"2026-03-14T06:00:00Z"}]}}]}`, part["token"], part["after"])
	f.want(f.do("POST"+at+"/sync", stalled, jsonType), 200)
	f.succeed("GET"+at, "GET /v1/groups")
	f.want(f.do("PATCH"+at, `{"lease_seconds":60}`, jsonType), 200)
	f.want(f.do("POST"+at+"/seek", `{"to":"now"}`, jsonType), 200)
	f.want(f.do("POST"+at+"/resume", `{"part":1}`, jsonType), 200)
	f.want(f.do("POST"+at+"/pause", `{"seconds":60}`, jsonType), 200)
	f.want(f.do("POST"+at+"/unpause", `{}`, jsonType), 200)
	f.want(f.do("POST"+at+"/forget", `{"keys":["k"]}`, jsonType), 200)
	f.succeed("DELETE" + at)
}

func (f *front) tourQueries() {
	const logs, count = `{stream=~"shop/.*"}`, `count_over_time({app="cart"}[1h])`
	ask := func(route, query string, headers ...string) {
		f.t.Helper()
		form := url.Values{"query": {query}, "start": {"2026-03-14T05:00:00Z"}, "end": {"2026-03-14T07:00:00Z"}, "time": {"2026-03-14T06:30:00Z"}}.Encode()
		f.want(f.do("GET "+lokiPath+route+"?"+form, "", headers...), 200)
		f.want(f.do("POST "+lokiPath+route, form, append(headers, "Content-Type: "+typeForm)...), 200)
	}
	for _, route := range []string{
		"query_range", "labels", "label", "label/stream/values", "series", "detected_labels", "detected_fields",
		"detected_field/status/values", "index/stats", "index/volume", "index/volume_range",
	} {
		ask(route, logs)
	}
	ask("query_range", logs+` | json | line_format "{{.status}}"`, acceptLines)
	ask("query_range", logs+" | json", "X-Loki-Response-Encoding-Flags: categorize-labels")
	ask("query_range", count)
	ask("query", count)
	ask("query", "1+1")
	f.succeed(scrapeOf(count))
	f.openTail(cartTail).CloseNow()
}
