package survey

import (
	"errors"
	"testing"
	"testing/synctest"
	"time"

	"github.com/dunlindb/dunlin/internal/process/hlc"
)

// TestErasureWaitsForUndeliveredWrites: a wipe would leave the bytes of a hint or a batch that is still held.
func TestErasureWaitsForUndeliveredWrites(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		nodes := newNodes(t)
		for _, n := range nodes {
			n.horizon, n.left = 100, false
		}
		d := Deleted{Table: 1, Partition: []byte("harbour/tugs"), At: hlc.FromTime(time.Unix(100, 0))}
		holder := nodes[1]
		for _, c := range []struct {
			why  string
			err  error
			want string
		}{
			{why: "has hints", want: "has hints"},
			{err: errors.New("a disk fails"), want: whyUnknown + "a disk fails"},
			{want: whyWiping},
		} {
			holder.env.Undelivered = func(until hlc.Timestamp) (string, error) {
				if until != d.At {
					t.Errorf("asked about %d, and the deletion is of %d", until, d.At)
				}
				return c.why, c.err
			}
			if _, err := holder.Step(t.Context()); err != nil || holder.wiped > 0 {
				t.Fatalf("%d spans are wiped too early: %v", holder.wiped, err)
			}
			if waiting := holder.look(t.Context(), d); len(waiting) != 1 || waiting[0].Why != c.want {
				t.Errorf("the node waits for %+v, want %q", waiting, c.want)
			}
		}
	})
}
