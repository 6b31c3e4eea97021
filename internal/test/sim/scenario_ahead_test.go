package sim

import (
	"fmt"
	"math/rand/v2"
	"testing"
	"testing/synctest"
	"time"

	dunlin "github.com/dunlindb/dunlin/client"
)

// goClient is a client of the Go package, as a program or a command has it.
func (o *outage) goClient(seed int) *dunlin.Client {
	o.t.Helper()
	cfg := dunlin.DefaultConfig()
	cfg.Nodes = nil
	for _, a := range o.client.nodes {
		cfg.Nodes = append(cfg.Nodes, fmt.Sprintf("http://%s:%d", a, httpPort))
	}
	cfg.HTTP, cfg.Rand = &o.client.http, rand.New(rand.NewPCG(uint64(seed), 0))
	c, err := dunlin.New(cfg)
	if err != nil {
		o.t.Fatal(err)
	}
	return c
}

// overwrites has one client write, and then another one, which must win.
func (o *outage) overwrites(first, second *dunlin.Client, number int) {
	o.t.Helper()
	later := fmt.Sprint("later ", number)
	o.putBy(first, "first")
	o.putBy(second, later)
	got, err := second.Get(o.t.Context(), "app", "k", "quorum")
	if err != nil {
		o.t.Fatal(err)
	}
	if string(got.Data) != later {
		o.t.Errorf("%q was acknowledged after %q, which is read", later, got.Data)
	}
}

func (o *outage) putBy(c *dunlin.Client, value string) {
	o.t.Helper()
	if err := c.Put(o.t.Context(), "app", "k", dunlin.Value{Data: []byte(value)}, 0, "quorum"); err != nil {
		o.t.Fatal(err)
	}
}

// TestCommandsInARow: of two commands the later one wins, whichever nodes they go through,
// although the nodes' clocks are up to 2 s apart. That takes a network without losses: a node
// that has not yet heard of the first write may stamp the second below it.
func TestCommandsInARow(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		m := everyday
		m.seed = 4
		o := newOutage(t, 3, m)
		defer o.end()
		o.endLosses()
		for i := range 60 {
			o.overwrites(o.goClient(2*i), o.goClient(2*i+1), i)
			time.Sleep(230 * time.Millisecond)
		}
	})
}

// TestARestartPutsNobodyAhead: a node has crashed and is back at once. A program that goes
// on writing hides nothing that others write after it.
func TestARestartPutsNobodyAhead(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		o := newOutageOf(t, 3, everyday)
		defer o.end()
		for i, m := range o.c.machines {
			o.jump(i, time.Since(m.clock.Now())) // all are right
		}
		o.begin()
		program := o.goClient(0)
		o.putBy(program, "before")
		o.c.Kill(1, false, 0)
		o.c.Start(1)
		for i := range 20 {
			o.overwrites(program, o.goClient(i+1), i)
			time.Sleep(230 * time.Millisecond)
		}
	})
}
