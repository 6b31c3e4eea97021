package cql

import (
	"bytes"
	"crypto/tls"
	"crypto/x509"
	"fmt"
	"io"
	"net"
	"net/netip"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/google/uuid"

	"github.com/dunlindb/dunlin/access"
	"github.com/dunlindb/dunlin/internal/cluster/certs"
	"github.com/dunlindb/dunlin/internal/frontend/cql/driver"
	"github.com/dunlindb/dunlin/internal/frontend/cql/wire"
	"github.com/dunlindb/dunlin/internal/test/kit"
	"github.com/dunlindb/dunlin/ring/token"
)

func TestEachRequestGetsItsOwnAnswer(t *testing.T) {
	withDoor(t, little, func(t *testing.T, d *door) {
		for _, o := range []driver.Options{{Version: 4}, {Version: 4, Compression: wire.LZ4}, {Version: 4, Compression: wire.Snappy}, {}, {Compression: wire.LZ4}} {
			c := d.connect(o)
			var all sync.WaitGroup
			for i := range 72 {
				value := strings.Repeat(fmt.Sprintf("%4d", i), 1<<(i%18)) // up to more than the bounds
				all.Go(func() { want(t, fmt.Sprint(o), d.ask(c, "echo", []byte(value)), value) })
			}
			all.Wait()
		}
		time.Sleep(time.Second)
		want(t, "what five idle connections hold", d.metric("bound_used"), 5)
	})
}

func TestOtherVersionsAreRefusedInTheWordsThatDriversKnow(t *testing.T) {
	withDoor(t, nil, func(t *testing.T, d *door) {
		frames := [][]byte{{2, 0, 7, 5, 0, 0, 0, 0}}
		for _, version := range []int{6, 65, 66} {
			frames = append(frames, wire.AppendMessage(nil, version, 7, wire.Options{}))
		}
		for _, frame := range frames {
			c := d.raw()
			c.Write(frame)
			h, r, err := c.next()
			if err != nil || h.Version != 5 || h.Stream != 7 || r.Err.Code != wire.CodeProtocol || !strings.Contains(r.Err.Message, "Invalid or unsupported protocol version") {
				t.Errorf("version %d: %+v %v %v", frame[0], h, r.Err, err)
			}
		}
	})
}

func TestStartupTakesAllThatIsSupported(t *testing.T) {
	withDoor(t, nil, func(t *testing.T, d *door) {
		for version := wire.V3; version <= wire.V5; version++ {
			r, err := d.connect(driver.Options{Version: version}).Do(t.Context(), wire.Options{})
			d.check(err)
			for _, key := range []string{"CQL_VERSION", "COMPRESSION"} {
				want(t, key, len(r.Supported[key]) > 0, true)
				for _, value := range r.Supported[key] {
					d.connect(driver.Options{Version: version, Startup: wire.Startup{key: value}})
				}
			}
		}
	})
}

func TestStrangersGetLittle(t *testing.T) {
	withDoor(t, nil, func(t *testing.T, d *door) {
		d.addUser("ann")
		startup, options := v4(wire.Startup{"CQL_VERSION": "3.0.0", "COMPRESSION": "lz4"}), v4(wire.Options{})
		large := wire.AuthResponse(make([]byte, 100<<10))
		for name, sent := range map[string][]byte{
			"a query":             v4(driver.Query("who")),
			"a query, no login":   slices.Concat(startup, v4(driver.Query("who"))),
			"events, no login":    slices.Concat(startup, v4(wire.TopicSchema)),
			"a large frame":       v4(large)[:9],
			"one that expands":    slices.Concat(startup, wire.Framing{Compression: wire.LZ4}.Append(nil, v4(large))),
			"many frames":         bytes.Repeat(options, 17),
			"no version of CQL":   v4(wire.Startup{}),
			"CQL 2":               v4(wire.Startup{"CQL_VERSION": "2.0.0"}),
			"another compression": v4(wire.Startup{"CQL_VERSION": "3.0.0", "COMPRESSION": "zstd"}),
			"HTTP":                []byte("GET / HTTP/1.1\r\n\r\n"),
		} {
			c, got := d.raw(), "ok"
			for c.Write(sent); got == "ok"; {
				got = c.outcome()
			}
			want(t, name, got+" "+c.outcome(), "protocol closed")
		}
		c := d.started(wire.V5)
		c.Write(c.in.Append(nil, wire.AppendMessage(nil, wire.V5, 1, large))[:6])
		want(t, "a large segment", c.outcome(), "protocol")
		began := time.Now()
		want(t, "silence", d.started(wire.V4).outcome(), "closed")
		want(t, "after", time.Since(began).Round(time.Second), loginTimeout)
		want(t, "statements", d.puppet.started.Load(), 0)
	})
}

