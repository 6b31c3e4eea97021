//go:build linux

package e2e

import (
	"encoding/json"
	"fmt"
	"io"
	"math/rand/v2"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"syscall"
	"testing"

	"github.com/dunlindb/dunlin/client"
)

func changeAccess(t *testing.T, n *node, args ...string) (done client.AccessChanged) {
	t.Helper()
	if code, out := cli(t, append(args, "--data-dir", n.dir, "-o", "json")...); code != 0 || json.Unmarshal([]byte(out), &done) != nil {
		t.Fatalf("%q: %s", args, out)
	}
	return done
}

func addUser(t *testing.T, n *node, args ...string) (secret string) {
	t.Helper()
	return changeAccess(t, n, append([]string{"user", "add"}, args...)...).Secret
}

// protect protects an open cluster, and returns the file that clients trust.
func protect(t *testing.T, nodes []*node) (ca string) {
	t.Helper()
	done := changeAccess(t, nodes[0], "auth", "on")
	for _, n := range nodes {
		n.login = client.Login{User: done.User.Name, Password: done.Secret}
	}
	ca = filepath.Join(nodes[0].dir, client.CAFile)
	await(t, readyDeadline, ca, func() bool { return contents(ca) != "" })
	return ca
}

func (n *node) dropFlag(flag string) {
	n.args = slices.DeleteFunc(n.args, func(arg string) bool { return arg == flag })
}

// TestLoopbackIsProtected: a node with default settings serves no account that lacks a login.
// The command in its first-login file logs in.
func TestLoopbackIsProtected(t *testing.T) {
	parallel(t)
	n := newCluster(t, 1)[0]
	n.dropFlag("--insecure")
	n.start()
	n.awaitReady()
	await(t, readyDeadline, "the CA's file", func() bool { return contents(filepath.Join(n.dir, client.CAFile)) != "" })

	file := filepath.Join(n.dir, client.FirstLoginFile)
	if !strings.Contains(n.log.String(), file) {
		t.Errorf("the log does not name %s:\n%s", file, n.log)
	}
	login := regexp.MustCompile(`export .*`).FindString(contents(file))
	loggedIn := func(line string) string {
		t.Helper()
		cmd := exec.Command("sh", "-ec", login+"\n"+line)
		cmd.Env = append(os.Environ(), "DUNLIN_NODE="+n.host, "PATH="+filepath.Dir(binary)+":"+os.Getenv("PATH"))
		return stdoutOf(t, cmd)
	}
	loggedIn(`echo '{"data":"Knot"}' | dunlin event append orders`)
	if code, out := cli(t, "event", "read", "orders", "--http", n.url()); code == 0 || !strings.Contains(out, "authentication is required") {
		t.Errorf("a read without a login: exit code %d: %s", code, out)
	}
	request, _ := http.NewRequestWithContext(t.Context(), http.MethodDelete, n.url()+"/v1/streams/orders", nil)
	response, err := http.DefaultClient.Do(request)
	if err != nil {
		t.Fatal(err)
	}
	response.Body.Close()
	if response.StatusCode != http.StatusUnauthorized {
		t.Errorf("a delete without a login: %s", response.Status)
	}
	if out := loggedIn("dunlin event read orders"); !strings.Contains(out, "Knot") {
		t.Errorf("with the login: %s", out)
	}
}

// TestAClientsVariableFoundsNoOpenCluster: clients advise DUNLIN_INSECURE, which is also a node's setting.
func TestAClientsVariableFoundsNoOpenCluster(t *testing.T) {
	parallel(t)
	n := newCluster(t, 1)[0]
	n.dropFlag("--insecure")
	n.env = []string{"DUNLIN_INSECURE=true", "DUNLIN_USER=ali", "DUNLIN_PASSWORD=open-sesame"}
	n.start()
	n.awaitEnd(readyDeadline)
	if !strings.Contains(n.log.String(), "--insecure=false") {
		t.Fatal(n.log)
	}
	n.args = append(n.args, "--insecure=false")
	n.start()
	n.awaitReady()
	if contents(filepath.Join(n.dir, client.FirstLoginFile)) == "" {
		t.Errorf("the cluster has no login:\n%s", n.log)
	}
	n.kill()
	n.dropFlag("--insecure=false") // a member founds nothing
	n.start()
	n.awaitReady()
}

