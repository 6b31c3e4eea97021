package headroom

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/dunlindb/dunlin/client"
	"github.com/dunlindb/dunlin/internal/frontend/admin"
	"github.com/dunlindb/dunlin/internal/process/conc"
)

const (
	volumeBytes = 10_000_000_000
	onePercent  = volumeBytes / 100
)

// cluster is the HTTP port and the admin port of three members, each of which stores every write.
type cluster struct {
	mu       sync.Mutex // guards the fields below
	limits   map[string]*client.SizeLimit
	used     [3]uint64
	silent   [3]bool // do not report their disks
	down     bool
	old      bool // the HTTP port says nothing about limits
	adminErr error
	foreign  bool // the admin port is of a cluster without limits
}

func (c *cluster) change(change func(*cluster)) {
	c.mu.Lock()
	defer c.mu.Unlock()
	change(c)
}

func (c *cluster) limit(table string, percent int) {
	c.limits[table] = &client.SizeLimit{MaxDiskPercent: percent}
}

func (c *cluster) RoundTrip(*http.Request) (*http.Response, error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.down {
		return nil, errors.New("connection refused")
	}
	limited := false
	for _, l := range c.limits {
		limited = limited || !l.Suspended
	}
	body := fmt.Sprintf(`{"size_limit":%t}`, limited)
	if c.old {
		body = `{}`
	}
	return &http.Response{StatusCode: http.StatusOK, Body: io.NopCloser(strings.NewReader(body))}, nil
}

func (c *cluster) ClusterStatus(context.Context) (json.RawMessage, error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.adminErr != nil {
		return nil, c.adminErr
	}
	s := admin.Status{Tables: []admin.Table{{Name: "dunlin.kv"}}}
	for name, l := range c.limits {
		if !c.foreign {
			s.Tables = append(s.Tables, admin.Table{Name: name, SizeLimit: l})
		}
	}
	for i, used := range c.used {
		m := admin.Member{ID: fmt.Sprint("n", i)}
		if !c.silent[i] {
			m.Disk = &admin.Disk{TotalBytes: volumeBytes, FreeBytes: volumeBytes - used}
		}
		s.Members = append(s.Members, m)
	}
	return json.Marshal(s)
}

// write appends ten times a second for a minute, and makes a change after 5.05 s.
func (c *cluster) write(ctx context.Context, g *Guard, bytes int, meanwhile func(*cluster)) error {
	if meanwhile != nil {
		defer time.AfterFunc(5050*time.Millisecond, func() { c.change(meanwhile) }).Stop()
	}
	for range 600 {
		if err := g.Admit(1, bytes); err != nil {
			return err
		}
		c.change(func(c *cluster) {
			for i := range c.used {
				c.used[i] += uint64(bytes)
			}
		})
		if err := conc.Sleep(ctx, 100*time.Millisecond); err != nil {
			return err
		}
	}
	return nil
}