func TestLogins(t *testing.T) {
	withDoor(t, nil, func(t *testing.T, d *door) {
		who := func(socket net.Conn, o driver.Options) string {
			c, err := driver.Connect(t.Context(), socket, o)
			if err != nil {
				return outcome(wire.Response{}, err)
			}
			time.Sleep(time.Hour)
			d.ask(c, "use ks")
			return d.ask(c, "who")
		}
		authority, err := certs.NewAuthority("test")
		d.check(err)
		d.authority = certs.Authorities{authority}
		roots := x509.NewCertPool()
		roots.AppendCertsFromPEM(d.authority.PEM())
		want(t, "open", who(d.dial("10.0.0.9"), driver.Options{User: "any", Password: "thing"}), "@ks")
		ann := d.addUser("ann")
		want(t, "none", who(d.dial("127.0.0.2"), driver.Options{}), "bad_credentials")
		want(t, "wrong", who(d.dial("127.0.0.2"), driver.Options{User: "ann", Password: "guess"}), "bad_credentials")
		want(t, "plain", who(d.dial("10.0.0.9"), ann), "bad_credentials")
		want(t, "audited", len(d.users.Audited()), 3)
		want(t, "loopback", who(d.dial("127.0.0.2"), ann), "ann@ks")
		want(t, "TLS", who(tls.Client(d.dial("10.0.0.9"), &tls.Config{RootCAs: roots, ServerName: "10.0.0.1"}), ann), "ann@ks")
		var clients []string
		for _, c := range d.Clients() {
			clients = append(clients, fmt.Sprint(c.Address.Addr(), " ", c.User, "@", c.Keyspace, " ", c.TLS, c.Version, c.Requests))
		}
		slices.Sort(clients)
		want(t, "clients", strings.Join(clients, ", "), "10.0.0.9 @ks false 5 2, 10.0.0.9 ann@ks true 5 2, 127.0.0.2 ann@ks false 5 2")
	})
}

func TestALoginThatHoldsNoMoreEndsItsConnection(t *testing.T) {
	withDoor(t, nil, func(t *testing.T, d *door) {
		lose := func(o driver.Options, change func()) {
			asker, listener := d.connect(o), d.connect(o)
			d.check(listener.Register(t.Context()))
			change()
			want(t, "statements", d.ask(asker, "who")+" "+d.ask(asker, "who"), "unauthorized closed")
			d.NodesChanged(nil, []Node{node(1, 1, 1)})
			want(t, "event", <-listener.Events(), nil)
		}
		lose(driver.Options{}, func() { d.addUser("ann") })
		stays := d.connect(d.addUser("cy"))
		lose(d.addUser("bob"), func() { d.users.Change(access.Change{Kind: access.DropUser, Name: "bob"}) })
		want(t, "another user", d.ask(stays, "who"), "cy@")
		want(t, "events that it has not asked for", len(stays.Events()), 0)
	})
}

func TestWritesOfOneReadRunTogether(t *testing.T) {
	withDoor(t, nil, func(t *testing.T, d *door) {
		c := d.started(wire.V4)
		var frames []byte
		for stream := range int16(11) {
			frames = wire.AppendMessage(frames, wire.V4, stream, driver.Execute(&wire.Prepared{ID: fmt.Append(nil, stream)}))
		}
		c.Write(frames[:len(frames)-1]) // they do not wait for the one that has begun
		for range 10 {
			h, r, err := c.next()
			d.check(err)
			want(t, "answer", r.Warnings[0], fmt.Sprint(h.Stream, " of 10"))
		}
	})
}

