// The race detector makes a sync.Pool drop items at random, and the codecs use pools.

//go:build !race

package pack

import (
	"testing"

	"github.com/dunlindb/dunlin/internal/bench/eventgen"
)

func TestReuseAllocatesNothing(t *testing.T) {
	rows := logLoad("", eventgen.Scattered(1), 100, 100).rows
	var w Writer
	var p Pack
	var b []byte
	pack := func() {
		for _, r := range rows {
			if err := w.Add(r.key, r.value); err != nil {
				t.Fatal(err)
			}
		}
		b = w.Finish(b[:0], Small)
		if err := readAll(&p, b); err != nil {
			t.Fatal(err)
		}
	}
	if allocations := testing.AllocsPerRun(20, pack); allocations > 0 {
		t.Errorf("%v allocations for a pack", allocations)
	}
}
