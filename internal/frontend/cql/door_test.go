package cql

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"net/netip"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/dunlindb/dunlin/access"
	"github.com/dunlindb/dunlin/internal/cluster/certs"
	"github.com/dunlindb/dunlin/internal/frontend/cql/driver"
	"github.com/dunlindb/dunlin/internal/frontend/cql/exec"
	"github.com/dunlindb/dunlin/internal/frontend/cql/wire"
	"github.com/dunlindb/dunlin/internal/model/types"
	"github.com/dunlindb/dunlin/internal/test/kit"
	"github.com/dunlindb/dunlin/internal/test/sim/network"
)

// puppet is an Executor whose statements say what it should do. Every EXECUTE is blind.
type puppet struct{ started atomic.Int64 }

func cell(value []byte) exec.Answer {
	return exec.Answer{Result: &wire.Rows{Columns: []wire.Column{{Name: "v", Type: types.Blob}}, Values: [][]byte{value}}}
}

func (p *puppet) Do(ctx context.Context, s *exec.Session, r *wire.Request) exec.Answer {
	p.started.Add(1)
	switch verb, rest, _ := strings.Cut(string(r.Text), " "); verb {
	case "echo":
		time.Sleep(time.Millisecond) // the reader goes on
		return cell(r.Values[0].Bytes)
	case "bytes":
		n, _ := strconv.Atoi(rest)
		return cell(make([]byte, n%(1<<20)))
	case "sleep":
		length, _ := time.ParseDuration(rest)
		select {
		case <-time.After(length):
		case <-ctx.Done():
		}
	case "use":
		return exec.Answer{Result: wire.SetKeyspace(rest)}
	case "who":
		return cell([]byte(s.Caller.Name + "@" + s.Keyspace))
	case "recovered":
		return exec.Answer{Err: exec.ErrBug}
	case "panic":
		panic("planted")
	}
	return exec.Answer{}
}

func (*puppet) Blind(r *wire.Request) bool { return r.Op == wire.OpExecute }

func (*puppet) DoAll(_ context.Context, _ *exec.Session, requests []*wire.Request, answers []exec.Answer) {
	for i, r := range requests {
		answers[i].Warnings = []string{string(r.ID) + " of " + strconv.Itoa(len(requests))}
	}
}

// door is a server in virtual time. Clients on 127.0.0.x may log in without TLS.
type door struct {
	*Server
	t         *testing.T
	net       *network.Network
	hosts     map[string]*network.Host
	users     *kit.Users
	authority certs.Authorities
	puppet    puppet
	stop      func()
}

const doorAddress = "10.0.0.1:9042"

// withDoor also checks that all is given back in the end.
func withDoor(t *testing.T, tune func(*Config), test func(t *testing.T, d *door)) {
	synctest.Test(t, func(t *testing.T) {
		d := &door{t: t, net: network.New(1, network.Profile{MinDelay: time.Microsecond, MaxDelay: time.Microsecond}), hosts: map[string]*network.Host{}, users: kit.NewUsers(t)}
		cfg, log := DefaultConfig(), slog.New(slog.DiscardHandler)
		if tune != nil {
			tune(&cfg)
		}
		keeper, err := certs.New(certs.Config{Hosts: []string{"10.0.0.1"}}, certs.Env{Authorities: func() certs.Authorities { return d.authority }, Now: time.Now, Logger: log, Registerer: d.users.Metrics})
		d.check(err)
		d.Server, err = New(cfg, Env{Executor: &d.puppet, Logins: d.users.Logins, Logger: log, Registerer: d.users.Metrics})
		d.check(err)
		l, err := d.host("10.0.0.1").Listen(doorAddress)
		d.check(err)
		ctx, cancel := context.WithCancel(t.Context())
		var running sync.WaitGroup
		running.Go(func() {
			if err := d.Run(ctx, keeper.Listen(l)); err != nil {
				t.Error(err)
			}
		})
		d.stop = func() { cancel(); running.Wait() }
		defer func() {
			d.stop()
			for _, h := range d.hosts {
				h.Kill()
			}
			if used := d.metric("bound_used"); used != 0 {
				t.Errorf("%v is still held", used)
			}
		}()
		test(t, d)
	})
}

func (d *door) check(err error) {
	if d.t.Helper(); err != nil {
		d.t.Fatal(err)
	}
}

func (d *door) metric(name string, labels ...string) float64 {
	return kit.Metric(d.t, d.users.Metrics, "dunlin_cql_"+name, labels...)
}

func (d *door) host(address string) *network.Host {
	if d.hosts[address] == nil {
		d.hosts[address] = d.net.Boot(netip.MustParseAddr(address))
	}
	return d.hosts[address]
}

func (d *door) dial(from string) net.Conn {
	socket, err := d.host(from).Dial(d.t.Context(), doorAddress)
	d.check(err)
	return socket
}

func (d *door) connect(o driver.Options) *driver.Conn {
	d.t.Helper()
	c, err := driver.Connect(d.t.Context(), d.dial("127.0.0.2"), o)
	d.check(err)
	return c
}

func (d *door) addUser(name string) driver.Options {
	secret, hash := access.Generate()
	d.users.Change(access.Change{Kind: access.AddUser, Name: name, Secret: hash})
	return driver.Options{User: name, Password: secret}
}

// ask returns the one value of the answer, the code of a refusal, or "closed".
func (d *door) ask(c *driver.Conn, text string, values ...[]byte) string {
	return outcome(c.Do(d.t.Context(), driver.Query(text, values...)))
}

func outcome(r wire.Response, err error) string {
	if refusal, ok := errors.AsType[*wire.Error](err); ok {
		r.Err = refusal
	}
	switch rows, _ := r.Result.(*wire.Rows); {
	case r.Err != nil:
		return r.Err.Code.String()
	case err != nil:
		return "closed"
	case rows != nil:
		return string(rows.Values[0])
	}
	return "ok"
}

// crowd asks so many times at once, and counts the outcomes.
func (d *door) crowd(c *driver.Conn, n int, text string, values ...[]byte) map[string]int {
	outcomes, counts := make(chan string), map[string]int{}
	for range n {
		go func() { outcomes <- d.ask(c, text, values...) }()
	}
	for range n {
		counts[<-outcomes]++
	}
	return counts
}

// raw is a client that sends what it likes, from another address than those of connect.
type raw struct {
	net.Conn
	in *wire.Reader
}

func (d *door) raw() raw {
	socket := d.dial("127.0.0.3")
	return raw{socket, wire.NewReader(socket)}
}

func (d *door) started(version int) raw {
	r := d.raw()
	r.Write(wire.AppendMessage(nil, version, 0, wire.Startup{"CQL_VERSION": "3.0.0"}))
	_, _, err := r.next()
	d.check(err)
	r.in.Segments = version == wire.V5
	return r
}

func (r raw) next() (wire.Header, wire.Response, error) {
	h, err := r.in.Next()
	if err != nil {
		return h, wire.Response{}, err
	}
	body := make([]byte, h.Length)
	if err := r.in.Body(body); err != nil {
		return h, wire.Response{}, err
	}
	response, err := wire.DecodeResponse(h, body)
	return h, response, err
}

func (r raw) outcome() string {
	_, response, err := r.next()
	return outcome(response, err)
}

func v4(m wire.Message) []byte { return wire.AppendMessage(nil, wire.V4, 1, m) }

func want[T comparable](t *testing.T, what string, got, want T) {
	if t.Helper(); got != want {
		t.Errorf("%s: got %.200v, want %.200v", what, fmt.Sprint(got), fmt.Sprint(want))
	}
}
