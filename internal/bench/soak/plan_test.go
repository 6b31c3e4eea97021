package soak

import (
	"maps"
	"math/rand/v2"
	"testing"
	"time"

	"github.com/dunlindb/dunlin/client"
	"github.com/dunlindb/dunlin/internal/frontend/admin"
)

var testStart = time.Date(2026, 3, 14, 0, 0, 0, 0, time.UTC)

func TestEventsAreFoundByTheirNumbers(t *testing.T) {
	draw := rand.New(rand.NewPCG(1, 2))
	for range 5000 {
		rate := []int64{1, 7, 1 + draw.Int64N(microsPerSecond), microsPerSecond}[draw.IntN(4)]
		p := plan{Load{Duration: 365 * 24 * time.Hour, Rate: rate, Clients: 1 + draw.Int64N(256), Batch: 1 + draw.Int64N(200)}, draw.Uint64(), testStart}
		n := draw.Int64N(p.events()) >> draw.IntN(45)
		ev := p.event(n)
		if got, d := p.identify(&ev); got != n || d != intact {
			t.Fatalf("%+v: event %d is taken for %d %s", p, n, got, d)
		}
		stream, position := p.locate(n)
		if p.number(stream, position) != n || p.below(stream, n) != position || p.below(stream, n+1) != position+1 {
			t.Fatalf("%+v: event %d is not at position %d of stream %d", p, n, position, stream)
		}
		second := time.Duration(n/rate) * time.Second
		if at := p.offset(n); at <= second || at > second+time.Second {
			t.Fatalf("%+v: event %d is at %s, outside its second", p, n, at)
		}
		ev.Stream = p.streamName(stream + 1)
		if _, d := p.identify(&ev); d != unexpected {
			t.Fatalf("%+v: in another stream, event %d is %q", p, n, d)
		}
	}
}

func TestKeyVersionsCountTheWrites(t *testing.T) {
	versions := map[key]int64{}
	for writes := range int64(3 * writesPerGeneration) {
		if got := (keyProgress{Sent: writes}).keys(); got != int64(len(versions)) {
			t.Fatalf("%d writes reach %d keys, not %d", writes, len(versions), got)
		}
		for number := range int64(4 * keysPerGeneration) {
			if k := (key{0, number}); k.versionAfter(writes) != versions[k] {
				t.Fatalf("after %d writes, key %s has version %d, not %d", writes, k, versions[k], k.versionAfter(writes))
			}
		}
		versions[keyOf(0, writes)]++
	}
}

func TestJudgeAKey(t *testing.T) {
	var k key // version 3 is a delete
	for _, c := range []struct {
		acknowledged, sent int64 // versions
		got                []byte
		want               defect
	}{
		{0, 0, nil, intact},
		{1, 2, k.value(1), intact},
		{1, 2, k.value(2), intact},
		{1, 2, nil, missing},
		{1, 1, k.value(2), altered},
		{2, 3, nil, intact},
		{2, 3, k.value(1), stale},
		{3, 4, k.value(2), resurrected},
		{3, 3, []byte{}, altered},
		{4, 4, nil, missing},
	} {
		if got := k.judge(c.got, keyProgress{c.acknowledged * keysPerGeneration, c.sent * keysPerGeneration}); got != c.want {
			t.Errorf("versions %d to %d: %q is %q, want %q", c.acknowledged, c.sent, c.got, got, c.want)
		}
	}
}

func TestPositionsAreASet(t *testing.T) {
	const size = 2 * gapsMax
	draw := rand.New(rand.NewPCG(3, 4))
	for range 300 {
		var set positions
		model := map[int64]bool{}
		for range draw.IntN(4 * size) {
			position := draw.Int64N(size)
			if set.add(position) == model[position] {
				t.Fatalf("%+v is wrong about %d", set, position)
			}
			model[position] = true
		}
		wanted := span{draw.Int64N(size), draw.Int64N(2 * size)}
		got, want := map[int64]bool{}, map[int64]bool{}
		for _, gap := range set.lacks(wanted) {
			for i := range gap.length() {
				got[gap.From+i] = true
			}
		}
		for i := wanted.From; i < wanted.To; i++ {
			if !model[i] {
				want[i] = true
			}
		}
		if !maps.Equal(got, want) {
			t.Fatalf("%+v lacks %v of %v, want %v", set, got, wanted, want)
		}
	}
}

func TestPositionsCountTheGapsThatTheyForget(t *testing.T) {
	var set positions
	for i := range int64(1000) {
		set.add(2*i + 1)
	}
	if len(set.Gaps) != gapsMax || set.Unlisted != 1000-gapsMax || set.Gaps[0].From != 0 {
		t.Errorf("the set is %+v", set)
	}
}

func TestPromisesOfLevels(t *testing.T) {
	for _, c := range []struct {
		replicas            replication
		sloppy              bool
		w, r, final         string
		live, group, stored bool
	}{
		{replication{3}, false, "quorum", "quorum", "quorum", true, true, true},
		{replication{3}, false, "all", "one", "one", true, true, true},
		{replication{3}, false, "quorum", "one", "all", false, true, true},
		{replication{3}, false, "one", "quorum", "all", false, false, true},
		{replication{3}, false, "any", "all", "all", false, false, false},
		{replication{3}, true, "quorum", "quorum", "quorum", false, false, false},
		{replication{1}, false, "one", "one", "one", true, true, true},
		{replication{3}, false, "local_quorum", "local_quorum", "local_quorum", true, true, true},
		{replication{3, 3}, false, "local_quorum", "local_quorum", "all", false, true, true},
		{replication{3, 3}, false, "each_quorum", "local_quorum", "local_quorum", true, true, true},
	} {
		p, err := promise(Load{WriteLevel: c.w, ReadLevel: c.r}, "", &cluster{replication: c.replicas, events: admin.Table{Sloppy: c.sloppy}})
		got := [...]bool{p.covers(checkLiveEvents), p.covers(checkGroup), p.covers(checkEvents)}
		if err != nil || p.finalLevel != c.final || got != [...]bool{c.live, c.group, c.stored} || p.tolerates(checkEvents) {
			t.Errorf("%+v: %+v, %v", c, p, err)
		}
	}
}

func TestTheLongestRuleAndTheTableGiveTheCutoff(t *testing.T) {
	floor, later := testStart, testStart.AddDate(0, 0, 1)
	c := cluster{events: admin.Table{Floor: &floor}, rules: []client.RetentionRule{{Streams: "soak/*", Cutoff: later}, {Streams: "soak/kept/*"}}}
	for stream, want := range map[string]time.Time{"soak/a": later, "soak/kept/a": floor, "other": floor} {
		if got := c.cutoff(stream); !got.Equal(want) {
			t.Errorf("the cutoff of %s is %s, want %s", stream, got, want)
		}
	}
}
