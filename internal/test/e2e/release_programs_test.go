//go:build linux

package e2e

import (
	"encoding/json"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/dunlindb/dunlin/client"
)

// This file has the programs in Python and Node that TestUpgradeFromRelease runs during a rolling
// upgrade. They are the release's own clients/program.py and program.mjs, and each runs twice:
//
//   - with the release's client, which must keep working against upgraded nodes;
//   - with this tree's client, which must keep the release's interface, and work against its nodes.
//
// The release's program in Go runs too, with the release's client.

// releaseProgram appends to its stream throughout the upgrade, tails the stream, and consumes it.
type releaseProgram struct {
	*clientProgram
	stream  string
	consume *clientCall

	mu       sync.Mutex // guards the fields below
	appended []string   // the ids, in their order
	tailed   map[string]bool
	handled  map[string]bool
}

type releasePrograms struct {
	r       *releaseCluster
	all     []*releaseProgram
	stop    chan struct{}
	writers sync.WaitGroup
}

func (r *releaseCluster) startPrograms() *releasePrograms {
	ps := &releasePrograms{r: r, stop: make(chan struct{})}
	if *clientsDir == "" {
		r.t.Fatal("-clients must name where this tree's clients are installed")
	}
	commands := map[string][]string{}
	for version, dir := range map[string]string{"release": filepath.Join(*releaseDir, "bin", "clients"), "tree": *clientsDir} {
		for _, language := range []string{"python", "node"} {
			commands[language+"-"+version] = r.programCommand(language, dir)
		}
	}
	commands["go-release"] = []string{r.buildGoProgram(), "0", "0"}
	for name, command := range commands {
		p := r.startProgram(name, command)
		ps.all = append(ps.all, p)
		ps.writers.Go(func() { p.appendUntil(ps.stop) })
	}
	r.t.Cleanup(ps.stopWriters)
	return ps
}

// programCommand runs the release's program with the client that is installed in dir.
func (r *releaseCluster) programCommand(language, dir string) []string {
	sources := filepath.Join(*releaseDir, "internal", "test", "e2e", "clients")
	if language == "python" {
		return []string{filepath.Join(dir, "python", "bin", "python"), filepath.Join(sources, "program.py"), "python", "0", "0"}
	}
	// Node looks for packages beside the program.
	program := filepath.Join(dir, "node", "program-"+filepath.Base(*releaseDir)+".mjs")
	r.must(os.WriteFile(program, []byte(contents(filepath.Join(sources, "program.mjs"))), 0o600))
	return []string{"node", program, "0", "0"}
}

func (r *releaseCluster) buildGoProgram() (program string) {
	program = filepath.Join(r.t.TempDir(), "program")
	build := exec.Command("go", "build", "-C", *releaseDir, "-buildvcs=false", "-ldflags", "-w", "-o", program, "./internal/test/e2e/clients")
	if out, err := build.CombinedOutput(); err != nil {
		r.t.Fatalf("build the release's program: %v\n%s", err, out)
	}
	return program
}

func (r *releaseCluster) startProgram(name string, command []string) *releaseProgram {
	var urls []string
	for _, n := range r.nodes {
		urls = append(urls, n.url())
	}
	login := r.nodes[0].login
	env := []string{"DUNLIN_NODE=" + strings.Join(urls, ","), "DUNLIN_USER=" + login.User, "DUNLIN_PASSWORD=" + login.Password}
	p := &releaseProgram{
		clientProgram: startProgram(r.t, name, command, env),
		stream:        "programs/" + name + "/0",
		tailed:        map[string]bool{},
		handled:       map[string]bool{},
	}
	createGroup(r.t, connect(r.t, 21, r.nodes...), name, client.GroupConfig{Prefix: "programs/" + name + "/", Parts: 1, From: "start"})
	p.consume = p.start("consume", fields{"group": name}, p.handle)
	p.start("tail", fields{"stream": p.stream, "after": "start"}, func(item json.RawMessage) {
		p.note(p.tailed, decoded[client.Event](p.clientProgram, item))
	})
	return p
}

func (p *releaseProgram) handle(item json.RawMessage) {
	batch := decoded[struct {
		Call   int
		Events []client.Event
	}](p.clientProgram, item)
	p.note(p.handled, batch.Events...)
	go p.start("return", fields{"call": batch.Call, "fail": false}, nil) // the program's input may be full
}

func (p *releaseProgram) note(seen map[string]bool, events ...client.Event) {
	p.mu.Lock()
	defer p.mu.Unlock()
	for _, ev := range events {
		seen[ev.ID] = true
	}
}

func (p *releaseProgram) appendUntil(stop <-chan struct{}) {
	for tick := time.Tick(500 * time.Millisecond); !p.t.Failed(); {
		id := p.must("append", fields{"stream": p.stream, "data": "under way", "w": "quorum"}).id()
		p.mu.Lock()
		p.appended = append(p.appended, id)
		p.mu.Unlock()
		select {
		case <-stop:
			return
		case <-tick:
		}
	}
}

func (p *releaseProgram) acknowledged() []string {
	p.mu.Lock()
	defer p.mu.Unlock()
	return slices.Clone(p.appended)
}

func (ps *releasePrograms) stopWriters() {
	select {
	case <-ps.stop:
	default:
		close(ps.stop)
	}
	ps.writers.Wait()
}

// finish ends the appends. The tail and the worker, which have run throughout, must have them all.
func (ps *releasePrograms) finish() {
	ps.stopWriters()
	for _, p := range ps.all {
		await(p.t, upgradePatience, "the tail and the worker of "+p.name+" to get every event", func() bool {
			p.mu.Lock()
			defer p.mu.Unlock()
			return !slices.ContainsFunc(p.appended, func(id string) bool { return !p.tailed[id] || !p.handled[id] })
		})
		p.must("stop", fields{"call": p.consume.n})
		if err := p.consume.wait(); err != nil {
			p.t.Errorf("%s: the worker has ended with %+v", p.name, *err)
		}
	}
}

// check has each program read and search its stream, and make a conditional write.
func (ps *releasePrograms) check(while string) {
	for _, p := range ps.all {
		want := p.acknowledged()
		for op, f := range map[string]fields{
			"read":  {"stream": p.stream},
			"query": {"query": fmt.Sprintf(`{stream=%q} |= "under way"`, p.stream)},
		} {
			events, err := p.events(op, f)
			found := map[string]bool{}
			for _, ev := range events {
				found[ev.ID] = true
			}
			lacks := slices.ContainsFunc(want, func(id string) bool { return !found[id] })
			// One append may be under way.
			doubled := len(events) > len(p.acknowledged())+1
			if err != nil || len(want) == 0 || lacks || doubled {
				p.t.Errorf("%s: %s: %s returns %d events and %+v, want the %d that it has appended", while, p.name, op, len(events), err, len(want))
			}
		}
		put := fields{"bucket": p.name, "key": while, "value": []byte("first"), "if_absent": true}
		p.must("put", put)
		p.refused("condition", "put", put)
		got := decoded[struct{ Value []byte }](p.clientProgram, p.must("get", fields{"bucket": p.name, "key": while}).result)
		if string(got.Value) != "first" {
			p.t.Errorf("%s: %s reads its value as %q", while, p.name, got.Value)
		}
	}
}
