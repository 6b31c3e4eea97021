package httpapi

import (
	"encoding/json"
	"fmt"
	"maps"
	"math/rand/v2"
	"net/http/httptest"
	"net/url"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/dunlindb/dunlin/internal/format/labelset"
	"github.com/dunlindb/dunlin/internal/frontend/httpapi/ingest"
	"github.com/dunlindb/dunlin/internal/replica"
)

// shortPages makes a replica check three streams for each page of a listing.
func shortPages(c *replica.Config) { c.MaxLooked = 20 }

var labelsEpoch = time.Date(2026, 3, 1, 0, 0, 0, 0, time.UTC)

// appendTo stores an event in the stream of some names and values, and returns that stream.
func (f *front) appendTo(tenant string, at time.Time, pairs ...string) string {
	f.t.Helper()
	var labels []labelset.Label
	for pair := range slices.Chunk(pairs, 2) {
		labels = append(labels, labelset.Label{Name: pair[0], Value: pair[1]})
	}
	name, err := labelset.Name(tenant, labels)
	if err != nil {
		f.t.Fatal(err)
	}
	line, _ := json.Marshal(map[string]any{"stream": name, "time": at, "data": "line"})
	f.want(f.do("POST /v1/events", string(line), "Content-Type: "+ingest.MediaType), 200)
	return name
}

// listed returns the data of a list, and its warnings.
func (f *front) listed(route string, form url.Values, headers ...string) (data []string, warnings string) {
	f.t.Helper()
	r := f.do("GET "+lokiPath+route+"?"+form.Encode(), "", headers...)
	f.want(r, 200)
	var list struct{ Data, Warnings []string }
	if err := json.Unmarshal([]byte(r.body), &list); err != nil {
		f.t.Fatal(err)
	}
	return list.Data, strings.Join(list.Warnings, "\n")
}

func between(from, to time.Time, selector string) url.Values {
	return url.Values{"start": {fmt.Sprint(from.UnixNano())}, "end": {fmt.Sprint(to.UnixNano())}, "query": {selector}}
}

// Streams have events in several windows, some streams are erased, and pages are short.
func TestLabelsAgreeWithTheEvents(t *testing.T) {
	type line struct {
		stream string
		day    int
		labels map[string]string
	}
	random := rand.New(rand.NewPCG(5, 7))
	f := start(t, newFakeStore(t, shortPages), nil)
	day := func(n int) time.Time { return labelsEpoch.AddDate(0, 0, n) }
	var lines []line
	for i := range 80 {
		pod := random.IntN(40)
		l := line{day: random.IntN(30), labels: map[string]string{"app": fmt.Sprint(pod % 5), "pod": fmt.Sprint(pod), fmt.Sprint("only", pod%13): "x"}}
		var pairs []string
		for name, value := range l.labels {
			pairs = append(pairs, name, value)
		}
		l.stream = f.appendTo("", day(l.day), pairs...)
		lines = append(lines, l)
		if i%10 == 9 {
			f.want(f.do("DELETE /v1/stream?stream="+url.QueryEscape(l.stream), ""), 200)
			lines = slices.DeleteFunc(lines, func(other line) bool { return other.stream == l.stream })
		}
	}
	for range 60 {
		from := random.IntN(30)
		to, except := from+1+random.IntN(10), fmt.Sprint(random.IntN(6))
		want := map[string]map[string]bool{"labels": {}, "label/app/values": {}, "label/pod/values": {}}
		for _, l := range lines {
			if l.day < from || l.day >= to || l.labels["app"] == except {
				continue
			}
			want["label/app/values"][l.labels["app"]], want["label/pod/values"][l.labels["pod"]] = true, true
			for name := range l.labels {
				want["labels"][name] = true
			}
		}
		for route, items := range want {
			got, _ := f.listed(route, between(day(from), day(to), `{pod=~".+", app!="`+except+`"}`), "Cache-Control: no-cache")
			if want := slices.Sorted(maps.Keys(items)); !slices.Equal(got, want) {
				t.Fatalf("%s of the days %d to %d without app %s: got %q, want %q", route, from, to, except, got, want)
			}
		}
	}
}

