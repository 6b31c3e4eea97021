package fitness

import (
	"testing"
	"time"

	"github.com/dunlindb/dunlin/hlc"
)

// TestJumpsAreConfirmedByMost: peers that are nearer to where a clock has jumped
// than to where it was confirm the jump.
func TestJumpsAreConfirmedByMost(t *testing.T) {
	const s = time.Second
	for _, c := range []struct {
		jump    time.Duration
		offsets []time.Duration
		want    bool
	}{
		{60 * s, nil, false},
		{60 * s, []time.Duration{0, 1 * s}, false},
		{60 * s, []time.Duration{59 * s, 61 * s, 0}, true},
		{60 * s, []time.Duration{59 * s, 0}, true}, // two of three clocks, with its own
		{60 * s, []time.Duration{59 * s, 0, 0}, false},
		{-60 * s, []time.Duration{-50 * s}, true},
		{-60 * s, []time.Duration{50 * s, 60 * s}, false},
		{60 * s, []time.Duration{3600 * s, 3600 * s}, true},
	} {
		if got := peersAgree(c.jump, c.offsets); got != c.want {
			t.Errorf("jump of %s, offsets %v: %v", c.jump, c.offsets, got)
		}
	}
}

// TestNoWriteIsStampedByATimeThatHasPassed: when a machine goes on after it was
// suspended, or its clock was set, writes wait for the judgement, and no longer.
func TestNoWriteIsStampedByATimeThatHasPassed(t *testing.T) {
	var off, slept time.Duration
	wall := hlc.NewWall(func() time.Time { return time.Now().Add(off) }, 5*time.Second)
	j := newJumps(wall, func() time.Duration { return slept }, 5*time.Second)
	for _, step := range []struct {
		what   string
		do     func()
		refuse bool
	}{
		{"at first", func() {}, false},
		{"set by little", func() { off += 4 * time.Second }, false},
		{"suspended from outside", func() { off += time.Minute }, true},
		{"confirmed", wall.Believe, false},
		{"set wrongly", func() { off += time.Hour }, true},
		{"peers disagree", j.judge, false},
		{"suspended from outside, and wrong before", func() { off += time.Minute }, true},
		{"set right", func() { off -= time.Hour + time.Minute }, false},
		{"found so", func() { j.settled() }, false},
		{"set wrongly again, as before", func() { off += time.Hour }, true},
		{"set right", func() { off -= time.Hour }, false},
		{"suspended, as it knows itself", func() { off += time.Hour; slept += time.Hour }, false},
	} {
		step.do()
		if err := j.doubt(); (err != nil) != step.refuse {
			t.Errorf("%s: %v", step.what, err)
		}
	}
	if jump := wall.Jump(); jump != 0 {
		t.Errorf("the clock of a machine that has slept is not believed: %s", jump)
	}
}
