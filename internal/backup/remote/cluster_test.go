package remote

import (
	"bytes"
	"encoding/json"
	"errors"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/google/uuid"

	"github.com/dunlindb/dunlin/client"
	"github.com/dunlindb/dunlin/internal/backup/protocol"
)

// The ways in which a fake node misbehaves.
const (
	refuses     = "refuses connections"
	hangs       = "never responds"
	cutsOff     = "sends half a response"
	foreign     = "belongs to another cluster"
	lacksRoute  = "lacks the route"
	lacksQuorum = "lacks a quorum"
)

var modelCluster = uuid.MustParse("5f0c1a9e-0000-4000-8000-000000000001")

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// fakeNodes is the admin ports of the nodes a, b and c, as an http.RoundTripper.
type fakeNodes struct {
	mu     sync.Mutex // guards the fields below
	faults map[string]string
	served map[string]int // segments
	reads  map[string]int // that each says it serves at a time
}

func (f *fakeNodes) set(host, fault string) {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.faults[host] = fault
}

func (f *fakeNodes) RoundTrip(r *http.Request) (*http.Response, error) {
	f.mu.Lock()
	fault, reads := f.faults[r.URL.Hostname()], f.reads[r.URL.Hostname()]
	f.mu.Unlock()
	w := httptest.NewRecorder()
	segment := bytes.Join((&protocol.Response{Reads: reads, Layers: []protocol.Stored{{Kept: -1, Rows: 1, Chunk: []byte("rows")}}}).Encode(), nil)
	switch {
	case fault == refuses:
		return nil, errors.New("connection refused")
	case fault == hangs:
		<-r.Context().Done()
		return nil, r.Context().Err()
	case r.URL.Path == "/healthz":
	case fault == lacksRoute:
		w.WriteHeader(http.StatusNotFound)
	case r.URL.Path == protocol.CatalogPath && fault == foreign:
		_ = json.NewEncoder(w).Encode(protocol.Catalog{Cluster: uuid.Max})
	case r.URL.Path == protocol.CatalogPath:
		_ = json.NewEncoder(w).Encode(protocol.Catalog{Cluster: modelCluster, Peers: []string{"b:7483", "c:7483"}})
	case fault == foreign:
		w.WriteHeader(http.StatusConflict)
	case fault == lacksQuorum:
		w.Header().Set("Content-Type", "application/problem+json")
		w.WriteHeader(http.StatusServiceUnavailable)
		_ = json.NewEncoder(w).Encode(client.Problem{Detail: "need 2 replicas, 1 alive"})
	case fault == cutsOff:
		_, _ = w.Write(segment[:len(segment)-2])
	default:
		f.mu.Lock()
		f.served[r.URL.Hostname()]++
		f.mu.Unlock()
		_, _ = w.Write(segment)
	}
	return w.Result(), nil
}

// connectFakes connects through the node a, and waits for the first health checks.
func connectFakes(t *testing.T, faults map[string]string, change func(*Config)) (*Cluster, *fakeNodes) {
	nodes := &fakeNodes{faults: faults, served: map[string]int{}}
	cfg := Config{URLs: []string{"https://a:7483"}, Login: client.Login{User: "admin", Password: "secret"}, Transport: nodes}
	if change != nil {
		change(&cfg)
	}
	c, err := Connect(t.Context(), cfg)
	must(t, err)
	t.Cleanup(c.Close)
	synctest.Wait()
	return c, nodes
}

func readSegments(t *testing.T, c *Cluster, count int) {
	t.Helper()
	for range count {
		response, err := c.Segment(t.Context(), &protocol.Request{})
		must(t, err)
		catalog, err := c.Catalog(t.Context())
		must(t, err)
		if string(response.Layers[0].Chunk) != "rows" || catalog.Cluster != modelCluster {
			t.Fatalf("%+v of cluster %s", response, catalog.Cluster)
		}
	}
}

