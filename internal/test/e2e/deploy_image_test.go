//go:build linux

package e2e

import (
	"encoding/json"
	"flag"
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
)

var distDir = flag.String("dist", "", "directory with the artifacts of make dist")

// deployDeadline allows for the periods of probes, restart delays and the Go resolver's cache.
const deployDeadline = 3 * time.Minute

// artifact finds the one release artifact that matches a pattern.
func artifact(t *testing.T, pattern string) string {
	t.Helper()
	if *distDir == "" {
		t.Skip("make deploy-test runs this on the release artifacts")
	}
	found, _ := filepath.Glob(filepath.Join(*distDir, pattern)) // the patterns are valid
	if len(found) != 1 {
		t.Fatalf("%s has %d files like %s: run make dist", *distDir, len(found), pattern)
	}
	path, err := filepath.Abs(found[0])
	if err != nil {
		t.Fatal(err)
	}
	return path
}

// deployNetwork is newNetwork for tests that were asked for, and so must not be skipped.
func deployNetwork(t *testing.T, addresses int) *network {
	t.Helper()
	defer func() {
		if t.Skipped() {
			t.Error("this test needs root and network namespaces")
		}
	}()
	return newNetwork(t, addresses)
}

// stdoutOf runs a command that must succeed.
func stdoutOf(t *testing.T, cmd *exec.Cmd) string {
	t.Helper()
	var stderr buffer
	cmd.Stderr = &stderr
	out, err := cmd.Output()
	if err != nil {
		t.Fatalf("%s: %v\n%s%s", cmd, err, out, stderr.String())
	}
	return string(out)
}

// putFile writes a file in place, so that bind mounts of it see the change.
func putFile(t *testing.T, path, text string) {
	t.Helper()
	if err := os.MkdirAll(filepath.Dir(path), 0o755); err != nil {
		t.Fatal(err)
	}
	if err := os.WriteFile(path, []byte(text), 0o644); err != nil {
		t.Fatal(err)
	}
}

// ociImage is the release's image, unpacked by tools that had no part in building it.
type ociImage struct {
	root   string
	Config struct {
		User, WorkingDir      string
		Env, Entrypoint, Cmd  []string
		ExposedPorts, Volumes map[string]struct{}
	}
}

func unpackImage(t *testing.T) *ociImage {
	t.Helper()
	archive := artifact(t, "dunlin_*_image.tar")
	dir := t.TempDir()
	layout := dir + "/layout:dunlin"
	stdoutOf(t, exec.Command("skopeo", "--insecure-policy", "copy", "oci-archive:"+archive, "oci:"+layout))
	image := &ociImage{root: dir + "/root"}
	stdoutOf(t, exec.Command("umoci", "raw", "unpack", "--image", layout, image.root))
	config := stdoutOf(t, exec.Command("skopeo", "inspect", "--config", "oci:"+layout))
	if err := json.Unmarshal([]byte(config), image); err != nil {
		t.Fatal(err)
	}
	return image
}

// bindMount puts a file or directory of the test into a container.
type bindMount struct{ from, to, mode string }

// newVolume is a copy of one of the image's directories, like a new volume of Docker.
func (image *ociImage) newVolume(t *testing.T, path string) bindMount {
	dir := t.TempDir() + "/volume"
	stdoutOf(t, exec.Command("cp", "-a", image.root+path, dir))
	return bindMount{dir, path, "rw"}
}

// container is what a container engine would be told. It runs as the image's user, as process 1 of
// its own namespaces, on the image's file system, which is read-only. There is no cgroup or seccomp filter.
type container struct {
	net      *network
	image    *ociImage
	address  int // of the network
	hostname string
	env      []string
	mounts   []bindMount
}

func shellWords(words ...string) string {
	var quoted []string
	for _, w := range words {
		quoted = append(quoted, "'"+strings.ReplaceAll(w, "'", `'\''`)+"'")
	}
	return strings.Join(quoted, " ")
}

func (c *container) script(argv []string) string {
	root := c.image.root
	lines := []string{shellWords("hostname", c.hostname), shellWords("mkdir", "-p", root+"/proc")}
	for _, m := range c.mounts {
		lines = append(lines, fmt.Sprintf("if [ -d %s ]; then mkdir -p %[2]s; else touch %[2]s; fi", shellWords(m.from), shellWords(root+m.to)))
	}
	lines = append(lines, shellWords("mount", "--bind", "-o", "ro", root, root), shellWords("mount", "-t", "proc", "proc", root+"/proc"))
	for _, m := range c.mounts {
		lines = append(lines, shellWords("mount", "--bind", "-o", m.mode, m.from, root+m.to))
	}
	uid, gid, _ := strings.Cut(c.image.Config.User, ":")
	enter := []string{"/usr/bin/unshare", "--root", root, "--wd", c.image.Config.WorkingDir, "--setgid", gid, "--setuid", uid}
	lines = append(lines, "exec env -i "+shellWords(slices.Concat(c.image.Config.Env, c.env, enter, argv)...))
	return strings.Join(lines, "\n")
}

