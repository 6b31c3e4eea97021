package main

import (
	"bytes"
	"errors"
	"io"
	"net"
	"strings"
	"testing"

	"github.com/spf13/cobra"
)

// TestEveryCommandShowsHow: a short text and examples in every --help.
func TestEveryCommandShowsHow(t *testing.T) {
	var check func(*cobra.Command)
	check = func(cmd *cobra.Command) {
		if cmd.Short == "" || cmd.Example == "" {
			t.Errorf("%q has no short text or no example", cmd.CommandPath())
		}
		for _, child := range cmd.Commands() {
			check(child)
		}
	}
	check(newRootCommand())
}

func TestWrongCommandLinesExitWithTwo(t *testing.T) {
	for _, args := range [][]string{
		{"bogus"}, {"event", "bogus"}, {"event", "append"}, {"event", "load"}, {"bench"}, {"bench", "delete"}, {"dev", "--nodes", "0"},
		{"bench", "write", "--share-requests", "--batch", "2"},
		{"serve", "extra"}, {"serve", "--zoen", "a"}, {"table", "set", "dunlin.events"}, {"version", "-o", "xml"}, {"status", "--admin", "nowhere"},
		{"node", "bogus"}, {"node", "remove"}, {"node", "zone", "a"}, {"layout", "plan"}, {"layout", "bogus"}, {"keyspace", "replication", "k"}, {"recover", "--force"},
		{"dev", "--add", "--remove", "3"}, {"dev", "--add", "--nodes", "4"}, {"dev", "--remove", "3", "--wipe"},
		{"advise", "events"}, {"advise", "--stale", "-1s"}, {"advise", "--stale", "50"}, {"advise", "--percentile", "NaN"}, {"advise", "--percentile", "0.99"},
		{"advise", "--survive", "-1"}, {"advise", "--check", "1h"}, {"advise", "--host", "a"},
		{"advise", "--percentile", "99,9"}, {"advise", "--percentile", "p999"}, {"advise", "--check", "1s", "--host", "127.0.0.1,"},
		{"cql", "SELECT"}, {"cql", "-e", "HELP", "-f", "file"},
	} {
		if code := run(t.Context(), args, io.Discard, io.Discard); code != 2 {
			t.Errorf("%v: exit code %d", args, code)
		}
	}
}

// TestWrongArgumentsSayWhatIsRight: nobody has to look for it in the help.
func TestWrongArgumentsSayWhatIsRight(t *testing.T) {
	for line, want := range map[string]string{
		"event delete sessions":  `unknown command "delete" for "dunlin event": its commands are append, erase, export, load, read, tail`,
		"event append":           "accepts between 1 and 2 arg(s), received 0: dunlin event append STREAM [FILE|-] [flags]",
		"kv put settings colour": "accepts 3 arg(s), received 2: dunlin kv put BUCKET KEY VALUE|- [flags]",
	} {
		var loud bytes.Buffer
		code := run(t.Context(), strings.Fields(line), io.Discard, &loud)
		if first, _, _ := strings.Cut(loud.String(), "\n"); code != 2 || first != "dunlin: "+want {
			t.Errorf("%s: %d %s", line, code, first)
		}
	}
}

// TestNobodyListens: who tries a command before there is a cluster is told what to do.
func TestNobodyListens(t *testing.T) {
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	free := "http://" + l.Addr().String()
	if err := l.Close(); err != nil {
		t.Fatal(err)
	}
	var loud bytes.Buffer
	code := run(t.Context(), []string{"status", "--admin", free}, io.Discard, &loud)
	if code != 1 || !strings.Contains(loud.String(), "No node is listening at that address. Give a running node with --node or DUNLIN_NODE, or start a local cluster") {
		t.Errorf("%d %s", code, &loud)
	}
	if code := run(t.Context(), []string{"bench", "write", "--duration", "10ms", "--clients", "1", "--http", free}, io.Discard, io.Discard); code != 1 {
		t.Errorf("a load that no node took: exit code %d", code)
	}
}

// TestServersCannotControlTheTerminal: what they answer is shown, not obeyed.
func TestServersCannotControlTheTerminal(t *testing.T) {
	f := newFakeCluster()
	f.err = errors.New("\x1b]0;title\a is no member")
	var loud bytes.Buffer
	run(t.Context(), []string{"node", "decommission", "461", "--admin", f.port(t)}, io.Discard, &loud)
	if want := `dunlin: node decommission: \x1b]0;title\a is no member (400)` + "\n"; loud.String() != want {
		t.Errorf("%q, want %q", loud.String(), want)
	}
}

// TestFailuresInJSON: with -o json a failure is an object on standard output too.
func TestFailuresInJSON(t *testing.T) {
	f := newFakeCluster()
	f.err = errors.New("too few <nodes> would stay")
	port := f.port(t)
	for _, c := range []struct {
		line, want string
		code       int
	}{
		{"node decommission 461 -o json", `{"error":"node decommission: too few <nodes> would stay (400)","exit_code":1,"status":400}` + "\n", 1},
		{"node decommission x -o json", `{"error":"node decommission: no member's id begins with \"x\"; the members are 0f125b0b, 0f12ffff, 461eee54","exit_code":1}` + "\n", 1},
		{"layout plan -o json", `{"error":"give --add ZONE for each node that would join, or --remove ID","exit_code":2}` + "\n", 2},
		{"node decommission 461", "", 1},
	} {
		var out, loud bytes.Buffer
		code := run(t.Context(), append(strings.Fields(c.line), "--admin", port), &out, &loud)
		if code != c.code || out.String() != c.want || !strings.HasPrefix(loud.String(), "dunlin: ") {
			t.Errorf("%s: %d\n%s\n%s", c.line, code, &out, &loud)
		}
	}
}
