package sim

import (
	"testing"
	"time"

	"github.com/dunlindb/dunlin/internal/node"
	"github.com/dunlindb/dunlin/ring"
)

// TestRestoreDuringLayoutChange: the restored cluster keeps what has moved, and ends the change.
func TestRestoreDuringLayoutChange(t *testing.T) {
	skipIfShort(t)
	for _, phase := range []ring.Phase{ring.Streaming, ring.Flipped} {
		t.Run(string(phase), func(t *testing.T) {
			runCopyStory(t, 4, 3, func(s *copyStory) {
				s.c.Enter(3)
				s.phase(3, phase, time.Minute)
				all := []*snapshot{s.copyOf(0), s.copyOf(1), s.copyOf(2), s.copyOf(3)}
				s.c.each(s.c.Stop)
				for i, c := range all {
					s.restore(c, node.RestoreOptions{Name: "again"})
					s.c.machines[i].disk.Restore(c.disk.Copy())
				}
				s.c.each(s.c.Start)
				s.serving()
				s.settled(0, 5*time.Minute)
				if got := s.members(0); got != 4 {
					t.Errorf("%d members", got)
				}
				for key := range outageKeys {
					if (key+1)%7 != 0 { // the others were deleted
						s.expectAt(s.at(3)[0], registerKey(key), "one", "value 1")
					}
				}
				s.whole()
			})
		})
	}
}
