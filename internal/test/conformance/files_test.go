package conformance

import (
	"cmp"
	"fmt"
	"strconv"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/cockroachdb/datadriven"

	"github.com/dunlindb/dunlin/internal/frontend/cql/driver"
	"github.com/dunlindb/dunlin/internal/frontend/cql/wire"
)

func TestFiles(t *testing.T) {
	datadriven.Walk(t, "testdata", func(t *testing.T, path string) {
		synctest.Test(t, func(t *testing.T) {
			var c *cluster
			datadriven.RunTest(t, path, func(t *testing.T, d *datadriven.TestData) string {
				if c == nil {
					nodes := 1
					d.MaybeScanArgs(t, "nodes", &nodes)
					if c = newCluster(t, nodes); d.Cmd == "cluster" {
						return "ok"
					}
				}
				return cmp.Or(c.direct(d), "ok")
			})
		})
	})
}

func (c *cluster) direct(d *datadriven.TestData) string {
	switch d.Cmd {
	case "cql", "bind", "prepare", "pages", "events":
		return c.converse(d)
	case "sleep":
		length, err := time.ParseDuration(d.CmdArgs[0].Key)
		c.check(err)
		time.Sleep(length)
	case "stop", "kill", "start":
		number, err := strconv.Atoi(d.CmdArgs[0].Key)
		c.check(err)
		c.hangUp(number)
		if d.Cmd == "kill" {
			c.machines[number-1].host.Kill()
		}
		if c.machines[number-1].stop(); d.Cmd == "start" {
			c.start(number)
		}
		time.Sleep(5 * time.Second) // until all have noticed
	case "join":
		c.join()
		time.Sleep(5 * time.Second)
	case "protect":
		c.protect()
		fallthrough
	case "login":
		c.hangUp(0)
		c.login = c.administrator
		d.MaybeScanArgs(c.t, "user", &c.login.User)
		d.MaybeScanArgs(c.t, "password", &c.login.Password)
		_, err := c.conn(endpoint{1, wire.V5})
		return (&script{d: d, heard: c.heard}).note("login", d.Input, showError(err))
	default:
		d.Fatalf(c.t, "%s is no directive here", d.Cmd)
	}
	return ""
}

func (c *cluster) converse(d *datadriven.TestData) string {
	at, s := endpoint{1, wire.V5}, script{t: c.t, d: d, level: wire.Quorum, heard: c.heard}
	for _, arg := range d.CmdArgs {
		switch arg.Key {
		case "node":
			arg.Scan(c.t, 0, &at.node)
		case "v3":
			at.version = wire.V3
		case "v4":
			at.version = wire.V4
		case "level":
			for s.level = wire.Any; !strings.EqualFold(s.level.String(), arg.Vals[0]); s.level++ {
				if s.level > wire.LocalOne {
					d.Fatalf(c.t, "%s is no level", arg.Vals[0])
				}
			}
		case "timestamp", "types", "once":
		default:
			d.Fatalf(c.t, "%s is no argument", arg.Key)
		}
	}
	var err error
	if s.conn, err = c.conn(at); err != nil {
		return showError(err)
	}
	switch d.Cmd {
	case "cql":
		return s.each(s.query)
	case "prepare":
		return s.each(s.prepare)
	case "pages":
		return s.each(s.pages)
	case "bind":
		return s.bind()
	}
	return events(s.conn)
}

func events(conn *driver.Conn) (out string) {
	time.Sleep(100 * time.Millisecond)
	for len(conn.Events()) > 0 {
		switch e := (<-conn.Events()).(type) {
		case *wire.SchemaChange:
			out += showChange(e)
		case wire.NodeChange:
			out += fmt.Sprintln(e.Change, e.Address)
		}
	}
	return out
}
