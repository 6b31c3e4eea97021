package sim

import (
	"fmt"
	"net/http"
	"net/url"
	"strings"
	"testing"
	"time"
)

// pagedQuery reads the events of a prefix at quorum, through one node.
type pagedQuery struct {
	o      *outage
	prefix string
	cursor string
}

// beginPages appends 400 events that are 20 days old to four streams, and reads four pages of them.
// fields go into each event of the stream that ends with 0.
func (o *outage) beginPages(prefix, fields string) *pagedQuery {
	o.t.Helper()
	var body strings.Builder
	for i := range 400 {
		at := time.Now().Add(-20*24*time.Hour + time.Duration(i)*time.Second).UTC().Format(time.RFC3339)
		extra := ""
		if i%4 == 0 {
			extra = fields
		}
		fmt.Fprintf(&body, `{"stream":"%s%d","time":%q,%s"data":%d}`+"\n", prefix, i%4, at, extra, i)
	}
	o.unrelated(request{method: http.MethodPost, path: "/v1/events", contentType: "application/x-ndjson", body: []byte(body.String())})
	q := &pagedQuery{o: o, prefix: prefix}
	for range 3 {
		q.page(50)
	}
	if _, scanned := q.page(2); scanned {
		o.t.Fatal("the fourth page is not from a batch")
	}
	return q
}

// page returns the next page, and whether the node has scanned for it.
func (q *pagedQuery) page(limit int) (text string, scanned bool) {
	q.o.t.Helper()
	form := url.Values{
		"query": {`{stream=~"` + q.prefix + `.*"}`}, "start": {"1999-01-01T00:00:00Z"}, "end": {"2001-01-01T00:00:00Z"},
		"direction": {"forward"}, "r": {"quorum"}, "limit": {fmt.Sprint(limit)}, "cursor": {q.cursor},
	}
	a := q.o.unrelated(request{node: 1, method: http.MethodGet, path: "/loki/api/v1/query_range", query: form})
	q.cursor = a.header.Get("Dunlin-Next")
	return string(a.body), a.header.Get("Dunlin-Examined") != "0"
}

// wantNext checks which of the four streams the next page has.
func (q *pagedQuery) wantNext(streams string) {
	q.o.t.Helper()
	text, _ := q.page(8)
	found := ""
	for _, number := range "0123" {
		if strings.Contains(text, q.prefix+string(number)) {
			found += string(number)
		}
	}
	if found != streams {
		q.o.t.Errorf("the next page of %s has the streams %q, want %q", q.prefix, found, streams)
	}
}

// awaitEmpty returns as soon as a fresh read finds a stream empty. The query goes on meanwhile, so it keeps a batch.
func (q *pagedQuery) awaitEmpty(stream string) {
	q.o.t.Helper()
	for range 200 {
		a := q.o.unrelated(request{method: http.MethodGet, path: "/v1/stream/events", query: url.Values{"stream": {stream}}})
		if !strings.Contains(string(a.body), `"data"`) {
			return
		}
		q.page(1)
		time.Sleep(3 * time.Second)
	}
	q.o.t.Fatalf("%s keeps its events", stream)
}

func TestLaterPagesHideWhatAFreshReadHides(t *testing.T) {
	runRuleStory(t, 3, func(s ruleStory) {
		deleteStream := func(stream string) {
			s.unrelated(request{node: 2, method: http.MethodDelete, path: "/v1/stream", query: url.Values{"stream": {stream}}})
		}
		q := s.beginPages("deleted/", "")
		for i := range 50 {
			deleteStream(fmt.Sprint("other/", i))
		}
		if _, scanned := q.page(2); scanned {
			t.Error("deletes of other streams have outdated the batch")
		}
		deleteStream("deleted/2")
		q.wantNext("013")

		q = s.beginPages("expired/", fmt.Sprintf(`"expires":%q,`, time.Now().Add(10*time.Second).UTC().Format(time.RFC3339)))
		q.awaitEmpty("expired/0")
		q.wantNext("123")

		q = s.beginPages("ruled/", "")
		s.setRule("ruled/1", "3d")
		q.awaitEmpty("ruled/1")
		q.wantNext("023")

		time.Sleep(time.Minute)
		q = s.beginPages("retired/", "")
		s.retain(7 * 24 * time.Hour)
		q.awaitEmpty("retired/0")
		q.wantNext("")
	})
}
