package httpapi

import (
	"context"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/coder/websocket"
	"github.com/prometheus/client_golang/prometheus"

	"github.com/dunlindb/dunlin/access"
	"github.com/dunlindb/dunlin/coordinator"
	"github.com/dunlindb/dunlin/internal/format/labelset"
	"github.com/dunlindb/dunlin/internal/frontend/httpapi/tail"
	engine "github.com/dunlindb/dunlin/internal/query"
	"github.com/dunlindb/dunlin/internal/query/loki"
	"github.com/dunlindb/dunlin/internal/quorum"
	"github.com/dunlindb/dunlin/internal/test/kit"
)

var cartTail = lokiPath + "tail?query=" + url.QueryEscape(`{app=~"cart|till"} != "noise"`)

// dialTail returns a socket, or else the status and the text of the refusal.
func (f *front) dialTail(path string, headers ...string) (*websocket.Conn, string) {
	f.t.Helper()
	header := http.Header{}
	for _, h := range headers {
		name, value, _ := strings.Cut(h, ": ")
		header.Set(name, value)
	}
	conn, response, err := websocket.Dial(context.Background(), f.url+path, &websocket.DialOptions{HTTPClient: f.client, HTTPHeader: header})
	if err == nil {
		conn.SetReadLimit(-1)
		f.t.Cleanup(func() { conn.CloseNow() })
		return conn, ""
	}
	if response == nil {
		f.t.Fatal(err)
	}
	text, _ := io.ReadAll(response.Body)
	return nil, fmt.Sprint(response.StatusCode, " ", string(text))
}

func (f *front) openTail(path string, headers ...string) *websocket.Conn {
	f.t.Helper()
	conn, refusal := f.dialTail(path, headers...)
	if conn == nil {
		f.t.Fatal(refusal)
	}
	return conn
}

// readLines reads until the socket ends, or for a time. It pauses after each message.
func readLines(t *testing.T, conn *websocket.Conn, d, pause time.Duration) (lines []string, end error) {
	ctx, cancel := context.WithTimeout(t.Context(), d)
	defer cancel()
	for {
		_, text, err := conn.Read(ctx)
		if err != nil {
			return lines, err
		}
		var message struct {
			Streams []struct{ Values [][2]string }
		}
		if err := json.Unmarshal(text, &message); err != nil {
			t.Errorf("%s: %v", text, err)
		}
		for _, s := range message.Streams {
			for _, value := range s.Values {
				lines = append(lines, value[1])
			}
		}
		time.Sleep(pause)
	}
}

// aroundSearch calls a function before and after each log query.
type aroundSearch struct {
	queryEngine
	call func(when string)
}

func (e aroundSearch) Logs(ctx context.Context, q *engine.LogsRequest) (*engine.Page, error) {
	e.call("before the search")
	defer e.call("after the search")
	return e.queryEngine.Logs(ctx, q)
}

func TestLiveTailJoinsHistoryAndNewLines(t *testing.T) {
	inBubble(t, func(t *testing.T, f *front, _ *pipeListener) {
		store := func(line string, age time.Duration) { f.storePushed("shop", "cart", line, time.Now().Add(-age)) }
		store("beyond the limit", 3*time.Second)
		store("old", 2*time.Second)
		store("noise", time.Second)
		store("of a fast clock", -time.Minute)
		f.storePushed("", "cart", "of another tenant", time.Time{})
		f.api.queries.engine = aroundSearch{f.api.queries.engine, func(when string) { store(when, 0) }}

		conn := f.openTail("/r/all"+cartTail+"&limit=3", labelset.Header+": shop")
		store("dated yesterday", 24*time.Hour)
		store("noise", 0)
		f.storePushed("other", "cart", "of another tenant", time.Time{})
		lines, _ := readLines(t, conn, time.Minute, 0)
		if len(lines) > 3 {
			slices.Sort(lines[3:])
		}
		if want := []string{"old", "before the search", "of a fast clock", "after the search", "dated yesterday"}; !slices.Equal(lines, want) {
			t.Errorf("got %q, want %q", lines, want)
		}
		if n := f.api.searches.admitted.Load().Used + f.api.searches.results.Load().Used; n != 0 {
			t.Errorf("the history still holds %d permits or bytes", n)
		}
	})
}

// levelsOfTails records the levels at which tails read.
type levelsOfTails struct {
	tail.Source
	levels *sync.Map
}

