//go:build linux

package e2e

import (
	"context"
	"encoding/json"
	"fmt"
	"os"
	"os/exec"
	"regexp"
	"slices"
	"strings"

	"github.com/dunlindb/dunlin/client"
	"github.com/dunlindb/dunlin/internal/test/loopback"
)

// runFirstExamples runs the first example of each package's page as it is printed there. Each gets
// an empty node of its own, as a reader has.
func (s *scenario) runFirstExamples() {
	host := loopback.Host(s.t)
	for _, c := range []struct{ language, installation, fence, withClient string }{
		{"python", "python", "python", "\ndb = dunlindb.connect()\n%s\ndb.close()"},
		{"python", "python-git", "python", ""},
		{"node", "node", "js", "\n{\nconst db = connect();\n%s\nawait db.close();\n}"},
	} {
		if !slices.Contains(clientNames(), c.language) {
			continue
		}
		page := "docs/" + c.language + "-client.md"
		block := regexp.MustCompile("(?s)\n```" + c.fence + "\n(.*?)\n```").FindStringSubmatch(contents("../../../" + page))
		if block == nil {
			s.t.Fatalf("%s has no example", page)
		}
		source := block[1]
		if c.withClient != "" {
			source += fmt.Sprintf(c.withClient, s.exampleBelow(page, "Keys and values")+"\n"+s.exampleBelow(page, "Receipts"))
		}
		n := &node{t: s.t, host: host, args: []string{"serve", "--listen-host", host, "--data-dir", s.t.TempDir(), "--bootstrap", "--insecure", "--replication-factor", "1"}}
		n.start()
		n.awaitReady()
		awaitNewestFeatures(s.t, []*node{n})
		ctx, cancel := context.WithTimeout(s.t.Context(), clientPatience)
		args := s.interpreted(c.installation, source)
		cmd := exec.CommandContext(ctx, args[0], args[1:]...)
		cmd.Dir, cmd.Env = s.t.TempDir(), append(os.Environ(), "DUNLIN_NODE="+host)
		out := prints(s.t, cmd)
		cancel()
		n.kill()
		if s.t.Logf("%s, installed in %s:\n%s", page, c.installation, out); out == "" {
			s.t.Error("the example has printed nothing")
		}
	}
}

// exampleBelow returns the first block of code after a heading of a page.
func (s *scenario) exampleBelow(page, heading string) string {
	block := regexp.MustCompile("(?s)# " + heading + "\n.*?\n```\\w+\n(.*?)\n```").FindStringSubmatch(contents("../../../" + page))
	if block == nil {
		s.t.Fatalf("%s has no example below %q", page, heading)
	}
	return block[1]
}

// runExampleWorkers has the workers of examples/ share a group with the command, and hand over to
// it. An orderly handover repeats nothing, and the lease is so long that no other handover happens.
func (s *scenario) runExampleWorkers() {
	const group, prefix = "examples", "港 &/"
	createGroup(s.t, s.observer, group, client.GroupConfig{Prefix: prefix, Parts: 3, LeaseSeconds: 600, Users: clientNames()})
	var want, got []string
	produce := func() {
		var events []client.Event
		for i := range 200 {
			want = append(want, fmt.Sprint(len(want)))
			events = append(events, taggedEvent{fmt.Sprint(prefix, i), want[len(want)-1]}.event())
		}
		s.store("all", events...)
	}
	var workers []*node
	start := func(user string, command ...string) {
		if slices.Contains(clientNames(), user) {
			workers = append(workers, startWorker(s.t, "env", slices.Concat(s.environment(user, clientOptions{}), command, []string{group})...))
			produce()
		}
	}
	start("python", s.interpreted("python", contents("../../../examples/python/worker.py"))...)
	start("node", s.interpreted("node", contents("../../../examples/node/worker.mjs"))...)
	start(clientNames()[0], binary, "group", "consume", "--at-most-once")
	awaitOwnersOf(s.t, s.observer, group, len(workers))
	produce()
	awaitCommittedBy(s.t, s.observer, group)
	for i, w := range workers {
		produce()
		if i == len(workers)-1 {
			awaitCommittedBy(s.t, s.observer, group)
		}
		stopWorker(w)
		before := len(got)
		for line := range strings.Lines(w.log.String()) {
			if ev := (struct{ Data json.RawMessage }{}); json.Unmarshal([]byte(line), &ev) == nil {
				got = append(got, s.tagOf(fmt.Sprint("worker ", i+1), client.Event{Data: ev.Data}))
			}
		}
		if len(got) == before {
			s.t.Errorf("worker %d has handled nothing", i+1)
		}
	}
	slices.Sort(want)
	slices.Sort(got)
	if !slices.Equal(got, want) {
		s.t.Errorf("the workers have handled %d events, which are not the %d that were appended", len(got), len(want))
	}
}
