package httpapi

import (
	"context"
	"fmt"
	"net/http"
	"net/http/httptest"
	"net/url"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/dunlindb/dunlin/internal/diagnose/rejects"
	"github.com/dunlindb/dunlin/internal/test/kit"
)

// loneNode has no other members to ask.
type loneNode struct{ *rejects.Recorder }

func (n loneNode) Rejections(context.Context) []rejects.Tally { return n.Tallies() }

func (f *front) recordRejections() *rejects.Recorder {
	recorder, err := rejects.NewRecorder(f.api.env.Logger, f.registry)
	if err != nil {
		f.t.Fatal(err)
	}
	f.api.env.Rejects, f.api.queries.rejections = recorder, loneNode{recorder}
	return recorder
}

// pushInSeconds has a sound line too, or its times would be a wrong setting.
const pushInSeconds = `{"streams":[{"stream":{"app":"cart"},"values":[["1767323045","a"],["1767323046","b"]]},` +
	`{"stream":{"app":"sound"},"values":[["946684800000000000","c"]]}]}`

func TestEarlyRefusalsAreCountedUnderTheirRoutes(t *testing.T) {
	inBubble(t, func(t *testing.T, f *front, l *pipeListener) {
		f.client = &http.Client{Transport: &http.Transport{DialContext: l.dial}} // openapi.yaml has no doubled slashes
		const requests = "dunlin_httpapi_requests_total"
		for i, c := range []struct{ request, header, route, class string }{
			{pushRoute, "Host: logs.example", "POST /v1/ingest", "5xx"},
			{"POST /r/one" + pushPath, "Host: logs.example", "POST /v1/ingest", "5xx"},
			{"POST /" + pushPath, jsonType, "POST /v1/ingest", "4xx"},
			{"PUT /v1/logs", jsonType, "POST /v1/logs", "5xx"},
			{"GET /v1/streams/a%2Fb/events", "Origin: http://other.example", "GET /v1/streams/{stream}/events", "4xx"},
			{"GET /nowhere", "Host: logs.example", "none", "5xx"},
			{"PATCH /v1/streams", jsonType, "none", "4xx"},
		} {
			before := kit.Metric(t, f.registry, requests, c.route, c.class)
			f.do(c.request, "", c.header)
			synctest.Wait()
			if kit.Metric(t, f.registry, requests, c.route, c.class) != before+1 || kit.Metric(t, f.registry, requests) != float64(i+1) {
				t.Errorf("%+v is not counted so, or not once", c)
			}
		}
	})
}

func TestWhatShippersDropIsRecorded(t *testing.T) {
	inBubble(t, func(t *testing.T, f *front, _ *pipeListener) {
		recorder := f.recordRejections()
		for _, c := range []struct{ request, body, header, want string }{
			{pushRoute, pushInSeconds, asShop, "2 records of shop 0;"},
			{pushRoute, pushInSeconds[:40], jsonType, "1 requests of default 400;"},
			{"POST /api/prom/push", pushInSeconds, asShop, "1 requests of shop 404;"},
			{"POST /v1/logs/v1/logs", "{}", jsonType, "1 requests of  404;"},
			{"POST /v1/ingest?stream=s&time=t", `{"t":"never"}`, jsonType, "1 records of  0;"},
			{"POST /v1/ingest?stream=s", gzipped(`{"a":1}`)[:14], "Content-Encoding: gzip", "1 records of  0;1 requests of  400;"},
			// These are stored, sent again, or read by their sender.
			{pushRoute, strings.Replace(pushJSON(cartJSON, "a"), pushAt, fmt.Sprint(time.Now().UnixNano()), 1), asShop, ""},
			{pushRoute, pushInSeconds, "Host: logs.example", ""},
			{"POST /v1/events", "x\n", ndjson, ""},
			{"POST /nowhere", "{}", jsonType, ""},
		} {
			r := f.do(c.request, c.body, jsonType, c.header)
			synctest.Wait()
			got := ""
			for _, x := range recorder.Tallies() {
				got += fmt.Sprintf("%d %s of %s %d;", x.Count, x.Kind, x.Tenant, x.Status)
				if x.Reason == "" {
					t.Errorf("%+v has no reason", x)
				}
			}
			if got != c.want {
				t.Errorf("%s got %d, and left %q, want %q", c.request, r.StatusCode, got, c.want)
			}
			recorder, _ = rejects.NewRecorder(f.api.env.Logger, nil) // only a registration can fail
			f.api.env.Rejects = recorder
		}
	})
}

