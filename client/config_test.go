package client

import (
	"testing"
	"time"
)

// TestClientsWithoutRandDiffer: ids of two clients must not collide, or one event would replace another.
func TestClientsWithoutRandDiffer(t *testing.T) {
	now := time.Now()
	var ids [2]string
	for i := range ids {
		c, err := New(DefaultConfig())
		if err != nil {
			t.Fatal(err)
		}
		ids[i] = c.ids.Next(now).String()
	}
	if ids[0] == ids[1] {
		t.Errorf("both clients made the id %s", ids[0])
	}
}

func TestOnlyAddressesAreRequired(t *testing.T) {
	for address, want := range map[string]string{"db1": "http://db1:7480", "db1:80": "http://db1:80", "::1": "http://[::1]:7480", "https://db1/": "https://db1"} {
		c, err := New(Config{Nodes: []string{address}})
		if err != nil {
			t.Fatal(err)
		}
		if d := DefaultConfig(); c.nodes[0].url != want || c.cfg.Attempts != d.Attempts || c.cfg.Timeout != d.Timeout || c.cfg.PauseMin != d.PauseMin {
			t.Errorf("%s: %s, %+v", address, c.nodes[0].url, c.cfg)
		}
	}
	nodes := []string{"db1"}
	if c, err := New(Config{Nodes: nodes, Login: Login{User: "tugs", Password: "secret"}}); err != nil || c.nodes[0].url != "https://db1:7480" {
		t.Errorf("with a password: %v", err)
	}
	for _, cfg := range []Config{{Nodes: nodes, PauseMin: time.Minute}, {Nodes: nodes, PauseMax: time.Millisecond}} {
		if _, err := New(cfg); err != nil {
			t.Error(err)
		}
	}
	for _, cfg := range []Config{{}, {Nodes: []string{""}}, {Nodes: []string{"db1/v1"}}, {Nodes: nodes, Attempts: -1}, {Nodes: nodes, Timeout: -1}, {Nodes: nodes, Batching: 3}} {
		if _, err := New(cfg); err == nil {
			t.Errorf("%+v is accepted", cfg)
		}
	}
}
