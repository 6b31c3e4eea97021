package sim

import (
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/netip"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/dunlindb/dunlin/access"
	dunlin "github.com/dunlindb/dunlin/client"
	"github.com/dunlindb/dunlin/internal/frontend/cql/driver"
	"github.com/dunlindb/dunlin/internal/frontend/cql/wire"
	"github.com/dunlindb/dunlin/internal/test/kit"
)

// limitStory is a protected cluster in which the user "noisy" works through node 0.
type limitStory struct {
	*outage
	secret string
	conn   *driver.Conn
}

func withLimitedUser(t *testing.T, story func(t *testing.T, s *limitStory)) {
	synctest.Test(t, func(t *testing.T) {
		s := &limitStory{outage: newOutage(t, 3, everyday)}
		defer s.end()
		_, err := s.node(0).Credentials.Protect(t.Context())
		s.check(err)
		added, err := s.changeUser(0, access.AddUser, "noisy", access.Administer())
		s.check(err)
		s.secret = added.Secret
		socket, err := s.c.client(1).Dial(t.Context(), s.address(cqlPort))
		s.check(err)
		s.conn, err = driver.Connect(t.Context(), socket, driver.Options{User: "noisy", Password: s.secret})
		s.check(err)
		defer s.conn.Close()
		story(t, s)
	})
}

func (s *limitStory) check(err error) {
	s.t.Helper()
	if err != nil {
		s.t.Fatal(err)
	}
}

func (s *limitStory) address(port uint16) string {
	return netip.AddrPortFrom(s.client.nodes[0], port).String()
}

// limit sets the limit through another node than the user's.
func (s *limitStory) limit(rate int64) {
	_, err := s.node(1).Credentials.ChangeUser(s.t.Context(), dunlin.UserChange{Change: access.Change{Kind: access.SetLimit, Name: "noisy", WriteRate: rate}})
	s.check(err)
}

func (s *limitStory) used(name string) float64 {
	return kit.Metric(s.t, s.registries[0], "dunlin_user_"+name+"_total", "noisy")
}

// request returns a function that sends "METHOD /path", and returns "ok", the status of a refusal by
// the limit, or else the whole response.
func (s *limitStory) request(route, body string, headers ...string) func() string {
	method, path, _ := strings.Cut(route, " ")
	address := s.address(httpPort)
	if path == "/v1/cql" {
		address = s.address(AdminPort)
	}
	return func() string {
		r, _ := http.NewRequest(method, "http://"+address+path, strings.NewReader(body))
		r.SetBasicAuth("noisy", s.secret)
		r.Header.Set("Content-Type", "application/json")
		for _, header := range headers {
			name, value, _ := strings.Cut(header, ": ")
			r.Header.Set(name, value)
		}
		response, err := s.client.http.Do(r)
		if err != nil {
			return err.Error()
		}
		defer response.Body.Close()
		text, _ := io.ReadAll(response.Body)
		switch {
		case response.StatusCode/100 == 2:
			return "ok"
		case response.Header.Get("Retry-After") != "" && strings.Contains(string(text), "dunlin user limit noisy"):
			return fmt.Sprint(response.StatusCode)
		}
		return fmt.Sprintf("%s %v %s", response.Status, response.Header, text)
	}
}

// statement is request for CQL.
func (s *limitStory) statement(r *wire.Request) func() string {
	return func() string {
		_, err := s.conn.Do(s.t.Context(), r)
		refusal, refused := errors.AsType[*wire.Error](err)
		switch {
		case err == nil:
			return "ok"
		case refused && refusal.Code == wire.CodeOverloaded && strings.Contains(refusal.Message, "dunlin user limit noisy"):
			return "overloaded"
		}
		return err.Error()
	}
}

func (s *limitStory) succeeds(send func() string) {
	s.t.Helper()
	if got := send(); got != "ok" {
		s.t.Fatal(got)
	}
}

// runIntoDebt leaves the user with a debt of about 100 s.
func (s *limitStory) runIntoDebt() {
	s.limit(1000)
	s.succeeds(s.request("PUT /v1/kv/b/large", strings.Repeat("x", 100_000)))
}

// writePath is one way to write some rows.
type writePath struct {
	name, refusal string
	rows          float64
	send          func() string
}