// containerProcess is a command in a container.
type containerProcess struct {
	cmd  *exec.Cmd
	log  buffer
	done chan struct{} // closed when it has ended
}

// start may be called from any goroutine. The process ends with the test at the latest.
func (c *container) start(argv ...string) *containerProcess {
	t := c.net.t
	p := &containerProcess{cmd: exec.Command("sh", "-ec", c.script(argv)), done: make(chan struct{})}
	p.cmd.Stdout = &p.log
	p.cmd.Stderr = &p.log
	p.cmd.SysProcAttr = &syscall.SysProcAttr{Cloneflags: syscall.CLONE_NEWPID | syscall.CLONE_NEWUTS, Unshareflags: syscall.CLONE_NEWNS}
	var failed error
	if err := c.net.inside(c.address, func() { failed = p.cmd.Start() }); err != nil || failed != nil {
		t.Errorf("start %q: %v, %v", argv, err, failed)
		close(p.done)
		return p
	}
	go func() {
		_ = p.cmd.Wait() // callers look at the exit code
		close(p.done)
	}()
	t.Cleanup(p.kill)
	return p
}

// serve starts the image's entry point, and shows its log if the test fails.
func (c *container) serve(args []string) *containerProcess {
	p := c.start(slices.Concat(c.image.Config.Entrypoint, args)...)
	t := c.net.t
	t.Cleanup(func() {
		if t.Failed() {
			t.Logf("%s at %s:\n%s", c.hostname, c.net.host(c.address), p.log.String())
		}
	})
	return p
}

// exec runs a command that must succeed, like "kubectl exec".
func (c *container) exec(argv ...string) string {
	c.net.t.Helper()
	p := c.start(argv...)
	if code := p.wait(deployDeadline); code != 0 {
		c.net.t.Fatalf("%s: %q: exit code %d\n%s", c.hostname, argv, code, p.log.String())
	}
	return p.log.String()
}

// wait returns the exit code, which is -1 if the process had to be killed.
func (p *containerProcess) wait(patience time.Duration) int {
	select {
	case <-p.done:
	case <-time.After(patience):
		p.kill()
	}
	return p.cmd.ProcessState.ExitCode()
}

func (p *containerProcess) ended() bool {
	select {
	case <-p.done:
		return true
	default:
		return false
	}
}

func (p *containerProcess) kill() {
	if !p.ended() {
		_ = p.cmd.Process.Kill() // fails only when it has ended
		<-p.done
	}
}

// TestDeployImage: the image is empty but for the binary, runs as non-root, and has the Dockerfile's settings.
func TestDeployImage(t *testing.T) {
	image := unpackImage(t)
	if programs := stdoutOf(t, exec.Command("find", image.root, "-type", "f", "-perm", "/111", "-printf", "/%P")); programs != "/usr/bin/dunlin" {
		t.Errorf("the image's programs are %q", programs)
	}
	config := image.Config
	if uid, _, _ := strings.Cut(config.User, ":"); uid == "" || uid == "0" || uid == "root" {
		t.Errorf("the image runs as %q", config.User)
	}
	ports := slices.Sorted(maps.Keys(config.ExposedPorts))
	volumes := slices.Sorted(maps.Keys(config.Volumes))
	settings := fmt.Sprintf("USER %s\nVOLUME %s\nWORKDIR %s\nENV %s\nEXPOSE %s\nENTRYPOINT %q\nCMD %q\n",
		config.User, strings.Join(volumes, " "), config.WorkingDir, strings.Join(config.Env, " "), strings.Join(ports, " "), config.Entrypoint, config.Cmd)
	if !strings.HasSuffix(contents("../../../deploy/Dockerfile"), settings) {
		t.Errorf("deploy/Dockerfile does not end with the image's settings:\n%s", settings)
	}

	c := &container{net: deployNetwork(t, 1), image: image, address: 1, hostname: "one", mounts: []bindMount{image.newVolume(t, "/data")}}
	server := c.serve([]string{"serve", "--bootstrap", "--insecure", "--replication-factor", "1"})
	await(t, deployDeadline, "the node to be ready", func() bool { return strings.Contains(server.log.String(), "msg=ready") || server.ended() })
	c.exec("dunlin", "kv", "put", "harbour", "tug", "Knot")
	if got := c.exec("dunlin", "kv", "get", "harbour", "tug"); !strings.Contains(got, "Knot") {
		t.Errorf("read %q", got)
	}
	if strings.Contains(server.log.String(), "level=WARN") {
		t.Error("the node logs a warning")
	}
}
