package httpapi

import (
	"encoding/base64"
	"errors"
	"fmt"
	"net/http"
	"reflect"
	"strings"
	"sync"
	"sync/atomic"
	"testing"

	"github.com/dunlindb/dunlin/client"
)

// sharedRequests counts the requests in which a client has batched appends.
type sharedRequests struct {
	http.RoundTripper
	atomic.Int64
}

func (s *sharedRequests) RoundTrip(r *http.Request) (*http.Response, error) {
	if r.URL.Query().Get("ack") == "each" {
		s.Add(1)
	}
	return s.RoundTripper.RoundTrip(r)
}

func (f *front) goClient(authorization string, change func(*client.Config)) *client.Client {
	credentials, _ := base64.StdEncoding.DecodeString(strings.TrimPrefix(authorization, "Authorization: Basic "))
	cfg := client.Config{Nodes: []string{f.url}, HTTP: f.client, Batching: client.BatchingOn}
	cfg.Login.User, cfg.Login.Password, _ = strings.Cut(string(credentials), ":")
	change(&cfg)
	c, err := client.New(cfg)
	if err != nil {
		f.t.Fatal(err)
	}
	return c
}

// mixedAppend is the i-th of a mix of appends, some of which are refused.
func mixedAppend(i int) (stream string, ev client.Event) {
	stream = fmt.Sprint("own/", i%5)
	ev = client.Event{Time: "2026-01-02T03:04:05.5Z", Key: fmt.Sprint(i), Type: "t", Data: fmt.Appendf(nil, " {\"n\": %d, \"s\":\"\u2028é\\n\"}\n", i)}
	switch i % 40 {
	case 3:
		stream = "forbidden"
	case 9:
		ev.Time = "2199-01-01T00:00:00Z"
	case 15:
		ev.Data = []byte(`"` + strings.Repeat("x", 2000) + `"`)
	case 21:
		ev.Data = []byte("[1,\n2]")
	case 27:
		ev.Seq = new(uint64(i))
	}
	return stream, ev
}

// TestBatchedAppendsEqualSingleOnes: each of many concurrent calls returns what it returns with a
// request of its own, and stores the same.
func TestBatchedAppendsEqualSingleOnes(t *testing.T) {
	for _, grant := range []string{"write own/*", "append own/*"} { // only the first may choose timestamps
		f := start(t, newFakeStore(t), func(c *Config) { c.EventBytes = 1000 })
		login := f.users.Add("u", grant, "read own/*")
		shared := &sharedRequests{RoundTripper: f.client.Transport}
		batching := f.goClient(login, func(c *client.Config) { c.HTTP = &http.Client{Transport: shared} })
		single := f.goClient(login, func(c *client.Config) { c.Batching = client.BatchingOff })

		const calls = 200
		var results [calls]client.Appended
		var errs [calls]error
		var callers sync.WaitGroup
		for i := range calls {
			callers.Go(func() {
				stream, ev := mixedAppend(i)
				results[i], errs[i] = batching.Append(t.Context(), stream, ev, "all")
			})
		}
		callers.Wait()
		if shared.Load() == 0 {
			t.Errorf("%s: no request was shared", grant)
		}

		for i, got := range results {
			stream, ev := mixedAppend(i)
			stored, _ := single.Event(t.Context(), stream, got.ID, "") // compared below
			want, err := single.Append(t.Context(), stream, ev, "all")
			if err != nil || errs[i] != nil {
				gotProblem, _ := errors.AsType[*client.Problem](errs[i])
				wantProblem, _ := errors.AsType[*client.Problem](err)
				if gotProblem == nil || wantProblem == nil || gotProblem.Type != wantProblem.Type || gotProblem.Field != wantProblem.Field {
					t.Errorf("%s, call %d: %v, alone %v", grant, i, errs[i], err)
				}
				continue
			}
			if got.Timestamp == 0 {
				t.Errorf("%s, call %d has no timestamp", grant, i)
			}
			got.Timestamp = want.Timestamp
			wantStored, err := single.Event(t.Context(), stream, want.ID, "")
			if err != nil || got != want || !reflect.DeepEqual(stored, wantStored) {
				t.Errorf("%s, call %d: %+v stored %+v; alone %+v stored %+v, %v", grant, i, got, stored, want, wantStored, err)
			}
		}
	}
}

func TestAckEach(t *testing.T) {
	f := start(t, newFakeStore(t), nil)
	const id = "a3c5b800-e787-11f0-8080-808080808080"
	r := f.do("POST /v1/events?ack=each&w=all", `{"stream":"s","id":"`+id+`","data":1}`+"\n{}\n",
		"Content-Type: application/x-ndjson", "Dunlin-Timestamp: 77")
	want := `{"line":1,"id":"` + id + `","status":"ok","timestamp":77,"acks":3,"replicas":3}` + "\n" + `{"line":2,"status":"error",`
	if !strings.HasPrefix(r.body, want) || r.Header.Get(headerBehind) == "" {
		t.Errorf("%v %s", r.Header, r.body)
	}
}

// TestEveryRouteOfTheGoClientStoresTheSameBytes: a node recognises a repeated conditional append by them.
func TestEveryRouteOfTheGoClientStoresTheSameBytes(t *testing.T) {
	f := start(t, newFakeStore(t), nil)
	c := f.goClient("", func(*client.Config) {})
	const data = "\"\u0085\u2028\u2029\""
	ev := client.Event{Data: []byte(data)}
	_, aloneErr := c.Append(t.Context(), "alone", ev, "")
	_, conditionalErr := c.AppendIf(t.Context(), "conditional", []client.Event{ev}, client.Condition{NoneMatch: true})
	ev.Stream = "bulk"
	_, bulkErr := c.AppendBatch(t.Context(), []client.Event{ev}, "")
	if err := errors.Join(aloneErr, conditionalErr, bulkErr); err != nil {
		t.Fatal(err)
	}
	for _, stream := range []string{"alone", "conditional", "bulk"} {
		if r := f.do("GET /v1/streams/"+stream+"/events", ""); !strings.Contains(r.body, data) {
			t.Errorf("%s: %s", stream, r.body)
		}
	}
}
