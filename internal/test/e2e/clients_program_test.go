//go:build linux

package e2e

import (
	"bufio"
	"cmp"
	"encoding/json"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	"github.com/dunlindb/dunlin/client"
)

// fields are those of a command, as clients/doc.go lists them.
type fields map[string]any

// clientError is an error as a program describes it.
type clientError struct {
	Kind         string
	MayBeApplied bool `json:"may_be_applied"`
	Message      string
	Replicas     []clientReplica
}

// clientOptions say how a program connects. The zero value reaches the nodes directly, with the
// client's defaults.
type clientOptions struct {
	proxy    *faultProxy
	nodes    int    // how many nodes the client is given; 0: all
	suffix   string // of the user's name
	env      []string
	attempts int
	timeout  int // seconds for one attempt
}

// clientProgram is a running program that holds one client.
type clientProgram struct {
	t     *testing.T
	name  string // of its user
	cmd   *exec.Cmd
	input io.Writer
	ended chan struct{} // closed at the end of its output

	mu    sync.Mutex
	calls []*clientCall // by number
}

// clientCall is a command that a program has been given.
type clientCall struct {
	p      *clientProgram
	n      int
	op     string
	onItem func(json.RawMessage)
	done   chan struct{}
	result json.RawMessage
	err    *clientError
}

type clientPrograms []*clientProgram

func (s *scenario) startClients(o clientOptions) (all clientPrograms) {
	for _, name := range clientNames() {
		all = append(all, s.startClient(name, o))
	}
	return all
}

// environment is all that tells a client of its cluster.
func (s *scenario) environment(user string, o clientOptions) []string {
	ca := s.ca
	var addresses []string
	for i, n := range s.nodes[:cmp.Or(o.nodes, len(s.nodes))] {
		addresses = append(addresses, n.host)
		if o.proxy != nil {
			addresses[i], ca = o.proxy.urls[i], o.proxy.ca
		}
	}
	env := []string{"DUNLIN_NODE=" + strings.Join(addresses, ","), "DUNLIN_CA=" + ca, "DUNLIN_USER=" + user, "DUNLIN_PASSWORD=" + s.passwords[user]}
	return append(env, o.env...)
}

// interpreted is the command that runs a source text beside the installed package of its language.
func (s *scenario) interpreted(language, source string) []string {
	s.t.Helper()
	program, pattern := filepath.Join(*clientsDir, language, "bin/python"), "program-*.py"
	if language == "node" {
		program, pattern = "node", "program-*.mjs"
	}
	file, err := os.CreateTemp(filepath.Join(*clientsDir, language), pattern)
	if err != nil {
		s.t.Fatal(err)
	}
	defer file.Close()
	if _, err := file.WriteString(source); err != nil || source == "" {
		s.t.Fatalf("write %d bytes of %s: %v", len(source), language, err)
	}
	return []string{program, file.Name()}
}

func (s *scenario) startClient(name string, o clientOptions) *clientProgram {
	s.t.Helper()
	args := []string{s.goProgram}
	switch name {
	case "python", "asyncio":
		args = append(s.interpreted("python", contents("clients/program.py")), name)
	case "node":
		args = s.interpreted("node", contents("clients/program.mjs"))
	}
	user := name + o.suffix
	return startProgram(s.t, user, append(args, fmt.Sprint(o.attempts), fmt.Sprint(o.timeout)), s.environment(user, o))
}

// startProgram runs a program that takes the commands of clients/doc.go, until the test ends.
func startProgram(t *testing.T, name string, args, env []string) *clientProgram {
	t.Helper()
	p := &clientProgram{t: t, name: name, ended: make(chan struct{})}
	p.cmd = exec.Command(args[0], args[1:]...)
	log := &buffer{}
	p.cmd.Env, p.cmd.Stderr = append(os.Environ(), env...), log
	p.cmd.SysProcAttr = &syscall.SysProcAttr{Pdeathsig: syscall.SIGKILL}
	input, noInput := p.cmd.StdinPipe()
	output, noOutput := p.cmd.StdoutPipe()
	if err := cmp.Or(noInput, noOutput); err != nil {
		t.Fatal(err)
	}
	if err := p.cmd.Start(); err != nil {
		t.Fatal(err)
	}
	p.input = input
	go p.read(output)
	t.Cleanup(func() {
		p.kill()
		_ = p.cmd.Wait() // it was killed
		if text := log.String(); t.Failed() && text != "" {
			t.Logf("the end of the log of %s:\n%s", p.name, text[max(0, len(text)-3000):])
		}
	})
	return p
}

