//go:build linux

package e2e

import (
	"encoding/json"
	"testing"
	"time"

	"github.com/dunlindb/dunlin/client"
	"github.com/dunlindb/dunlin/event"
)

// TestAppendPermissionKeepsAStoredEvent also after a kill, when the node reads both versions from its log.
func TestAppendPermissionKeepsAStoredEvent(t *testing.T) {
	parallel(t)
	n := startUpgraded(t, 1)[0]
	secret := addUser(t, n, "bank", "--append", "audit/*", "--read", "audit/*")
	ca := protect(t, []*node{n})
	cfg := client.DefaultConfig()
	cfg.Nodes = []string{"https://" + n.host + ":7480"}
	cfg.Login = client.Login{User: "bank", Password: secret, CA: []byte(contents(ca))}
	c, err := client.New(cfg)
	if err != nil {
		t.Fatal(err)
	}
	defer c.Close()
	id := event.KeyID(time.Now().Add(-time.Hour), []byte("order-17")).String()
	for _, paid := range []string{"9000", "9"} {
		if _, err := c.Append(t.Context(), "audit/pay", client.Event{ID: id, Data: json.RawMessage(paid)}, ""); err != nil {
			t.Fatal(err)
		}
	}
	n.kill()
	n.start()
	n.awaitReady()
	page, err := c.Page(t.Context(), "audit/pay", client.ReadOptions{}, 10, "")
	if err != nil || len(page.Events) != 1 || string(page.Events[0].Data) != "9000" {
		t.Errorf("the stream has %+v: %v", page.Events, err)
	}
}