func (s levelsOfTails) Changes(ctx context.Context, q *coordinator.ChangesRequest) (*coordinator.ChangesPage, error) {
	s.levels.Store(q.Level, true)
	return s.Source.Changes(ctx, q)
}

func TestLiveTailCoversEveryDatacenterByDefault(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f, l := newAPI(t, newFakeStore(t), nil), newPipeListener()
		var levels sync.Map
		env := &f.api.env
		tails, err := tail.New(DefaultConfig().Tail, tail.Env{
			Source: levelsOfTails{env.Changes, &levels}, View: env.View, Logger: env.Logger, Registerer: prometheus.NewRegistry(), Panics: env.Panics,
		})
		if err != nil {
			t.Fatal(err)
		}
		f.api.tails.Stop()
		f.api.tails = tails
		f.client, f.url = f.newClient(&http.Transport{DialContext: l.dial}), "http://127.0.0.1"
		f.serve(l)
		readLines(t, f.openTail(cartTail), time.Minute, 0)
		var got []quorum.Level
		for level := range levels.Range {
			got = append(got, level.(quorum.Level))
		}
		if !slices.Equal(got, []quorum.Level{quorum.EachQuorum}) {
			t.Errorf("the tail reads at %v", got)
		}
	})
}

func TestLiveTailMessages(t *testing.T) {
	inBubble(t, func(t *testing.T, f *front, _ *pipeListener) {
		for i, app := range []string{"cart", "cart", "till"} {
			f.storePushed("", app, fmt.Sprintf(`{"n":%d}`, i), time.Unix(946684700+int64(i), 0))
		}
		path := cartTail + url.QueryEscape(` | json | drop detected_level`)
		for flags, want := range map[string]string{
			"": `{"streams":[{"stream":{"app":"cart","trace":"t1","n":"1"},"values":[["946684701000000000","{\"n\":1}"]]},` +
				`{"stream":{"app":"till","trace":"t1","n":"2"},"values":[["946684702000000000","{\"n\":2}"]]}],"dropped_entries":[]}`,
			"categorize-labels": `{"encodingFlags":["categorize-labels"],"streams":[` +
				`{"stream":{"app":"cart"},"values":[["946684701000000000","{\"n\":1}",{"structuredMetadata":{"trace":"t1"},"parsed":{"n":"1"}}]]},` +
				`{"stream":{"app":"till"},"values":[["946684702000000000","{\"n\":2}",{"structuredMetadata":{"trace":"t1"},"parsed":{"n":"2"}}]]}],"dropped_entries":[]}`,
		} {
			conn := f.openTail(path+"&start=946684701000000000", loki.FlagsHeader+": "+flags)
			if kind, text, err := conn.Read(t.Context()); err != nil || kind != websocket.MessageText || string(text) != want {
				t.Errorf("flags %q: %v\n got %s\nwant %s", flags, err, text, want)
			}
		}
	})
}

func TestLiveTailWaitsForSlowerSenders(t *testing.T) {
	for delay, want := range map[string][]string{"0": {"second", "first"}, "3": {"first", "second"}} {
		inBubble(t, func(t *testing.T, f *front, _ *pipeListener) {
			conn := f.openTail(cartTail + "&delay_for=" + delay)
			began := time.Now()
			f.storePushed("", "cart", "second", began)
			time.Sleep(2 * time.Second)
			f.storePushed("", "till", "first", began.Add(-time.Second))
			if lines, _ := readLines(t, conn, 3*time.Second, 0); !slices.Equal(lines, want) {
				t.Errorf("delay_for=%s: got %q, want %q", delay, lines, want)
			}
		})
	}
}

func TestSlowClientOfALiveTailMissesNothing(t *testing.T) {
	inBubble(t, func(t *testing.T, f *front, _ *pipeListener) {
		conn := f.openTail(lokiPath + "tail?query=" + url.QueryEscape(`{stream="s"} | json | line_format "{{.n}}"`))
		var body strings.Builder
		var want []string
		for i := range 600 {
			fmt.Fprintf(&body, `{"stream":"s","data":{"n":%d,"pad":"%s"}}`+"\n", i, strings.Repeat("x", 1000))
			want = append(want, fmt.Sprint(i))
		}
		f.want(f.do("POST /v1/events", body.String(), "Content-Type: application/x-ndjson"), 200)
		if lines, end := readLines(t, conn, 3*time.Minute, 3*time.Second); !slices.Equal(lines, want) {
			t.Errorf("got %d of %d lines, then %v", len(lines), len(want), end)
		}
	})
}

