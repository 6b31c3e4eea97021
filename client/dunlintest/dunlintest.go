// Package dunlintest starts a Dunlin node for a test.
//
//	node := dunlintest.Start(t)
//	_, err := node.Client.Append(t.Context(), "orders/17", event, "")
//
// The node is a process of "dunlin dev --temp". The variable DUNLINTEST_BINARY names the program, which is
// otherwise looked up in PATH. Parallel tests can each have their own node.
package dunlintest

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"math/rand/v2"
	"os"
	"os/exec"
	"syscall"
	"time"

	"github.com/dunlindb/dunlin/client"
)

// patience only ends a start or a stop that would otherwise hang.
const patience = time.Minute

// Node is an empty node without logins.
type Node struct {
	HTTP  string `json:"http"`  // the URL of the HTTP API, as for client.Config.Nodes or DUNLIN_NODE
	Admin string `json:"admin"` // the URL of the admin API and the console
	CQL   string `json:"cql"`   // host:port
	// Client is connected to the node.
	Client *client.Client `json:"-"`
}

// TB is the part of testing.TB that Start needs.
type TB interface {
	Helper()
	Fatal(...any)
	Cleanup(func())
}

// Start returns a node that is ready, or fails the test. The node and its data end with the test, or with
// the test's process.
func Start(tb TB) *Node {
	tb.Helper()
	node, stop, err := start(cmp.Or(os.Getenv("DUNLINTEST_BINARY"), "dunlin"))
	if err != nil {
		tb.Fatal(err)
	}
	tb.Cleanup(stop)
	node.Client, err = client.New(client.Config{Nodes: []string{node.HTTP}, Rand: rand.New(rand.NewPCG(rand.Uint64(), rand.Uint64()))})
	if err != nil {
		tb.Fatal(err)
	}
	tb.Cleanup(node.Client.Close)
	return node
}

func start(binary string) (node *Node, stop func(), err error) {
	running, terminate := context.WithCancel(context.Background())
	cmd := exec.CommandContext(running, binary, "dev", "--temp")
	cmd.Cancel = func() error { return cmd.Process.Signal(syscall.SIGTERM) }
	cmd.WaitDelay = patience
	var stderr bytes.Buffer
	cmd.Stderr = &stderr
	stdout, err := cmd.StdoutPipe()
	if err == nil {
		err = cmd.Start()
	}
	if err != nil {
		terminate()
		return nil, nil, fmt.Errorf("dunlintest: put dunlin into PATH, or its path into DUNLINTEST_BINARY: %w", err)
	}
	stop = func() {
		terminate()
		_ = cmd.Wait() // reports the termination
	}
	defer time.AfterFunc(patience, terminate).Stop()
	node = new(Node)
	if err := json.NewDecoder(stdout).Decode(node); err != nil {
		stop()
		return nil, nil, fmt.Errorf(`dunlintest: "%s dev --temp", which needs release 0.7, has printed no address (%w): %s`, binary, err, bytes.TrimSpace(stderr.Bytes()))
	}
	return node, stop, nil
}