func TestABadRequestCostsOnlyItself(t *testing.T) {
	withDoor(t, func(c *Config) { c.FrameBytes = 1000 }, func(t *testing.T, d *door) {
		for _, o := range []driver.Options{{}, {Version: 4}, {Version: 4, Compression: wire.LZ4}} {
			c := d.connect(o)
			want(t, "a bug", d.ask(c, "panic"), "server")
			want(t, "one that the executor has caught", d.ask(c, "recovered"), "server")
			want(t, "too large", d.ask(c, "echo", make([]byte, 200<<10)), "invalid")
			want(t, "no UTF-8", d.ask(c, "\xff"), "protocol")
			want(t, "STARTUP again", outcome(c.Do(t.Context(), wire.Startup{})), "protocol")
			want(t, "then", d.ask(c, "who"), "@")
		}
		want(t, "panics", d.metric("panics_total"), 6)
		time.Sleep(time.Second)
		want(t, "held", d.metric("bound_used"), 3)
	})
}

func TestStoppingAnswersWhatRuns(t *testing.T) {
	withDoor(t, nil, func(t *testing.T, d *door) {
		busy, stuck, idle, began := d.connect(driver.Options{}), d.connect(driver.Options{}), d.started(wire.V4), time.Now()
		var all sync.WaitGroup
		all.Go(func() { want(t, "what runs", d.ask(busy, "sleep 3s"), "ok") })
		all.Go(func() { d.ask(stuck, "sleep 1h") })
		time.Sleep(time.Second)
		all.Go(d.stop)
		want(t, "idle", idle.outcome(), "closed")
		want(t, "what is new", d.ask(busy, "who"), "overloaded")
		<-busy.Events()
		want(t, "closed after", time.Since(began).Round(time.Second), 3*time.Second)
		all.Wait()
		want(t, "stopped after", time.Since(began).Round(time.Second), time.Second+d.cfg.StopTimeout)
	})
}

func little(c *Config) { c.MemoryBytes, c.Statements, c.Connections = 1<<20, 16, 8 }

func TestWhoSendsTooMuchWaitsOrIsRefused(t *testing.T) {
	withDoor(t, little, func(t *testing.T, d *door) {
		patient, impatient := d.connect(driver.Options{}), d.connect(driver.Options{Startup: wire.Startup{"THROW_ON_OVERLOAD": "1"}})
		value := make([]byte, 100<<10) // four fit
		want(t, "back-pressure", fmt.Sprint(d.crowd(patient, 10, "sleep 100ms", value)), "map[ok:10]")
		want(t, "THROW_ON_OVERLOAD", fmt.Sprint(d.crowd(impatient, 10, "sleep 100ms", value)), "map[ok:4 overloaded:6]")
		want(t, "no place for long", fmt.Sprint(d.crowd(patient, 20, "sleep 1m")), "map[ok:16 overloaded:4]")
	})
}

func TestSilentClientsKeepNothingFromOthers(t *testing.T) {
	for name, hog := range map[string]func(*door){
		"answers": func(d *door) { d.started(wire.V4).Write(bytes.Repeat(v4(driver.Query("bytes 200000")), 200)) },
		"a body that trickles": func(d *door) {
			c, frame := d.started(wire.V4), v4(driver.Query("echo", make([]byte, 400<<10)))
			go func() {
				for piece := range slices.Chunk(frame, 100) {
					if _, err := c.Write(piece); err != nil {
						return
					}
					time.Sleep(10 * time.Millisecond)
				}
			}()
		},
		"half a segment": func(d *door) {
			c := d.started(wire.V5)
			c.Write(c.in.Append(nil, v4(driver.Query("echo", make([]byte, 120<<10))))[:100])
		},
		"connections": func(d *door) {
			for range d.cfg.Connections {
				d.started(wire.V4)
			}
		},
	} {
		withDoor(t, little, func(t *testing.T, d *door) {
			hog(d)
			time.Sleep(100 * time.Millisecond)
			if n := d.puppet.started.Load(); n > 50 {
				t.Errorf("%d answers were made for a client that reads none", n)
			}
			value, began := strings.Repeat("x", 200<<10), time.Now()
			want(t, name, d.ask(d.connect(driver.Options{}), "echo", []byte(value)), value)
			want(t, name+", within a second", time.Since(began) < time.Second, true)
			want(t, name+", ended", d.metric("bound_ended_total"), 1)
		})
	}
}