func TestLiveTailGivesUpOnAVanishedClient(t *testing.T) {
	inBubble(t, func(t *testing.T, f *front, _ *pipeListener) {
		f.openTail(cartTail).CloseRead(t.Context()) // answers pings

		// This client takes the node's bytes, as a network does, and answers nothing.
		r, _ := http.NewRequest(http.MethodGet, f.url+cartTail, nil)
		r.Header = http.Header{"Upgrade": {"websocket"}, "Connection": {"Upgrade"}, "Sec-Websocket-Version": {"13"}, "Sec-Websocket-Key": {strings.Repeat("A", 22) + "=="}}
		silent, err := f.client.Do(r)
		if err != nil {
			t.Fatal(err)
		}
		defer silent.Body.Close()
		go io.Copy(io.Discard, silent.Body)
		f.wantMetric(2, "dunlin_tail_readers")
		time.Sleep(2 * time.Minute)
		f.wantMetric(1, "dunlin_tail_readers")
	})
}

func TestLiveTailSaysWhyItEnds(t *testing.T) {
	inBubble(t, func(t *testing.T, f *front, _ *pipeListener) {
		admin, team := f.users.Add("admin", "write *", "read *"), f.users.Add("team", "read loki/default/*")
		staying, losing := f.openTail(cartTail+"&delay_for=5", admin), f.openTail(cartTail, team)
		f.openTail(cartTail, admin) // never reads
		f.users.Change(access.Change{Kind: access.RevokeGrants, Name: "team", Grants: kit.Grants(t, "read loki/default/*")})
		f.storePushed("", "cart", "delayed", time.Time{}, admin)
		if lines, end := readLines(t, losing, 2*time.Second, 0); len(lines) > 0 || websocket.CloseStatus(end) != websocket.StatusPolicyViolation {
			t.Errorf("without the right: %q, then %v", lines, end)
		}
		time.Sleep(2 * time.Second)
		began := time.Now()
		f.stop()
		if lines, end := readLines(t, staying, time.Minute, 0); len(lines) != 1 || websocket.CloseStatus(end) != websocket.StatusGoingAway {
			t.Errorf("at the node's stop: %q, then %v", lines, end)
		}
		f.stopped <- <-f.stopped
		synctest.Wait() // net/http does not wait for the handler of a hijacked connection to return
		f.wantMetric(0, "dunlin_tail_readers")
		if took := time.Since(began); took > 3*time.Second {
			t.Errorf("the stop took %s", took)
		}
	})
}

func TestLiveTailRefuses(t *testing.T) {
	inBubble(t, func(t *testing.T, f *front, _ *pipeListener) {
		const grafana, foreign = "User-Agent: Grafana/12.0.0", "Origin: https://other.example"
		for _, c := range []struct {
			path, want string
			headers    []string
		}{
			{cartTail, "403 Origin", []string{foreign}},
			{cartTail, "403 Origin", []string{"Origin: null"}},
			{cartTail, "403 Sec-Fetch-Site", []string{foreign, grafana, "Sec-Fetch-Site: cross-site"}},
			{cartTail, "", []string{foreign, grafana}},
			{cartTail, "", []string{foreign, "Sec-Fetch-Site: same-origin"}},
			{cartTail + "&delay_for=6", "400 delay_for", nil},
			{cartTail + "&limit=5001", "400 limit", nil},
			{cartTail + "&start=never", "400 start", nil},
			{"/r/any" + cartTail, "400 ", nil},
			{lokiPath + "tail", "400 query is missing", nil},
			{lokiPath + "tail?query=vector(1)", "400 query is a metric query", nil},
		} {
			conn, refusal := f.dialTail(c.path, c.headers...)
			if !strings.HasPrefix(refusal, c.want) || c.want == "" && conn == nil {
				t.Errorf("%s with %q: got %q, want %q", c.path, c.headers, refusal, c.want)
			}
			if conn != nil {
				conn.Close(websocket.StatusNormalClosure, "")
			}
		}
		f.want(f.do("GET "+cartTail, ""), http.StatusUpgradeRequired)
		f.want(f.do("GET "+cartTail, "", foreign, grafana), http.StatusForbidden)

		synctest.Wait() // a client's Close may return before the node has released the tail's permit
		for range 32 {
			f.openTail(cartTail).CloseRead(t.Context())
		}
		if _, refusal := f.dialTail(cartTail); !strings.HasPrefix(refusal, "429 this node is at its limit of 32 tails with a query") {
			t.Errorf("one too many: %q", refusal)
		}
	})
}