func TestLoadsUnderLimits(t *testing.T) {
	const (
		slow = 1000
		fast = 4 * onePercent // ten of these, between two checks, would fill the disks
	)
	limitTo := func(percent int) func(*cluster) { return func(c *cluster) { c.limit("dunlin.events", percent) } }
	closeAdmin := func(c *cluster) { c.adminErr = errors.New("connection refused") }
	deny := func(c *cluster) { c.adminErr = &client.Problem{Status: http.StatusForbidden} }
	old := func(c *cluster) { c.old = true }
	silenceTwo := func(c *cluster) { c.silent = [3]bool{false, true, true} }
	all := func(changes ...func(*cluster)) func(*cluster) {
		return func(c *cluster) {
			for _, change := range changes {
				change(c)
			}
		}
	}
	for _, test := range []struct {
		name              string
		before, meanwhile func(*cluster)
		bytes             int
		stop              string        // a part of the message; empty: the load reaches its end
		by                time.Duration // when it has stopped at the latest; 0: before its first write
	}{
		{name: "no limit, and no admin port", before: closeAdmin, bytes: slow},
		{name: "no limit, and no administrator", before: deny, bytes: slow},
		{name: "plenty of room", before: limitTo(80), bytes: slow},
		{name: "plenty of room on old nodes", before: all(old, limitTo(80)), bytes: slow},
		{name: "a suspended limit", before: all(old, limitTo(10), func(c *cluster) { c.limits["dunlin.events"].Suspended = true }), bytes: slow},
		{name: "one member is down", before: all(limitTo(80), func(c *cluster) { c.silent[2] = true }), bytes: slow},
		{name: "two members fail", before: limitTo(80), meanwhile: silenceTwo, bytes: slow},
		{name: "all nodes fail", before: limitTo(80), meanwhile: all(closeAdmin, func(c *cluster) { c.down = true }), bytes: slow},
		{name: "a roomy limit is set", before: all(), meanwhile: limitTo(80), bytes: slow},

		{name: "over the limit", before: limitTo(40), stop: "dunlin.events (40%)"},
		{name: "just under the limit", before: limitTo(51), stop: "is 50% full"},
		{name: "over the limit on old nodes", before: all(old, limitTo(40)), stop: "(40%)"},
		{name: "one full disk", before: all(limitTo(80), func(c *cluster) { c.used[1] = 90 * onePercent }), stop: "node n1"},
		{name: "the lower limit of another table", before: all(limitTo(80), func(c *cluster) { c.limit("shop.clicks", 40) }), stop: "shop.clicks"},
		{name: "two members are down", before: all(limitTo(80), silenceTwo), stop: "2 of 3 members"},
		{name: "no admin port", before: all(limitTo(80), closeAdmin), stop: "--admin"},
		{name: "no admin port on old nodes", before: all(old, closeAdmin), stop: "--admin"},
		{name: "no administrator", before: all(limitTo(80), deny), stop: "DUNLIN_USER"},
		{name: "another cluster's admin port", before: all(limitTo(40), func(c *cluster) { c.foreign = true }), stop: "another cluster"},

		{name: "a load that reaches the limit", before: limitTo(80), bytes: onePercent / 10, stop: "(80%)", by: 30 * time.Second},
		{name: "a load that is faster than the checks", before: limitTo(80), bytes: fast, stop: "(80%)", by: time.Second},
		{
			name: "the fullest member fails", before: all(limitTo(80), func(c *cluster) { c.used[2] = 65 * onePercent }),
			meanwhile: func(c *cluster) { c.silent[2] = true }, bytes: onePercent / 10, stop: "node n2", by: 15 * time.Second,
		},
		{name: "a limit is set", before: all(), meanwhile: limitTo(40), bytes: slow, stop: "(40%)", by: 6 * time.Second},
		{name: "the limit is lowered", before: limitTo(80), meanwhile: limitTo(40), bytes: slow, stop: "(40%)", by: 6 * time.Second},
		{name: "a limit is set, without an admin port", before: closeAdmin, meanwhile: limitTo(80), bytes: slow, stop: "--admin", by: 6 * time.Second},
		{name: "the admin port fails", before: limitTo(80), meanwhile: closeAdmin, bytes: slow, stop: "--admin", by: 16 * time.Second},
	} {
		t.Run(test.name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				c := &cluster{limits: map[string]*client.SizeLimit{}, used: [3]uint64{50 * onePercent, 50 * onePercent, 50 * onePercent}}
				test.before(c)
				began := time.Now()
				g, err := New(t.Context(), Config{Nodes: []string{"http://node"}, Transport: c, Admins: []Admin{c}, Cleanup: "To remove: erase"})
				begun := err == nil
				if begun {
					err = g.Run(t.Context(), func(ctx context.Context) error { return c.write(ctx, g, test.bytes, test.meanwhile) })
				}
				if test.stop == "" {
					if err != nil {
						t.Fatalf("the load has stopped after %s: %v", time.Since(began), err)
					}
					return
				}
				if !errors.As(err, new(*Stop)) || !strings.Contains(err.Error(), test.stop) || !strings.Contains(err.Error(), "To remove: erase") {
					t.Fatalf("the load ends with %v, want a stop with %q", err, test.stop)
				}
				if took := time.Since(began); took > test.by || begun != (test.by > 0) {
					t.Errorf("the load has begun: %t, and has stopped after %s, want %s", begun, took, test.by)
				}
				if fullest := max(c.used[0], c.used[1], c.used[2]); begun && fullest > 80*onePercent {
					t.Errorf("the load has filled a disk to %d%%", fullest/onePercent)
				}
			})
		})
	}
}
