//go:build linux

package e2e

import (
	"encoding/json"
	"fmt"
	"net"
	"net/http"
	"os"
	"os/exec"
	"strings"
	"sync"
	"syscall"
	"testing"

	"github.com/dunlindb/dunlin/client"
	"github.com/dunlindb/dunlin/client/dunlintest"
)

type tempNode struct {
	HTTP, Admin, CQL, Dir string
	PID                   int
}

// startTemp runs a command that prints the line of "dunlin dev --temp".
func startTemp(tb testing.TB, cmd *exec.Cmd) (n tempNode) {
	out, err := cmd.StdoutPipe()
	if err == nil {
		err = cmd.Start()
	}
	if err == nil {
		tb.Cleanup(func() { _ = cmd.Process.Signal(syscall.SIGTERM) }) // fails if it has ended
		err = json.NewDecoder(out).Decode(&n)
	}
	if err != nil {
		tb.Errorf("%q: %v", cmd.Args, err)
	}
	return n
}

func tempCommand(parent string, args ...string) *exec.Cmd {
	cmd := exec.Command(args[0], args[1:]...)
	cmd.Env = append(os.Environ(), "TMPDIR="+parent, "DUNLIN_JOIN=127.0.77.254", "DUNLIN_DATA_DIR="+parent+"/real")
	return cmd
}

func TestTempNodesRunSideBySide(t *testing.T) {
	// Not parallel: so many nodes would starve other tests.
	parent := t.TempDir()
	signals := []syscall.Signal{syscall.SIGTERM, syscall.SIGINT, syscall.SIGQUIT}
	var ready, ended sync.WaitGroup
	const count = 20
	ready.Add(count)
	for i := range count {
		ended.Go(func() {
			cmd := tempCommand(parent, binary, "dev", "--temp")
			n := startTemp(t, cmd)
			ready.Done()
			ready.Wait()
			if t.Failed() {
				return
			}
			// A node that is ready takes its first write at once.
			response, err := http.Post(n.HTTP+"/v1/streams/s/events", "application/json", strings.NewReader(fmt.Sprintf(`{"data":%d}`, i)))
			if err != nil || response.Body.Close() != nil || response.StatusCode != http.StatusCreated {
				t.Errorf("node %d: %v, %v", i, response, err)
			}
			if cql, err := net.Dial("tcp", n.CQL); err != nil || cql.Close() != nil || !strings.HasPrefix(n.Admin, "http://127.0.0.1:") {
				t.Errorf("node %d has %+v: %v", i, n, err)
			}
			if err := cmd.Process.Signal(signals[i%len(signals)]); err != nil || cmd.Wait() != nil {
				t.Errorf("node %d: %v, %v", i, err, cmd.ProcessState)
			}
		})
	}
	ended.Wait()
	if left, _ := os.ReadDir(parent); len(left) > 0 {
		t.Errorf("the nodes have left %v", left)
	}
}

func TestTempNodeEndsWithItsParent(t *testing.T) {
	parallel(t)
	shell := tempCommand(t.TempDir(), "sh", "-c", `"$0" dev --temp & wait`, binary)
	n := startTemp(t, shell)
	if _, err := os.Stat(n.Dir); err != nil {
		t.Fatal(err)
	}
	_ = shell.Process.Kill()
	_ = shell.Wait() // reports the kill
	await(t, readyDeadline, "the directory to be removed", func() bool {
		_, err := os.Stat(n.Dir)
		return os.IsNotExist(err)
	})
}

func TestTempNodeTakesNoDirectory(t *testing.T) {
	parallel(t)
	dir := t.TempDir()
	for _, flags := range [][]string{{"--dir", dir}, {"--dir=./dunlin-dev"}, {"--wipe"}, {"--nodes", "3"}, {"--add"}} {
		if code, out := cli(t, append([]string{"dev", "--temp"}, flags...)...); code != 2 || !strings.Contains(out, "--temp") {
			t.Errorf("%q: exit code %d: %s", flags, code, out)
		}
	}
}

func TestHelperForGoTests(t *testing.T) {
	// Not parallel: the helper reads a variable of this process.
	t.Setenv("DUNLINTEST_BINARY", binary)
	if _, _, err := dunlintest.Start(t).Client.CreateGroup(t.Context(), "g", client.GroupConfig{}); err != nil {
		t.Fatal(err)
	}
}

// BenchmarkTempNodeStart measures the time from the command's start to its line.
func BenchmarkTempNodeStart(b *testing.B) {
	for b.Loop() {
		cmd := tempCommand(b.TempDir(), binary, "dev", "--temp")
		startTemp(b, cmd)
		b.StopTimer()
		if err := cmd.Process.Signal(syscall.SIGTERM); err != nil || cmd.Wait() != nil {
			b.Fatal(err, cmd.ProcessState)
		}
		b.StartTimer()
	}
}
