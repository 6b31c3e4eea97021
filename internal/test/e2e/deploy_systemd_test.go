//go:build linux

package e2e

import (
	"encoding/json"
	"flag"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"runtime"
	"strings"
	"syscall"
	"testing"

	"github.com/dunlindb/dunlin/internal/frontend/admin"
)

var debianRoot = flag.String("debian", "", "root directory of a Debian system with systemd and systemd-nspawn")

// guest is a Debian system that systemd has booted in namespaces. What it writes is kept in memory.
type guest struct {
	t    *testing.T
	name string
	init string // the id of its process 1
}

// guestCgroups makes a cgroup for a guest's systemd, in each hierarchy that systemd tracks processes in.
func guestCgroups(t *testing.T, name string) (dirs []string) {
	for _, hierarchy := range []string{"/sys/fs/cgroup", "/sys/fs/cgroup/unified", "/sys/fs/cgroup/systemd"} {
		if _, err := os.Stat(hierarchy + "/cgroup.procs"); err != nil {
			continue
		}
		dir := filepath.Join(hierarchy, name)
		if err := os.Mkdir(dir, 0o755); err != nil {
			t.Fatal(err)
		}
		t.Cleanup(func() { stdoutOf(t, exec.Command("find", dir, "-depth", "-type", "d", "-delete")) })
		dirs = append(dirs, dir)
	}
	return dirs
}

// bootGuest boots a machine of the network. All guests share /srv, in place of copying files.
func bootGuest(w *network, i int, shared string) *guest {
	t := w.t
	g := &guest{t: t, name: string(rune('a' + i - 1))}
	script := "mount -t tmpfs tmpfs /run\n"
	for _, dir := range guestCgroups(t, w.space(i)) {
		script += "echo $$ > " + shellWords(dir+"/cgroup.procs") + "\n"
	}
	// The guest's own systemd-nspawn is used, so that the test installs no part of systemd on this machine.
	libraries, _ := filepath.Glob(*debianRoot + "/usr/lib/*-linux-gnu/systemd") // the pattern is valid
	script += "exec " + shellWords("env", "LD_LIBRARY_PATH="+strings.Join(libraries, ":"), *debianRoot+"/usr/bin/systemd-nspawn",
		"--boot", "--directory", *debianRoot, "--volatile=overlay", "--machine", g.name, "--bind", shared+":/srv",
		"--register=no", "--keep-unit", "--link-journal=no", "--resolv-conf=off", "--timezone=off", "--console=read-only")
	var console buffer
	cmd := exec.Command("sh", "-ec", script)
	cmd.Stdout = &console
	cmd.Stderr = &console
	cmd.SysProcAttr = &syscall.SysProcAttr{Unshareflags: syscall.CLONE_NEWNS}
	var failed error
	if err := w.inside(i, func() { failed = cmd.Start() }); err != nil || failed != nil {
		t.Fatal(err, failed)
	}
	t.Cleanup(func() {
		if t.Failed() {
			journal, _ := g.try("journalctl --no-pager -n 60 -u 'dunlin*'")
			t.Logf("machine %s:\n%s\n%s", g.name, console.String(), journal)
		}
		_ = cmd.Process.Signal(syscall.SIGTERM) // which shuts the guest down; fails only when it has ended
		_ = cmd.Wait()
	})
	await(t, readyDeadline, "machine "+g.name+" to boot", func() bool {
		g.init = strings.TrimSpace(contents(fmt.Sprintf("/proc/%d/task/%[1]d/children", cmd.Process.Pid)))
		return strings.Contains(console.String(), "Multi-User System")
	})
	g.run(`echo "127.0.1.1 $HOSTNAME" >> /etc/hosts`) // or sudo complains
	return g
}

// try runs a line as the guest's root.
func (g *guest) try(line string) (string, error) {
	cmd := exec.Command("nsenter", "--target", g.init, "--all", "--root", "timeout", fmt.Sprint(deployDeadline.Seconds()), "bash", "-ec", "cd /srv\n"+line)
	cmd.Env = []string{"PATH=/usr/sbin:/usr/bin:/sbin:/bin"}
	out, err := cmd.CombinedOutput()
	return string(out), err
}

// run fails the test unless a line succeeds and its output has some texts.
func (g *guest) run(line string, want ...string) string {
	g.t.Helper()
	out, err := g.try(line)
	if err != nil {
		g.t.Fatalf("%s$ %s: %v\n%s", g.name, line, err, out)
	}
	for _, text := range want {
		if !strings.Contains(out, text) {
			g.t.Fatalf("%s$ %s does not say %q:\n%s", g.name, line, text, out)
		}
	}
	return out
}

func (g *guest) awaitOutput(line, want string) {
	g.t.Helper()
	await(g.t, deployDeadline, fmt.Sprintf("%s$ %s to say %q", g.name, line, want), func() bool {
		out, _ := g.try(line)
		return strings.Contains(out, want)
	})
}

func (g *guest) awaitSettled() {
	g.t.Helper()
	await(g.t, deployDeadline, "three normal members", func() bool {
		var s admin.Status
		out, _ := g.try("dunlin status -o json")
		return json.Unmarshal([]byte(out), &s) == nil && settled(s, 3)
	})
}

// installStep is a command of the install page, with the machines that run it; or a file's name and text.
var installStep = regexp.MustCompile("(?m)^ *(a|all)\\$ (.*)$|^ *# (/etc/dunlin/\\S+)\n((?s:.*?)) *```")