// TestAuthOn: an open cluster is neither served to a network nor joined from there until it is
// protected. Then the Go client works over TLS, with the right to append alone.
func TestAuthOn(t *testing.T) {
	parallel(t)
	nodes := newCluster(t, 2, "--log-level", "error")
	first, second := nodes[0], nodes[1]
	audit := filepath.Join(t.TempDir(), "audit")
	first.args = append(first.args, "--replication-factor", "1", "--log-audit-file", audit)
	refused := func(n *node) {
		t.Helper()
		n.env = []string{"DUNLIN_ADVERTISE_HOST=192.0.2.1"}
		n.start()
		n.awaitEnd(readyDeadline)
		if n.env = nil; !strings.Contains(n.log.String(), `bootstrapped without authentication: run "dunlin auth on" first, or pass --insecure`) {
			t.Fatal(n.log)
		}
	}
	first.start()
	first.awaitReady()
	refused(second)
	first.kill()
	first.dropFlag("--insecure") // an open cluster stays open without it, on loopback
	refused(first)
	first.start()
	first.awaitReady()
	secret, ca := addUser(t, first, "tugs", "--append", "harbour/*"), protect(t, nodes)
	second.start()
	second.awaitReady()

	cfg := client.DefaultConfig()
	cfg.Nodes, cfg.Rand = []string{"https://" + second.host + ":7480"}, rand.New(rand.NewPCG(1, 1))
	cfg.Login = client.Login{User: "tugs", Password: secret, CA: []byte(contents(ca))}
	c, err := client.New(cfg)
	if err != nil {
		t.Fatal(err)
	}
	defer c.Close()
	appends := func(stream, want string) {
		t.Helper()
		if _, err := c.Append(t.Context(), stream, client.Event{Data: json.RawMessage("1")}, ""); !strings.Contains(fmt.Sprint(err), want) {
			t.Errorf("%s: %v, want %s", stream, err, want)
		}
	}
	appends("weather/x", "dunlin user grant tugs --append 'weather/x'")
	appends("harbour/tugs", "<nil>")
	changeAccess(t, first, "ca", "rotate", "--after", "0s")
	await(t, readyDeadline, "a new "+ca, func() bool { return contents(ca) != string(cfg.Login.CA) })
	appends("harbour/tugs", "<nil>") // its connection is open
	changeAccess(t, first, "user", "drop", "tugs")
	appends("harbour/tugs", "wrong user name or password")
	if did := fmt.Sprint(regexp.MustCompile(`did="[a-z ]+"`).FindAllString(contents(audit), -1)); did != `[did="user add" did="auth on" did="node join" did="ca rotate" did="user drop"]` {
		t.Error(contents(audit))
	}
}

// shell types a line on a machine that has a /var/lib of its own, and no terminal.
func (w *network) shell(i int, lib, line string) (*exec.Cmd, *buffer) {
	w.t.Helper()
	cmd, out := exec.Command("sh", "-e"), &buffer{}
	cmd.Env = append(os.Environ(), "DUNLIN_JOIN_TOKEN=", "DUNLIN_LOG_LEVEL=debug", "PATH="+filepath.Dir(binary)+":"+os.Getenv("PATH"))
	cmd.Stdin, cmd.Stdout, cmd.Stderr = strings.NewReader("mount --bind "+lib+" /var/lib\n"+line+"\n"), out, out
	cmd.SysProcAttr = &syscall.SysProcAttr{Setpgid: true, Unshareflags: syscall.CLONE_NEWNS}
	var failed error
	if err := w.inside(i, func() { failed = cmd.Start() }); err != nil || failed != nil {
		w.t.Fatal(err, failed)
	}
	w.t.Cleanup(func() {
		if cmd.ProcessState == nil {
			_ = syscall.Kill(-cmd.Process.Pid, syscall.SIGKILL) // fails only when all has ended
			_ = cmd.Wait()
		}
		if w.t.Failed() {
			w.t.Logf("%s\n%s", line, out)
		}
	})
	return cmd, out
}

