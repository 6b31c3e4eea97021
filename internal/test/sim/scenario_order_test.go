package sim

import (
	"fmt"
	"net/http"
	"net/url"
	"strconv"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/dunlindb/dunlin/internal/frontend/cql/driver"
	"github.com/dunlindb/dunlin/internal/frontend/cql/wire"
	"github.com/dunlindb/dunlin/internal/test/sim/network"
)

// soon is a timestamp that nodes accept from a client, and that their own clocks have not reached. A write
// with it stands for one that a node has missed during a pause.
func soon() int64 { return time.Now().Add(4 * time.Second).UnixMicro() }

// unrelated sends a request of a client that has seen no earlier response.
func (o *outage) unrelated(r request) answer {
	o.t.Helper()
	o.client.session = 0
	a := o.client.do(o.t.Context(), r)
	if a.err != nil || (a.status >= http.StatusMultipleChoices && a.status != http.StatusNotFound) {
		o.t.Fatalf("%s %s: %s", r.method, r.path, a.detail())
	}
	return a
}

func TestLaterWriteWinsByHTTP(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		o := newOutage(t, 3, everyday)
		defer o.end()
		put := func(text string) request {
			return request{method: http.MethodPut, path: "/v1/kv/b/k", body: []byte(text)}
		}
		post := func(media, text string) request {
			return request{method: http.MethodPost, path: "/v1/streams/s/events", contentType: media, body: []byte(text)}
		}
		at := time.Now().UTC().Format(time.RFC3339)
		keyed := func(text string) string { return fmt.Sprintf(`{"time":%q,"key":"k","data":%q}`, at, text) }
		const single, bulk = "application/json", "application/x-ndjson"
		deleteKey := request{method: http.MethodDelete, path: "/v1/kv/b/k"}
		deleteStream := request{method: http.MethodDelete, path: "/v1/streams/s"}

		for name, c := range map[string]struct {
			first, second request
			read          string
		}{
			"a put":                        {put("first"), put("second"), "/v1/kv/b/k"},
			"a put after a delete":         {deleteKey, put("second"), "/v1/kv/b/k"},
			"a delete":                     {put("first"), deleteKey, "/v1/kv/b/k"},
			"a delete of a stream":         {post(single, keyed("first")), deleteStream, "/v1/streams/s/events"},
			"an append after a delete":     {deleteStream, post(single, `{"data":"second"}`), "/v1/streams/s/events"},
			"a bulk append after a delete": {deleteStream, post(bulk, `{"data":"second"}`), "/v1/streams/s/events"},
			"a correction":                 {post(single, keyed("first")), post(bulk, keyed("second")), "/v1/streams/s/events"},
			"the later of two lines":       {deleteStream, post(bulk, keyed("zz first")+"\n"+keyed("second")), "/v1/streams/s/events"},
		} {
			tookEffect := func() bool {
				got := string(o.unrelated(request{node: 2, method: http.MethodGet, path: c.read}).body)
				return !strings.Contains(got, "first") && strings.Contains(got, "second") == (c.second.method != http.MethodDelete)
			}
			time.Sleep(5 * time.Second)
			o.unrelated(deleteStream)
			c.first.timestamp, c.second.node = soon(), 1
			o.unrelated(c.first)

			stamped := c.second
			stamped.timestamp = time.Now().UnixMicro()
			newer := o.unrelated(stamped).header.Get("Dunlin-Superseded")
			if newer != strconv.FormatInt(c.first.timestamp, 10) || tookEffect() {
				t.Errorf("%s with a timestamp below %d: superseded by %q, took effect: %v", name, c.first.timestamp, newer, tookEffect())
			}
			if newer := o.unrelated(c.second).header.Get("Dunlin-Superseded"); newer != "" || !tookEffect() {
				t.Errorf("%s: superseded by %q, took effect: %v", name, newer, tookEffect())
			}
		}
	})
}

// TestStreamedResponseNamesSupersededLines: its header is sent before any line is stored.
func TestStreamedResponseNamesSupersededLines(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		o := newOutage(t, 3, everyday)
		defer o.end()
		deleted := soon()
		o.unrelated(request{method: http.MethodDelete, path: "/v1/streams/deleted", timestamp: deleted})
		for _, ack := range []string{"each", "errors"} {
			body := string(o.unrelated(request{
				method: http.MethodPost, path: "/v1/events", query: url.Values{"ack": {ack}}, contentType: "application/x-ndjson",
				timestamp: time.Now().UnixMicro(), body: []byte(`{"stream":"other","data":1}` + "\n" + `{"stream":"deleted","data":2}`),
			}).body)
			lines := strings.Split(strings.TrimSpace(body), "\n")
			named := fmt.Sprintf(`"superseded":%d`, deleted)
			if strings.Count(body, "superseded") != 1 || !strings.Contains(lines[len(lines)-1], named) {
				t.Errorf("ack=%s: %s", ack, body)
			}
		}
		summary := string(o.unrelated(request{
			method: http.MethodPost, path: "/v1/events", contentType: "application/x-ndjson",
			timestamp: time.Now().UnixMicro(), body: []byte(`{"stream":"other","data":1}` + "\n" + `{"stream":"deleted","data":2}`),
		}).body)
		if !strings.Contains(summary, `"superseded_lines":[2]`) {
			t.Errorf("the summary is %s", summary)
		}
	})
}

