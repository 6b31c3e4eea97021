//go:build linux

package e2e

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"net/url"
	"os"
	"os/exec"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/dunlindb/dunlin/client"
	"github.com/dunlindb/dunlin/event"
)

// queryProxy forwards to a node, and counts queries.
func queryProxy(t *testing.T, n *node) (address string, queries *atomic.Int32) {
	target, err := url.Parse(n.url())
	if err != nil {
		t.Fatal(err)
	}
	queries = new(atomic.Int32)
	forward := httputil.NewSingleHostReverseProxy(target)
	proxy := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if strings.HasPrefix(r.URL.Path, "/loki/") {
			queries.Add(1)
		}
		forward.ServeHTTP(w, r)
	}))
	t.Cleanup(proxy.Close)
	return proxy.URL, queries
}

func mustAppend(t *testing.T, n *node, events []client.Event) {
	t.Helper()
	if _, err := connect(t, 1, n).AppendBatch(t.Context(), events, "all"); err != nil {
		t.Fatal(err)
	}
}

// awkwardEvents have names that are patterns, data that is escaped, the same ids in several streams,
// and several ids at each time. The id is that of an event in the middle of its time.
func awkwardEvents() (events []client.Event, middle string) {
	six := time.Date(2026, 3, 14, 6, 0, 0, 0, time.UTC)
	times := []time.Time{event.MinTime, six, six.Add(100), six.Add(time.Hour), time.Now().Add(30 * time.Minute)}
	data := []string{`{"m":"timeout"}`, `"a \u0074imeout"`, `{"m":"\u0074imeout"}`, `"say \"é\"\n\\"`, `{"m":"Timeout", "q":"\""}`, `17`, `null`}
	types := []string{"ERROR", "", "error", `a"b`}
	for _, stream := range []string{"shop/a", "shop/b", "shop/é", "shop.(x", "shopper", "other"} {
		for _, at := range times {
			for line := range uint32(3) {
				i := len(events)
				id := event.LineID(at, line, 0).String()
				events = append(events, client.Event{Stream: stream, ID: id, Type: types[i%len(types)], Data: []byte(data[i%len(data)])})
			}
		}
	}
	return events, event.LineID(six, 1, 0).String()
}

// TestEventReadByAQuery counts the events of the selections that "event read" turns into queries.
func TestEventReadByAQuery(t *testing.T) {
	if testing.Short() {
		t.Skip("long: make test-all runs it")
	}
	parallel(t)
	n := startCluster(t, 1)[0]
	events, middle := awkwardEvents()
	mustAppend(t, n, events)
	proxy, queries := queryProxy(t, n)

	// The numbers follow from awkwardEvents: 15 events a stream, with data and types in turns.
	for _, tc := range []struct {
		args  string
		lines int
	}{
		{"*", 90},
		{"* --limit 100", 90},
		{"shop/* --limit 100", 45},
		{"shop.(* --limit 100", 15},
		{"nothing* --limit 100", 0},
		{"--prefix shop --order desc --limit 100", 75},
		{"shop/* --limit 7 -o table", 8},
		{"shop/* --since 2026-03-14T06:00:00Z --until 2026-03-14T07:00:00Z", 18},
		{"shop/* --from 2026-03-14T06:00:00.0000001Z --to 2026-03-15 --order desc", 18},
		{"shop/* --limit 100 --after " + middle, 30},
		{"shop/* --limit 5 --after " + middle, 5},
		{"shop/* --order desc --limit 29 --after " + middle, 29},
		{"shop/* --since 2026-03-14T07:00:00Z --after " + middle, 18},
		{"shop/* --type ERROR", 12},
		{`shop/* --type a"b`, 11},
		{"shop/* --grep timeout", 21},
		{`shop/* --grep \u0074`, 7}, // an object shows its escapes, and a string does not
		{`shop/* --grep "é"`, 6},
		{`shop/* --grep \`, 19},
		{"shop/* --type ERROR --grep timeout --limit 3 --order desc", 3},
		{"shop/a --grep timeout", 7},
		{"shop/a --type error --limit 2 -o table", 3},
		{"shop/a --grep absent", 0},
	} {
		queries.Store(0)
		code, out := cli(t, append([]string{"event", "read", "--http", proxy}, strings.Fields(tc.args)...)...)
		lines := len(strings.FieldsFunc(out, func(r rune) bool { return r == '\n' }))
		if code != 0 || lines != tc.lines || queries.Load() == 0 {
			t.Errorf("%s: exit code %d and %d lines, want %d, from %d queries:\n%s", tc.args, code, lines, tc.lines, queries.Load(), out)
		}
	}
}

// TestQueryCommand asks the usual questions of more events than a page holds, all of one time.
func TestQueryCommand(t *testing.T) {
	parallel(t)
	n := startCluster(t, 1)[0]
	at := client.FormatTime(time.Now().Add(-10 * time.Minute))
	events := []client.Event{{Stream: "shop/pay", Time: at, Type: "ERROR", Data: []byte(`{"trace":"35b68519a1","status":504,"m":"timeout"}`)}}
	for i := range 6000 {
		events = append(events, client.Event{Stream: fmt.Sprint("shop/", i%3), Time: at, Type: "INFO", Data: fmt.Appendf(nil, `{"n":%d}`, i)})
	}
	mustAppend(t, n, events)

	const failure = `{"stream":"shop/pay","id":"…","time":"…","type":"ERROR","data":{"trace":"35b68519a1","status":504,"m":"timeout"}}` + "\n"
	for line, want := range map[string]string{
		`dunlin query '{stream=~"shop/.*"} |= "35b68519"' --since 24h`:                    failure,
		`dunlin query '{stream=~"shop/.*", type="ERROR"} | json | status >= 500' --r one`: failure,
		`dunlin event read 'shop/*' --since 1h --type ERROR --grep timeout`:               failure,
		`dunlin query 'sum by (type) (count_over_time({stream=~".+"}[1m]))' --since 1h --step 1m`: "" +
			`{"labels":{"type":"ERROR"},"time":"…Z","value":1}` + "\n" + `{"labels":{"type":"INFO"},"time":"…Z","value":6000}` + "\n",
		`dunlin query '{stream=~".+"}' --limit 0 > all; wc -l < all; sort -u all | wc -l`:  "6001\n6001\n",
		`dunlin query '{stream=~".+"}' --since 1h | wc -l`:                                 "6001\n",
		`dunlin query '{stream=~".+"}' --since 1h --limit 100 | wc -l`:                     "Stopped at --limit 100: …\n100\n",
		`dunlin query '{stream=~".+"}' --limit 0 | head -1 | wc -l; echo ${PIPESTATUS[0]}`: "1\n141\n",
		`dunlin query '{stream=~".+"}' --since 1m`:                                         "No events match from …\n",
		`dunlin query '{stream="shop/pay"} | json | line_format "{{.m}}"'`:                 `{…"type":"ERROR","line":"timeout","data":{…}}` + "\n",
	} {
		cmd := exec.Command("bash", "-c", `dunlin() { "$0" "$@"; }; `+line, binary)
		cmd.Dir, cmd.Env = t.TempDir(), append(os.Environ(), "DUNLIN_NODE="+n.host)
		if out, err := cmd.CombinedOutput(); err != nil || !shows(want, string(out)) {
			t.Errorf("%s: %v\n%s\nwant:\n%s", line, err, out, want)
		}
	}
}