func (p *clientProgram) kill() {
	_ = p.cmd.Process.Kill() // fails only when it has ended
	<-p.ended
}

func (p *clientProgram) read(output io.Reader) {
	defer close(p.ended)
	for lines := bufio.NewReader(output); ; {
		line, err := lines.ReadBytes('\n')
		if err != nil {
			return
		}
		var reply struct {
			N            int
			Item, Result json.RawMessage
			Error        *clientError
		}
		if err := json.Unmarshal(line, &reply); err != nil {
			p.t.Errorf("%s has printed %q", p.name, line)
			continue
		}
		p.mu.Lock()
		c := p.calls[reply.N]
		p.mu.Unlock()
		if reply.Item != nil {
			c.onItem(reply.Item)
			continue
		}
		c.result, c.err = reply.Result, reply.Error
		close(c.done)
	}
}

// start sends a command. onItem is called for one item of the program at a time, and must not block.
func (p *clientProgram) start(op string, f fields, onItem func(json.RawMessage)) *clientCall {
	c := &clientCall{p: p, op: op, onItem: onItem, done: make(chan struct{})}
	p.mu.Lock()
	c.n = len(p.calls)
	p.calls = append(p.calls, c)
	p.mu.Unlock()
	line := fields{"n": c.n, "op": op}
	for name, value := range f {
		line[name] = value
	}
	_ = json.NewEncoder(p.input).Encode(line) // wait reports a program that has ended
	return c
}

// wait returns the command's error. No scenario excuses an error that is not the package's own.
func (c *clientCall) wait() *clientError {
	var err *clientError
	select {
	case <-c.done:
		err = c.err
	case <-c.p.ended:
		err = &clientError{Kind: "foreign", MayBeApplied: true, Message: "the program has ended"}
	case <-time.After(clientPatience):
		err = &clientError{Kind: "foreign", MayBeApplied: true, Message: "the call hangs"}
	}
	if err != nil && err.Kind == "foreign" {
		c.p.t.Errorf("%s: %s: %s", c.p.name, c.op, err.Message)
	}
	return err
}

// decoded reads what a program has printed.
func decoded[T any](p *clientProgram, text json.RawMessage) (v T) {
	if err := json.Unmarshal(text, &v); text != nil && err != nil {
		p.t.Errorf("%s has printed %s: %v", p.name, text, err)
	}
	return v
}

// id is that of the event that a successful command has appended.
func (c *clientCall) id() string { return decoded[struct{ ID string }](c.p, c.result).ID }

// must runs a command that has to succeed.
func (p *clientProgram) must(op string, f fields) *clientCall {
	p.t.Helper()
	c := p.start(op, f, nil)
	if err := c.wait(); err != nil {
		p.t.Errorf("%s: %s: %+v", p.name, op, *err)
	}
	return c
}

// refused runs a command that has to fail with an error of a kind.
func (p *clientProgram) refused(kind, op string, f fields) clientError {
	p.t.Helper()
	err := p.start(op, f, func(json.RawMessage) {}).wait()
	if err == nil || err.Kind != kind {
		p.t.Errorf("%s: %s: the error is %+v, want the kind %q", p.name, op, err, kind)
		return clientError{}
	}
	return *err
}

// events runs a command that yields events, and leaves out its watermarks.
func (p *clientProgram) events(op string, f fields) ([]client.Event, *clientError) {
	var mu sync.Mutex // a call that hangs may yield after wait has returned
	var events []client.Event
	err := p.start(op, f, func(item json.RawMessage) {
		mu.Lock()
		defer mu.Unlock()
		if ev := decoded[client.Event](p, item); ev.ID != "" {
			events = append(events, ev)
		}
	}).wait()
	mu.Lock()
	defer mu.Unlock()
	return events, err
}

// each runs f for all programs at once.
func (all clientPrograms) each(f func(*clientProgram)) {
	var running sync.WaitGroup
	for _, p := range all {
		running.Go(func() { f(p) })
	}
	running.Wait()
}

func (all clientPrograms) every(holds func(*clientProgram) bool) bool {
	for _, p := range all {
		if !holds(p) {
			return false
		}
	}
	return true
}
