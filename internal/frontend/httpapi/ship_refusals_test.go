package httpapi

import (
	"fmt"
	"io"
	"net/http/httptest"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/dunlindb/dunlin/internal/process/extsort"
	"github.com/dunlindb/dunlin/internal/quorum"
)

// timedRoute is a shipper's route, and a body for it whose records have some times.
type timedRoute struct {
	request, media string
	record         string // has a verb for the time, and one for the record's number
	open, close    string
}

func (r timedRoute) post(f *front, times ...string) reply {
	var records []string
	for i, at := range times {
		records = append(records, fmt.Sprintf(r.record, at, i))
	}
	return f.do("POST "+r.request, r.open+strings.Join(records, ",")+r.close, "Content-Type: "+r.media)
}

func timedRoutes() []timedRoute {
	const logs, logRecord = `{"resourceLogs":[{"scopeLogs":[{"logRecords":[`, `{"timeUnixNano":%q,"body":{"stringValue":"%d"}}`
	return []timedRoute{
		{"/v1/ingest?stream=s&time=at", typeJSON, `{"at":%q,"n":%d}`, "[", "]"},
		{"/v1/events", typeCloudEvents, `{"source":"s","time":%q,"id":"%d"}`, "[", "]"},
		{pushPath, typeJSON, `[%q,"%d"]`, `{"streams":[{"stream":{"app":"s"},"values":[`, "]}]}"},
		{logsPath, typeJSON, logRecord, logs, "]}]}]}"},
		{lokiLogsPath, typeJSON, logRecord, logs, "]}]}]}"},
	}
}

func TestTimesAreAWrongSettingOnlyIfNoneOfSeveralIsUsable(t *testing.T) {
	good := fmt.Sprint(time.Now().UnixNano())
	ahead := fmt.Sprint(time.Now().Add(9 * time.Hour).UnixNano())
	for _, route := range timedRoutes() {
		f := start(t, newFakeStore(t), func(c *Config) { fixBatches(c, 2) })
		stored, setAside := 0, 0
		for _, c := range []struct {
			times            []string
			stored, setAside int
		}{
			{times: []string{ahead, ahead}},
			{times: []string{"noon", ahead, "noon", "noon", "noon"}},
			{times: []string{ahead}, setAside: 1},
			{times: []string{"noon", ahead, "noon", good}, stored: 1, setAside: 3},
			{times: []string{good, ahead, ahead}, stored: 1, setAside: 2},
		} {
			r := route.post(f, c.times...)
			isWrongSetting := r.StatusCode == 503 && strings.Contains(r.body, "time is unusable in all")
			if (c.setAside == 0) != isWrongSetting || (c.setAside > 0 && r.StatusCode/100 != 2) {
				t.Errorf("%s with %q: %d %s", route.request, c.times, r.StatusCode, r.body)
			}
			advisesParameters := strings.Contains(r.body, "the parameters time,")
			if isWrongSetting && advisesParameters != strings.Contains(route.request, "time=") {
				t.Errorf("%s: the advice does not fit the route: %s", route.request, r.body)
			}
			stored += c.stored
			setAside += c.setAside
			got := int(f.metric("dunlin_httpapi_bulk_lines_total", "stored"))
			if refusals := len(f.refusals()); got != stored || refusals != setAside {
				t.Errorf("%s with %q: %d are stored and %d set aside, want %d and %d", route.request, c.times, got, refusals, stored, setAside)
			}
		}
	}
}

func TestAMistypedTimeFieldIsAWrongSetting(t *testing.T) {
	f := start(t, newFakeStore(t), nil)
	var body strings.Builder
	for i := range 1000 { // more than a spool has in memory
		fmt.Fprintf(&body, `{"at":1767323045,"n":"%0100d"}`+"\n", i)
	}
	r := f.do("POST /v1/ingest?stream=s&time=ta", body.String())
	if f.want(r, 503); !strings.Contains(r.body, "ta is missing") || len(f.refusals()) > 0 {
		t.Errorf("%s, and %d refusals", r.body, len(f.refusals()))
	}
	f.wantEvents(0)

	v := f.want(f.do("POST /v1/ingest?stream=s&time=ta", body.String()+`{"ta":1767323045}`), 200)
	got := f.read("streams/s/events?limit=5000")
	if v["time_missing"] != 1000.0 || len(got) != 1001 || !strings.HasSuffix(got[0], `{"ta":1767323045}`) {
		t.Fatalf("%v, and %d events", v, len(got))
	}
	for i, line := range got[1:] {
		if !strings.HasSuffix(line, fmt.Sprintf(`"%0100d"}`, i)) {
			t.Fatalf("event %d is %s", i, line)
		}
	}

	f.want(f.do("POST /v1/ingest?stream=s&time=ta", `{"at":1767323045}`), 200)
	f.wantEvents(1002)
}

