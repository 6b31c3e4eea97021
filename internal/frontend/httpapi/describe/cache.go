package describe

import (
	"context"
	"crypto/sha256"
	"fmt"
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/dunlindb/dunlin/internal/peer/round"
	"github.com/dunlindb/dunlin/internal/query/recheck"
	"github.com/dunlindb/dunlin/ring/token"
)

// A response is expensive, and worth its staleness, if it took about a quarter of a second of CPU.
// The measure is work and not time, so a busy machine never makes a small list stale.
const (
	expensivePages     = 3 // beyond the first: more than 6,000 streams were checked
	expensiveEvents    = 500_000
	expensiveOverflows = 200
)

const (
	cacheAge     = 30 * time.Second
	cacheBytes   = maxListBytes
	cacheEntries = 256
)

func (c *Call) wasExpensive() bool {
	return c.furtherPages >= expensivePages || c.overflows >= expensiveOverflows || c.Options.Progress.Examined() >= expensiveEvents
}

// cacheKey is all that a response depends on.
type cacheKey struct {
	request  [sha256.Size]byte // without its times
	from, to int64
	asked    time.Time
}

func (c *Call) cacheKey(now time.Time) cacheKey {
	form := maps.Clone(c.Form)
	for _, name := range []string{"start", "end", "since", "timeout", "progress"} {
		delete(form, name)
	}
	hash := sha256.New()
	fmt.Fprintln(hash, c.Route, c.Categorized, c.Options.Level, c.Options.Table.ID)
	fmt.Fprintf(hash, "%q %q %q\n", c.Tenant, c.Name, form.Encode())
	if readable := c.Options.Readable; readable != nil {
		fmt.Fprintf(hash, "%q %q\n", readable.Names, readable.Prefixes)
	}
	return cacheKey{request: [sha256.Size]byte(hash.Sum(nil)), from: c.Page.From, to: c.Page.To, asked: now}
}

// serves reports whether a response to k may stand in for a later request. The times of a dashboard
// move with the clock, so they may differ by a hundredth of the range, and by cacheAge at most.
func (k cacheKey) serves(later cacheKey) bool {
	tolerance := min(time.Duration(later.to-later.from)/100, cacheAge)
	near := func(a, b int64) bool { return time.Duration(a-b).Abs() <= tolerance }
	return k.request == later.request && near(k.from, later.from) && near(k.to, later.to)
}

// Cache keeps a node's expensive responses for a short time. The zero value is ready, and safe for concurrent use.
type Cache struct {
	mu      sync.Mutex // guards entries
	entries []entry    // the oldest first
}

type entry struct {
	cacheKey
	origin   recheck.Origin
	response Response
}

// repeated returns the response with a warning that says so.
func (e entry) repeated() Response {
	note := fmt.Sprintf("this response is expensive, and is repeated for up to %.0f s: for a new one, send Cache-Control: no-cache", cacheAge.Seconds())
	return Response{e.response.object, append(slices.Clip(e.response.warnings), note)}
}

// isOutdated reports whether a cached response may describe events that have been deleted since.
func (c *Call) isOutdated(ctx context.Context, origin recheck.Origin) bool {
	scope := recheck.Scope{Level: c.Options.Level, Ranges: token.AllRanges()}
	if len(c.Programs) == 1 {
		scope.Prefix = round.Select(c.Programs[0], c.Options.Readable).CommonPrefix()
	}
	return c.Checker.Ask(ctx, scope).Outdates(origin)
}

func (c *Cache) get(key cacheKey) (_ entry, found bool) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.entries = slices.DeleteFunc(c.entries, func(e entry) bool { return key.asked.Sub(e.asked).Abs() > cacheAge })
	for _, e := range slices.Backward(c.entries) {
		if e.serves(key) {
			return e, true
		}
	}
	return entry{}, false
}

func (c *Cache) put(newest entry) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.entries = append(c.entries, newest)
	size := 0
	for i, e := range slices.Backward(c.entries) {
		size += e.response.Bytes()
		if size > cacheBytes || len(c.entries)-i > cacheEntries {
			c.entries = slices.Delete(c.entries, 0, i+1)
			return
		}
	}
}
