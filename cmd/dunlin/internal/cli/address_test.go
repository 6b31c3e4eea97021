package cli

import (
	"strings"
	"testing"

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
		{"db1, db2:7480", DefaultAdminPort, client.Login{}, "http://db1:7483 http://db2:7483"},
		{"http://db1:7483/", DefaultHTTPPort, client.Login{}, "http://db1:7483 or db1:7480"},
		{"::1,[::2],[::3]:9042", DefaultHTTPPort, client.Login{}, "http://[::1]:7480 http://[::2]:7480 http://[::3]:9042 or [::3]:7480"},
		{"127.0.0.1:7500", DefaultAdminPort, client.Login{}, "http://127.0.0.1:7503"}, // n3 of dunlin dev on macOS
		{"127.0.0.1:7493", DefaultCQLPort, client.Login{}, "http://127.0.0.1:7493 or 127.0.0.1:9052"},
		{"db1:7483,db2:7481", DefaultAdminPort, client.Login{}, "http://db1:7483 http://db2:7481 or db2:7483"},
		{"https://balancer:443", DefaultAdminPort, client.Login{}, "https://balancer:443"},
		{"db1:8080", DefaultAdminPort, client.Login{}, "http://db1:8080"},
		{"db1,127.0.0.1", DefaultHTTPPort, user, "https://db1:7480 http://127.0.0.1:7480"},
		{"127.0.0.1,http://db1", DefaultHTTPPort, ca, "https://127.0.0.1:7480 http://db1:7480"},
		{node: "db1,"}, {node: "db1:0"}, {node: "db1:70000"}, {node: "db1:http"}, {node: "ftp://db1"}, {node: "db1/v1"}, {node: "db 1"},
		{node: "https://tugs:secret@db1"},
	} {
		t.Setenv(client.NodeVariable, c.node)
		all, err := new(NodeFlag).parse(c.service, c.login)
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