func TestManyInvalidRecordsHoldUpNoOthers(t *testing.T) {
	f := start(t, newFakeStore(t), func(c *Config) { c.Bulk.BadLines = 10 })
	v := f.want(f.do("POST /v1/ingest?stream=s", strings.Repeat("plain text\n", 1000)+"{}"), 200)
	if v["accepted"] != 1.0 || len(f.refusals()) != 1000 {
		t.Errorf("%v are stored and %d set aside", v["accepted"], len(f.refusals()))
	}
}

func TestARequestThatFailsSetsNothingAside(t *testing.T) {
	store := newFakeStore(t)
	f := start(t, store, nil)
	store.commit = func(n int) error {
		if n == 1 {
			return &quorum.UnavailableError{Need: 2, Alive: 1}
		}
		return nil
	}
	const body = "plain text\n{}"
	if v := f.want(f.do("POST /v1/ingest?stream=s", body), 503); v["refused"] != nil || len(f.refusals()) != 0 {
		t.Errorf("%v, and %d refusals", v, len(f.refusals()))
	}
	f.want(f.do("POST /v1/ingest?stream=s", body), 200)
	if n := len(f.refusals()); n != 1 {
		t.Errorf("%d refusals after the retry", n)
	}
}

func TestEachUserHasRoomForRefusals(t *testing.T) {
	store := newFakeStore(t)
	f := newAPIOn(t, newNullStore(t), store, nil)
	ann, bob := f.users.Add("ann", "append s"), f.users.Add("bob", "append s")
	invalid := []byte(`{"t":"noon","x":"` + strings.Repeat("x", 1_000_000) + `"}` + "\n")
	for _, step := range []struct {
		user            string
		megabytes, want int
	}{
		{ann, 105, 503}, // 104 fit into 100 MiB
		{ann, 104, 200},
		{ann, 1, 503},
		{ann, 0, 200},
		{bob, 1, 200},
	} {
		body := io.MultiReader(strings.NewReader(`{"t":1767323045}`), &generator{n: step.megabytes, line: invalid})
		r := httptest.NewRequest("POST", "http://localhost/v1/ingest?stream=s&time=t", body)
		r.RemoteAddr = "127.0.0.1:1"
		r.Header.Set("Authorization", strings.TrimPrefix(step.user, "Authorization: "))
		w := httptest.NewRecorder()
		f.api.ServeHTTP(w, r)
		if w.Code != step.want || (w.Code == 503) != strings.Contains(w.Body.String(), "has filled today's 100 MiB") {
			t.Fatalf("%d MB: %d %.600s", step.megabytes, w.Code, w.Body)
		}
	}
}

func TestRefusalsWithoutTemporarySpaceFailTheirRequest(t *testing.T) {
	f := newAPI(t, newFakeStore(t), nil)
	env := f.api.env
	env.Registerer = prometheus.NewRegistry()
	env.SortSpace = extsort.NewSpace(func() (extsort.File, error) { return nil, extsort.ErrNoSpace }, 0, func() int64 { return 0 })
	api, err := New(f.api.cfg, env)
	if err != nil {
		t.Fatal(err)
	}
	for records, want := range map[int]int{10: 200, 1000: 503} {
		w := httptest.NewRecorder()
		api.ServeHTTP(w, httptest.NewRequest("POST", "http://localhost/v1/ingest?stream=s", &generator{n: records, line: []byte("plain text\n")}))
		if w.Code != want {
			t.Errorf("%d records: %d %s", records, w.Code, w.Body)
		}
	}
}

func TestAnEndlessBodySetsRecordsAside(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := newAPI(t, newFakeStore(t), nil)
		body, sender := io.Pipe()
		go f.record(httptest.NewRecorder(), "POST", "/v1/ingest?stream=s", typeJSON, body)
		for _, line := range []string{"plain text\n", "{}\n"} {
			_, _ = io.WriteString(sender, line) // the batches show a failure
			time.Sleep(2 * time.Minute)
		}
		if got := fmt.Sprint(f.store.batches()); got != "[2]" {
			t.Errorf("batches of %s rows, want one with the event and the refusal", got)
		}
		sender.Close()
		synctest.Wait()
	})
}
