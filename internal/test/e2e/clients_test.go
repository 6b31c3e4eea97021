//go:build linux

package e2e

import (
	"encoding/json"
	"flag"
	"fmt"
	"math/rand/v2"
	"net/http"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/dunlindb/dunlin/client"
)

var (
	clientsDir  = flag.String("clients", "", "where scripts/clients.sh has installed the packages of sdk; empty: their tests are skipped")
	clientsOnly = flag.String("clients-only", "go,python,asyncio,node", "the clients that take part")
)

// clientPatience only ends a test that would otherwise hang.
const clientPatience = 3 * time.Minute

// TestClients puts one set of scenarios to the clients of all languages. Each client runs in a
// program of its own, which clients/doc.go describes. The checks read the cluster by themselves.
func TestClients(t *testing.T) {
	cluster := startClientCluster(t)
	for _, s := range []struct {
		name string
		run  func(*scenario)
	}{
		{"data", (*scenario).keepData},
		{"pages", (*scenario).readPages},
		{"keys", (*scenario).useKeys},
		{"values", (*scenario).useValues},
		{"streams", (*scenario).manageStreams},
		{"refusals", (*scenario).meetRefusals},
		{"neighbours", (*scenario).refuseOneOfMany},
		{"loggers", (*scenario).useLoggers},
		{"pages-of-the-manual", (*scenario).runFirstExamples},
		{"example-workers", (*scenario).runExampleWorkers},
		{"appends", (*scenario).appendAcrossAKill},
		{"pause", (*scenario).appendAcrossAPause},
		{"aggregate", (*scenario).shareAggregate},
		{"tail", (*scenario).tailAcrossKills},
		{"group", (*scenario).shareGroup},
		{"letters", (*scenario).surviveTrouble},
		{"receipts", (*scenario).explainRequests},
		{"quorum", (*scenario).loseQuorum},
	} {
		t.Run(s.name, func(t *testing.T) { s.run(cluster.newScenario(t)) })
	}
}

// clientCluster is three protected nodes. Each client has a user of its own name, who may read and
// write everything, and a user NAME-appender, who may only append.
type clientCluster struct {
	nodes     []*node
	ca        string // a file
	passwords map[string]string
	goProgram string
	// observer is an administrator, who reaches the nodes directly.
	observer *client.Client
}

func clientNames() []string { return strings.Split(*clientsOnly, ",") }

func startClientCluster(t *testing.T) *clientCluster {
	if *clientsDir == "" {
		t.Skip("make clients runs this")
	}
	c := &clientCluster{passwords: map[string]string{}, goProgram: filepath.Join(t.TempDir(), "clients")}
	prints(t, exec.Command("go", "build", "-ldflags", "-w", "-o", c.goProgram, "./clients"))
	c.nodes = startCluster(t, 3)
	awaitNewestFeatures(t, c.nodes)
	for _, name := range clientNames() {
		c.passwords[name] = addUser(t, c.nodes[0], name, "--read", "keyspace:*", "--write", "keyspace:*")
		c.passwords[name+"-appender"] = addUser(t, c.nodes[0], name+"-appender", "--append", "appends/*")
	}
	c.ca = protect(t, c.nodes)
	c.observer = c.observe(t, 0, c.nodes...)
	return c
}

// observe makes an administrator's client of some nodes.
func (c *clientCluster) observe(t *testing.T, attempts int, nodes ...*node) *client.Client {
	t.Helper()
	cfg := client.Config{Login: c.nodes[0].login, Attempts: attempts, Rand: rand.New(rand.NewPCG(rand.Uint64(), 1))}
	cfg.Login.CA = []byte(contents(c.ca))
	for _, n := range nodes {
		cfg.Nodes = append(cfg.Nodes, n.host)
	}
	db, err := client.New(cfg)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(db.Close)
	return db
}

// scenario is one test on the shared cluster, with streams of its own.
type scenario struct {
	*clientCluster
	t *testing.T
}

func (c *clientCluster) newScenario(t *testing.T) *scenario {
	s := &scenario{clientCluster: c, t: t}
	s.heal() // the previous scenario may have ended during a fault
	return s
}

// heal starts the nodes that were killed, wakes the paused ones, and waits until each reaches all.
func (s *scenario) heal() {
	s.t.Helper()
	for _, n := range s.nodes {
		select {
		case <-n.done:
			n.start()
		default:
			n.signal(syscall.SIGCONT)
		}
	}
	for _, n := range s.nodes {
		db := s.observe(s.t, 1, n)
		s.await(n.host+" to write to all replicas", func() bool {
			return db.Put(s.t.Context(), "probes", n.host, client.Value{Data: []byte("1")}, 0, "all") == nil
		})
	}
}

// await also ends the scenario once a check has failed, since the condition may then never hold.
func (s *scenario) await(what string, holds func() bool) {
	s.t.Helper()
	await(s.t, clientPatience, what, func() bool { return holds() || s.t.Failed() })
	if s.t.Failed() {
		s.t.FailNow()
	}
}

// stored reads a stream from all replicas, with no help from the client under test.
func (s *scenario) stored(stream string) (events []client.Event) {
	s.t.Helper()
	for ev, err := range s.observer.Events(s.t.Context(), stream, client.ReadOptions{Level: "all"}) {
		if err != nil {
			s.t.Fatalf("read %s: %v", stream, err)
		}
		events = append(events, ev)
	}
	return events
}

// store appends events for the clients to read, and gives them their ids.
func (s *scenario) store(level string, events ...client.Event) {
	s.t.Helper()
	for some := range slices.Chunk(events, 500) {
		s.await("events to be stored", func() bool {
			_, err := s.observer.AppendBatch(s.t.Context(), some, level)
			if p, ok := err.(*client.Problem); ok && p.Status < http.StatusTooManyRequests {
				s.t.Fatal(err)
			}
			return err == nil
		})
	}
}

// tagged is the data of most events. A tag is unique in its scenario, so it shows an event that was
// stored twice under two ids. The other two fields must survive every way through a client.
type tagged struct {
	Tag   string      `json:"tag"`
	Large json.Number `json:"large"`
	Text  string      `json:"text"`
}

const (
	largeInteger = "9007199254740993" // the first that a float cannot hold
	// awkwardText has the characters that some functions take for the end of a line.
	awkwardText = "é港🚢\u2028\u0085\n\"\\"
)

func tagData(tag string) json.RawMessage {
	// Go's encoder would escape U+2028 already.
	return fmt.Appendf(nil, `{"tag":%q,"large":%s,"text":"é港🚢%s\n\"\\"}`, tag, largeInteger, "\u2028\u0085")
}

// tagOf also checks the rest of the data.
func (s *scenario) tagOf(who string, ev client.Event) string {
	s.t.Helper()
	var d tagged
	if err := json.Unmarshal(ev.Data, &d); err != nil || d.Large != largeInteger || d.Text != awkwardText {
		s.t.Errorf("%s: the data has changed to %s", who, ev.Data)
	}
	return d.Tag
}