func (s *limitStory) writePaths() []writePath {
	query := func(text string) func() string { return s.statement(driver.Query(text)) }
	s.succeeds(query("CREATE KEYSPACE k WITH replication = {'class': 'SimpleStrategy', 'replication_factor': 3}"))
	s.succeeds(query("CREATE TABLE k.t (k text PRIMARY KEY, v text)"))
	s.succeeds(query("CREATE TABLE k.c (k text PRIMARY KEY, n counter)"))
	prepared, err := s.conn.Prepare(s.t.Context(), "INSERT INTO k.t (k, v) VALUES (?, ?)")
	s.check(err)
	insert := func(key string, bytes int) *wire.Request {
		return driver.Execute(prepared, []byte(key), []byte(strings.Repeat("x", bytes)))
	}
	const (
		ndjson   = "Content-Type: application/x-ndjson"
		twoLines = `{"stream":"s","data":1}` + "\n" + `{"stream":"s","data":2}`
	)
	return []writePath{
		{"event", "429", 1, s.request("POST /v1/streams/s/events", `{"data":1}`)},
		{"lines", "429", 2, s.request("POST /v1/events", twoLines, ndjson)},
		{"acknowledged lines", "429", 2, s.request("POST /v1/events?ack=each", twoLines, ndjson)},
		{"conditional lines", "429", 2, s.request("POST /v1/streams/s/events", twoLines, ndjson, "If-Match: *")},
		{"stream deletion", "429", 1, s.request("DELETE /v1/streams/other", "")},
		{"ingest", "503", 2, s.request("POST /v1/ingest?stream=s", twoLines)},
		{"OTLP", "503", 1, s.request("POST /v1/logs", `{"resourceLogs":[{"scopeLogs":[{"logRecords":[{"body":{"stringValue":"a"}}]}]}]}`)},
		{"CloudEvent", "503", 1, s.request("POST /v1/events", "1", "Ce-Specversion: 1.0", "Ce-Id: 1", "Ce-Source: s", "Ce-Type: t")},
		{"large value", "429", 1, s.request("PUT /v1/kv/b/k", strings.Repeat("x", 500_000))},
		{"conditional value", "429", 1, s.request("PUT /v1/kv/b/k", "2", "If-Match: *")},
		{"value deletion", "429", 1, s.request("DELETE /v1/kv/b/k", "")},
		{"POST /v1/cql", "429", 1, s.request("POST /v1/cql", `{"statement": "INSERT INTO k.t (k, v) VALUES ('h', 'v')"}`)},
		{"query", "overloaded", 1, query("INSERT INTO k.t (k, v) VALUES ('q', 'v')")},
		{"logged batch", "overloaded", 2, s.statement(driver.Batch(wire.BatchLogged, insert("a", 1), insert("b", 1)))},
		// The batch has planned the statement by the present catalog, so these two take the shared path.
		{"prepared", "overloaded", 1, s.statement(insert("p", 1))},
		{"prepared, too large to share", "overloaded", 1, s.statement(insert("l", 300_000))},
		{"conditional statement", "overloaded", 1, query("INSERT INTO k.t (k, v) VALUES ('c', 'v') IF NOT EXISTS")},
		{"counter", "overloaded", 1, query("UPDATE k.c SET n = n + 1 WHERE k = 'a'")},
	}
}

func TestEveryWritePathIsCountedAndLimited(t *testing.T) {
	withLimitedUser(t, func(t *testing.T, s *limitStory) {
		paths := s.writePaths()
		s.runIntoDebt()
		stored := s.metric(0, "dunlin_table_rows_written_total")
		for _, path := range paths {
			if got := path.send(); got != path.refusal {
				t.Errorf("%s over the limit: %s, want %s", path.name, got, path.refusal)
			}
		}
		if now := s.metric(0, "dunlin_table_rows_written_total"); stored == 0 || now != stored {
			t.Errorf("refused requests have taken the rows written from %v to %v", stored, now)
		}
		s.succeeds(s.request("GET /v1/kv/b/large", ""))
		s.succeeds(s.statement(driver.Query("SELECT * FROM k.t")))

		const rate = 200_000 // less than the large requests have
		s.limit(rate)
		s.succeeds(s.request("PUT /v1/kv/b/burst", strings.Repeat("x", rate))) // the burst would hide a needless wait
		for _, path := range paths {
			rows, bytes, waited := s.used("written_rows"), s.used("written_bytes"), s.used("limit_wait_seconds")
			got := path.send()
			rows, bytes = s.used("written_rows")-rows, s.used("written_bytes")-bytes
			if got != "ok" || rows != path.rows || bytes == 0 {
				t.Errorf("%s within the limit: %s, with %v rows of %v bytes", path.name, got, rows, bytes)
			}
			if waited = s.used("limit_wait_seconds") - waited; waited > 0.1 {
				t.Errorf("%s waited %.2f s, although its user had no debt", path.name, waited)
			}
			time.Sleep(time.Duration(bytes) * time.Second / rate)
		}
	})
}

