package sim

import (
	"strings"
	"testing"
	"time"

	"github.com/dunlindb/dunlin/internal/process/hlc"
)

func TestCheckersCountWhatTheyExcuse(t *testing.T) {
	put, appended := op(Put, "a", 1, 0, 1, OK), op(Append, "a", 1, 0, 1, OK)
	for name, c := range map[string]struct {
		ops     []Op
		checker checker
		judged  bool
	}{
		"a read after a write":             {[]Op{put, op(Get, "a", 1, 4, 5, OK)}, valueChecker, true},
		"a read after a deletion":          {[]Op{put, op(Delete, "", 2, 2, 3, OK), op(Get, "", 0, 4, 5, OK)}, valueChecker, true},
		"a read after an unknown deletion": {[]Op{put, op(Delete, "", 0, 2, 3, Unknown), op(Get, "", 0, 4, 5, OK)}, valueChecker, false},
		"a read of other replicas":         {[]Op{atOne(put), atOne(op(Get, "a", 1, 4, 5, OK))}, valueChecker, false},
		"an event that must be read":       {[]Op{appended, list(4, 5, "a")}, streamChecker, true},
		"an event that must be gone":       {[]Op{appended, op(Clear, "", 2, 2, 3, OK), list(4, 5)}, streamChecker, true},
		"an event that may be gone":        {[]Op{appended, op(Clear, "", 0, 2, 3, Unknown), list(4, 5, "a")}, streamChecker, false},
		"an event that nobody reads":       {[]Op{appended}, streamChecker, false},
	} {
		var got, want Judgments
		want.count(c.checker, c.judged)
		if found := got.check(c.ops); len(found) > 0 || got != want {
			t.Errorf("%s: violations %v, and\n%vwant\n%v", name, found, got, want)
		}
	}
}

// A deletion excuses a missing event only if it began before the follower had passed the event.
func TestFollowerCheckIgnoresLaterDeletes(t *testing.T) {
	f := &follower{marks: []hlc.Timestamp{10}, markedAt: []time.Duration{5 * time.Millisecond}}
	missing := at("quorum", "", op(Append, "a", 1, 0, 1, OK))
	missing.Clock = 1
	for deletedAt, judged := range map[int]bool{4: false, 6: true} {
		var got, want Judgments
		want.count(tailChecker, judged)
		found := f.check([]Op{missing, op(Clear, "", 2, deletedAt, 7, OK)}, &got)
		if (len(found) > 0) != judged || got != want {
			t.Errorf("deleted after %d ms: violations %v, and\n%vwant\n%v", deletedAt, found, got, want)
		}
	}
}

func TestCheckersFailBelowTheirFloors(t *testing.T) {
	var j Judgments
	for c := range checkers {
		j[c].Judged = floors[c].percent
		j[c].Excused = 100 - floors[c].percent
	}
	if below := j.belowFloors(); len(below) > 0 {
		t.Errorf("at the floors: %q", below)
	}
	j[streamChecker].Excused++
	j[tailChecker] = Judgments{}[tailChecker]
	if below := j.belowFloors(); len(below) != 2 || !strings.Contains(below[0], "streams") || !strings.Contains(below[1], "tails") {
		t.Errorf("with one checker below its floor and one idle: %q", below)
	}
	if below := j.belowFloors(tailChecker); len(below) != 1 {
		t.Errorf("with the idle checker switched off: %q", below)
	}
}