func TestOnlyExpensiveListsAreCached(t *testing.T) {
	store := newFakeStore(t, shortPages)
	f := start(t, store, nil)
	push := func(namespace string, pod int) string {
		return f.appendTo("", labelsEpoch, "namespace", namespace, "pod", fmt.Sprint(pod))
	}
	for pod := range 20 {
		push("big", pod)
		push("other", 100+pod)
	}
	hour := between(labelsEpoch, labelsEpoch.Add(time.Hour), "")
	check := func(what, label string, form url.Values, want int, cached bool, headers ...string) {
		t.Helper()
		got, warnings := f.listed("label/"+label+"/values", form, headers...)
		if len(got) != want || strings.Contains(warnings, "repeated") != cached {
			t.Errorf("%s: %d values, want %d; warnings: %s", what, len(got), want, warnings)
		}
	}
	time.Sleep(time.Second) // a replica's start counts as a delete
	check("at first", "pod", hour, 40, false)
	check("at first", "namespace", hour, 2, false)
	erased := push("new", 1000)
	check("a cheap list", "namespace", hour, 3, false)
	check("an expensive list", "pod", hour, 40, true)
	check("a moment later", "pod", between(labelsEpoch.Add(-time.Second), labelsEpoch.Add(time.Hour+time.Second), ""), 40, true)
	check("other times", "pod", between(labelsEpoch.Add(time.Minute), labelsEpoch.Add(time.Hour), ""), 0, false)
	check("another selector", "pod", between(labelsEpoch, labelsEpoch.Add(time.Hour), `{namespace=~"big|new"}`), 21, false)
	check("another tenant", "pod", hour, 0, false, labelset.Header+": acme")
	check("another level", "pod", url.Values{"r": {"one"}, "start": hour["start"], "end": hour["end"]}, 41, false)
	check("on request", "pod", hour, 41, false, "Cache-Control: no-cache")
	f.want(f.do("DELETE /v1/stream?stream="+url.QueryEscape(erased), ""), 200)
	check("after an erasure", "pod", hour, 40, false)
	push("new", 1001)
	store.ahead.Store(int64(31 * time.Second))
	check("after the cache's time", "pod", hour, 41, false)
	check("a user with fewer rights", "pod", hour, 20, false, f.users.Add("big", "read loki/default/big/*"))
	check("a user with other rights", "pod", hour, 21, false, f.users.Add("rest", "read loki/default/other/*", "read loki/default/new/*"))
}

func TestTeamThatOnlyPushesSeesOnlyItsLabels(t *testing.T) {
	f := start(t, newFakeStore(t), nil)
	f.appendTo("", labelsEpoch, "app", "cart", "stream", "stdout")
	for _, c := range []struct{ ordinary, labels, streams string }{
		{"dunlin/refused", "app stream", "stdout"},
		{"loki/notes", "app detected_level stream type", "dunlin/refused loki/notes stdout"},
	} {
		f.want(f.do("POST /v1/events", `{"stream":"`+c.ordinary+`","data":1}`, "Content-Type: "+ingest.MediaType), 200)
		labels, _ := f.listed("labels", between(labelsEpoch, time.Now(), ""))
		streams, _ := f.listed("label/stream/values", between(labelsEpoch, time.Now(), ""))
		if strings.Join(labels, " ") != c.labels || strings.Join(streams, " ") != c.streams {
			t.Errorf("with %s: labels %q and streams %q", c.ordinary, labels, streams)
		}
	}
}

func TestReadyFollowsTheNode(t *testing.T) {
	f := newAPI(t, newFakeStore(t), nil)
	f.api.env.Unready = func() []string { return []string{"a secret reason"} }
	w, r := httptest.NewRecorder(), httptest.NewRequestWithContext(t.Context(), "GET", "http://localhost/ready", nil)
	r.RemoteAddr = "127.0.0.1:1"
	f.api.ServeHTTP(w, r)
	if w.Code != 503 || strings.Contains(w.Body.String(), "secret") {
		t.Errorf("%d %s", w.Code, w.Body)
	}
}
