package topology

import (
	"testing"

	"github.com/dunlindb/dunlin/client"
)

func TestHeldUpChangeHasNoRemainingTime(t *testing.T) {
	p := client.ChangeProgress{Ranges: 100, Done: 25, BytesTotal: 1000, BytesDone: 250}
	if got := remainingSeconds(&p, 10); got != 30 {
		t.Errorf("%v s remain after a quarter took 10 s, want 30", got)
	}
	p.Waiting = []string{"node 3 does not respond"}
	if got := remainingSeconds(&p, 10); got != 0 {
		t.Errorf("%v s remain while a node is down, want no estimate", got)
	}
}
