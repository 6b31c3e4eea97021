package client

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/http/httptrace"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"
	"testing"
	"testing/synctest"
	"time"
)

// trio is a client of the nodes a, b and c, whose faults a test sets.
type trio struct {
	*Client
	faults sync.Map // of cluster, by host
	served sync.Map // has the hosts that have served more than the time
}

func runTrio(t *testing.T, name string, test func(*testing.T, *trio)) {
	t.Run(name, func(t *testing.T) {
		synctest.Test(t, func(t *testing.T) {
			c := &trio{}
			var err error
			c.Client, err = New(Config{
				Nodes: []string{"http://a", "http://b", "http://c"}, HTTP: &http.Client{Transport: cluster(c.receive)}, Batching: BatchingOn,
			})
			if err != nil {
				t.Fatal(err)
			}
			defer c.Close()
			c.next.Store(2) // a is first
			test(t, c)
		})
	})
}

func (c *trio) set(host string, fault cluster) { c.faults.Store(host, fault) }

func (c *trio) receive(r *http.Request) (*http.Response, error) {
	if fault, ok := c.faults.Load(r.URL.Host); ok {
		return fault.(cluster)(r)
	}
	return telling(func(r *http.Request) (*http.Response, error) {
		c.served.Store(r.URL.Host, nil)
		io.Copy(io.Discard, r.Body)
		return reply(200, `{"accepted":1,"acks":2,"through":1,"after":"A"}`+"\n", "Dunlin-Clock: 1"), nil
	})(r)
}

// requireUse fails unless a node serves one of the next three calls.
func (c *trio) requireUse(t *testing.T, host string) {
	t.Helper()
	c.served.Clear()
	for range 3 {
		trioCalls["get"](t.Context(), c.Client)
	}
	if _, ok := c.served.Load(host); !ok {
		t.Errorf("%s is not used again", host)
	}
}

func staySilent(r *http.Request) (*http.Response, error) {
	go io.Copy(io.Discard, r.Body) // as a socket's buffer does
	<-r.Context().Done()
	return nil, context.Cause(r.Context())
}

// loseRoute is a pulled cable in the client's own subnet: all dials fail whenever ARP gives up.
func loseRoute(*http.Request) (*http.Response, error) {
	const arp = 3 * time.Second
	time.Sleep(time.Until(time.Now().Truncate(arp).Add(arp)))
	return nil, &net.OpError{Op: "dial", Err: syscall.EHOSTUNREACH}
}

type trioCall func(context.Context, *Client) error

var trioCalls = map[string]trioCall{
	"get": func(ctx context.Context, c *Client) error {
		_, err := c.Get(ctx, "b", "k", "")
		return err
	},
	"append": func(ctx context.Context, c *Client) error {
		_, err := c.Append(ctx, "s", Event{Data: []byte("1")}, "")
		return err
	},
	"batch": func(ctx context.Context, c *Client) error {
		_, err := c.AppendBatch(ctx, []Event{{Stream: "s", Data: []byte("1")}}, "")
		return err
	},
	"load": func(ctx context.Context, c *Client) error {
		_, err := c.Load(ctx, oneLine(), LoadOptions{Stream: "s"})
		return err
	},
	"query": func(ctx context.Context, c *Client) error {
		_, err := c.query(ctx, "query", map[string][]string{}, QueryOptions{})
		return err
	},
	"group": func(ctx context.Context, c *Client) error {
		_, err := c.doGroup(ctx, &request{method: http.MethodPost, path: "/sync"}, "g", struct{}{})
		return err
	},
	"tail": func(ctx context.Context, c *Client) (err error) {
		for _, err = range c.Tail(ctx, TailOptions{}) {
			break
		}
		return err
	},
}

// work has each caller make two calls a second. It returns the share of their time that they wait.
func (c *trio) work(t *testing.T, call trioCall, callers int, d time.Duration) float64 {
	var waited, total atomic.Int64
	var all sync.WaitGroup
	start := time.Now()
	for range callers {
		all.Go(func() {
			for time.Since(start) < d {
				began := time.Now()
				if err := call(t.Context(), c.Client); err != nil {
					t.Error(err)
				}
				waited.Add(int64(time.Since(began)))
				time.Sleep(time.Second / 2)
			}
			total.Add(int64(time.Since(start)))
		})
	}
	all.Wait()
	return float64(waited.Load()) / float64(total.Load())
}