// TestRunItForReal: the install page's three commands, as they are printed, give a protected cluster.
// No secret is anywhere that others can look.
func TestRunItForReal(t *testing.T) {
	parallel(t)
	w := newNetwork(t, 3)
	libs := []string{t.TempDir(), t.TempDir(), t.TempDir()}
	file := func(i int, name string) string {
		return strings.TrimSpace(contents(filepath.Join(libs[i], "dunlin", name)))
	}
	var logs []*buffer
	var password, token string
	for i, c := range threeCommands(t, "docs/install.md", "Bootstrap a cluster") {
		_, log := w.shell(i+1, libs[i], strings.ReplaceAll(c[2], "dj-…", token))
		logs = append(logs, log)
		await(t, readyDeadline, "the first login", func() bool { return file(0, client.FirstLoginFile) != "" })
		shown := regexp.MustCompile(`(?s)admin  (\S+).*DUNLIN_JOIN_TOKEN=(\S+)`).FindStringSubmatch(file(0, client.FirstLoginFile))
		password, token = shown[1], shown[2]
	}
	for i := range libs {
		w.awaitReady(i + 1)
	}
	says := func(i int, line, want string) string {
		t.Helper()
		cmd, out := w.shell(i+1, libs[i], line)
		if _ = cmd.Wait(); !strings.Contains(out.String(), want) {
			t.Fatalf("%s does not say %q", line, want)
		}
		return out.String()
	}
	as := func(user, secret string) string {
		return fmt.Sprintf("export DUNLIN_USER=%s DUNLIN_PASSWORD=%s DUNLIN_CA=/var/lib/dunlin/ca.pem\n", user, secret)
	}
	tugs := strings.Fields(says(1, "dunlin user add tugs --append 'harbour/*'", "tugs  "))[1]
	ali := fmt.Sprint("open-sesame-", rand.Uint64()) // other tests' command lines must not have it
	says(1, as("admin", password)+"echo "+ali+" | dunlin user add ali --password-stdin --read '*' --admin https://10.0.0.3:7483", "ali has 1 password")
	says(2, as("tugs", tugs)+`echo '{"data":"Knot"}' | dunlin event append harbour/tugs --w all --http https://10.0.0.1:7480`, "1 stored")
	says(2, as("ali", ali)+"dunlin event read harbour/tugs --http https://10.0.0.2:7480", "Knot")
	says(2, as("tugs", tugs)+"dunlin event read harbour/tugs --http https://10.0.0.2:7480", "tugs may not read")
	says(2, as(password, tugs)+"dunlin status --admin https://10.0.0.1:7483", "wrong user name or password")
	says(2, "dunlin event read harbour/tugs --http http://10.0.0.1:7480", "this cluster needs TLS")
	says(2, "dunlin status --admin https://10.0.0.1:7483", "Set DUNLIN_CA")

	seen, secrets := map[string]string{}, []string{password, token, tugs, ali}
	for i := range libs {
		key := file(i, client.KeyFile)
		for _, path := range []string{"/metrics", "/v1/status", "/v1/users", "/debug/pprof/cmdline", "/debug/pprof/heap?debug=1", "/debug/pprof/goroutine?debug=1"} {
			r, _ := http.NewRequest(http.MethodGet, "http://"+w.host(i+1)+":7483"+path, nil)
			r.Header.Set("Authorization", "Bearer "+key)
			resp, err := w.http(i + 1).Do(r)
			if err != nil || resp.StatusCode != http.StatusOK {
				t.Fatal(path, resp, err)
			}
			body, _ := io.ReadAll(resp.Body)
			resp.Body.Close()
			seen[path] += string(body)
		}
		seen["the log"], secrets = seen["the log"]+logs[i].String(), append(secrets, key)
	}
	for _, secret := range secrets {
		seen["a command line"] = fmt.Sprint(processes(t, secret))
		for where, text := range seen {
			if strings.Contains(text, secret) {
				t.Errorf("%s is in %s", secret, where)
			}
		}
	}
	for _, name := range []string{client.KeyFile, client.FirstLoginFile} {
		if info, err := os.Stat(filepath.Join(libs[0], "dunlin", name)); err != nil || info.Mode() != 0o600 {
			t.Errorf("%s: %v %v", name, info, err)
		}
	}
}
