package main

import (
	"bytes"
	"io"
	"net"
	"strings"
	"testing"

	"github.com/spf13/cobra"

	"github.com/dunlindb/dunlin/client"
)

func TestAddressesGetTheCommandsPort(t *testing.T) {
	user, ca := client.Login{User: "tugs", Password: "secret"}, client.Login{CA: []byte("a certificate")}
	for _, c := range []struct {
		node    string
		service int
		login   client.Login
		want    string // empty: an error; after "or": if a probe confirms the given port
	}{
		{"db1, db2:7480", defaultAdminPort, client.Login{}, "http://db1:7483 http://db2:7483"},
		{"http://db1:7483/", defaultHTTPPort, client.Login{}, "http://db1:7483 or db1:7480"},
		{"::1,[::2],[::3]:9042", defaultHTTPPort, client.Login{}, "http://[::1]:7480 http://[::2]:7480 http://[::3]:9042 or [::3]:7480"},
		{"127.0.0.1:7500", defaultAdminPort, client.Login{}, "http://127.0.0.1:7503"}, // n3 of dunlin dev on macOS
		{"127.0.0.1:7493", defaultCQLPort, client.Login{}, "http://127.0.0.1:7493 or 127.0.0.1:9052"},
		{"db1:7483,db2:7481", defaultAdminPort, client.Login{}, "http://db1:7483 http://db2:7481 or db2:7483"},
		{"https://balancer:443", defaultAdminPort, client.Login{}, "https://balancer:443"},
		{"db1:8080", defaultAdminPort, client.Login{}, "http://db1:8080"},
		{"db1,127.0.0.1", defaultHTTPPort, user, "https://db1:7480 http://127.0.0.1:7480"},
		{"127.0.0.1,http://db1", defaultHTTPPort, ca, "https://127.0.0.1:7480 http://db1:7480"},
		{node: "db1,"}, {node: "db1:0"}, {node: "db1:70000"}, {node: "db1:http"}, {node: "ftp://db1"}, {node: "db1/v1"}, {node: "db 1"},
		{node: "https://tugs:secret@db1"},
	} {
		t.Setenv(client.NodeVariable, c.node)
		all, err := new(nodeFlag).parse(c.service, c.login)
		var urls []string
		for _, a := range all {
			urls = append(urls, a.url())
			if a.move != nil {
				urls = append(urls, "or", a.move.To)
			}
		}
		if got := strings.Join(urls, " "); got != c.want || (err != nil) != (c.want == "") {
			t.Errorf("%s: %q, %v; want %q", c.node, got, err, c.want)
		}
		if err != nil && (!strings.HasPrefix(err.Error(), "DUNLIN_NODE: ") || strings.Contains(err.Error(), "secret")) {
			t.Errorf("%s: %v", c.node, err)
		}
	}
}

func TestEveryClientCommandHasNodeFlag(t *testing.T) {
	var check func(*cobra.Command)
	check = func(cmd *cobra.Command) {
		for _, flag := range []string{"http", "admin", "host"} {
			if cmd.Flags().Lookup(flag) != nil && cmd.Flags().Lookup("node") == nil {
				t.Errorf("%s has --%s but not --node", cmd.CommandPath(), flag)
			}
		}
		for _, child := range cmd.Commands() {
			check(child)
		}
	}
	check(newRootCommand())
}

// closedPort is an address on which nothing listens.
func closedPort(t *testing.T) string {
	t.Helper()
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer l.Close()
	return l.Addr().String()
}

func TestWhichAddressWins(t *testing.T) {
	t.Chdir(t.TempDir())
	admin, data, closed := newFakeCluster().port(t), fakeNode(t), closedPort(t)
	for _, c := range [][2]string{ // the variable, and the command line
		{admin, "stream top"},
		{closed + "," + admin, "stream top"},
		{closed, "stream top --node " + admin},
		{closed, "stream top --node " + closed + " --admin " + admin},
		{closed, "stream top --data-dir " + runsIn(t, "a", admin, "key")},
		{data, "kv list"},
		{closed, "kv list --node " + closed + "," + data},
		{"not valid", "kv list --node " + closed + " --http " + data},
	} {
		t.Setenv(client.NodeVariable, c[0])
		var loud bytes.Buffer
		if code := run(t.Context(), strings.Fields(c[1]), io.Discard, &loud); code != 0 {
			t.Errorf("DUNLIN_NODE=%s dunlin %s: %s", c[0], c[1], &loud)
		}
	}
	other := closedPort(t)
	t.Setenv(client.NodeVariable, closed)
	for line, want := range map[string]string{"cql -e SELECT": closed, "cql -e SELECT --host " + other: other} {
		var loud bytes.Buffer
		run(t.Context(), strings.Fields(line), io.Discard, &loud)
		if !strings.Contains(loud.String(), "connect to "+want) {
			t.Errorf("%s: %s", line, &loud)
		}
	}
	if code := run(t.Context(), []string{"kv", "list", "--node", ""}, io.Discard, io.Discard); code != 2 {
		t.Errorf("an empty --node: exit code %d", code)
	}
}