func TestRequestsAreSpread(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c, nodes := connectFakes(t, map[string]string{}, nil)
		readSegments(t, c, 30)
		if len(nodes.served) != 3 || c.Concurrency() != 6 {
			t.Errorf("served: %v; concurrency %d", nodes.served, c.Concurrency())
		}
	})
}

func TestConcurrencyFollowsTheNodes(t *testing.T) {
	for _, c := range []struct{ a, b, c, want int }{{1, 1, 1, 6}, {8, 0, 0, 9}, {4, 4, 2, 13}, {16, 16, 16, 16}, {1 << 62, 1 << 62, -1, 16}} {
		synctest.Test(t, func(t *testing.T) {
			cluster, nodes := connectFakes(t, map[string]string{}, nil)
			nodes.mu.Lock()
			nodes.reads = map[string]int{"a": c.a, "b": c.b, "c": c.c}
			nodes.mu.Unlock()
			readSegments(t, cluster, 30)
			if got := cluster.Concurrency(); got != c.want {
				t.Errorf("%+v: %d requests in flight", c, got)
			}
		})
	}
}

func TestLargerNodesGetMoreRequests(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c, _ := connectFakes(t, map[string]string{}, nil)
		large := c.pool.nodes[1]
		c.pool.noteReads(large.url, 8)
		for range 10 {
			_, _, err := c.pool.acquire()
			must(t, err)
		}
		if large.inFlight != 8 {
			t.Errorf("a node that serves 8 reads has %d of 10 requests, beside two that serve one", large.inFlight)
		}
	})
}

func TestUnreachableAddressesCostNoTime(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		began := time.Now()
		c, _ := connectFakes(t, map[string]string{"b": hangs, "c": refuses}, nil)
		readSegments(t, c, 30)
		if took := time.Since(began); took > 0 {
			t.Errorf("it took %s", took)
		}
	})
}

func TestFailover(t *testing.T) {
	for _, fault := range []string{refuses, hangs, cutsOff, foreign, lacksRoute, lacksQuorum} {
		t.Run("the first node "+fault, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				c, nodes := connectFakes(t, map[string]string{}, nil)
				nodes.set("a", fault)
				began := time.Now()
				readSegments(t, c, 30)
				if took := time.Since(began); took > probeInterval+probeTimeout {
					t.Errorf("it took %s", took)
				}
			})
		})
	}
}

func TestTheOnlyNodeRestarts(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c, nodes := connectFakes(t, map[string]string{}, func(cfg *Config) {
			cfg.Login = client.Login{}
			cfg.Key = func(url string) string { return map[string]string{"https://a:7483": "key"}[url] }
		})
		nodes.set("a", refuses)
		time.AfterFunc(RetryTime/2, func() { nodes.set("a", "") })
		readSegments(t, c, 10)
		if len(nodes.served) != 1 {
			t.Errorf("nodes without a key were used: %v", nodes.served)
		}
	})
}

func TestGivingUpNamesTheCause(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c, nodes := connectFakes(t, map[string]string{}, nil)
		nodes.set("a", refuses)
		nodes.set("b", lacksQuorum)
		nodes.set("c", hangs)
		began := time.Now()
		_, err := c.Segment(t.Context(), &protocol.Request{})
		if took := time.Since(began); err == nil || !strings.Contains(err.Error(), ": need 2 replicas, 1 alive (503)") || took < RetryTime || took > 2*RetryTime {
			t.Errorf("after %s: %v", took, err)
		}
	})
}

func TestPasswordNeedsTLS(t *testing.T) {
	nodes := &fakeNodes{}
	_, err := Connect(t.Context(), Config{URLs: []string{"http://a:7483"}, Login: client.Login{User: "admin", Password: "secret"}, Transport: nodes})
	if err == nil || !strings.Contains(err.Error(), "without TLS") {
		t.Error(err)
	}
}
