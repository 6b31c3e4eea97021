package fitness

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/cockroachdb/datadriven"

	"github.com/dunlindb/dunlin/internal/input/units"
	"github.com/dunlindb/dunlin/internal/process/hlc"
)

const (
	truth = hlc.Timestamp(1_800_000_000e6)
	skew  = 5 * time.Second
)

func parseOffset(t *testing.T, text string) time.Duration {
	t.Helper()
	size, negative := strings.CutPrefix(text, "-")
	d, err := units.ParseDuration(size)
	if err != nil {
		t.Fatal(err)
	}
	if negative {
		return -d
	}
	return d
}

func formatOffset(ts hlc.Timestamp) string {
	d := between(ts, truth)
	if d < 0 {
		return "-" + units.FormatDuration(-d)
	}
	return units.FormatDuration(d)
}

// parseReading gives each time that a line leaves out the value of the one before: machine, time, stamps.
func parseReading(t *testing.T, line string) reading {
	words := strings.Fields(line)
	value := func(name string, otherwise hlc.Timestamp) hlc.Timestamp {
		for _, word := range words {
			if text, found := strings.CutPrefix(word, name+"="); found {
				return truth + micros(parseOffset(t, text))
			}
		}
		return otherwise
	}
	has := func(word string) bool { return slices.Contains(words, word) }
	r := reading{Serving: !has("starting"), Witnessed: has("witnessed"), Held: has("held"), Behind: has("behind")}
	r.Machine = value("machine", truth)
	r.Time = value("time", r.Machine)
	r.Stamps = value("stamps", r.Time)
	if has("floor") {
		r.Floor = r.Stamps
	}
	if r.Held || !r.Serving {
		r.Resumed = r.Stamps
	}
	if has("new") {
		r.Resumed = 0
	}
	r.Shared = value("shared", 0)
	r.Limit = value("limit", truth)
	if has("new") {
		r.Limit = 0
	}
	return r
}

func describeVote(p *poll) string {
	v := p.vote()
	lead := p.judgeLead(v.time)
	text := "time=" + formatOffset(v.time)
	if lead.floor != 0 {
		text += " floor=" + formatOffset(lead.floor)
	}
	for _, flag := range []struct {
		name string
		set  bool
	}{{"witnessed", v.witnessed}, {"held", v.hold != nil}, {"outvoted", v.outvoted}, {"goes-back", lead.goBack}, {"waits", lead.private && !lead.goBack}} {
		if flag.set {
			text += " " + flag.name
		}
	}
	return text
}

// TestVote has a line for each reachable node, and prints what each decides.
func TestVote(t *testing.T) {
	datadriven.RunTest(t, "testdata/vote", func(t *testing.T, d *datadriven.TestData) (output string) {
		var all []reading
		for line := range strings.Lines(d.Input) {
			all = append(all, parseReading(t, line))
		}
		members := len(all)
		d.MaybeScanArgs(t, "members", &members)
		for i, own := range all {
			p := poll{own: own, peers: slices.Delete(slices.Clone(all), i, i+1), members: members, skew: skew, trusted: d.HasArg("trusted")}
			output += fmt.Sprintln(describeVote(&p))
		}
		return output
	})
}

func TestDelayIsNoSkew(t *testing.T) {
	for offset, want := range map[time.Duration]time.Duration{0: 0, -time.Second: 0, time.Second: 0, time.Hour: time.Hour - time.Second, -3 * time.Second: -2 * time.Second} {
		if got := leastOffset(offset, time.Second); got != want {
			t.Errorf("an offset of %s, give or take a second, counts as %s", offset, got)
		}
	}
}

func TestMedianTime(t *testing.T) {
	now := time.Unix(1e9, 0)
	for _, tc := range []struct {
		offsets []time.Duration
		want    time.Duration
	}{
		{[]time.Duration{0}, 0},
		{[]time.Duration{0, time.Hour}, time.Hour},
		{[]time.Duration{0, -time.Hour}, 0},
		{[]time.Duration{0, time.Hour, 0}, 0},
		{[]time.Duration{0, time.Hour, time.Hour}, time.Hour},
		{[]time.Duration{0, -time.Hour, -time.Hour}, -time.Hour},
	} {
		if got := medianTime(now, tc.offsets).Sub(now); got != tc.want {
			t.Errorf("with clocks at %v: %v, want %v", tc.offsets, got, tc.want)
		}
	}
}

// TestOneNodesUptimeEndsNoTTL: the last node's limit is ten minutes past the time of the others.
func TestOneNodesUptimeEndsNoTTL(t *testing.T) {
	const paused = "node machine=-10m limit=-10m"
	for _, c := range []struct {
		what    string
		members int
		nodes   []string
		want    string
	}{
		{"most members have missed it", 3, []string{paused, paused, "node"}, "-10m"},
		{"a second node has it", 5, []string{paused, paused, paused, "node", "node"}, "0s"},
		{"it has a floor, and the others have restarted", 3, []string{paused, paused, "node machine=-10m stamps=0s floor"}, "0s"},
		{"too few members say otherwise", 3, []string{paused, "node"}, "0s"},
	} {
		p := poll{own: parseReading(t, c.nodes[0]), members: c.members, skew: skew}
		for _, line := range c.nodes[1:] {
			p.peers = append(p.peers, parseReading(t, line))
		}
		if got := formatOffset(p.vouchedLimit()); got != c.want {
			t.Errorf("%s: TTLs follow up to %s, want %s", c.what, got, c.want)
		}
	}
}
