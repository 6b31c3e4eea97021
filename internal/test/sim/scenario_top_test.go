package sim

import (
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/dunlindb/dunlin/internal/frontend/cql/driver"
	"github.com/dunlindb/dunlin/internal/query/survey"
)

func TestEveryReadPathIsCounted(t *testing.T) {
	withLimitedUser(t, func(t *testing.T, s *limitStory) {
		query := func(text string) func() string { return s.statement(driver.Query(text)) }
		const id = "6a7b8c9d-1f2e-11f1-8000-000000000001"
		s.succeeds(s.request("PUT /v1/kv/b/k", "1"))
		s.succeeds(s.request("PUT /v1/kv/b/l", "2"))
		s.succeeds(s.request("POST /v1/streams/s/events", `{"data":1}`))
		s.succeeds(s.request("POST /v1/streams/s/events", `{"data":2}`))
		if reads := s.used("reads"); reads != 0 {
			t.Errorf("writes were counted as %v reads", reads)
		}
		time.Sleep(5 * time.Second) // for the tail's watermark
		for _, path := range []struct {
			name        string
			reads, rows float64
			send        func() string
		}{
			{"value", 1, 1, s.request("GET /v1/kv/b/k", "")},
			{"missing value", 1, 0, s.request("GET /v1/kv/b/none", "")},
			{"page of events", 1, 2, s.request("GET /v1/streams/s/events", "")},
			{"missing event", 1, 0, s.request("GET /v1/streams/s/events/"+id, "")},
			{"items", 3, 2, s.request("POST /v1/read", `{"reads":[{"bucket":"b","key":"k"},{"bucket":"b","key":"l"},{"bucket":"b","key":"none"},{}]}`)},
			{"keys", 1, 2, s.request("GET /v1/keys", "")},
			{"streams", 1, 1, s.request("GET /v1/streams", "")},
			{"tail", 1, 2, s.request("GET /v1/streams/s/tail?after=start&wait=5s", "")},
			{"partition", 1, 2, query("SELECT * FROM dunlin.events WHERE stream = 's'")},
			{"IN", 2, 2, query("SELECT * FROM dunlin.kv WHERE bucket = 'b' AND key IN ('k', 'l')")},
			{"scan", 1, 2, query("SELECT * FROM dunlin.kv")},
			{"scan with a filter", 1, 1, query("SELECT * FROM dunlin.kv WHERE key = 'k' ALLOW FILTERING")},
			{"system table", 0, 0, query("SELECT * FROM system.local")},
			{"POST /v1/cql", 1, 2, s.request("POST /v1/cql", `{"statement": "SELECT * FROM dunlin.events WHERE stream = 's'"}`)},
		} {
			reads, rows, bytes := s.used("reads"), s.used("read_rows"), s.used("read_bytes")
			got := path.send()
			reads, rows, bytes = s.used("reads")-reads, s.used("read_rows")-rows, s.used("read_bytes")-bytes
			if reads != path.reads || rows != path.rows || (bytes > 0) != (rows > 0) {
				t.Errorf("%s: %s, with %v reads of %v rows and %v bytes", path.name, got, reads, rows, bytes)
			}
		}
	})
}

// Each path reads another key, twice as often as the one before it.
func TestTopAddsUpReadsWithoutAMember(t *testing.T) {
	withLimitedUser(t, func(t *testing.T, s *limitStory) {
		s.succeeds(s.request("PUT /v1/kv/b/get", "1"))
		s.c.Kill(2, true, 0)
		time.Sleep(30 * time.Second)
		for i, send := range []func() string{
			s.request("GET /v1/kv/b/get", ""),
			s.request("POST /v1/read", `{"reads":[{"bucket":"b","key":"item"}]}`),
			s.statement(driver.Query("SELECT * FROM dunlin.kv WHERE bucket = 'b' AND key = 'cql'")),
			s.request("GET /v1/kv/b/serial?r=serial", ""),
			s.request("PUT /v1/kv/b/condition", "1", "If-Match: *"),
		} {
			for range 1 << i {
				send()
			}
		}
		top, err := s.node(1).Top(t.Context(), "dunlin.kv", survey.Reads, 20)
		s.check(err)
		var keys []string
		for i, p := range top.Partitions {
			keys = append(keys, p.Key)
			if i > 0 && top.Partitions[i-1].Count != 2*p.Count {
				t.Errorf("%+v is not half of %+v", p, top.Partitions[i-1])
			}
		}
		if !slices.Equal(keys, strings.Fields("condition serial cql item get")) || len(top.Missing) != 1 {
			t.Errorf("%+v", top)
		}
	})
}
