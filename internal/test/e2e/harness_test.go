//go:build linux

package e2e

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"flag"
	"fmt"
	"math/rand/v2"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	"github.com/dunlindb/dunlin/client"
	"github.com/dunlindb/dunlin/internal/test/loopback"
)

// binary is the program under test, built by TestMain.
var binary string

var linkerFlags = flag.String("linker-flags", "", "further flags for linking the program under test")

func TestMain(m *testing.M) {
	os.Exit(run(m))
}

func run(m *testing.M) int {
	dir, err := os.MkdirTemp("", "dunlin-e2e")
	if err != nil {
		fmt.Println(err)
		return 1
	}
	defer os.RemoveAll(dir)
	binary = filepath.Join(dir, "dunlin")
	flag.Parse()
	if err := takeOverParallelism(); err != nil {
		fmt.Println(err)
		return 1
	}
	build := exec.Command("go", "build", "-ldflags", "-w "+*linkerFlags, "-o", binary, "../../../cmd/dunlin") // without DWARF, it links faster
	if out, err := build.CombinedOutput(); err != nil {
		fmt.Printf("build: %v\n%s", err, out)
		return 1
	}
	// The Makefile sets these for the tests. A node must size its heap by itself, as in production.
	if err := errors.Join(os.Unsetenv("GOGC"), os.Unsetenv("GOMEMLIMIT")); err != nil {
		fmt.Println(err)
		return 1
	}
	if err := os.Setenv("DUNLIN_JOIN_TOKEN", "the-token-of-all-nodes-in-these-tests"); err != nil {
		fmt.Println(err)
		return 1
	}
	// Many nodes share this machine, and no test may depend on its memory.
	if err := os.Setenv("DUNLIN_MEMORY_BUDGET", "160MiB"); err != nil {
		fmt.Println(err)
		return 1
	}
	return m.Run()
}

const readyDeadline = 30 * time.Second

// buffer is what a process prints, readable while it runs.
type buffer struct {
	mu sync.Mutex // guards b
	b  bytes.Buffer
}

func (b *buffer) Write(p []byte) (int, error) {
	b.mu.Lock()
	defer b.mu.Unlock()
	return b.b.Write(p)
}

func (b *buffer) String() string {
	b.mu.Lock()
	defer b.mu.Unlock()
	return b.b.String()
}

// node is one node, running or not.
type node struct {
	t       *testing.T
	host    string
	dir     string
	program string // empty: the one under test
	args    []string
	env     []string     // besides that of the tests
	login   client.Login // of an administrator, once it is protected
	cmd     *exec.Cmd
	log     *buffer
	done    chan struct{} // closed when the process has ended
}

// newCluster lays out an open cluster on addresses of its own.
func newCluster(t *testing.T, count int, extra ...string) []*node {
	t.Helper()
	return newClusterAt(t, loopback.Hosts(t, count), extra...)
}

// newClusterAt lays out an open cluster on addresses that the test has reserved.
func newClusterAt(t *testing.T, hosts []string, extra ...string) []*node {
	t.Helper()
	var nodes []*node
	for i, host := range hosts {
		n := &node{t: t, host: host, dir: filepath.Join(t.TempDir(), "data")}
		n.args = append([]string{"serve", "--listen-host", n.host, "--data-dir", n.dir}, extra...)
		if i == 0 {
			n.args = append(n.args, "--bootstrap", "--insecure", "--replication-factor", fmt.Sprint(min(len(hosts), 3)))
		} else {
			n.args = append(n.args, "--join", hosts[0])
		}
		nodes = append(nodes, n)
	}
	return nodes
}

// startCluster starts a cluster and waits until all nodes are ready, and all joins have ended.
func startCluster(t *testing.T, count int, extra ...string) []*node {
	t.Helper()
	return startAll(newCluster(t, count, extra...))
}

// startAll is startCluster for a cluster that has been laid out.
func startAll(nodes []*node) []*node {
	for _, n := range nodes {
		n.start()
	}
	for _, n := range nodes {
		n.awaitReady()
		n.awaitMembers(len(nodes))
	}
	return nodes
}

// awaitMembers waits until a node knows so many full members. A node is ready while it still
// joins, and one that is killed then never becomes a member.
func (n *node) awaitMembers(count int) {
	n.t.Helper()
	await(n.t, readyDeadline, fmt.Sprintf("%s to know %d full members", n.host, count), func() bool {
		s, _ := statusOf(n)
		full := 0
		for _, m := range s.Members {
			if m.State == "normal" {
				full++
			}
		}
		return full == count && s.Change == nil
	})
}

func (n *node) start() {
	n.t.Helper()
	n.log = &buffer{}
	n.cmd = exec.Command(cmp.Or(n.program, binary), n.args...)
	n.cmd.Env = append(os.Environ(), n.env...)
	n.cmd.Stdout, n.cmd.Stderr = n.log, n.log
	n.cmd.SysProcAttr = &syscall.SysProcAttr{Pdeathsig: syscall.SIGKILL}
	if err := n.cmd.Start(); err != nil {
		n.t.Fatal(err)
	}
	done, cmd := make(chan struct{}), n.cmd
	n.done = done
	go func() {
		_ = cmd.Wait() // the tests look at the exit code where it matters
		close(done)
	}()
	n.t.Cleanup(func() {
		_ = cmd.Process.Kill() // fails only when it has ended
		<-done
	})
}

