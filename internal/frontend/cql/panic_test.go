package cql

import (
	"net"
	"sync/atomic"
	"testing"
	"time"

	"github.com/dunlindb/dunlin/internal/frontend/cql/driver"
	"github.com/dunlindb/dunlin/internal/frontend/cql/wire"
	"github.com/dunlindb/dunlin/internal/process/panics"
	"github.com/dunlindb/dunlin/internal/test/kit"
)

// faultyPuppet panics on the goroutine that reads the connection.
type faultyPuppet struct{ *puppet }

func (faultyPuppet) Blind(r *wire.Request) bool {
	if string(r.Text) == "in the reader" {
		panic("planted")
	}
	return false
}

func TestAPanicBeforeAStatementRunsCostsOnlyThatStatement(t *testing.T) {
	withDoor(t, nil, func(t *testing.T, d *door) {
		d.env.Panics = kit.Guard(t, panics.CQL, 1)
		d.env.Executor = faultyPuppet{&d.puppet}
		c := d.connect(driver.Options{})
		want(t, "the statement", d.ask(c, "in the reader"), "server")
		want(t, "the next", d.ask(c, "who"), "@")
	})
}

// faultySocket panics in its next write once it is armed.
type faultySocket struct {
	net.Conn
	armed atomic.Bool
}

func (s *faultySocket) Write(p []byte) (int, error) {
	if s.armed.Swap(false) {
		panic("planted")
	}
	return s.Conn.Write(p)
}

// TestAPanicInTheWriterEndsItsConnection: withDoor checks that the connection's memory is released.
func TestAPanicInTheWriterEndsItsConnection(t *testing.T) {
	withDoor(t, nil, func(t *testing.T, d *door) {
		d.env.Panics = kit.Guard(t, panics.CQL, 1)
		c := d.connect(driver.Options{})
		want(t, "before", d.ask(c, "who"), "@")
		time.Sleep(time.Second) // until the reader and the writer wait
		served := d.all()[0]
		socket := &faultySocket{Conn: served.socket}
		socket.armed.Store(true)
		served.socket = socket
		if _, err := c.Do(t.Context(), wire.Options{}); err == nil {
			t.Error("the connection goes on")
		}
		want(t, "the next connection", d.ask(d.connect(driver.Options{}), "who"), "@")
	})
}
