// Package servers runs the servers that benchmarks measure, and reads what they use from
// Linux's /proc.
package servers

import (
	"context"
	"errors"
	"fmt"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"time"
)

// Process is a running server.
type Process struct {
	cmd    *exec.Cmd
	log    string
	exited chan struct{}
}

// Group is the servers of one cluster.
type Group []*Process

// Launch starts a server. Its output is appended to the file name.log in dir.
func Launch(dir, name, binary string, args ...string) (*Process, error) {
	p := &Process{cmd: exec.Command(binary, args...), log: filepath.Join(dir, name+".log"), exited: make(chan struct{})}
	log, err := os.OpenFile(p.log, os.O_CREATE|os.O_APPEND|os.O_WRONLY, 0o600)
	if err != nil {
		return nil, err
	}
	defer func() { _ = log.Close() }()
	p.cmd.Stdout, p.cmd.Stderr = log, log
	p.cmd.SysProcAttr = &syscall.SysProcAttr{Pdeathsig: syscall.SIGKILL}
	if err := p.cmd.Start(); err != nil {
		return nil, err
	}
	go func() {
		_ = p.cmd.Wait() // Check reports any exit, with the log
		close(p.exited)
	}()
	return p, nil
}

// Launch starts a server, and adds it to the group.
func (g *Group) Launch(dir, name, binary string, args ...string) error {
	p, err := Launch(dir, name, binary, args...)
	if err == nil {
		*g = append(*g, p)
	}
	return err
}

// Kill sends SIGKILL, and waits for the servers to exit.
func (g Group) Kill() { g.end(syscall.SIGKILL) }

// Stop asks the servers to shut down, and kills those that take over a minute.
func (g Group) Stop() {
	late := time.AfterFunc(time.Minute, g.Kill)
	defer late.Stop()
	g.end(syscall.SIGTERM)
}

func (g Group) signal(signal os.Signal) {
	for _, p := range g {
		_ = p.cmd.Process.Signal(signal) // fails only if it has exited
	}
}

func (g Group) end(signal os.Signal) {
	g.signal(signal)
	for _, p := range g {
		<-p.exited
	}
}

// Check returns an error if a server has exited. A cluster goes on without one node, and
// would then seem cheaper than it is.
func (g Group) Check() error {
	for _, p := range g {
		select {
		case <-p.exited:
			return fmt.Errorf("a server has exited (%s)%s", p.cmd.ProcessState, Group{p}.LastLines())
		default:
		}
	}
	return nil
}

// LastLines returns the ends of the servers' logs.
func (g Group) LastLines() string {
	var b strings.Builder
	for _, p := range g {
		text, _ := os.ReadFile(p.log)
		lines := strings.Split(strings.TrimSpace(string(text)), "\n")
		fmt.Fprintf(&b, "\n%s: %s", filepath.Base(p.log), strings.Join(lines[max(0, len(lines)-8):], "\n  "))
	}
	return b.String()
}

// Until repeats try until it succeeds, a server exits, or ctx ends. Each attempt has five seconds.
func (g Group) Until(ctx context.Context, pause time.Duration, try func(context.Context) error) error {
	for {
		if err := g.Check(); err != nil {
			return err
		}
		once, cancel := context.WithTimeout(ctx, 5*time.Second)
		err := try(once)
		cancel()
		if err == nil {
			return nil
		}
		if ended := Sleep(ctx, pause); ended != nil {
			return errors.Join(ended, err)
		}
	}
}

// Sleep waits for a time, or until ctx ends.
func Sleep(ctx context.Context, d time.Duration) error {
	select {
	case <-ctx.Done():
		return context.Cause(ctx)
	case <-time.After(d):
		return nil
	}
}

// FreePorts finds unused ports on 127.0.0.1.
func FreePorts(n int) (ports []int, err error) {
	for range n {
		l, err := net.Listen("tcp", "127.0.0.1:0")
		if err != nil {
			return nil, err
		}
		defer func() { _ = l.Close() }()
		ports = append(ports, l.Addr().(*net.TCPAddr).Port)
	}
	return ports, nil
}

// NewDir creates a directory for servers' data, and its parent. The parent should not be /tmp,
// which is often in memory, where a sync costs nothing.
func NewDir(parent, prefix string) (string, error) {
	if err := os.MkdirAll(parent, 0o755); err != nil {
		return "", err
	}
	return os.MkdirTemp(parent, prefix)
}

// Hosts returns consecutive loopback addresses, from 127.0.network.first on.
func Hosts(network, first, count int) (hosts []string) {
	for i := range count {
		hosts = append(hosts, fmt.Sprintf("127.0.%d.%d", network, first+i))
	}
	return hosts
}

// CheckFree checks that each host is a loopback address on which a port is unused. Otherwise the
// load could go to another machine, or to somebody else's cluster.
func CheckFree(hosts []string, port string) error {
	for _, host := range hosts {
		if !net.ParseIP(host).IsLoopback() {
			return fmt.Errorf("%s is not a loopback address: give one in 127.0.0.0/8", host)
		}
		l, err := net.Listen("tcp", net.JoinHostPort(host, port))
		if err != nil {
			return fmt.Errorf("%w: stop the server there, or run in another network namespace", err)
		}
		if err := l.Close(); err != nil {
			return err
		}
	}
	return nil
}