// followInstallPage runs the steps of docs/systemd.md. Only passwords and each machine's settings differ.
func followInstallPage(t *testing.T, guests []*guest) {
	_, section, _ := strings.Cut(contents("../../../docs/systemd.md"), "\n## Install\n")
	section, _, _ = strings.Cut(section, "\n## ")
	password := ""
	for _, step := range installStep.FindAllStringSubmatch(section, -1) {
		on, line, file, text := step[1], step[2], step[3], step[4]
		if file != "" {
			line = "printf %s " + shellWords(regexp.MustCompile(`(?m)^   `).ReplaceAllString(text, "")) + " >> " + file
		}
		for i, g := range guests {
			if i > 0 && on != "all" && !strings.HasSuffix(file, "dunlin.yaml") {
				continue
			}
			own := strings.NewReplacer("W3N8…", password, "amd64", runtime.GOARCH, "apt install", "apt install -y",
				"host: 10.0.0.1", fmt.Sprint("host: 10.0.0.", i+1), "zone: a", "zone: "+g.name).Replace(line)
			out := g.run(own)
			t.Logf("%s$ %s\n%s", g.name, line, out)
			if shown := shownPassword.FindStringSubmatch(out); shown != nil {
				password = shown[1]
			}
			if strings.Contains(line, "event read") && !strings.Contains(out, "Knot") {
				t.Error("the event was not read")
			}
		}
		switch {
		case strings.Contains(line, "enable --now --no-block"):
			for _, g := range guests {
				g.awaitOutput("systemctl show dunlin -p StatusText", "has not joined a cluster")
				g.run("systemctl show dunlin -p ActiveState", "=activating")
			}
		case strings.HasSuffix(line, "dunlin init"):
			guests[0].awaitSettled()
		}
	}
}

// moveDataDirectory: invalid settings fail the start for good, and the node can write to another
// directory only once the unit allows it.
func moveDataDirectory(g *guest) {
	g.run("systemctl stop dunlin; mv /var/lib/dunlin /opt/dunlin")
	g.run("sed -i 's|^data_dir: .*|data_dri: /opt/dunlin|' /etc/dunlin/dunlin.yaml; ! systemctl start dunlin")
	g.run("systemctl show dunlin -p ActiveState", "=failed")
	g.run("sed -i s/^data_dri/data_dir/ /etc/dunlin/dunlin.yaml; ! systemctl start dunlin")
	g.awaitOutput("journalctl -u dunlin", "read-only file system")
	g.run(`mkdir /etc/systemd/system/dunlin.service.d
		printf '[Service]\nReadWritePaths=/opt/dunlin\n' > /etc/systemd/system/dunlin.service.d/override.conf
		systemctl daemon-reload
		systemctl restart dunlin`)
}

// TestDeploySystemd follows docs/systemd.md with the .deb on three machines under systemd, and then
// reloads, kills, upgrades and removes a node.
func TestDeploySystemd(t *testing.T) {
	shared := t.TempDir()
	stdoutOf(t, exec.Command("cp", artifact(t, "dunlin_*_linux_"+runtime.GOARCH+".deb"), shared))
	w := deployNetwork(t, 3)
	guests := []*guest{bootGuest(w, 1, shared), bootGuest(w, 2, shared), bootGuest(w, 3, shared)}
	followInstallPage(t, guests)
	a, c := guests[0], guests[2]
	a.run("dunlin backup verify --read /mnt/backup/dunlin", "ok: 1 row read")

	if out := c.run("systemd-analyze verify dunlin.service dunlin-backup.service dunlin-backup.timer"); out != "" {
		t.Errorf("systemd-analyze verify: %s", out)
	}
	t.Log(c.run("systemd-analyze security --threshold=20 dunlin.service | tail -n 1; test ${PIPESTATUS[0]} = 0"))
	c.run("systemctl show dunlin -p ActiveState -p NRestarts", "ActiveState=active\n", "NRestarts=0")
	c.run("systemctl show dunlin-backup.timer -p UnitFileState", "=disabled")
	c.run("stat -c '%U %a' /var/lib/dunlin/admin.key /etc/dunlin/backup.env", "dunlin 600\nroot 600")
	c.run("dunlin config show /etc/dunlin/dunlin.yaml | grep ^memory.budget", "25%")
	c.run("grep -l dunlin /usr/share/{bash-completion/completions/dunlin,zsh/vendor-completions/_dunlin,fish/vendor_completions.d/dunlin.fish}")

	const mainPID = "systemctl show dunlin -p MainPID"
	running := c.run(mainPID)
	c.run("echo 'zome: a' >> /etc/dunlin/dunlin.yaml; ! systemctl reload dunlin")
	c.run("sed -i 's/^zome: a/log: {level: debug}/' /etc/dunlin/dunlin.yaml; systemctl reload dunlin")
	c.awaitOutput("journalctl -u dunlin", "reloaded")
	c.run("dpkg -i dunlin_*.deb", "Restart the nodes one at a time")
	c.run(mainPID, running)

	c.run("systemctl restart dunlin; curl -sf http://10.0.0.3:7483/readyz")
	c.run("systemctl kill --signal=KILL dunlin")
	c.awaitOutput("systemctl show dunlin -p NRestarts -p ActiveState | sort | xargs", "ActiveState=active NRestarts=1")
	a.awaitSettled()

	moveDataDirectory(guests[1])
	a.awaitSettled()

	c.run("dpkg --purge dunlin", "data is kept")
	c.run("test -d /var/lib/dunlin/rows && test ! -e /etc/dunlin/dunlin.yaml && test ! -L /etc/systemd/system/multi-user.target.wants/dunlin.service")
	c.run("systemctl show dunlin -p ActiveState", "=inactive")
}
