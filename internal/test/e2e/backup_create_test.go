//go:build linux

package e2e

import (
	"bufio"
	"encoding/json"
	"fmt"
	"maps"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/dunlindb/dunlin/client"
)

// createdBackup is what "backup create -o json" prints.
type createdBackup struct {
	ID          string `json:"id"`
	Rows        int    `json:"rows"`
	Bytes       int64  `json:"bytes"`
	StoredBytes int64  `json:"stored_bytes"`
	ReusedBytes int64  `json:"reused_bytes"`
}

// backupCluster is a cluster with an administrator.
type backupCluster struct {
	t     *testing.T
	nodes []*node
	env   []string // with the administrator's login
}

func startBackupCluster(t *testing.T) *backupCluster {
	nodes := startCluster(t, 3)
	secret := addUser(t, nodes[0], "backup", "--administrator")
	return &backupCluster{t: t, nodes: nodes, env: append(os.Environ(), "DUNLIN_USER=backup", "DUNLIN_PASSWORD="+secret, "DUNLIN_NODE="+nodes[0].host)}
}

// process is a command that a test has started.
type process struct {
	*exec.Cmd
	out, log *buffer
	done     chan struct{}
}

func (c *backupCluster) command(args ...string) *exec.Cmd {
	cmd := exec.Command(binary, args...)
	cmd.Env = c.env
	cmd.SysProcAttr = &syscall.SysProcAttr{Pdeathsig: syscall.SIGKILL}
	return cmd
}

func (c *backupCluster) start(args ...string) *process {
	c.t.Helper()
	return startProcess(c.t, c.command(args...))
}

func startProcess(t *testing.T, cmd *exec.Cmd) *process {
	t.Helper()
	p := &process{Cmd: cmd, out: &buffer{}, log: &buffer{}, done: make(chan struct{})}
	p.Stdout, p.Stderr = p.out, p.log
	if err := p.Start(); err != nil {
		t.Fatal(err)
	}
	go func() {
		_ = p.Wait() // exitCode has the result
		close(p.done)
	}()
	t.Cleanup(p.kill)
	return p
}

func (p *process) kill() {
	_ = p.Process.Kill() // fails only when it has ended
	<-p.done
}

func (p *process) running() bool {
	select {
	case <-p.done:
		return false
	default:
		return true
	}
}

func (p *process) exitCode() int {
	<-p.done
	return p.ProcessState.ExitCode()
}

// succeed waits for a process, which has to succeed, and returns its output.
func (c *backupCluster) succeed(p *process) string {
	c.t.Helper()
	if code := p.exitCode(); code != 0 {
		c.t.Fatalf("%q: exit code %d: %s", p.Args[1:], code, p.log)
	}
	return p.out.String()
}

func (c *backupCluster) create(dir string, args ...string) *process {
	return c.start(append([]string{"backup", "create", dir, "-o", "json"}, args...)...)
}

func (c *backupCluster) created(p *process) (b createdBackup) {
	c.t.Helper()
	if err := json.Unmarshal([]byte(c.succeed(p)), &b); err != nil {
		c.t.Fatal(err)
	}
	return b
}

// load appends about so many bytes of generated events, and returns their number and how long it took.
func (c *backupCluster) load(g *eventGenerator, bytes int64) (events int, took time.Duration) {
	c.t.Helper()
	file, err := os.Create(filepath.Join(c.t.TempDir(), "events.ndjson"))
	if err != nil {
		c.t.Fatal(err)
	}
	defer os.Remove(file.Name())
	defer file.Close()
	out := bufio.NewWriter(file)
	for ; bytes > 0; events++ {
		n, _ := out.Write(g.next()) // Flush has the error
		bytes -= int64(max(n, 1))
	}
	if err := out.Flush(); err != nil {
		c.t.Fatal(err)
	}
	began := time.Now()
	c.succeed(c.start("event", "load", "-f", file.Name()))
	return events, time.Since(began)
}

// check verifies the newest backup, and wants each of some events in it, by id, and a number of
// generated ones.
func (c *backupCluster) check(dir string, generated int, acknowledged map[string]string) {
	c.t.Helper()
	c.succeed(c.start("backup", "verify", dir, "--read"))
	missing := maps.Clone(acknowledged)
	ids := map[string]bool{}
	for line := range strings.Lines(c.succeed(c.start("backup", "export", dir, "--table", "dunlin.events"))) {
		var ev client.Event
		if err := json.Unmarshal([]byte(line), &ev); err != nil || ids[ev.ID] {
			c.t.Fatalf("%s is malformed, or exported twice: %v", line, err)
		}
		ids[ev.ID] = true
		if ev.Stream != "load" {
			generated--
		} else if missing[ev.ID] == string(ev.Data) {
			delete(missing, ev.ID)
		}
	}
	if generated != 0 || len(missing) > 0 {
		c.t.Errorf("the backup lacks %d generated events, and %d of %d others", generated, len(missing), len(acknowledged))
	}
}

// awaitFiles waits until a running backup has written more files of a kind than there were.
func awaitFiles(t *testing.T, p *process, dir, pattern string, before int) {
	t.Helper()
	await(t, readyDeadline, pattern, func() bool {
		if !p.running() {
			t.Fatalf("the backup has ended before %s: %s", pattern, p.log)
		}
		return countFiles(dir, pattern) > before
	})
}

