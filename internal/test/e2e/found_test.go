//go:build linux

package e2e

import (
	"encoding/json"
	"fmt"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"syscall"
	"testing"
	"time"

	"golang.org/x/sys/unix"

	"github.com/dunlindb/dunlin/client"
	"github.com/dunlindb/dunlin/internal/frontend/admin"
	"github.com/dunlindb/dunlin/internal/test/loopback"
)

// typed is a command line in the documents: which machine it is typed on, and what.
var typed = regexp.MustCompile(`(?m)^([abc])\$ (.*)$`)

// threeCommands are those of a section of a document.
func threeCommands(t *testing.T, file, title string) [][]string {
	t.Helper()
	_, section, _ := strings.Cut(contents("../../../"+file), "\n## "+title+"\n")
	section, _, _ = strings.Cut(section, "\n## ")
	commands := typed.FindAllStringSubmatch(section, 3)
	if len(commands) != 3 {
		t.Fatalf("%s founds a cluster by %d commands", file, len(commands))
	}
	return commands
}

// contents of a file; empty if there is none.
func contents(path string) string {
	text, _ := os.ReadFile(path)
	return string(text)
}

// TestThreeCommands: the commands in docs/install.md found a cluster on three machines, as
// they are printed there; only the token, which the first of them shows, and the directory differ.
func TestThreeCommands(t *testing.T) {
	if testing.Short() {
		t.Skip("the short run keeps to the loss of nodes")
	}
	parallel(t)
	commands := threeCommands(t, "docs/install.md", "Bootstrap a cluster")
	w := newNetwork(t, 3)
	screens := make([]*screen, 3)
	token := "dj-…"
	shown := regexp.MustCompile(`DUNLIN_JOIN_TOKEN=(dj-\S+) dunlin serve --join 10\.0\.0\.1 `)
	for i, c := range commands {
		line := strings.NewReplacer("dj-…", token, "/var/lib/dunlin", t.TempDir()).Replace(c[2])
		if err := w.inside(i+1, func() { screens[i] = typeLine(t, line) }); err != nil {
			t.Fatal(err)
		}
		if i == 0 {
			await(t, readyDeadline, "the first node to say how others join", func() bool { return shown.MatchString(screens[0].out.String()) })
			token = shown.FindStringSubmatch(screens[0].out.String())[1]
		}
	}
	for i := range commands {
		w.awaitReady(i + 1)
		if strings.Contains(screens[i].log.String(), token) {
			t.Errorf("the token is in the log of %s", machine(i))
		}
	}
	if lines := processes(t, token); len(lines) > 0 {
		t.Errorf("the token is in command lines: %q", lines)
	}
}

func (w *network) awaitReady(i int) {
	w.t.Helper()
	h := w.http(i)
	await(w.t, readyDeadline, machine(i-1)+" to be ready", func() bool {
		resp, err := h.Get("http://" + w.host(i) + ":7483/readyz")
		return err == nil && resp.Body.Close() == nil && resp.StatusCode == http.StatusOK
	})
}

func machine(i int) string { return "machine " + string(rune('a'+i)) }

func statusAt(h *http.Client, url string) (s admin.Status) {
	resp, err := h.Get(url)
	if err != nil {
		return s
	}
	defer resp.Body.Close()
	_ = json.NewDecoder(resp.Body).Decode(&s) // the caller asks again
	return s
}

// screen is a terminal on which a command runs: what it shows, and its log.
type screen struct {
	out, log buffer
	keyboard *os.File
}

// openTerminal returns the two ends of a new pseudo-terminal, which the caller closes.
func openTerminal(t *testing.T) (keyboard, tty *os.File) {
	t.Helper()
	keyboard, err := os.OpenFile("/dev/ptmx", os.O_RDWR|unix.O_NOCTTY, 0)
	if err != nil {
		t.Fatal(err)
	}
	if err := unix.IoctlSetPointerInt(int(keyboard.Fd()), unix.TIOCSPTLCK, 0); err != nil {
		t.Fatal(err)
	}
	number, err := unix.IoctlGetInt(int(keyboard.Fd()), unix.TIOCGPTN)
	if err != nil {
		t.Fatal(err)
	}
	tty, err = os.OpenFile(fmt.Sprint("/dev/pts/", number), os.O_RDWR|unix.O_NOCTTY, 0)
	if err != nil {
		t.Fatal(err)
	}
	return keyboard, tty
}

// typeLine runs a line in a shell, on a machine of its own: with a directory and a terminal.
func typeLine(t *testing.T, line string) *screen {
	t.Helper()
	keyboard, tty := openTerminal(t)
	s := &screen{keyboard: keyboard}
	cmd := exec.Command("sh")
	cmd.Dir = t.TempDir()
	cmd.Env = append(os.Environ(), "DUNLIN_JOIN_TOKEN=", "PATH="+filepath.Dir(binary)+":"+os.Getenv("PATH"))
	cmd.Stdin, cmd.Stdout, cmd.Stderr = strings.NewReader(line+"\n"), tty, &s.log
	cmd.SysProcAttr = &syscall.SysProcAttr{Setpgid: true}
	if err := cmd.Start(); err != nil {
		t.Fatal(err)
	}
	read := make(chan struct{})
	go func() {
		defer close(read)
		b := make([]byte, 4096)
		for {
			n, err := keyboard.Read(b)
			_, _ = s.out.Write(b[:n])
			if err != nil {
				return // nobody has the terminal open any more
			}
		}
	}()
	t.Cleanup(func() {
		_ = syscall.Kill(-cmd.Process.Pid, syscall.SIGKILL) // fails only when all has ended
		_ = cmd.Wait()
		_ = tty.Close()
		<-read
		_ = keyboard.Close()
		if t.Failed() {
			t.Logf("%s\n%s\n%s", line, s.out.String(), s.log.String())
		}
	})
	return s
}

