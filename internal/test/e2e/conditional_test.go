//go:build linux

package e2e

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/dunlindb/dunlin/client"
)

// link is an event that names the version which its writer expected.
type link struct {
	After  string
	Writer string // unique to the request
	Part   int    // of the request's two events
}

// chain has clients race to append to one stream.
type chain struct {
	applied, failed atomic.Int64
	outcomes        sync.Map // by link.Writer: the error of AppendIf
}

func (ch *chain) extend(ctx context.Context, c *client.Client, who int) {
	version := ""
	for n := 0; ctx.Err() == nil; n++ {
		writer := fmt.Sprint(who, "/", n)
		var events []client.Event
		for part := range 2 {
			data, _ := json.Marshal(link{version, writer, part}) // it has only strings and a number
			events = append(events, client.Event{Data: data})
		}
		appended, err := c.AppendIf(ctx, "chain", events, client.Condition{Match: version, NoneMatch: version == ""})
		ch.outcomes.Store(writer, err)
		if err == nil {
			version = appended.ID
			ch.applied.Add(1)
		} else if p, ok := errors.AsType[*client.Problem](err); ok && errors.Is(err, client.ErrConditionFailed) {
			version = p.Version
			ch.failed.Add(1)
		}
	}
}

// check wants one unbroken chain of whole requests: all that were acknowledged, and none that was refused.
func (ch *chain) check(t *testing.T, c *client.Client) {
	var previous link
	version, stored := "", map[string]int{}
	for ev, err := range c.Events(t.Context(), "chain", client.ReadOptions{Level: "serial"}) {
		var l link
		if err := errors.Join(err, json.Unmarshal(ev.Data, &l)); err != nil {
			t.Fatal(err)
		}
		if l.Part == 0 && l.After != version || l.Part == 1 && l.Writer != previous.Writer {
			t.Fatalf("%+v follows %+v, whose id is %s", l, previous, version)
		}
		previous, version = l, ev.ID
		stored[l.Writer]++
	}
	for writer, outcome := range ch.outcomes.Range {
		err, _ := outcome.(error)
		switch n := stored[writer.(string)]; {
		case err == nil && n == 2:
		case err != nil && n == 0:
		case errors.Is(err, client.ErrOutcomeUnknown) && n == 2:
		default:
			t.Errorf("request %s ended with %v, and %d of its events are stored", writer, err, n)
		}
	}
}

func TestConditionalAppendsWhileANodeIsKilled(t *testing.T) {
	if testing.Short() {
		t.Skip("long: make test-all runs it")
	}
	parallel(t)
	nodes := startCluster(t, 3)
	ctx, stop := context.WithCancel(t.Context())
	var ch chain
	var clients sync.WaitGroup
	defer clients.Wait()
	defer stop()
	for i := range 6 {
		c := connect(t, uint64(i), nodes...)
		clients.Go(func() { ch.extend(ctx, c, i) })
	}
	progress := func(when string) {
		goal := ch.applied.Load() + 30
		await(t, time.Minute, "appends "+when, func() bool { return ch.applied.Load() >= goal })
	}
	progress("on all nodes")
	nodes[1].kill()
	progress("without a node")
	nodes[1].start()
	nodes[1].awaitReady()
	progress("after its restart")
	stop()
	clients.Wait()

	ch.check(t, connect(t, 99, nodes[1]))
	t.Logf("%d requests were applied, %d lost a race", ch.applied.Load(), ch.failed.Load())
	if ch.failed.Load() == 0 {
		t.Error("the clients never contended")
	}
	checkConditionalCommands(t, nodes[0])
}

func checkConditionalCommands(t *testing.T, n *node) {
	run := func(wantCode int, args ...string) (lastWord string) {
		t.Helper()
		code, out := cli(t, append(args, "--node", n.host)...)
		if code != wantCode {
			t.Fatalf("%v: exit code %d, want %d: %s", args, code, wantCode, out)
		}
		return out[strings.LastIndexByte(out, ' ')+1:]
	}
	first := run(0, "kv", "put", "b", "k", "1", "--if-none-match")
	run(3, "kv", "put", "b", "k", "x", "--if-none-match")
	run(2, "kv", "put", "b", "k", "x", "--if-match", "")
	run(2, "kv", "put", "b", "other", "--if-none-match", "*")
	second := run(0, "kv", "put", "b", "k", "2", "--if-match", first)
	run(3, "kv", "delete", "b", "k", "--if-match", first)
	if got := run(0, "kv", "get", "b", "k", "--r", "serial"); got != "2" {
		t.Errorf("the value is %s", got)
	}
	run(0, "kv", "delete", "b", "k", "--if-match", second)

	input := filepath.Join(t.TempDir(), "events")
	if err := os.WriteFile(input, []byte("{\"data\":1}\n{\"data\":2}\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	first = run(0, "event", "append", "s", input, "--if-none-match")
	run(0, "event", "append", "s", input, "--if-match", first, "--format", "lines")
	run(3, "event", "append", "s", input, "--if-match", first)
	if _, out := cli(t, "event", "read", "s", "--node", n.host); strings.Count(out, "\n") != 3 {
		t.Errorf("the stream has not four events:\n%s", out)
	}
}
