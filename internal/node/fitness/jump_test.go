package fitness

import (
	"testing"
	"time"

	"github.com/dunlindb/dunlin/internal/process/hlc"
)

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
		{"set back, so that the node's time has not passed", func() { off -= time.Hour }, false},
		{"set right", func() { off += time.Hour }, false},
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