// TestInit: nodes that are all started alike wait until one of them is told to found the
// cluster. One that has lost its disk founds none.
func TestInit(t *testing.T) {
	if testing.Short() {
		t.Skip("the short run keeps to the loss of nodes")
	}
	parallel(t)
	file := writeFile(t, "a-token-of-at-least-26-characters")
	hosts := loopback.Hosts(t, 3)
	nodes := newClusterAt(t, hosts)
	for _, n := range nodes {
		n.env = []string{"DUNLIN_JOIN_TOKEN="}
		n.args = []string{"serve", "--listen-host", n.host, "--data-dir", n.dir, "--join", strings.Join(hosts, ","), "--join-token-file", file}
	}
	for _, n := range nodes[:2] {
		n.start()
	}
	told := func(n *node) (code int, out string) { return cli(t, "init", "--data-dir", n.dir) }
	await(t, readyDeadline, "a refusal while a node does not answer", func() bool {
		code, out := told(nodes[1])
		return code == 1 && strings.Contains(out, hosts[2]+":7481 does not respond")
	})
	nodes[2].start()
	await(t, readyDeadline, "the cluster to be founded", func() bool {
		code, out := told(nodes[1])
		return code == 0 && strings.Contains(out, `Cluster "dunlin" is bootstrapped`) && strings.Contains(out, "--join-token-file "+file)
	})
	for _, n := range nodes {
		n.awaitReady()
		if status, body := get(n.url() + "/v1/streams"); status != http.StatusUnauthorized {
			t.Errorf("%s answers a request without a login with %d: %s", n.host, status, body)
		}
	}
	if code, out := told(nodes[2]); code != 0 || !strings.Contains(out, "nothing to bootstrap") {
		t.Errorf("the second time: %d %s", code, out)
	}
	lost := nodes[0]
	lost.signal(syscall.SIGKILL)
	lost.awaitEnd(5 * time.Second)
	if err := os.RemoveAll(lost.dir); err != nil {
		t.Fatal(err)
	}
	lost.start()
	lost.awaitEnd(readyDeadline)
	if said := lost.log.String(); !strings.Contains(said, "if the directory is lost, first run: dunlin node replace") {
		t.Errorf("a node that has lost its disk says:\n%s", said)
	}
}

// TestWhoMayJoin: a node that was removed, one without a token, and one with an old one are
// told what to do, and end.
func TestWhoMayJoin(t *testing.T) {
	if testing.Short() {
		t.Skip("the short run keeps to the loss of nodes")
	}
	parallel(t)
	nodes := startCluster(t, 4)
	member, leaver := nodes[0], nodes[3]
	invite := func(ttl string) (i client.Invitation) {
		code, out := cli(t, "node", "invite", "--ttl", ttl, "--data-dir", member.dir, "-o", "json")
		if err := json.Unmarshal([]byte(out), &i); code != 0 || err != nil {
			t.Fatalf("%d %v %s", code, err, out)
		}
		return i
	}
	old := invite("10s")
	id := statusAt(http.DefaultClient, leaver.admin()+"/v1/status").Node
	leaver.signal(syscall.SIGKILL)
	leaver.awaitEnd(5 * time.Second)
	await(t, readyDeadline, "the node to be removed", func() bool {
		code, _ := cli(t, "node", "remove", id, "--yes", "--wait", "--data-dir", member.dir)
		return code == 0 // refused as long as it counts as alive
	})
	refused := func(what, token, want string) {
		t.Helper()
		leaver.env = []string{"DUNLIN_JOIN_TOKEN=" + token}
		leaver.start()
		leaver.awaitEnd(readyDeadline)
		if code := leaver.cmd.ProcessState.ExitCode(); code != 1 || !strings.Contains(leaver.log.String(), want) {
			t.Errorf("%s: exit code %d:\n%s", what, code, leaver.log)
		}
	}
	refused("removed", invite("1h").Token, "join as a new node with an empty directory")
	if err := os.RemoveAll(leaver.dir); err != nil {
		t.Fatal(err)
	}
	refused("without a token", "", `a token is needed to join: run "dunlin node invite"`)
	await(t, 20*time.Second, "the token to run out", func() bool { return time.Now().After(old.Expires) })
	refused("with an old token", old.Token, "this token expired at "+old.Expires.Format("2006-01-02 15:04Z"))
	stolen := invite("1h")
	cli(t, "node", "invite", "--revoke", "--data-dir", member.dir)
	refused("with a revoked token", stolen.Token, "this cluster does not know the token")
	leaver.env = []string{"DUNLIN_JOIN_TOKEN=" + invite("1h").Token}
	leaver.start()
	leaver.awaitReady()
}