func countFiles(dir, pattern string) int {
	files, _ := filepath.Glob(filepath.Join(dir, "*", pattern)) // the pattern is valid
	return len(files)
}

// backupSteps are the files by which a backup shows how far it has come.
var backupSteps = []string{"started.json", "packs/000001", "index/000002"}

// TestBackupCommandIsKilled: after kill -9 at each step there is no new backup, the earlier one is
// intact, and the next run keeps what was stored.
func TestBackupCommandIsKilled(t *testing.T) {
	if testing.Short() {
		t.Skip("long: make test-all runs it")
	}
	parallel(t)
	c := startBackupCluster(t)
	dir := t.TempDir()
	g := newEventGenerator(50)
	before, _ := c.load(g, 100<<10)
	first := c.created(c.create(dir))
	more, _ := c.load(g, 12<<20)
	for _, step := range backupSteps {
		files := countFiles(dir, step)
		p := c.create(dir, "--rate", "1MB")
		awaitFiles(t, p, dir, step, files)
		p.kill()
		c.check(dir, before, nil)
	}
	resumed := c.created(c.create(dir))
	if resumed.ReusedBytes < 4*first.Bytes {
		t.Errorf("only %d of %d bytes were reused", resumed.ReusedBytes, resumed.Bytes)
	}
	c.check(dir, before+more, nil)
	if _, metrics := get(c.nodes[0].admin() + "/metrics"); strings.Contains(metrics, "dunlin_backup_last_success_seconds 0\n") {
		t.Error("the cluster has not recorded the backup")
	}
}

// TestBackupOutlivesANode kills the node that the command was given, at each step, while clients write.
func TestBackupOutlivesANode(t *testing.T) {
	parallel(t)
	c := startBackupCluster(t)
	generated, _ := c.load(newEventGenerator(1), 2<<20)
	writers := startLoad(t, c.nodes[1:2], 1)
	defer writers.end()
	steps := backupSteps
	if testing.Short() {
		steps = steps[:1]
	}
	for i, step := range steps {
		if i > 0 {
			c.nodes[0].start()
			c.nodes[0].awaitReady()
		}
		writers.awaitGrowth(t, 20)
		writers.mu.Lock()
		acknowledged := maps.Clone(writers.acked)
		writers.mu.Unlock()
		dir := t.TempDir()
		p := c.create(dir, "--rate", "600KB")
		awaitFiles(t, p, dir, step, 0)
		c.nodes[0].kill()
		c.created(p)
		c.check(dir, generated, acknowledged)
	}
}

// TestBackupWithoutAQuorum fails, and succeeds again with a lower level, of which it warns.
func TestBackupWithoutAQuorum(t *testing.T) {
	if testing.Short() {
		t.Skip("long: make test-all runs it")
	}
	parallel(t)
	c := startBackupCluster(t)
	dir := t.TempDir()
	generated, _ := c.load(newEventGenerator(50), 2<<20)
	first := c.created(c.create(dir))
	p := c.create(dir, "--rate", "300KB", "--full")
	awaitFiles(t, p, dir, "started.json", 1)
	c.nodes[1].kill()
	c.nodes[2].kill()
	if code := p.exitCode(); code != 1 || !strings.Contains(p.log.String(), "cannot read dunlin.events") || !strings.Contains(p.log.String(), "need 2 replicas") {
		t.Errorf("exit code %d: %s", code, p.log)
	}
	manifests, _ := filepath.Glob(filepath.Join(dir, "*", "manifest.json")) // the pattern is valid
	if !slices.Equal(manifests, []string{filepath.Join(dir, first.ID, "manifest.json")}) {
		t.Errorf("manifests: %q", manifests)
	}
	c.check(dir, generated, nil)

	p = c.create(t.TempDir(), "--level", "one")
	if b := c.created(p); b.Rows == 0 || !strings.Contains(p.log.String(), "may lack writes") {
		t.Errorf("%+v: %s", b, p.log)
	}
}

// TestBackupEvery keeps going until it is stopped, with a node's key.
func TestBackupEvery(t *testing.T) {
	parallel(t)
	c := &backupCluster{t: t, nodes: startCluster(t, 1), env: os.Environ()}
	dir := t.TempDir()
	denied := c.create(dir, "--node", c.nodes[0].host, "--every", "1s")
	if code := denied.exitCode(); code != 2 || !strings.Contains(denied.log.String(), "--data-dir") || countFiles(dir, "*") > 0 {
		t.Errorf("without a login: exit code %d: %s", code, denied.log)
	}
	p := c.create(dir, "--data-dir", c.nodes[0].dir, "--every", "2s")
	await(t, readyDeadline, "two backups", func() bool { return strings.Count(p.log.String(), "The next backup") >= 2 })
	if err := p.Process.Signal(syscall.SIGTERM); err != nil {
		t.Fatal(err)
	}
	p.exitCode()
	if made := countFiles(dir, "manifest.json"); made < 2 {
		t.Errorf("%d backups: %s", made, p.log)
	}
	for _, table := range []string{"dunlin.events", "dunlin.kv"} {
		if line := fmt.Sprintf(`did="backup read" on=%s ok=true`, table); strings.Count(c.nodes[0].log.String(), line) != 1 {
			t.Errorf("the audit log should have %s once:\n%s", line, c.nodes[0].log)
		}
	}
}