func TestFewerRunWherePagesAreLarge(t *testing.T) {
	withDoor(t, nil, func(t *testing.T, d *door) {
		c := d.connect(driver.Options{})
		d.ask(c, "bytes 1000000")
		want(t, "after a large page", d.crowd(c, 100, "sleep 1m")["ok"], 16)
		for range 10 {
			d.ask(c, "who")
		}
		want(t, "after small ones", d.crowd(c, 100, "sleep 1m")["ok"], 100)
	})
}

func TestFewLargePagesWaitForAClientThatHadSmallOnes(t *testing.T) {
	withDoor(t, little, func(t *testing.T, d *door) {
		d.started(wire.V4).Write(bytes.Repeat(v4(driver.Query("bytes 1000000")), 14))
		time.Sleep(100 * time.Millisecond)
		want(t, "some were let go", d.metric("refusals_total") > 0, true)
	})
}

func TestASlowReaderIsNotSilent(t *testing.T) {
	withDoor(t, func(c *Config) { c.MemoryBytes = 4 << 20 }, func(t *testing.T, d *door) {
		c := d.started(wire.V4)
		c.Write(bytes.Repeat(v4(driver.Query("bytes 100000")), 50))
		for range 50 {
			time.Sleep(100 * time.Millisecond)
			want(t, "bytes", len(c.outcome()), 100000)
		}
	})
}

func TestWhoReadsNoEventsLosesItsConnection(t *testing.T) {
	withDoor(t, nil, func(t *testing.T, d *door) {
		d.started(wire.V4).Write(v4(wire.TopicTopology))
		for range 100 {
			time.Sleep(time.Millisecond)
			d.NodesChanged(nil, slices.Repeat([]Node{node(1, 1, 0)}, 1000))
		}
		want(t, "clients", len(d.Clients()), 0)
	})
}

func node(id, host, start byte, tokens ...token.Token) Node {
	return Node{ID: kit.Node(int(id)), Address: netip.AddrPortFrom(netip.AddrFrom4([4]byte{10, 0, 0, host}), 9042), Up: uuid.UUID{start}, Tokens: tokens}
}

func TestNodeEvents(t *testing.T) {
	before := []Node{node(1, 1, 1), node(2, 2, 1)}
	for events, after := range map[string][]Node{
		"":                               before,
		"DOWN 2":                         {before[0], node(2, 2, 0)},
		"UP 2":                           {before[0], node(2, 2, 2)}, // too quick to be seen down
		"MOVED_NODE 2":                   {before[0], node(2, 2, 1, 7)},
		"NEW_NODE 3":                     {before[0], node(2, 2, 1, 7), node(3, 3, 0)},
		"REMOVED_NODE 2":                 {before[0]},
		"REMOVED_NODE 2 NEW_NODE 9 UP 9": {before[0], node(2, 9, 2)},
		"REMOVED_NODE 2 NEW_NODE 2 UP 2": {before[0], node(3, 2, 1)},
	} {
		var got []string
		for _, e := range nodeEvents(before, after) {
			c := e.(wire.NodeChange)
			got = append(got, fmt.Sprint(c.Change, " ", c.Address.Addr().As4()[3]))
		}
		want(t, "events", strings.Join(got, " "), events)
	}
}

// FuzzConnection: whatever a client sends, the door has no bug of its own, and gives all back.
func FuzzConnection(f *testing.F) {
	f.Add(slices.Concat(v4(wire.Options{}), v4(wire.Startup{"CQL_VERSION": "3.0.0", "COMPRESSION": "snappy"}), v4(wire.AuthResponse("\x00ann\x00x")),
		v4(wire.TopicSchema), v4(driver.Query("use ks")), v4(driver.Execute(&wire.Prepared{ID: []byte{1}}, nil))), false)
	f.Fuzz(func(t *testing.T, sent []byte, protected bool) {
		withDoor(t, little, func(t *testing.T, d *door) {
			if protected {
				d.addUser("ann")
			}
			c := d.raw()
			c.SetDeadline(time.Now().Add(time.Minute))
			c.Write(sent)
			io.Copy(io.Discard, c)
			if ran := d.puppet.started.Load(); d.metric("panics_total") > float64(ran) || protected && ran > 0 {
				t.Errorf("%d statements ran, with %v panics", ran, d.metric("panics_total"))
			}
		})
	})
}