func (n *node) signal(s syscall.Signal) {
	n.t.Helper()
	if err := n.cmd.Process.Signal(s); err != nil {
		n.t.Fatal(err)
	}
}

// kill ends the process with kill -9 and waits for its end.
func (n *node) kill() {
	n.t.Helper()
	n.signal(syscall.SIGKILL)
	<-n.done
}

// ended reports whether the process has ended.
func (n *node) ended() bool {
	select {
	case <-n.done:
		return true
	default:
		return false
	}
}

func (n *node) url() string   { return "http://" + n.host + ":7480" }
func (n *node) admin() string { return "http://" + n.host + ":7483" }

func (n *node) awaitReady() {
	n.t.Helper()
	await(n.t, readyDeadline, n.host+" to be ready", func() bool {
		if n.ended() {
			n.t.Fatalf("%s ended:\n%s", n.host, n.log)
		}
		status, _ := get(n.admin() + "/readyz")
		return status == http.StatusOK
	})
}

// awaitEnd waits for the process's own end.
func (n *node) awaitEnd(patience time.Duration) {
	n.t.Helper()
	select {
	case <-n.done:
	case <-time.After(patience):
		n.t.Fatalf("%s does not end within %s:\n%s", n.host, patience, n.log)
	}
}

// await polls until a condition holds.
func await(t testing.TB, patience time.Duration, what string, holds func() bool) {
	t.Helper()
	deadline := time.After(patience)
	ticker := time.NewTicker(25 * time.Millisecond)
	defer ticker.Stop()
	for !holds() {
		select {
		case <-deadline:
			t.Fatalf("waited %s for %s", patience, what)
		case <-ticker.C:
		}
	}
}

// get fetches a page; status 0 is no answer.
func get(url string) (status int, body string) {
	return getWithin(10*time.Second, url)
}

func getWithin(patience time.Duration, url string) (status int, body string) {
	ctx, cancel := context.WithTimeout(context.Background(), patience)
	defer cancel()
	req, err := http.NewRequestWithContext(ctx, http.MethodGet, url, nil)
	if err != nil {
		return 0, err.Error()
	}
	resp, err := http.DefaultClient.Do(req)
	if err != nil {
		return 0, err.Error()
	}
	defer resp.Body.Close()
	var b bytes.Buffer
	if _, err := b.ReadFrom(resp.Body); err != nil {
		return 0, b.String() // what has come, which is no whole response
	}
	return resp.StatusCode, b.String()
}

// connect makes a client of all nodes.
func connect(t *testing.T, seed uint64, nodes ...*node) *client.Client {
	t.Helper()
	cfg := client.DefaultConfig()
	cfg.Nodes = nil
	for _, n := range nodes {
		cfg.Nodes = append(cfg.Nodes, n.url())
	}
	cfg.Login, cfg.Rand = nodes[0].login, rand.New(rand.NewPCG(seed, 7))
	cfg.HTTP = &http.Client{Transport: &http.Transport{}, Timeout: 10 * time.Second}
	c, err := client.New(cfg)
	if err != nil {
		t.Fatal(err)
	}
	return c
}

// impatient makes a client that soon leaves a node that hangs.
func impatient(t *testing.T, seed uint64, nodes ...*node) *client.Client {
	t.Helper()
	cfg := client.DefaultConfig()
	cfg.Nodes, cfg.Attempts, cfg.Timeout = nil, 3, 2*time.Second
	for _, n := range nodes {
		cfg.Nodes = append(cfg.Nodes, n.url())
	}
	cfg.Rand = rand.New(rand.NewPCG(seed, 11))
	c, err := client.New(cfg)
	if err != nil {
		t.Fatal(err)
	}
	return c
}

// cli runs a command to its end.
func cli(t *testing.T, args ...string) (code int, out string) {
	t.Helper()
	return cliWith(t, nil, args...)
}

// cliWith is cli with further environment variables.
func cliWith(t *testing.T, env []string, args ...string) (code int, out string) {
	t.Helper()
	// A command that waits for ever must fail its own test, and not end all tests at the suite's timeout.
	const limit = 10 * time.Minute
	ctx, cancel := context.WithTimeout(context.Background(), limit) // a test's own context has ended in its cleanups
	defer cancel()
	cmd := exec.CommandContext(ctx, binary, args...)
	cmd.Env = append(os.Environ(), env...)
	b, err := cmd.CombinedOutput()
	if cmd.ProcessState == nil {
		t.Fatal(err)
	}
	if ctx.Err() != nil {
		t.Errorf("%q has not ended within %s:\n%s", args, limit, b)
	}
	return cmd.ProcessState.ExitCode(), strings.TrimSpace(string(b))
}

// loginEnv has a command trust the CA in a file, and log in.
func loginEnv(ca, user, password string) []string {
	return []string{"DUNLIN_CA=" + ca, "DUNLIN_USER=" + user, "DUNLIN_PASSWORD=" + password}
}