func TestRequestsThatWaitForALimitHoldNoPermits(t *testing.T) {
	withLimitedUser(t, func(t *testing.T, s *limitStory) {
		paths := s.writePaths()
		s.runIntoDebt()
		held := func(frontend string, labels ...string) float64 {
			return kit.Metric(t, s.registries[0], "dunlin_"+frontend+"_bound_used", labels...)
		}
		for _, path := range paths {
			done := make(chan string, 1)
			go func() { done <- path.send() }()
			time.Sleep(400 * time.Millisecond)
			for _, frontend := range []string{"httpapi", "cql", "admin"} {
				shared := held(frontend) - held(frontend, "connections") - held(frontend, "bytes of rate-limited requests")
				if shared != 0 || len(done) > 0 {
					t.Errorf("%s holds %v of the limits of %s; it waits: %t", path.name, shared, frontend, len(done) == 0)
				}
			}
			<-done
		}
		time.Sleep(time.Second)
		if left := held("cql") - held("cql", "connections"); left != 0 {
			t.Errorf("%v is still held", left)
		}
	})
}

// The shipper's batches take twice its timeout at the limit, and have no ids.
func TestALimitedShipperStoresEachEventOnce(t *testing.T) {
	withLimitedUser(t, func(t *testing.T, s *limitStory) {
		const batches, lines = 3, 1500
		s.limit(50_000)
		s.client.http.Timeout = 3 * time.Second
		send := s.request("POST /v1/ingest?stream=shipped", strings.Repeat(`{"m":"`+strings.Repeat("x", 150)+`"}`+"\n", lines))
		for shipped, attempts := 0, 0; shipped < batches; attempts++ {
			got := send()
			if got != "ok" && got != "503" || attempts > 100 {
				t.Fatalf("attempt %d: %s", attempts, got)
			}
			if got == "ok" {
				shipped++
			}
		}
		if got := s.countEvents("shipped"); got != batches*lines || s.used("limit_refusals") == 0 {
			t.Errorf("%d events are stored, after %v refusals", got, s.used("limit_refusals"))
		}
	})
}

func (s *limitStory) newClient() *dunlin.Client {
	c, err := dunlin.New(dunlin.Config{
		Nodes: []string{"http://" + s.address(httpPort)}, HTTP: &s.client.http, Attempts: 2, Batching: dunlin.BatchingOn,
		Login: dunlin.Login{User: "noisy", Password: s.secret, Insecure: true},
	})
	s.check(err)
	return c
}

func (s *limitStory) countEvents(stream string) (count int) {
	for _, err := range s.newClient().Events(s.t.Context(), stream, dunlin.ReadOptions{}) {
		s.check(err)
		count++
	}
	return count
}

func TestTheGoClientFinishesUnderALimit(t *testing.T) {
	withLimitedUser(t, func(t *testing.T, s *limitStory) {
		const rate, appends, lines = 2000, 40, 200
		c := s.newClient()
		data := func(bytes int) json.RawMessage { return json.RawMessage(`"` + strings.Repeat("x", bytes) + `"`) }
		s.limit(rate)
		began, number := time.Now(), 0
		result, err := c.Load(t.Context(), func() ([]byte, error) {
			number++
			bytes := 100
			switch number {
			case lines + 1:
				return nil, io.EOF
			case lines / 2:
				bytes = 110 * rate // a debt of several times the client's longest pause
			}
			return fmt.Appendf(nil, `{"id":%q,"data":%s}`, c.NewID(began), data(bytes)), nil
		}, dunlin.LoadOptions{Stream: "s"})
		s.check(err)
		if result.Accepted != lines || s.used("written_rows") != lines {
			t.Errorf("%+v, with %v rows written", result, s.used("written_rows"))
		}
		if share := s.used("written_bytes") / time.Since(began).Seconds() / rate; share < 0.8 || share > 1.05 {
			t.Errorf("the load ran at %.2f times its limit", share)
		}

		var running sync.WaitGroup
		for range appends {
			running.Go(func() {
				if _, err := c.Append(t.Context(), "s", dunlin.Event{Data: data(rate / 2)}, ""); err != nil {
					t.Error(err)
				}
			})
		}
		running.Wait()
		if got := s.countEvents("s"); got != lines+appends {
			t.Errorf("%d events are stored", got)
		}
	})
}
