package node

import (
	"errors"
	"fmt"
	"log/slog"
	"strings"
	"testing"
	"testing/synctest"
	"time"
)

// logged runs a test in virtual time with a logger that limits repeated lines, and
// returns what was written.
func logged(t *testing.T, test func(log *slog.Logger)) string {
	var out strings.Builder
	synctest.Test(t, func(*testing.T) {
		test(slog.New(limitRepeats(slog.NewTextHandler(&out, nil))))
	})
	return out.String()
}

func expectLines(t *testing.T, out, part string, want int) {
	t.Helper()
	if n := strings.Count(out, part); n != want {
		t.Errorf("%d lines have %q, want %d:\n%s", n, part, want, out)
	}
}

func TestRepeatedLinesAreLeftOutAndCounted(t *testing.T) {
	out := logged(t, func(log *slog.Logger) {
		for i := range 1000 {
			log.Warn("no answer", "peer", "a", "try", i)
			time.Sleep(time.Millisecond)
		}
		time.Sleep(repeatAfter)
		log.Warn("no answer", "peer", "a")
		time.Sleep(repeatAfter)
		log.Warn("no answer", "peer", "a")
	})
	expectLines(t, out, "no answer", 3)
	expectLines(t, out, "left_out=999", 1)
	expectLines(t, out, "left_out", 1)
}

// TestOtherLinesPass: another level, message or first attribute is other news; another
// error is not, and neither is a logger that adds attributes.
func TestOtherLinesPass(t *testing.T) {
	out := logged(t, func(log *slog.Logger) {
		for i := range 3 {
			log.Warn("no answer", "peer", "a")
			log.Error("no answer", "peer", "a")
			log.Warn("no answer", "peer", "b")
			log.Warn("wrong answer", "peer", "a")
			log.Warn("it failed", "error", fmt.Errorf("port %d", i))
			log.With("part", "x").Warn("it failed", "error", errors.New("again"))
		}
	})
	expectLines(t, out, "no answer", 3)
	expectLines(t, out, "wrong answer", 1)
	expectLines(t, out, "it failed", 1)
}

// TestAFloodOfLinesIsBounded, in memory and in the log; what else happens is still told.
func TestAFloodOfLinesIsBounded(t *testing.T) {
	out := logged(t, func(log *slog.Logger) {
		for i := range 5 * repeatsMax {
			log.Warn("refused", "remote", i)
		}
		log.Warn("something else", "peer", "a")
		time.Sleep(repeatAfter)
		log.Warn("refused", "remote", "after the flood")
		if n := len(log.Handler().(*repeatLimiter).seen.last); n > repeatsMax+2 {
			t.Errorf("%d lines are remembered", n)
		}
	})
	expectLines(t, out, "refused", repeatsMax+2)
	expectLines(t, out, "something else", 1)
}
