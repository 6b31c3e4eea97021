package life

import (
	"testing"
	"time"
)

func TestModelJudgesReads(t *testing.T) {
	now := time.Date(2027, 1, 1, 0, 0, 0, 0, time.UTC)
	acked := func(value string, copies int) version {
		return version{value: value, promise: promise{acknowledged: true, copies: copies}}
	}
	harmed := func(v version, machines uint8) version {
		v.harmed = machines
		return v
	}
	expiring := func(v version, in time.Duration) version {
		v.expires = now.Add(in)
		return v
	}
	backdated := func(v version) version {
		v.backdated = time.Minute
		return v
	}
	for _, c := range []struct {
		name     string
		versions []version
		asked    int
		found    string
		right    bool
	}{
		{"a quorum finds a quorum's write", []version{acked("a", 2)}, 2, "a", true},
		{"a quorum misses it", []version{acked("a", 2)}, 2, "", false},
		{"one replica misses it", []version{acked("a", 2)}, 1, "", true},
		{"an overwritten value", []version{acked("a", 3), acked("b", 2)}, 2, "a", false},
		{"a deleted value", []version{acked("a", 3), acked("", 2)}, 2, "a", false},
		{"a value that nobody wrote", []version{acked("a", 2)}, 1, "x", false},
		{"a timeout that has happened", []version{acked("a", 2), {value: "b"}}, 3, "b", true},
		{"a timeout that has not", []version{acked("a", 2), {value: "b"}}, 3, "a", true},
		{"a timeout excuses no loss", []version{acked("a", 2), {value: "b"}}, 3, "", false},
		{"lost, with one copy of two harmed", []version{harmed(acked("a", 2), 0b001)}, 3, "", false},
		{"lost, with both copies harmed", []version{harmed(acked("a", 2), 0b101)}, 3, "", true},
		{"gone before its TTL", []version{expiring(acked("a", 3), time.Minute)}, 1, "", false},
		{"gone before a TTL that a paused machine has begun", []version{backdated(expiring(acked("a", 3), time.Minute))}, 1, "", true},
		{"there after its TTL", []version{expiring(acked("a", 3), -time.Minute)}, 1, "a", false},
	} {
		model := (&table{name: "t"}).emptied()
		r := model.row("p", "r")
		r.versions = append(r.versions, c.versions...)
		found := map[string]string{"r": c.found}
		if j := model.judge("p", found, everyRow, reader{c.asked, 3, instant(now)}); (len(j.wrong) == 0) != c.right {
			t.Errorf("%s: right is %v, and the model says %q", c.name, c.right, j.wrong)
		}
	}
}

func TestModelFollowsRetention(t *testing.T) {
	now := time.Date(2027, 1, 1, 0, 30, 0, 0, time.UTC)
	model := (&table{name: "t", window: time.Hour, retention: time.Hour}).emptied()
	for key, age := range map[string]time.Duration{"old": 2 * time.Hour, "kept": 80 * time.Minute} {
		r := model.row("p", key)
		r.at = instant(now.Add(-age))
		r.versions = append(r.versions, version{value: key, promise: promise{acknowledged: true, copies: 3}})
	}
	allows := func(keys ...string) bool {
		found := map[string]string{}
		for _, key := range keys {
			found[key] = key
		}
		return len(model.judge("p", found, everyRow, reader{1, 3, instant(now)}).wrong) == 0
	}
	model.age(now)
	if !allows("old", "kept") || !allows("kept") || allows() {
		t.Error("only a row that is due may be missing")
	}
	model.dropBefore(model.dueCutoff(now), 3)
	if allows("old", "kept") || !allows("kept") {
		t.Error("a row that was dropped must stay away")
	}
}

func TestWritesThatShareAReplicaAreOrdered(t *testing.T) {
	acked := func(copies int) promise { return promise{acknowledged: true, copies: copies} }
	for _, c := range []struct {
		name           string
		earlier, later promise
		overrules      bool
	}{
		{"two quorums", acked(2), acked(2), true},
		{"one, then all", acked(1), acked(3), true},
		{"all, then one", acked(3), acked(1), true},
		{"one, then a quorum", acked(1), acked(2), false},
		{"a hint, then all", acked(0), acked(3), false},
		{"all, then a hint", acked(3), acked(0), false},
		{"a timeout, then all", promise{}, acked(3), false},
	} {
		if got := c.later.overrules(c.earlier, 3); got != c.overrules {
			t.Errorf("%s: the later write must win: %v", c.name, got)
		}
	}
}