func (c *trio) requireOneTimeout(t *testing.T, call trioCall, callers int) {
	if c.work(t, call, callers, 2*time.Second) == 0 {
		t.Fatal("no call has met the fault")
	}
	if share := c.work(t, call, callers, 40*time.Second); share > 0 {
		t.Errorf("after the first timeout, callers wait %.0f%% of their time", 100*share)
	}
	c.faults.Clear()
	c.work(t, call, 1, askTimeout+2*avoidFor)
	c.requireUse(t, "a")
}

func TestASilentNodeCostsOneTimeout(t *testing.T) {
	for name, call := range trioCalls {
		for _, callers := range []int{1, 8} {
			runTrio(t, fmt.Sprint(name, " by ", callers), func(t *testing.T, c *trio) {
				c.set("a", staySilent)
				c.requireOneTimeout(t, call, callers)
			})
		}
	}
	runTrio(t, "no route", func(t *testing.T, c *trio) {
		c.set("a", loseRoute)
		c.requireOneTimeout(t, trioCalls["get"], 1)
	})
	runTrio(t, "short deadlines", func(t *testing.T, c *trio) {
		c.set("a", staySilent)
		c.requireOneTimeout(t, getHastily, 1)
	})
}

func getHastily(ctx context.Context, c *Client) error {
	ctx, cancel := context.WithTimeout(ctx, 100*time.Millisecond)
	defer cancel()
	if err := trioCalls["get"](ctx, c); !errors.Is(err, context.DeadlineExceeded) {
		return err
	}
	return nil
}

func TestASilentNodeIsTheLastResort(t *testing.T) {
	for name, call := range trioCalls {
		for _, silent := range []string{"a", "a b c"} {
			runTrio(t, name+" after "+silent, func(t *testing.T, c *trio) {
				for host := range strings.FieldsSeq(silent) {
					c.set(host, staySilent)
				}
				c.work(t, getHastily, 1, 3*time.Second) // a probe of a now hangs
				c.faults.Delete("a")
				for _, host := range []string{"b", "c"} {
					c.set(host, func(*http.Request) (*http.Response, error) { return reply(503, `{}`, problemJSON), nil })
				}
				began := time.Now()
				if err := call(t.Context(), c.Client); err != nil || time.Since(began) > time.Second {
					t.Errorf("after %v: %v", time.Since(began), err)
				}
			})
		}
	}
	runTrio(t, "another node falls silent", func(t *testing.T, c *trio) {
		c.set("a", staySilent)
		c.work(t, getHastily, 1, time.Second)
		c.faults.Delete("a")
		c.set("b", staySilent)
		c.set("c", func(*http.Request) (*http.Response, error) { return reply(503, `{}`, problemJSON), nil })
		c.work(t, trioCalls["get"], 1, 2*time.Second)
		if share := c.work(t, trioCalls["get"], 1, time.Minute); share > 0 {
			t.Errorf("callers wait %.0f%% of their time", 100*share)
		}
	})
}

func TestARefusingNodeIsUsedAfterASecond(t *testing.T) {
	runTrio(t, "get", func(t *testing.T, c *trio) {
		c.set("a", func(*http.Request) (*http.Response, error) { return nil, syscall.ECONNREFUSED })
		c.work(t, trioCalls["get"], 1, time.Second)
		c.faults.Clear()
		c.requireUse(t, "a")
	})
}

func TestProbesAreFewAndHaveTheCallersValues(t *testing.T) {
	type credentials struct{}
	runTrio(t, "get", func(t *testing.T, c *trio) {
		c.set("a", staySilent)
		getHastily(t.Context(), c.Client)
		var probes atomic.Int32
		c.set("a", func(r *http.Request) (*http.Response, error) {
			probes.Add(1)
			if r.Context().Value(credentials{}) == nil || httptrace.ContextClientTrace(r.Context()) != nil {
				t.Error("a probe lacks the caller's credentials, or has the caller's trace")
			}
			return staySilent(r)
		})
		c.work(t, func(ctx context.Context, c *Client) error {
			return trioCalls["query"](context.WithValue(ctx, credentials{}, "token"), c)
		}, 8, 3*(askTimeout+avoidFor))
		if probes.Load() != 3 {
			t.Errorf("%d probes, want 3", probes.Load())
		}
	})
}