func TestSessionCoversTheSecondRoundOfABulkRequest(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		o := newOutage(t, 3, everyday)
		defer o.end()
		deleted := soon()
		o.unrelated(request{method: http.MethodDelete, path: "/v1/streams/s", timestamp: deleted})
		a := o.unrelated(request{method: http.MethodPost, path: "/v1/streams/s/events", contentType: "application/x-ndjson", body: []byte(`{"data":1}`)})
		if clock, err := strconv.ParseInt(a.header.Get("Dunlin-Clock"), 10, 64); clock <= deleted {
			t.Errorf("the session token is %d, but the event lies above %d; error %v", clock, deleted, err)
		}
	})
}

// A second round that fails may still be applied, so a retry needs its timestamp, and not the first round's.
func TestFailedSecondRoundReportsItsTimestamp(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		o := newOutage(t, 3, everyday)
		defer o.end()
		const path, delay = "/v1/kv/b/k", 100 * time.Millisecond
		o.unrelated(request{method: http.MethodPut, path: path, query: url.Values{"w": {"all"}}, body: []byte("first"), timestamp: soon()})
		for _, peer := range []int{1, 2} {
			from, to := o.c.Address(0), o.c.Address(peer)
			o.c.net.SetProfile(to, from, &network.Profile{MinDelay: delay, MaxDelay: delay})
			time.AfterFunc(delay/2, func() { o.c.net.Block(from, to) }) // while the first round's acknowledgements travel
		}
		o.client.session = 0
		failed := o.client.do(t.Context(), request{method: http.MethodPut, path: path, body: []byte("second")})
		if failed.result() != Unknown {
			t.Fatalf("the put: %d %s", failed.status, failed.detail())
		}
		stored := o.unrelated(request{method: http.MethodGet, path: path, query: url.Values{"r": {"one"}}})
		if string(stored.body) != "second" || timestampOf(stored) != timestampOf(failed) {
			t.Errorf("%q is stored at %d, but the error has named %d", stored.body, timestampOf(stored), timestampOf(failed))
		}
		if clock, err := strconv.ParseInt(failed.header.Get("Dunlin-Clock"), 10, 64); clock < timestampOf(stored) {
			t.Errorf("the session token is %d, below the value's %d; error %v", clock, timestampOf(stored), err)
		}
	})
}

func TestLaterWriteWinsByCQL(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newCQLStory(t, 3, 3, everyday)
		defer s.end()
		s.run("CREATE TABLE ks.sets (p text PRIMARY KEY, v set<int>)")
		const (
			insert = "INSERT INTO ks.a (p, c, s, v) VALUES ('P', 1, 1, 'first') USING TIMESTAMP T"
			update = "UPDATE ks.a SET v = 'second' WHERE p = 'P' AND c = 1"
			read   = "SELECT v FROM ks.a WHERE p = 'P'"
		)
		for i, c := range []struct{ first, second, read, want string }{
			{insert, update, read, "'second'"},
			{insert, "UPDATE ks.a SET s = 2 WHERE p = 'P'", "SELECT s FROM ks.a WHERE p = 'P'", "2"},
			{insert, "DELETE FROM ks.a WHERE p = 'P'", "SELECT count(*) FROM ks.a WHERE p = 'P'", "0"},
			{insert, "DELETE FROM ks.a WHERE p = 'P' AND c >= 1", "SELECT count(v) FROM ks.a WHERE p = 'P'", "0"},
			{"DELETE FROM ks.a USING TIMESTAMP T WHERE p = 'P'", update, read, "'second'"},
			{"INSERT INTO ks.sets (p, v) VALUES ('P', {1}) USING TIMESTAMP T", "UPDATE ks.sets SET v = {2} WHERE p = 'P'", "SELECT count(*) FROM ks.sets WHERE p = 'P' AND v CONTAINS 1 ALLOW FILTERING", "0"},
			// All partitions of a logged batch keep one timestamp.
			{insert, "BEGIN BATCH " + update + "; UPDATE ks.a SET v = 'second' WHERE p = 'Pb' AND c = 1 APPLY BATCH", "SELECT count(*), min(v) FROM ks.a WHERE p IN ('P', 'Pb')", "2 'second'"},
			// The client has chosen these timestamps.
			{insert, "UPDATE ks.a USING TIMESTAMP 5 SET v = 'second' WHERE p = 'P' AND c = 1", read, "'first'"},
			{"DELETE FROM ks.a WHERE p = 'P'", "BEGIN BATCH " + insert + "; " + update + " APPLY BATCH", read, "'first'"},
		} {
			fill := strings.NewReplacer("'P", fmt.Sprintf("'%d", i), "TIMESTAMP T", fmt.Sprint("TIMESTAMP ", soon())).Replace
			s.ask(0, wire.Quorum, fill(c.first))
			s.ask(1, wire.Quorum, fill(c.second))
			if got := s.ask(2, wire.Quorum, fill(c.read)); got != c.want {
				t.Errorf("after %s: %q, want %q", c.second, got, c.want)
			}
		}
		if a, b := s.run("SELECT writetime(v) FROM ks.a WHERE p = '6'"), s.run("SELECT writetime(v) FROM ks.a WHERE p = '6b'"); a[0] != b[0] {
			t.Errorf("the partitions of a logged batch have the timestamps %s and %s", a, b)
		}

		byDriver := driver.Query("UPDATE ks.a SET v = 'third' WHERE p = '0' AND c = 1")
		byDriver.HasTimestamp, byDriver.Timestamp = true, time.Now().UnixMicro()
		if _, err := s.cql.do(t.Context(), 1, wire.Quorum, byDriver); err != nil {
			t.Fatal(err)
		}
		if got := s.ask(2, wire.Quorum, "SELECT v FROM ks.a WHERE p = '0'"); got != "'second'" {
			t.Errorf("a driver's timestamp was raised: %q", got)
		}
	})
}