func TestRejectionsQuoteNoLine(t *testing.T) {
	inBubble(t, func(t *testing.T, f *front, _ *pipeListener) {
		for _, c := range [][2]string{
			{pushRoute, `{"streams":[{"values":[["1","a"b" hunter2"]]}]}`},
			{pushRoute, `{"streams":[{"stream":{"a":"b"},"values":[["say \"hunter2\"","1"]]}]}`},
			{"POST /v1/logs", `{"resourceLogs":hunter2}`},
			{"POST /v1/ingest?stream=s&time=t", `{"t":"hunter2"}`},
			{"POST /v1/ingest?stream=s&time=t", `{"t":{"a":"hunter2"}}`},
			{"POST /v1/ingest?stream=s", "{\"a\":hunter2}\n"},
		} {
			f.api.env.Rejects, _ = rejects.NewRecorder(f.api.env.Logger, nil) // only a registration can fail
			f.do(c[0], c[1], jsonType)
			synctest.Wait()
			if tallies := f.api.env.Rejects.Tallies(); len(tallies) == 0 || strings.Contains(fmt.Sprint(tallies), "hunter2") {
				t.Errorf("%s has left %+v", c, tallies)
			}
		}
	})
}

func TestEmptyResultMentionsRefusedLines(t *testing.T) {
	inBubble(t, func(t *testing.T, f *front, _ *pipeListener) {
		f.recordRejections()
		f.wantText(f.do(pushRoute, pushInSeconds, jsonType, asShop), 200, `"refused":2`)
		f.storePushed("shop", "till", "line", time.Time{})
		time.Sleep(time.Second)
		reader := f.users.Add("reader", "read loki/*")
		for _, c := range []struct {
			query, tenant, user string
			want                bool
		}{
			{`{app="cart"}`, "shop", reader, true},
			{`count_over_time({app="cart"}[1m])`, "shop", reader, true},
			{`{app="till"}`, "shop", reader, false},
			{`{stream=~"orders/.*"}`, "shop", reader, false},
			{`{app="cart"}`, "bank", reader, false},
			{`{app="cart"}`, "", reader, false},
			{`{app="cart"}`, "shop", f.users.Add("banker", "read loki/bank/*"), false},
		} {
			r := f.do("GET "+lokiPath+"query_range?query="+url.QueryEscape(c.query), "", "X-Scope-OrgID: "+c.tenant, c.user)
			if r.StatusCode != 200 || strings.Contains(r.body, "refused 2 pushed lines") != c.want {
				t.Errorf("%+v: %s", c, r.body)
			}
		}
	})
}

func TestShipperWithoutAPasswordIsToldWhenToSendIt(t *testing.T) {
	f := start(t, newFakeStore(t), nil)
	f.users.Add("shipper", "append s")
	for _, request := range []string{pushRoute, "POST /v1/ingest?stream=s", "POST /v1/logs"} {
		f.wantText(f.do(request, "{}", jsonType), 503, "password must come with the first request")
	}
}

func TestAnonymousRequestsDisplaceNoShipper(t *testing.T) {
	f := newAPI(t, newFakeStore(t), nil)
	recorder := f.recordRejections()
	shipper := f.users.Add("shipper", "append loki/shop/*")
	send := func(path, tenant, login string) {
		r := httptest.NewRequest(http.MethodPost, "http://127.0.0.1"+path, strings.NewReader("{}"))
		r.RemoteAddr = "127.0.0.9:40000"
		r.Header.Set("X-Scope-OrgID", tenant)
		r.Header.Set("Authorization", strings.TrimPrefix(login, "Authorization: "))
		f.api.ServeHTTP(httptest.NewRecorder(), r)
	}
	send("/api/prom/push?sender=alloy", "shop", shipper)
	for i := range 40 {
		send("/api/prom/push?sender=somebody", fmt.Sprint("t", i), "")
		send("/api/prom/push?sender=somebody", "shop", kit.Basic("shipper", "wrong"))
		send("/v1/logs/v1/logs?sender=somebody", "", "")
	}
	got := ""
	for _, x := range recorder.Tallies() {
		got += fmt.Sprintf("%d of %q from %s, anonymous %t;", x.Count, x.Tenant, x.Sender, x.Anonymous)
	}
	if want := `1 of "shop" from alloy, anonymous false;120 of "" from 127.0.0.9, anonymous true;`; got != want {
		t.Errorf("got %s, want %s", got, want)
	}
}
