package httpapi

import (
	"fmt"
	"net/url"
	"strings"
	"testing"

	"github.com/dunlindb/dunlin/internal/frontend/httpapi/ingest"
)

// appendRoute is a request that gives its event the same id each time.
type appendRoute struct {
	request, body string
	headers       []string
	stream        string
}

func appendRoutes() map[string]appendRoute {
	const (
		at     = `"time":"2026-01-02T03:04:05Z"`
		single = "POST /v1/streams/s/events"
		ndjson = "Content-Type: " + ingest.MediaType
		line   = `{"stream":"s",` + at + `,"data":"sent"}` + "\n"
		keyed  = `{"stream":"s",` + at + `,"key":"k","type":"t","data":"sent"}` + "\n"
	)
	return map[string]appendRoute{
		"an id":             {request: single, body: `{"id":"` + erasedID + `","data":"sent"}`},
		"a key":             {request: single, body: keyed},
		"w=one":             {request: single + "?w=one", body: keyed},
		"key=line":          {request: single + "?key=line", body: line},
		"Idempotency-Key":   {request: single, body: line, headers: []string{"Idempotency-Key: k"}},
		"bulk":              {request: "POST /v1/events", body: keyed, headers: []string{ndjson}},
		"bulk by lines":     {request: single + "?key=line", body: line, headers: []string{ndjson}},
		"a shipper":         {request: "POST /v1/ingest?stream=s&time=time&key=key", body: keyed},
		"OTLP":              {request: "POST " + lokiLogsPath, body: logsJSON("s", logAt(0, "sent")), stream: "loki/"},
		"a Loki push":       {request: "POST " + pushPath, body: pushJSON(`{"service_name":"s"}`, "sent"), stream: "loki/"},
		"a CloudEvent":      {request: single, body: `{"specversion":"1.0","id":"1","source":"s","type":"t",` + at + `,"data":"sent"}`, headers: []string{"Content-Type: application/cloudevents+json"}},
		"binary CloudEvent": {request: single, body: `"sent"`, headers: []string{"Ce-Specversion: 1.0", "Ce-Id: 1", "Ce-Source: s", "Ce-Type: t", "Ce-Time: 2026-01-02T03:04:05Z"}},
	}
}

// appendTrial has a user who may only append, and one who may overwrite.
type appendTrial struct {
	*front
	route            appendRoute
	appender, writer string
}

func newAppendTrial(t *testing.T, store *fakeStore, route appendRoute) appendTrial {
	f := start(t, store, nil)
	return appendTrial{f, route, f.users.Add("appender", "append *"), f.users.Add("writer", "write *", "read *")}
}

func (a appendTrial) send(login string) {
	a.t.Helper()
	headers := append([]string{jsonType, login}, a.route.headers...)
	if r := a.do(a.route.request, a.route.body, headers...); r.StatusCode/100 != 2 {
		a.t.Fatalf("status %d: %s", r.StatusCode, r.body)
	}
}

// only returns the path of the one stream, and its one event.
func (a appendTrial) only() (path string, stored map[string]any) {
	a.t.Helper()
	streams := a.want(a.do("GET /v1/streams?prefix="+a.route.stream, "", a.writer), 200)["streams"].([]any)
	if len(streams) != 1 {
		a.t.Fatalf("the streams are %v", streams)
	}
	name, ok := streams[0].(string)
	if !ok {
		name = streams[0].(map[string]any)["name"].(string)
	}
	path = "/v1/streams/" + url.PathEscape(name)
	events := a.want(a.do("GET "+path+"/events", "", a.writer), 200)["events"].([]any)
	if len(events) != 1 {
		a.t.Fatalf("the events are %v", events)
	}
	return path, events[0].(map[string]any)
}

func (a appendTrial) expect(when, data string) {
	a.t.Helper()
	if _, stored := a.only(); !strings.Contains(fmt.Sprint(stored["data"]), data) {
		a.t.Fatalf("%s, the event is %v, want %q", when, stored, data)
	}
}

func TestAppendPermissionChangesNoEvent(t *testing.T) {
	for name, route := range appendRoutes() {
		t.Run(name, func(t *testing.T) {
			a := newAppendTrial(t, newFakeStore(t), route)
			a.send(a.appender)
			a.send(a.appender)
			a.expect("after a retry", "sent")
			stream, stored := a.only()
			put := func(login, data string) {
				a.want(a.do("POST "+stream+"/events", fmt.Sprintf(`{"id":%q,"data":%q}`, stored["id"], data), jsonType, login), 201)
			}
			put(a.appender, "other")
			a.expect("after other content", "sent")

			put(a.writer, "corrected")
			a.send(a.appender)
			a.expect("after a correction", "corrected")

			for _, deleted := range []string{fmt.Sprint(stream, "/events/", stored["id"]), stream, stream + "?before=2100-01-01"} {
				if r := a.do("DELETE "+deleted, "", a.writer); r.StatusCode/100 != 2 {
					t.Fatalf("status %d: %s", r.StatusCode, r.body)
				}
				put(a.appender, deleted)
				a.send(a.appender)
				a.expect("after a deletion", deleted)
			}
			if name != "Idempotency-Key" { // whose ids differ by user
				a.send(a.writer)
				a.expect("after an overwrite", "sent")
			}
		})
	}
}
