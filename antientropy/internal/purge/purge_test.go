package purge

import (
	"context"
	"testing"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/prometheus/client_golang/prometheus/testutil"

	"github.com/dunlindb/dunlin/antientropy/internal/message"
	"github.com/dunlindb/dunlin/internal/process/hlc"
	"github.com/dunlindb/dunlin/ring"
	"github.com/dunlindb/dunlin/ring/token"
)

// TestHorizons: ranges of which something cannot be read keep theirs.
func TestHorizons(t *testing.T) {
	h := (&horizons{}).raised(7, nil).raised(9, []token.RangeID{3, 3, 1023})
	if h[0] != 9 || h[3] != 7 || h[1023] != 7 {
		t.Errorf("%d, %d and %d", h[0], h[3], h[1023])
	}
	if again := h.raised(8, nil); again[0] != 9 || again[3] != 8 {
		t.Errorf("%d and %d", again[0], again[3])
	}
}

// TestConfigValidates names what makes no sense.
func TestConfigValidates(t *testing.T) {
	if err := DefaultConfig().Validate(); err != nil {
		t.Error(err)
	}
	for _, spoil := range []func(*Config){
		func(c *Config) { c.Every = 0 }, func(c *Config) { c.Pace = 0 }, func(c *Config) { c.Skew = 0 },
		func(c *Config) { c.Lag = c.Skew - time.Second },
	} {
		c := DefaultConfig()
		if spoil(&c); c.Validate() == nil {
			t.Errorf("%+v is accepted", c)
		}
	}
}

// TestMetricsAreClean: names and help are as promlint wants them.
func TestMetricsAreClean(t *testing.T) {
	reg := prometheus.NewRegistry()
	m := newMetrics(reg)
	m.blocked.WithLabelValues("n").Set(1)
	if problems, err := testutil.GatherAndLint(reg); err != nil || len(problems) > 0 {
		t.Errorf("%v, %v", problems, err)
	}
}

// fixed is a fence, and hints for one node.
type fixed struct {
	fence, oldest hlc.Timestamp
	target        ring.NodeID
}

func (f fixed) At() hlc.Timestamp                                   { return f.fence }
func (fixed) Raise(context.Context, hlc.Timestamp) error            { return nil }
func (fixed) Promise(limit hlc.Timestamp) (hlc.Timestamp, error)    { return limit, nil }
func (f fixed) Oldest(to ring.NodeID) (born hlc.Timestamp, ok bool) { return f.oldest, to == f.target }

// TestLeast: a fence may rise as far as the hints of all members, those never heard of
// included. What is kept for a node holds back the fence of that node alone.
func TestLeast(t *testing.T) {
	said := func(hints hlc.Timestamp) *member { return &member{PurgeState: message.PurgeState{Hints: hints}} }
	for _, c := range []struct {
		name    string
		own     hlc.Timestamp
		members map[ring.NodeID]*member
		want    hlc.Timestamp
	}{
		{"alone", 100, nil, 100},
		{"others are further", 100, map[ring.NodeID]*member{{1}: said(120), {2}: said(130)}, 100},
		{"a clock behind, or a hint", 100, map[ring.NodeID]*member{{1}: said(120), {2}: said(7)}, 7},
		{"a clock ahead", 1000, map[ring.NodeID]*member{{1}: said(120)}, 120},
		{"never heard of", 100, map[ring.NodeID]*member{{1}: said(120), {2}: {}}, 0},
	} {
		k := &Keeper{hints: c.own, members: c.members, env: Env{Fences: fixed{}}}
		if got, _, _ := k.least(); got != c.want {
			t.Errorf("%s: %d, not %d", c.name, got, c.want)
		}
	}
	f := fixed{oldest: 50, target: ring.NodeID{1}}
	k := &Keeper{hints: 100, env: Env{Fences: f, Hints: f}}
	if a, b := k.state(ring.NodeID{1}).Hints, k.state(ring.NodeID{2}).Hints; a != 49 || b != 100 {
		t.Errorf("the node for which a hint is kept hears %d, another one %d", a, b)
	}
}
